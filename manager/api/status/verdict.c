/* SPDX-License-Identifier: Apache-2.0
 * verdict.c - GET /services/{id}/verdict and /nodes/{node}/verdict, an extension: whether a service is
 * as specified, or a drain is complete. */

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "manager/api/api_priv.h"
#include "manager/api/status/examine.h"
#include "manager/api/status/sections.h"
#include "manager/status/problems/failed_drain.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/storage/move/volume_move.h"
#include "manager/view/key_queue.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/replicated/record.h"

/* For a drain, it reads the tasks of the node, and then those of each service that had one there. */
struct request {
    struct api_list list;
    struct view_cursor tasks;
    int64_t since_ms;          /* 0 without that parameter */
    struct sw_map replicas;    /* the set of those to examine; empty for all */
    struct sw_map services;    /* the set of their services */
    struct keys unread;        /* of those services */
    struct sw_verdict verdict; /* on the service that is being read */
    uint64_t version;          /* of that service */
    uint64_t node;             /* 0 unless it is about a drain */
    struct sw_drain drain;
    json_t *result; /* the first failed verdict, or else the first pending one */
};

static uint64_t replica_key(uint64_t service, uint64_t replica)
{
    const uint64_t both[] = { service, replica };

    return sw_hash_bytes(both, sizeof(both));
}

static void select_replica(struct request *r, uint64_t service, uint64_t replica)
{
    if (r->node != 0 && sw_map_get(&r->services, service) == NULL)
        keys_push(&r->unread, service);
    sw_map_set(&r->services, service, r);
    sw_map_set(&r->replicas, replica_key(service, replica), r);
}

static void add_task(struct request *r, const struct view_task *t)
{
    const uint64_t replica = replica_key(t->t->service, verdict_input_task(t).replica);

    if (r->replicas.len == 0 || sw_map_get(&r->replicas, replica) != NULL)
        r->list.work += examine_task(r->list.a, t, r->since_ms, &r->verdict);
}

static void set_result(struct request *r, enum sw_verdict_state state, const char *reason)
{
    const bool has_failed = state > SW_VERDICT_PENDING;

    json_decref(r->result);
    r->result =
        json_pack("{s:s,s:s*,s:I,s:I}", "State", has_failed ? "failed" : sw_verdict_name(state),
                  "Cause", has_failed ? sw_verdict_name(state) : NULL, "SettleTime",
                  (json_int_t)SW_SETTLE_NS, "RouteSettleTime", (json_int_t)SW_ROUTE_SETTLE_NS);
    api_put_text(r->result, "Reason", reason);
}

static void set_service_result(struct request *r, const struct view_service *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
    const struct sw_verdict *v = &r->verdict;
    const struct api *a = r->list.a;

    if (r->node != 0)
        sw_buf_printf(&reason, "service %s: ", state_service_name(s->s));
    examine_describe(a, v, &reason);
    set_result(r, v->state, sw_buf_str(&reason));
    (void)json_object_update_new(r->result,
                                 json_pack("{s:s,s:{s:I},s:b,s:o*,s:o*}", "ServiceID", s->o->id,
                                           "Version", "Index", (json_int_t)r->version, "Waiting",
                                           v->waiting != 0, "Task", examine_task_json(a, v->cause),
                                           "FailedTask", examine_task_json(a, v->failed)));
    if (v->state == SW_VERDICT_BLOCKED)
        state_put_int(r->result, "SettleTime", SW_BLOCKED_SETTLE_NS);
    if (v->uptime_ns != INT64_MAX)
        state_put_int(r->result, "Uptime", v->uptime_ns);
}

static void begin_service(struct request *r, const struct view_service *s)
{
    sw_verdict_fini(&r->verdict);
    r->verdict.service = verdict_input_service(s->s);
    r->verdict.service.is_partial = r->replicas.len > 0;
    r->verdict.service.until_complete = http_query_bool(r->list.req, "complete", false);
    r->version = s->s->meta->version;
    view_cursor_open_tasks(&r->tasks, r->list.a->view, s->o->key);
}

static void end_service(struct request *r, const struct view_service *s)
{
    struct sw_drain *d = &r->drain;

    /* A client that waits has a timeout of its own, and may have removed the cause of an outage. */
    sw_verdict_finish(&r->verdict, r->since_ms == 0 ? sw_now_ms() : 0);
    d->replacement_has_failed = r->verdict.state > SW_VERDICT_PENDING;
    d->replacement_is_pending |= r->verdict.state == SW_VERDICT_PENDING;
    if (r->node == 0 || d->replacement_has_failed ||
        (d->replacement_is_pending && r->result == NULL))
        set_service_result(r, s);
}

static void add_task_of_node(struct request *r, const Swarm__V1__Task *t,
                             const struct view_service *s)
{
    const bool has_left =
        status_state(t) == SWARM__V1__TASK_STATE__TASK_SHUTDOWN && state_task_ms(t) >= r->since_ms;

    r->drain.tasks += !status_ended(t);
    if (s != NULL && mode_is_replicated(s->s->spec) && (has_left || !status_ended(t)))
        select_replica(r, t->service, t->slot);
}

