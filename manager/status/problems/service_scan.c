/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/service_scan.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "manager/service/scheduler/closed_ports.h"
#include "manager/status/problems/disposable.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/problems.h"
#include "manager/status/problems/redact.h"
#include "manager/status/problems/runs.h"
#include "manager/status/problems/text.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/status/problems/verdict/outages.h"
#include "manager/status/problems/waits.h"
#include "manager/view/status.h"
#include "manager/view/view.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

static void group_fini(struct replica_group *g)
{
    json_decref(g->replicas);
    sw_buf_fini(&g->error);
}

void service_scan_begin(struct service_scan *s, const struct view_service *v)
{
    s->verdict.service = verdict_input_service(v->s);
}

void service_scan_clear(struct service_scan *s)
{
    group_fini(&s->loop);
    group_fini(&s->failed);
    group_fini(&s->waiting);
    group_fini(&s->latest);
    sw_verdict_fini(&s->verdict);
    *s = (struct service_scan){ 0 };
}

static void group_set_error(struct replica_group *g, int64_t at_ms, const char *error,
                            int exit_code)
{
    if (at_ms < g->last_ms)
        return;
    g->last_ms = at_ms;
    g->exit_code = exit_code;
    sw_buf_clear(&g->error);
    sw_buf_puts(&g->error, error != NULL ? error : "");
}

/* Adds a replica to the group. The error is taken from @r, or from the task if @r is NULL. */
static void group_add(const struct service_scan *s, struct replica_group *g,
                      const Swarm__V1__Task *t, const struct failed_replica *r, int64_t since_ms,
                      int64_t last_ms)
{
    if (g->count++ == 0) {
        g->replicas = json_array();
        g->since_ms = since_ms;
    }
    if ((size_t)g->count <= s->max_replicas)
        (void)json_array_append_new(
            g->replicas,
            json_integer((json_int_t)(state_has_slot(s->view, t) ? t->slot : t->node)));
    g->since_ms = SW_MIN(g->since_ms, since_ms);
    if (last_ms >= g->last_ms) {
        g->completed = r != NULL && r->completed;
        g->reason = r == NULL ? status_reason(t) : SW_REASON_NONE;
        g->task = t->meta->key;
    }
    group_set_error(g, last_ms, r != NULL ? r->error : state_task_error(t),
                    r != NULL ? r->exit_code : 0);
}

/* A reason that another replica gives says more, so it takes precedence. */
static void group_add_stalled(const struct service_scan *s, struct replica_group *g,
                              const Swarm__V1__Task *t)
{
    group_add(s, g, t, NULL, waits_start_ms(t), 0);
    if (g->last_ms == 0)
        waits_describe_stalled(t, &g->error);
}

static json_t *add(json_t *list, const char *kind, const struct view_service *v, int64_t since_ms)
{
    return problem_add(list, kind, v->o->key, state_service_name(v->s), since_ms);
}

static void add_group(json_t *list, const char *kind, const struct view_service *v,
                      const struct replica_group *g)
{
    json_t *j;

    if (g->count == 0)
        return;
    j = add(list, kind, v, g->since_ms);
    (void)json_object_set(j, "replicas", g->replicas);
    state_put_int(j, "count", g->count);
    state_put_int(j, "failures", g->failures);
    state_put_int(j, "last", g->last_ms);
    state_put_int(j, "exit", g->exit_code);
    state_put_int(j, "completed", g->completed);
    state_put_int(j, "reason", g->reason);
    redact_put(j, "error", sw_buf_str(&g->error), PROBLEMS_ERROR_MAX);
}

/* The update's own message only names a task, which is soon deleted, so the error is taken from
 * @latest. Its time is 0 if there was no failure since the update began. */
static void add_paused(json_t *list, const struct view_service *v,
                       const struct replica_group *latest)
{
    const Swarm__V1__UpdateStatus *u = v->s->update_status;
    bool failed = latest->last_ms != 0;
    json_t *j;

    if (!verdict_input_service(v->s).is_paused)
        return;
    j = add(list, "paused", v, state_ms(v->s->meta->updated_ns));
    redact_put(j, "error",
               failed                  ? sw_buf_str(&latest->error)
               : u->failure[0] != '\0' ? u->failure
                                       : u->message,
               PROBLEMS_ERROR_MAX);
    state_put_int(j, "exit", failed ? latest->exit_code : 0);
}

/* By the leader. A rollback that a user has asked for has no failure. */
static bool was_rolled_back(const Swarm__V1__Service *s)
{
    const Swarm__V1__UpdateStatus *u = s->update_status;

    return u != NULL && u->failure[0] != '\0' &&
           (u->state == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED ||
            u->state == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_COMPLETED);
}

static void add_rolled_back(json_t *list, const struct view_service *v)
{
    const Swarm__V1__UpdateStatus *u = v->s->update_status;

    if (was_rolled_back(v->s))
        redact_put(add(list, "update-rolled-back", v, state_ms(u->started_ns)), "error", u->failure,
                   PROBLEMS_ERROR_MAX);
}

