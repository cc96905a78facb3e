/* SPDX-License-Identifier: Apache-2.0
 * prune.c - POST /containers/prune. The containers of tasks are not pruned: the managers keep them
 * for `docker service ps`. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/container/standalone.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

struct prune {
    struct http_request *req;
    const struct agent_api *n;
    struct docker_filters *f;
    int64_t until_ns; /* only containers created before this time */
    json_t *deleted;
    size_t pending;
    bool all_requested; /* every removal has been requested */
};

struct pruned {
    struct prune *of;
    char id[CONTAINER_ID_CHARS + 1];
};

static void finish_if_done(struct prune *p)
{
    if (!p->all_requested || p->pending > 0)
        return;
    http_reply_json(
        p->req, 200,
        json_pack("{s:o,s:i}", "ContainersDeleted",
                  json_array_size(p->deleted) > 0 ? json_incref(p->deleted) : json_null(),
                  "SpaceReclaimed", 0));
    json_decref(p->deleted);
    docker_filters_free(p->f);
    sw_free(p);
}

static void on_pruned(void *arg, const struct sw_err *err)
{
    struct pruned *one = arg;
    struct prune *p = one->of;

    if (err == NULL)
        (void)json_array_append_new(p->deleted, json_string(one->id));
    sw_free(one);
    p->pending--;
    finish_if_done(p);
}

static const char *label_of(const void *labels, const char *name)
{
    return json_string_value(json_object_get(labels, name));
}

static bool is_wanted(const struct prune *p, const json_t *c)
{
    const json_t *labels = json_object_get(c, "Labels");
    const char *state = json_string_value(json_object_get(c, "State"));
    json_int_t created = json_integer_value(json_object_get(c, "Created"));
    size_t without = 0;

    (void)docker_filters_get(p->f, "label!", &without);
    return (strcmp(state, "exited") == 0 || strcmp(state, "created") == 0) &&
           docker_filters_labels(p->f, "label", label_of, labels) &&
           (without == 0 || !docker_filters_labels(p->f, "label!", label_of, labels)) &&
           created * SW_NS_PER_S < p->until_ns;
}

static void prune_all(struct prune *p)
{
    json_t *all = api_container_list(p->n, true);
    const json_t *c;
    size_t i;

    json_array_foreach(all, i, c)
    {
        const char *id = json_string_value(json_object_get(c, "Id"));
        struct standalone *one =
            is_wanted(p, c) ? standalone_find(p->n->standalone_table, id) : NULL;
        struct pruned *q = one != NULL ? sw_calloc(1, sizeof(*q)) : NULL;
        struct standalone_request o = { .what = STANDALONE_REMOVE, .done = on_pruned, .arg = q };
        struct sw_err err;

        if (q == NULL)
            continue;
        q->of = p;
        (void)snprintf(q->id, sizeof(q->id), "%s", id);
        if (standalone_request(one, &o, &err) == 0)
            p->pending++;
        else
            sw_free(q);
    }
    json_decref(all);
    p->all_requested = true;
    finish_if_done(p);
}

static void on_prune(struct http_request *req, void *arg)
{
    static const char *const allowed[] = { "until", "label", "label!", NULL };
    struct prune *p = sw_calloc(1, sizeof(*p));
    struct sw_err err;
    int r = p != NULL ? docker_filters_of(&p->f, req, allowed, &err)
                      : sw_err_set(&err, -ENOMEM, "out of memory");

    if (r == 0)
        r = docker_filters_until(p->f, &p->until_ns, &err);
    if (r < 0) {
        if (p != NULL)
            docker_filters_free(p->f);
        sw_free(p);
        http_reply_err(req, &err);
        return;
    }
    p->req = req;
    p->n = arg;
    p->deleted = json_array();
    prune_all(p);
}

static const struct http_route routes[] = {
    { "POST", "/containers/prune", on_prune, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_container_prune = { routes, SW_ARRAY_LEN(routes) };
