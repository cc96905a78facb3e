/* SPDX-License-Identifier: Apache-2.0
 * prune.c - POST /containers/prune. It also removes the containers of tasks that have ended. The
 * tasks stay in `docker service ps`, but their logs are gone. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/base/event/event.h"
#include "agent/container/standalone.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

struct prune {
    struct http_request *req;
    const struct agent_api *n;
    struct docker_filters *f;
    int64_t until_ns;   /* only containers created before this time */
    json_t *candidates; /* as in GET /containers/json */
    json_t *deleted;
    uint64_t reclaimed_bytes;
    struct sw_sizes *measuring; /* until @all_requested */
    size_t pending;
    bool all_requested; /* every removal has been requested */
};

struct pruned {
    struct prune *of;
    uint64_t bytes; /* of its writable layer */
    char id[CONTAINER_ID_CHARS + 1];
};

static void prune_free(struct prune *p)
{
    json_decref(p->candidates);
    json_decref(p->deleted);
    docker_filters_free(p->f);
    sw_free(p);
}

static void emit_event(const struct prune *p)
{
    char bytes[24];
    struct event_attribute reclaimed = { "reclaimed", bytes };
    struct event e = {
        .type = "container", .action = "prune", .attributes = &reclaimed, .n_attributes = 1
    };

    (void)snprintf(bytes, sizeof(bytes), "%llu", (unsigned long long)p->reclaimed_bytes);
    event_emit(p->n->events, &e);
}

static void finish_if_done(struct prune *p)
{
    if (!p->all_requested || p->pending > 0)
        return;
    emit_event(p);
    http_reply_json(
        p->req, 200,
        json_pack("{s:o,s:I}", "ContainersDeleted",
                  json_array_size(p->deleted) > 0 ? json_incref(p->deleted) : json_null(),
                  "SpaceReclaimed", (json_int_t)p->reclaimed_bytes));
    prune_free(p);
}

static void on_pruned(void *arg, const struct sw_err *err)
{
    struct pruned *one = arg;
    struct prune *p = one->of;

    if (err == NULL) {
        (void)json_array_append_new(p->deleted, json_string(one->id));
        p->reclaimed_bytes += one->bytes;
    }
    sw_free(one);
    p->pending--;
    finish_if_done(p);
}

/* A summary has whole seconds, so the exact time is looked up within the second of the limit. */
static bool is_old_enough(const struct prune *p, const json_t *c)
{
    const json_int_t created_s = json_integer_value(json_object_get(c, "Created"));
    const char *id = json_string_value(json_object_get(c, "Id"));
    struct container_ref ref;
    struct sw_err ignored;

    if (created_s != p->until_ns / SW_NS_PER_S)
        return created_s < p->until_ns / SW_NS_PER_S;
    return api_container_find(p->n, id, &ref, &ignored) == 0 && ref.created_ns < p->until_ns;
}

static bool add_if_wanted(void *arg, json_t *c)
{
    const struct prune *p = arg;
    const char *state = sw_json_text(c, "State");
    /* A task's container that is only created is about to start. */
    const bool is_unused = strcmp(state, "exited") == 0 ||
                           (strcmp(state, "created") == 0 &&
                            standalone_find(p->n->standalone_table, sw_json_text(c, "Id")) != NULL);

    if (is_unused && api_prunes_labels(p->f, NULL, json_object_get(c, "Labels")) &&
        is_old_enough(p, c))
        (void)json_array_append(p->candidates, c);
    return true;
}

static int remove_one(const struct agent_api *n, struct pruned *q, struct sw_err *err)
{
    const struct standalone_request o = { .what = STANDALONE_REMOVE, .done = on_pruned, .arg = q };
    const struct worker_request for_task = { .remove = true, .done = on_pruned, .arg = q };
    struct standalone *one = standalone_find(n->standalone_table, q->id);

    if (one == NULL)
        return worker_request(n->worker, q->id, &for_task, err);
    standalone_request(one, &o);
    return 0;
}

/* A container that was started during the measurement refuses its removal. */
static void on_measured(void *arg, const uint64_t *bytes)
{
    struct prune *p = arg;
    const json_t *c;
    size_t i;

    json_array_foreach(p->candidates, i, c)
    {
        const char *id = json_string_value(json_object_get(c, "Id"));
        struct pruned *q = sw_calloc(1, sizeof(*q));
        struct sw_err err;

        q->of = p;
        q->bytes = bytes[i];
        (void)snprintf(q->id, sizeof(q->id), "%s", id);
        if (remove_one(p->n, q, &err) == 0)
            p->pending++;
        else
            sw_free(q);
    }
    p->all_requested = true;
    finish_if_done(p);
}

static void on_gone(struct http_request *req, void *arg)
{
    struct prune *p = arg;

    if (p->all_requested)
        return; /* the removals cannot be canceled; the last one frees @p */
    sw_sizes_cancel(p->measuring);
    prune_free(p);
    http_abort(req);
}

static void on_prune(struct http_request *req, void *arg)
{
    static const char *const allowed[] = { "until", "label", "label!", NULL };
    struct prune *p = sw_calloc(1, sizeof(*p));
    struct sw_err err;

    *p =
        (struct prune){ .req = req, .n = arg, .candidates = json_array(), .deleted = json_array() };
    if (docker_filters_of(&p->f, req, allowed, &err) < 0 ||
        docker_filters_until(p->f, &p->until_ns, &err) < 0 ||
        api_container_each(p->n, true, add_if_wanted, p, &err) < 0) {
        prune_free(p);
        http_reply_err(req, &err);
        return;
    }
    api_sizes_start(&p->measuring, p->n, p->candidates, on_measured, p);
    http_on_close(req, on_gone, p);
}

static const struct http_route routes[] = {
    { "POST", "/containers/prune", on_prune, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_container_prune = { routes, SW_ARRAY_LEN(routes) };
