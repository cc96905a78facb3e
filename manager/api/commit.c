/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/commit.h"

#include <strings.h>

#include "common/json/member.h"

int api_read_strings(const json_t *body, const char *name, struct sw_strs *out, struct sw_err *err)
{
    const json_t *item;
    size_t i;

    json_array_foreach(docker_json_get(body, name), i, item)
    {
        if (!json_is_string(item))
            return sw_err_set(err, SW_E_INVALID, "%s must be an array of strings", name);
        sw_strs_add(out, json_string_value(item));
    }
    return docker_json_check(body, name, JSON_ARRAY, name, err);
}

static int check_members(json_t *body, const char *const *members, struct sw_err *err)
{
    const json_t *value;
    const char *name;

    json_object_foreach(body, name, value)
    {
        size_t i = 0;

        while (members[i] != NULL && strcasecmp(members[i], name) != 0)
            i++;
        if (members[i] == NULL)
            return sw_err_set(err, SW_E_INVALID, "unknown field \"%s\"", name);
    }
    return 0;
}

static void on_decided(void *write, uint64_t index, const struct sw_err *err)
{
    (void)index;
    api_create_done(write, "", err);
}

void api_commit(struct api *a, struct http_request *req, const char *const *members,
                int (*make)(const struct api_change *c, struct sw_err *err))
{
    struct api_write *w = api_enter(a, req) ? api_write_new(a, req, api_ok_no_content) : NULL;
    json_auto_t *body = NULL;
    struct sw_err err;
    struct txn *x;

    if (w == NULL)
        return;
    x = control_txn(a->control);
    if ((members != NULL &&
         (http_body_json(req, false, &body, &err) < 0 || check_members(body, members, &err) < 0)) ||
        make(&(struct api_change){ a->view, req, body, x }, &err) < 0) {
        txn_free(x);
        api_refuse(w, &err);
    } else if (txn_len(x) == 0) {
        txn_free(x);
        api_done(w, "", &(struct sw_err){ 0 });
    } else if (proposer_propose_all(a->control->proposer, x, on_decided, w, &err) < 0) {
        api_refuse(w, &err);
    }
}
