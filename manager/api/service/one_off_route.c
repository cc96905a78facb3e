/* SPDX-License-Identifier: Apache-2.0
 * one_off_route.c - POST /services/{id}/one-off, which creates the task of "service run". */

#include <string.h>

#include "common/base/parse.h"
#include "common/json/member.h"
#include "manager/api/api_priv.h"
#include "manager/api/commit.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"

/* @text: a slot, or the node of a task; "" for the first. */
static int read_replica(const struct view *v, const Swarm__V1__ServiceSpec *spec, const char *text,
                        struct one_off_request *r, struct sw_err *err)
{
    struct view_object *node;

    if (text[0] == '\0')
        return 0;
    if (!mode_is_global(spec) && text[strspn(text, "0123456789")] == '\0') {
        r->slot = sw_uint_or(text, 0);
        return r->slot != 0 ? 0
                            : sw_err_set(err, SW_E_INVALID,
                                         "\"%.100s\" is not the number of a replica", text);
    }
    if (api_find_node(v, text, false, &node, err) < 0)
        return err->code;
    r->node = node->key;
    return 0;
}

static int read_request(const struct api *a, struct http_request *req, const Swarm__V1__Service *s,
                        struct one_off_request *r, struct sw_err *err)
{
    json_auto_t *body = NULL;

    if (proxy_service_protect(s, err) < 0 || http_body_json(req, false, &body, err) < 0 ||
        docker_json_check(body, "User", JSON_STRING, "User", err) < 0 ||
        docker_json_check(body, "Dir", JSON_STRING, "Dir", err) < 0 ||
        docker_json_check(body, "Replica", JSON_STRING, "Replica", err) < 0 ||
        api_read_strings(body, "Command", &r->entrypoint, err) < 0 ||
        api_read_strings(body, "Args", &r->args, err) < 0 ||
        api_read_strings(body, "Env", &r->env, err) < 0)
        return err->code;
    if (r->entrypoint.n + r->args.n == 0)
        return sw_err_set(err, SW_E_INVALID, "no command specified");
    r->user = sw_strdup(docker_json_text(body, "User"));
    r->dir = sw_strdup(docker_json_text(body, "Dir"));
    r->tty = docker_json_bool(body, "TTY", false);
    r->open_stdin = docker_json_bool(body, "OpenStdin", false);
    return read_replica(a->view, s->spec, docker_json_text(body, "Replica"), r, err);
}

void api_on_one_off(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct view_object *o = api_enter(a, req) ? api_find(a, req, VIEW_SERVICE) : NULL;
    SW_CLEANUP(one_off_request_fini) struct one_off_request r = { 0 };
    struct api_write *w;
    struct sw_err err;

    if (o == NULL)
        return;
    api_report_name_of_id(a, req, VIEW_SERVICE);
    if (read_request(a, req, o->msg, &r, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    w = api_write_new(a, req, api_ok_created);
    if (control_one_off(a->control, view_as_service(o), &r, api_done, w, &err) < 0)
        api_refuse(w, &err);
}
