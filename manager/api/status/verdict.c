/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/status/verdict.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/rules/service/volume.h"
#include "manager/api/codec/task_json.h"
#include "manager/api/status/sections.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/status/problems/verdict/outages.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/volume/policy.h"

/* A client takes "since" from its first read of the service, which may already follow a rollback. */
#define RECENT_MARGIN_MS 1000

struct request {
    struct api_list list;
    struct view_cursor tasks;
    struct sw_verdict verdict;
    struct sw_map slots; /* a set */
    int64_t since_ms;    /* 0 without that parameter */
    uint64_t version;    /* of the service */
};

/* A change of the placement keeps the tasks that satisfy it, and an update replaces the others. */
static bool is_outdated(struct request *r, const struct view_task *t, bool has_failed)
{
    const Swarm__V1__Service *s = t->service->s;
    const Swarm__V1__EndpointSpec *endpoint = NULL;
    const Swarm__V1__TaskSpec *spec;

    if (r->verdict.service.is_partial || t->t->spec_version == s->spec_version)
        return false;
    r->list.work += (size_t)8 * API_WORK_OBJECT;
    spec = view_task_spec(t, &endpoint);
    return !spec_same_endpoint(endpoint, s->spec->endpoint) ||
           !(spec_same_task(spec, s->spec->task) ||
             (!has_failed && spec_same_but_placement(spec, s->spec->task)));
}

static bool is_without_data(const struct request *r, const struct view_task *t)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const char *on_drain;

    if (diverged_task_note(r->list.a->view, t, &text) == NULL ||
        volume_policy_wait_ns(r->list.a->view, spec, NULL, NULL) == 0)
        return false;
    on_drain = view_label(spec->annotations, SW_LABEL_DRAIN_VOLUME);
    return !r->verdict.service.is_partial || on_drain == NULL || strcmp(on_drain, "leave") != 0;
}

static void count_failures(const struct request *r, const struct failed_replica *f,
                           const Swarm__V1__Task *t, int64_t now_ms, struct sw_verdict_task *in)
{
    if (r->since_ms == 0) {
        in->failures = now_ms < f->loop_end_ms ? f->in_loop : 0;
        return;
    }
    for (size_t i = 0; i < FAILURES_LOOP; i++) {
        /* The previous version may have failed too before the update reached this replica. */
        if (f->at_ms[i] >= r->since_ms)
            in->failures += i < f->of_version && f->spec_version == t->spec_version;
        else
            in->earlier_failures += f->at_ms[i] > r->since_ms - FAILURES_WINDOW_MS;
    }
}

static void add_task(struct request *r, const struct view_task *t)
{
    const struct failures *failures = problem_monitor_failures(r->list.a->o.problems);
    const struct failed_replica *f = failures_of(failures, t->t);
    const Swarm__V1__TaskStatus *status = t->t->status;
    const int64_t now_ns = sw_now_ns();
    struct sw_verdict_task in = verdict_input_task(t);

    in.is_outdated = is_outdated(r, t, in.phase == SW_PHASE_FAILED);
    in.is_without_data = is_without_data(r, t);
    in.is_recent = state_task_ms(t->t) >= r->since_ms - RECENT_MARGIN_MS;
    /* running_ns is kept across a reboot. It is in the future if the clock has been set back. */
    if (in.phase == SW_PHASE_RUNNING)
        in.uptime_ns = llabs(
            now_ns - (int64_t)(status->interrupted ? status->applied_ns : status->running_ns));
    if (f != NULL)
        count_failures(r, f, t->t, now_ns / SW_NS_PER_MS, &in);
    outages_set_times(failures, t, &in);
    sw_verdict_add(&r->verdict, &in);
}

/* Return: for json_decref(); NULL if @t is. */
static json_t *task_object(const struct api *a, const struct view_task *t)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (t == NULL)
        return NULL;
    (void)task_json_write(a->task_json, t, &text);
    return json_loads(sw_buf_str(&text), 0, NULL);
}