static void end_drain(struct request *r, const struct view_node *n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf error = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
    const struct view *v = r->list.a->view;
    const Swarm__V1__VolumeMove *move = failed_drain_find(v, n, &error);
    struct volume_move_progress progress;
    struct sw_drain d = r->drain;
    enum sw_verdict_state state;

    d.is_drained = node_is_drained(n->n);
    d.is_down = node_is_down(n->n);
    if (move != NULL) {
        d.error = sw_buf_str(&error);
        d.error_ns = sw_now_ns() - SW_MAX((int64_t)move->started_ns, r->since_ms * SW_NS_PER_MS);
    }
    replicated_volume_each(stored, v)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, stored);

        if (record->config->primary != r->node || stored->name[0] == '/') /* being removed */
            continue;
        d.volume = stored->name;
        d.volume_state =
            record->move_error[0] != '\0' ? record->move_error : replicated_volume_state(v, record);
        break;
    }
    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (move->source != r->node || !moving_volume_is_active(move) || move->n_volumes == 0)
            continue;
        d.is_moving = true;
        d.volume = move->volumes[0];
        volume_moves_progress(r->list.a->o.volume_moves, v, move, &progress);
        d.volume_state =
            progress.waiting[0] != '\0' ? progress.waiting : volume_move_stage_name(move->stage);
    }
    if (sw_drain_verdict(&d, &state, &reason))
        set_result(r, state, sw_buf_str(&reason));
}

static int step(struct api_list *l, struct sw_err *err)
{
    struct request *r = sw_container_of(l, struct request, list);
    const struct view *v = l->a->view;
    const struct view_service *s;
    const struct view_task *t;
    uint64_t next;

    if (problem_monitor_recount(l->a->o.problems)) {
        l->work += API_WORK_SLICE;
        return API_LIST_MORE;
    }
    t = view_as_task(api_list_advance(l, &r->tasks));
    if (t != NULL) {
        if (r->tasks.owner == r->node)
            add_task_of_node(r, t->t, t->service);
        else
            add_task(r, t);
        return API_LIST_MORE;
    }
    if ((s = view_service(v, r->tasks.owner)) != NULL)
        end_service(r, s);
    while (!r->drain.replacement_has_failed && keys_pop(&r->unread, &next)) {
        if ((s = view_service(v, next)) != NULL) {
            begin_service(r, s);
            return API_LIST_MORE;
        }
    }
    if (view_node(v, r->node) != NULL)
        end_drain(r, view_node(v, r->node));
    if (r->result == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "it has been removed");
    api_list_dump(l, sw_steal(r->result));
    sw_buf_putc(&l->out, '\n');
    return API_LIST_END;
}

static void fini(struct api_list *l)
{
    struct request *r = sw_container_of(l, struct request, list);

    view_cursor_close(&r->tasks);
    sw_verdict_fini(&r->verdict);
    sw_map_fini(&r->replicas);
    sw_map_fini(&r->services);
    keys_fini(&r->unread);
    json_decref(r->result);
}

/* Return: 0, which no task has, if the object has been removed. */
static uint64_t key_of(const struct request *r, enum view_kind kind, const char *id)
{
    struct sw_err ignored;
    struct view_object *o;

    return view_find(r->list.a->view, kind, id, &o, &ignored) == 0 ? o->key : 0;
}

static int read_query(struct request *r, const struct http_request *req, struct sw_err *err)
{
    const char *since = http_query(req, "since"), *replicas = http_query(req, "replicas");
    SW_CLEANUP(sw_free_ptr) char *copy = replicas != NULL ? sw_strdup(replicas) : NULL;
    int64_t since_ns = 0;

    if (since != NULL && !sw_rfc3339_parse(since, &since_ns))
        return sw_err_set(err, SW_E_INVALID, "since must be an RFC 3339 time");
    r->since_ms = SW_MAX(since_ns, 0) / SW_NS_PER_MS;
    for (char *rest = copy, *replica; (replica = strsep(&rest, ",")) != NULL;) {
        const char *service = strsep(&replica, ".");
        uint64_t slot;

        if (replica == NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "replicas must be a list of SERVICE.SLOT or SERVICE.NODE");
        if (sw_uint_parse(replica, UINT64_MAX, &slot) < 0)
            slot = key_of(r, VIEW_NODE, replica);
        select_replica(r, key_of(r, VIEW_SERVICE, service), slot);
    }
    return 0;
}

void api_on_verdict(struct http_request *req, void *arg)
{
    static const struct api_list_ops ops = { sizeof(struct request), NULL, step, fini };
    struct api *a = arg;
    struct request *r = api_enter(a, req) ? api_list_new(a, req, &ops) : NULL;
    struct view_object *o;
    struct sw_err err;
    const char *node;
    int found;

    if (r == NULL)
        return;
    node = http_arg(req, "node");
    found = node != NULL ? api_find_node(a->view, node, false, &o, &err)
                         : view_find(a->view, VIEW_SERVICE, http_arg(req, "id"), &o, &err);
    r->node = found == 0 && node != NULL ? o->key : 0;
    if (found < 0 || read_query(r, req, &err) < 0) {
        api_list_fail(&r->list, &err);
        return;
    }
    if (node != NULL)
        view_cursor_open_tasks(&r->tasks, a->view, o->key);
    else
        begin_service(r, view_as_service(o));
    api_list_set_text(&r->list, "application/json");
    api_list_start(&r->list, node != NULL ? view_as_node(o)->n_tasks : view_as_service(o)->n_tasks);
}
