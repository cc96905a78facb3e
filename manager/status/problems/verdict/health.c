/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/verdict/health.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/runs.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/status/problems/verdict/route_state.h"
#include "manager/status/problems/waits.h"
#include "manager/view/predicates.h"

void health_begin(struct health_scan *h, const struct failures *failures,
                  const struct unconfirmed *unconfirmed, const struct view_service *service)
{
    health_fini(h);
    h->failures = failures;
    h->unconfirmed = unconfirmed;
    h->verdict.service = verdict_input_service(service->s);
}

void health_add(struct health_scan *h, const struct view_task *t, int64_t now_ms)
{
    const struct failed_replica *r = failures_of(h->failures, t->t);
    const struct sw_verdict_task in =
        verdict_input_examine(h->failures, t, &h->verdict.service, 0, now_ms * SW_NS_PER_MS);

    sw_verdict_add(&h->verdict, &in);
    h->has_rebooting_node |= t->node != NULL && t->node->n->reboot != NULL;
    if (!in.is_wanted || in.is_obsolete)
        return;
    if (in.phase == SW_PHASE_STARTING) {
        /* The times of failures are cleared when an update may have removed the cause. */
        h->has_failure |= r != NULL && r->task == t->t->replaces && r->at_ms[0] != 0;
        h->has_failure |=
            waits_has_reason(t->t) &&
            problem_has_come(waits_due_ms(h->failures->view, t->t, now_ms), now_ms, &h->due_ms);
    } else if (in.phase == SW_PHASE_RUNNING) {
        h->has_unknown |=
            !in.node_is_ready || unconfirmed_node(h->unconfirmed, view_node_msg(t->node));
        if (in.failures >= SW_LOOP_FAILURES && in.uptime_ns < SW_LOOP_UPTIME_NS) {
            h->unproven++;
            problem_note_due(&h->due_ms,
                             now_ms + (SW_LOOP_UPTIME_NS - in.uptime_ns) / SW_NS_PER_MS + 1);
        }
    }
}

static enum health health_of_tasks(const struct health_scan *h)
{
    const struct sw_verdict *v = &h->verdict;

    if (v->state == SW_VERDICT_WITHOUT_DATA)
        return HEALTH_FAILING;
    if (h->has_failure || h->unproven > 0 || v->not_restarted != 0 ||
        v->state == SW_VERDICT_UNAVAILABLE || (v->service.is_paused && v->available == 0))
        return v->available > h->unproven ? HEALTH_DEGRADED : HEALTH_FAILING;
    if (v->service.is_paused)
        return HEALTH_DEGRADED;
    if (h->has_unknown)
        return HEALTH_UNKNOWN;
    if (v->service.is_job && v->running > 0)
        return HEALTH_WORKING;
    if (v->available < v->desired || v->desired == 0)
        return HEALTH_STARTING;
    if (v->service.is_updating || v->service.awaits_promotion)
        return HEALTH_UPDATING;
    return v->running > 0 ? HEALTH_WORKING : HEALTH_COMPLETE;
}

static enum health health_of_route(const struct health_scan *h, const json_t *route, bool is_idle,
                                   int64_t now_ms)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf ignored = SW_BUF_INIT;
    const struct sw_wait_route in = route_state_input(route, now_ms);
    struct sw_wait_routes w = { .has_settled = true, .is_scaled_to_zero = is_idle };

    sw_wait_routes_add(&w, &in);
    if (sw_wait_routes_finish(&w, &ignored) == SW_ROUTES_READY)
        return HEALTH_IDLE;
    /* It waits for its first certificate, or for tasks that can still come. */
    if (in.cause[0] == '\0' ||
        (strcmp(in.cause, "tasks") == 0 && (h->verdict.running > 0 || h->verdict.available == 0)))
        return HEALTH_STARTING;
    return HEALTH_FAILING;
}

enum health health_finish(struct health_scan *h, const struct view_service *service,
                          const char *proxy_problem, int64_t now_ms)
{
    const struct sw_verdict *v = &h->verdict;
    json_auto_t *routes = NULL;
    enum health health = HEALTH_IDLE;
    bool is_idle;

    sw_verdict_finish(&h->verdict, now_ms);
    is_idle = v->service.is_idle || (v->desired == 0 && !v->service.is_global);
    /* No node qualifies for a global service. A deploy fails then, as for a task that fits on no node.
     * During a planned reboot of its only node, that is expected. */
    if (!is_idle && v->desired == 0 && !h->has_rebooting_node)
        h->has_failure |= problem_has_come(
            state_ms(service->s->meta->updated_ns) + WAITS_DEFAULT_MS, now_ms, &h->due_ms);
    if (!is_idle)
        health = health_of_tasks(h);
    else if (service->s->stopped_ns == 0 && service->s->cron != NULL &&
             runs_failed(service->s) != NULL)
        health = HEALTH_DEGRADED;
    if (!is_idle && v->deadline_ms > now_ms)
        problem_note_due(&h->due_ms, v->deadline_ms);
    /* A redirect needs no task, so it must work for an idle service too. */
    routes = route_state_json(h->failures->view, service, proxy_problem);
    for (size_t i = 0; i < json_array_size(routes); i++) {
        const enum health of_route = health_of_route(h, json_array_get(routes, i), is_idle, now_ms);

        health = SW_MAX(health, of_route);
    }
    return health;
}

void health_fini(struct health_scan *h)
{
    sw_verdict_fini(&h->verdict);
    *h = (struct health_scan){ 0 };
}

const char *health_name(enum health health)
{
    static const char *const names[] = { "idle",     "complete", "working",  "updating",
                                         "starting", "unknown",  "degraded", "failing" };

    return names[health];
}