static void add_diverged(struct service_scan *s, json_t *list, const struct view_service *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *slots = json_array();
    struct diverged d = diverged_find(s->diverged, s->view, v, slots, s->max_replicas);
    json_t *j;

    if (d.n_copies == 0)
        return;
    s->steps += d.n_copies + d.n_slots;
    diverged_describe(s->view, v, &d, &text);
    j = add(list, "volume", v, state_ms(d.since_ns));
    (void)json_object_set(j, "replicas", slots);
    state_put_int(j, "count", (int64_t)d.n_slots);
    text_put(j, "error", sw_buf_str(&text), DIVERGED_TEXT_MAX);
}

static void add_failed_run(json_t *list, const struct view_service *v,
                           const struct replica_group *replicas)
{
    const Swarm__V1__CronRun *run = runs_failed(v->s);
    json_t *j;

    if (run == NULL)
        return;
    j = add(list, "failed", v, state_ms(run->ended_ns));
    state_put_int(j, "run", state_ms(run->started_ns));
    state_put_int(j, "last", state_ms(run->ended_ns));
    state_put_int(j, "exit", run->exit_code != 0 ? run->exit_code : replicas->exit_code);
    state_put_int(j, "count", replicas->count);
    (void)json_object_set(j, "replicas", replicas->replicas);
    redact_put(j, "error", run->message, PROBLEMS_ERROR_MAX);
}

static void add_skipped(struct service_scan *s, json_t *list, const struct view_service *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    int64_t since_ms = runs_skipped_ms(v->s, &why);

    if (since_ms != 0 && problem_has_come(since_ms, s->now_ms, &s->due_ms))
        text_put(add(list, "skipped", v, since_ms), "error", sw_buf_str(&why), PROBLEMS_ERROR_MAX);
}

/* Certificates are left out, because they are problems of their own. */
static void add_routes(json_t *list, const struct view_service *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    const Swarm__V1__RouteStatus *first = NULL;
    size_t n = 0;

    for (size_t i = 0; i < v->s->n_routes; i++) {
        const Swarm__V1__RouteStatus *r = v->s->routes[i];

        if (r->since_ms == 0 || strcmp(r->cause, "certificate") == 0)
            continue;
        n++;
        if (first == NULL || r->since_ms < first->since_ms)
            first = r;
    }
    if (first == NULL)
        return;
    sw_buf_printf(&why, "%s%s%s", first->name, first->name[0] != '\0' ? ": " : "", first->problem);
    if (n > 1)
        sw_buf_printf(&why, " (and %zu more; see \"swarm route ls\")", n - 1);
    text_put(add(list, "route", v, first->since_ms), "error", sw_buf_str(&why), PROBLEMS_ERROR_MAX);
}

static void add_port_problem(json_t *list, const struct view_service *v, const char *kind,
                             struct sw_buf *why)
{
    text_put(add(list, kind, v, state_ms(v->s->meta->updated_ns)), "error", sw_buf_str(why),
             PROBLEMS_ERROR_MAX);
    sw_buf_clear(why);
}

static void add_ports(const struct service_scan *s, json_t *list, const struct view_service *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;

    if (closed_ports_find_undecided(s->view, v->s->spec, &why))
        add_port_problem(list, v, "port-unrestricted", &why);
    if (closed_ports_find(s->view, v->s->spec, &why))
        add_port_problem(list, v, "port-closed", &why);
}

static void describe_outage(const struct service_scan *s, struct sw_buf *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf scratch = SW_BUF_INIT;
    const struct sw_verdict *verdict = &s->verdict;
    const struct view_task *t = view_task(s->view, verdict->cause);
    const char *error = t != NULL ? state_task_error(t->t) : "";

    if (error[0] == '\0' && s->latest.last_ms >= verdict->first_unavailable_ms - PROBLEMS_GRACE_MS)
        error = sw_buf_str(&s->latest.error);
    sw_buf_printf(out, "%" PRIu64 " of %" PRIu64 " tasks running%s%s", verdict->running,
                  verdict->desired, error[0] != '\0' || t != NULL ? ": " : "",
                  redact_error(error, &scratch));
    if (error[0] == '\0' && t != NULL)
        waits_describe_stalled(t->t, out);
    disposable_advise_waiting(s->view, t, out);
}

static void add_outage(struct service_scan *s, json_t *list, const struct view_service *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct sw_verdict *verdict = &s->verdict;
    int64_t since_ms, deadline_ms;
    bool is_down;

    sw_verdict_finish(&s->verdict, s->now_ms);
    if (verdict->service.is_job || verdict->available >= verdict->desired)
        return;
    is_down = verdict->available == 0;
    since_ms = is_down ? verdict->last_unavailable_ms : verdict->first_unavailable_ms;
    deadline_ms = verdict->deadline_ms;
    if (deadline_ms == 0) { /* the missing replicas have no task at all */
        since_ms = state_ms(v->s->meta->updated_ns);
        deadline_ms = since_ms + OUTAGE_LIMIT_MS;
    }
    s->has_outage =
        s->waits_for_down_node || problem_has_come(deadline_ms, s->now_ms, &s->stalled_ms);
    /* Do not repeat what another problem says. */
    if (!s->has_outage || s->failed.count > 0 || (!is_down && s->loop.count + s->waiting.count > 0))
        return;
    describe_outage(s, &text);
    text_put(add(list, is_down ? "service-down" : "service-degraded", v, since_ms), "error",
             sw_buf_str(&text), PROBLEMS_ERROR_MAX);
}