static json_t *verdict_json(const struct api *a, const struct sw_verdict *v, uint64_t version)
{
    static const char *const node_states[] = { "unknown", "down", "ready", "disconnected" };
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
    const struct view_task *t = view_task(a->view, v->cause);
    const Swarm__V1__Node *node = t != NULL ? view_node_msg(t->node) : NULL;
    const bool has_failed = v->state > SW_VERDICT_PENDING;
    json_t *task = task_object(a, t);
    const json_t *status = json_object_get(task, "Status");
    const struct sw_verdict_cause cause = { sw_json_text(status, "State"),
                                            sw_json_text(status, "Err"), node_hostname(node),
                                            node != NULL ? node_states[node_state(node)] : "" };
    json_t *j;

    sw_verdict_describe(v, task != NULL ? &cause : NULL, &reason);
    j = json_pack("{s:s,s:s*,s:o*,s:o*}", "State",
                  has_failed ? "failed" : sw_verdict_name(v->state), "Cause",
                  has_failed ? sw_verdict_name(v->state) : NULL, "Task", task, "FailedTask",
                  task_object(a, view_task(a->view, v->failed)));
    json_object_set_new(j, "Version", json_pack("{s:I}", "Index", (json_int_t)version));
    status_set_text(j, "Reason", sw_buf_str(&reason));
    if (v->uptime_ns != INT64_MAX)
        state_put_int(j, "Uptime", v->uptime_ns);
    return j;
}

static int step(struct api_list *l, struct sw_err *err)
{
    struct request *r = sw_container_of(l, struct request, list);
    const struct view_task *t;

    (void)err;
    if (problem_monitor_recount(l->a->o.problems)) {
        l->work += API_WORK_SLICE;
        return API_LIST_MORE;
    }
    t = view_as_task(api_list_advance(l, &r->tasks));
    if (t == NULL) {
        /* A client that waits has a timeout of its own, and may have removed the cause of an outage. */
        sw_verdict_finish(&r->verdict, r->since_ms == 0 ? sw_now_ns() / SW_NS_PER_MS : 0);
        api_list_dump(l, verdict_json(l->a, &r->verdict, r->version));
        sw_buf_putc(&l->out, '\n');
        return API_LIST_END;
    }
    if (r->slots.len == 0 || sw_map_get(&r->slots, t->t->slot) != NULL)
        add_task(r, t);
    return API_LIST_MORE;
}

static void fini(struct api_list *l)
{
    struct request *r = sw_container_of(l, struct request, list);

    view_cursor_close(&r->tasks);
    sw_verdict_fini(&r->verdict);
    sw_map_fini(&r->slots);
}

static int read_query(struct request *r, const struct http_request *req, struct sw_err *err)
{
    const char *since = http_query(req, "since");
    int64_t since_ns = 0;
    uint64_t slot;

    if (since != NULL && !sw_rfc3339_parse(since, &since_ns))
        return sw_err_set(err, SW_E_INVALID, "since must be an RFC 3339 time");
    r->since_ms = since_ns / SW_NS_PER_MS;
    for (const char *at = http_query(req, "slots"); at != NULL; at = *at == ',' ? at + 1 : NULL) {
        if (sw_uint_scan(&at, 10, &slot) < 0 || (*at != ',' && *at != '\0'))
            return sw_err_set(err, SW_E_INVALID, "slots must be numbers, separated by commas");
        sw_map_set(&r->slots, slot, r);
    }
    r->verdict.service.is_partial = r->slots.len > 0;
    r->verdict.service.until_complete = http_query_bool(req, "complete", false);
    return 0;
}

void api_on_verdict(struct http_request *req, void *arg)
{
    static const struct api_list_ops ops = { sizeof(struct request), NULL, step, fini };
    struct api *a = arg;
    const struct view_service *s =
        view_as_service(api_enter(a, req) ? api_find(a, req, VIEW_SERVICE) : NULL);
    struct request *r = s != NULL ? api_list_new(a, req, &ops) : NULL;
    struct sw_err err;

    if (r == NULL)
        return;
    r->verdict.service = verdict_input_service(s->s);
    r->version = s->s->meta->version;
    if (read_query(r, req, &err) < 0) {
        api_list_fail(&r->list, &err);
        return;
    }
    view_cursor_open_tasks(&r->tasks, a->view, s->o->key);
    api_list_set_text(&r->list, "application/json");
    api_list_start(&r->list, s->n_tasks);
}