void service_scan_finish(struct service_scan *s, json_t *list, const struct view_service *v)
{
    add_diverged(s, list, v);
    if (v->s->stopped_ns != 0 || verdict_input_service(v->s).is_skipped)
        return;
    add_outage(s, list, v);
    add_paused(list, v, &s->latest);
    add_rolled_back(list, v);
    add_group(list, "loop", v, &s->loop);
    if (v->s->cron != NULL)
        add_failed_run(list, v, &s->failed);
    else
        add_group(list, "failed", v, &s->failed);
    add_skipped(s, list, v);
    add_routes(list, v);
    add_ports(s, list, v);
    disposable_advise_waiting(s->view, view_task(s->view, s->waiting.task), &s->waiting.error);
    add_group(list, "waiting", v, &s->waiting);
    /* A replica in a crash loop does not count, or the result would change with every attempt. */
    if (s->verdict.service.is_job || s->verdict.available > s->running_in_loop ||
        s->loop.count + s->failed.count + s->waiting.count == 0)
        return;
    s->has_outage = true;
    for (size_t i = 0; i < json_array_size(list); i++)
        state_put_int(json_array_get(list, i), "unavailable", 1);
}

/* @t is the newest task of its replica. Return: true if it has exited with 0 and is not about to be
 * replaced. */
static bool has_finished(struct service_scan *s, const Swarm__V1__Task *t)
{
    if (status_state(t) != STATE(COMPLETE))
        return false;
    return !state_restarts_after_exit_0(s->view, t) ||
           (problem_has_come(state_task_ms(t) + PROBLEMS_GRACE_MS, s->now_ms, &s->due_ms) &&
            !status_wanted(t));
}

/* In a start-first update, the older task may fail after the newest one. */
static bool has_failed(const struct failed_replica *r, const Swarm__V1__Task *t)
{
    return r->task == t->meta->key || status_state(t) == STATE(FAILED) ||
           status_state(t) == STATE(REJECTED);
}

void service_scan_task(struct service_scan *s, const struct view_task *task)
{
    const Swarm__V1__Task *t = task->t;
    const struct failed_replica *r = failures_of(s->failures, t);
    const struct view_service *v = task->service;
    struct sw_verdict_task in = verdict_input_task(task);

    outages_set_times(s->failures, task, &in);
    sw_verdict_add(&s->verdict, &in);
    /* In a crash loop each new attempt may wait on its node. Do not report that as a second
     * problem. A global task has a node even before it is assigned. */
    if (waits_has_reason(t) &&
        (status_state(t) < STATE(ASSIGNED) || r == NULL || r->in_loop == 0) &&
        problem_has_come(waits_due_ms(s->view, t, s->now_ms), s->now_ms, &s->due_ms)) {
        group_add(s, &s->waiting, t, NULL, waits_since_ms(t), waits_since_ms(t));
        s->waits_for_down_node |= status_reason(t) == SW_REASON_VOLUME_DOWN;
    }
    if (waits_has_no_reason(s->view, t) &&
        problem_has_come(waits_stalled_ms(s->view, t), s->now_ms, &s->stalled_ms))
        group_add_stalled(s, &s->waiting, t);
    if (r == NULL || r->newest != t->meta->key)
        return;
    if (r->at_ms[0] > s->latest.last_ms)
        group_set_error(&s->latest, r->at_ms[0], r->error, r->exit_code);
    if (has_finished(s, t))
        return;
    if ((v->s->cron != NULL && !runs_is_active(v->s, t->job_iteration)) ||
        (has_failed(r, t) &&
         problem_has_come(state_task_ms(t) + PROBLEMS_GRACE_MS, s->now_ms, &s->due_ms) &&
         !status_wanted(t))) {
        const int64_t failed_ms = SW_MAX(state_task_ms(t), r->at_ms[0]);

        group_add(s, &s->failed, t, r, failed_ms, failed_ms);
    } else if (r->in_loop > 0 && !problem_has_come(r->loop_end_ms, s->now_ms, &s->due_ms)) {
        group_add(s, &s->loop, t, r, r->loop_ms, r->at_ms[0]);
        s->loop.failures += r->in_loop;
        s->running_in_loop += in.is_wanted && in.phase == SW_PHASE_RUNNING;
    }
}

bool service_scan_update_has_problem(const Swarm__V1__Service *service)
{
    return verdict_input_service(service).is_paused || was_rolled_back(service);
}
