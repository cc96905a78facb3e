/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/judge_service.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"
#include "common/rules/service/wait.h"
#include "manager/https/policy/labels.h"
#include "manager/stack/route_check.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/problems/verdict/route_state.h"
#include "manager/status/problems/verdict/unconfirmed.h"
#include "manager/status/why/awaited_move.h"
#include "manager/view/cron_job.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_history.h"
#include "manager/volume/rename.h"
#include "proto/pb.h"

/* For conditions that no change of the service or its tasks ends. */
#define PROXY_AGAIN_NS  SW_NS_PER_S
#define ANSWER_AGAIN_NS (SW_NS_PER_S / 2)
#define MOVE_AGAIN_NS   SW_NS_PER_S
#define NODES_AGAIN_NS  (SW_NS_PER_S / 4)
#define DATA_AGAIN_NS   (5 * SW_NS_PER_S)
/* By then each proxy has reported a failure of its first probe (agent/https/proxy/probe.c), also a timeout. */
#define PROBED_NS (5 * SW_NS_PER_S)

/* A start that is slow without writing gets this long beyond its health check. A task without data gets about that through its restarts. */
#define UNHEALTHY_NS (30 * SW_NS_PER_S)

#define WRITES(x) SWARM__V1__TASK_STATUS__WRITES__##x

struct examination {
    const struct judge_context *c;
    const struct view_service *s;
    const struct sw_verdict *v;
    struct finding *f;
    struct sw_buf text;
    bool is_failing;
};

static void again_in(struct examination *e, int64_t ns)
{
    e->f->again_ms = SW_MIN(e->f->again_ms, e->c->now_ms + SW_MAX(ns, 0) / SW_NS_PER_MS + 1);
}

/* The failure counts once it has been seen for @lasts_ns. */
static enum stack_finding fail_after(struct examination *e, int64_t lasts_ns)
{
    struct finding *f = e->f;
    int64_t left_ns;

    e->is_failing = true;
    if (f->failing_ms == 0 || f->failing_ms > e->c->now_ms)
        f->failing_ms = e->c->now_ms;
    left_ns = lasts_ns - (e->c->now_ms - f->failing_ms) * SW_NS_PER_MS;
    if (left_ns <= 0)
        return STACK_FAILED;
    again_in(e, left_ns);
    return STACK_PENDING;
}

static enum stack_finding fail_as(struct examination *e, enum failure_kind kind)
{
    e->f->kind = kind;
    return fail_after(e, 0);
}

static enum stack_finding fail_update(struct examination *e)
{
    const Swarm__V1__UpdateStatus *u = e->s->s->update_status;

    if (u == NULL ||
        (u->reason & (SW_UPDATE_BY_DEPENDENCY | SW_UPDATE_DEPENDENCY_ROLLED_BACK)) == 0)
        return fail_after(e, 0);
    /* The failure of the other service must be seen for SW_SETTLE_NS. */
    e->f->kind = FAILURE_CONSEQUENCE;
    return fail_after(e, 2 * SW_SETTLE_NS);
}

static enum stack_finding fail_by_rollback(struct examination *e, const Swarm__V1__SpecChange *last)
{
    const Swarm__V1__UpdateStatus *u = e->s->s->update_status;

    sw_wait_describe_rollback(u != NULL && *u->failure != '\0' ? u->failure : last->reason,
                              &e->text);
    return fail_update(e);
}

static enum stack_finding fail_by_user(struct examination *e, const Swarm__V1__SpecChange *last)
{
    if (last->action == SPEC_ACTION(ROLLBACK))
        sw_wait_describe_rollback("manually requested rollback", &e->text);
    else
        sw_wait_describe_later_change(last->author, &e->text);
    e->f->task = 0;
    return fail_as(e, FAILURE_EXTERNAL);
}

/* @m is the member of the modified @s, or NULL. */
static bool is_only_scaled(const struct view *v, const Swarm__V1__Service *s,
                           const Swarm__V1__StackMember *m)
{
    const Swarm__V1__StackService *item = m != NULL ? stack_service(v, m->item) : NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = pb_clone(s->spec);

    if (item == NULL || !mode_is_replicated(spec) || !mode_is_replicated(item->spec))
        return false;
    spec->replicated->replicas = item->spec->replicated->replicas;
    return stack_fingerprint(spec, item->keeps_replicas) == m->fingerprint;
}

/* Return: STACK_READY unless the change of the revision has been taken back. After any other change by hand, the service is judged as it is.
 * The fingerprint alone cannot tell, because it ignores restarts and the content of secrets. */
static enum stack_finding judge_change(struct examination *e)
{
    static const Swarm__V1__SpecChange unknown = SWARM__V1__SPEC_CHANGE__INIT;
    const Swarm__V1__Service *s = e->s->s;
    const Swarm__V1__StackMember *m = stack_member(e->c->source->view, s);
    const Swarm__V1__SpecChange *last =
        s->n_spec_history > 0 ? s->spec_history[s->n_spec_history - 1]->change : NULL;

    if (last == NULL || m == NULL || m->spec_version == s->spec_version)
        last = &unknown;
    if (e->f->is_changed && last->action == SPEC_ACTION(AUTOMATIC_ROLLBACK) &&
        last->time_ns >= m->changed_ns)
        return fail_by_rollback(e, last);
    if (!stack_service_is_modified(e->c->source->view, s) ||
        is_only_scaled(e->c->source->view, s, m))
        return STACK_READY;
    e->f->is_modified = true;
    e->f->kind = FAILURE_EXTERNAL; /* a withdrawal would undo that change */
    return e->f->is_own && last->action == SPEC_ACTION(ROLLBACK) ? fail_by_user(e, last)
                                                                 : STACK_READY;
}

/* The same for a service that a client has named. The autoscaler adds no entry to the history. */
static enum stack_finding judge_version(struct examination *e)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = pb_clone(e->s->s);
    const Swarm__V1__SpecHistoryEntry *last;

    spec_history_complete(s);
    last = s->spec_history[s->n_spec_history - 1];
    if (last->number == e->f->version)
        return STACK_READY;
    return last->change->action == SPEC_ACTION(AUTOMATIC_ROLLBACK)
               ? fail_by_rollback(e, last->change)
               : fail_by_user(e, last->change);
}

static bool has_suspect_port(const struct examination *e, const json_t *routes)
{
    const struct stack_judge_source *o = e->c->source;

    for (size_t i = 0; i < json_array_size(routes); i++) {
        const json_t *port = json_object_get(json_array_get(routes, i), "Port");

        if (port != NULL &&
            o->port_is_suspect(o->arg, e->s->o->key, (uint32_t)json_integer_value(port)))
            return true;
    }
    return false;
}

/* A proxy probes a route only once it has it, which may be long after the tasks have started. An update that begins
 * long after the change is for the routes of other services. */
static void note_proxies(struct examination *e)
{
    if (e->c->updating_proxy != NULL || e->c->proxy_problem != NULL) {
        if (llabs(e->c->now_ms - e->f->since_ms) * SW_NS_PER_MS < SW_ROUTE_SETTLE_NS)
            e->f->proxies_ms = 0;
        again_in(e, PROXY_AGAIN_NS);
    } else if (e->f->proxies_ms == 0) {
        e->f->proxies_ms = e->c->now_ms;
    }
}

static enum sw_wait_result examine_routes(struct examination *e, int64_t unchanged_ns)
{
    const int64_t routed_ns =
        e->f->proxies_ms != 0 ? llabs(e->c->now_ms - e->f->proxies_ms) * SW_NS_PER_MS : INT64_MAX;
    const int64_t probed_ns = SW_MIN(unchanged_ns, routed_ns);
    const bool is_routed = !e->f->is_changed || e->f->proxies_ms != 0;
    const Swarm__V1__ServiceSpec *spec = e->s->s->spec;
    json_auto_t *routes = route_state_json(e->c->source->view, e->s, e->c->proxy_problem);
    struct sw_wait_routes w = {
        .is_scaled_to_zero = mode_is_replicated(spec) && mode_replicas(spec) == 0,
        .awaits_promotion = e->v->service.awaits_promotion,
        .judges_answers = e->f->version == 0,
        .only_others_changed = e->c->has_changes && !e->f->is_changed,
        .has_settled = probed_ns >= SW_ROUTE_SETTLE_NS ||
                       (is_routed && probed_ns >= PROBED_NS && !has_suspect_port(e, routes)),
        /* A later change of the routes of other services says nothing about these. */
        .updating_proxy = e->f->ready_ms == 0 ? e->c->updating_proxy : NULL,
    };
    const json_t *route;
    size_t i;

    w.has_settled &= !e->f->awaits_question;
    json_array_foreach(routes, i, route)
    {
        struct sw_wait_route in = route_state_input(route, e->c->now_ms);

        /* The renamed service serves until the others work. Its removal then passes the route on. */
        if (e->f->version == 0 && strcmp(in.cause, "conflict") == 0 &&
            route_check_is_handed_over(e->c->source->view, e->s, in.name))
            in = (struct sw_wait_route){
                .name = in.name, .label = in.label, .cause = "", .problem = ""
            };
        sw_wait_routes_add(&w, &in);
    }
    if (!w.has_settled)
        again_in(e, probed_ns < PROBED_NS ? PROBED_NS - probed_ns : PROXY_AGAIN_NS);
    if (w.updating_proxy != NULL)
        again_in(e, PROXY_AGAIN_NS);
    sw_buf_puts(&e->text, "; ");
    return sw_wait_routes_finish(&w, &e->text);
}

static enum stack_finding judge_routes(struct examination *e)
{
    const int64_t changed_ns =
        e->f->is_changed ? llabs(e->c->now_ms - e->f->since_ms) * SW_NS_PER_MS : INT64_MAX;
    const enum sw_wait_result result = examine_routes(e, SW_MIN(e->v->uptime_ns, changed_ns));

    if (result == SW_ROUTES_READY)
        return STACK_READY;
    if (result == SW_ROUTES_PENDING)
        return STACK_PENDING;
    return fail_after(e, result == SW_ROUTES_REFUSED ? SW_ROUTE_SETTLE_NS : 0);
}

/* The failures of a crash loop stop counting once all tasks have run for long enough. */
static enum stack_finding judge_crash_loop(struct examination *e)
{
    if (e->v->waiting == 0 && e->v->uptime_ns != INT64_MAX) {
        again_in(e, SW_LOOP_UPTIME_NS - e->v->uptime_ns);
        if (e->v->uptime_ns >= SW_LOOP_UPTIME_NS)
            e->f->since_ms = e->c->now_ms - SW_LOOP_UPTIME_NS / SW_NS_PER_MS;
    }
    return fail_after(e, 0);
}

static bool is_up(const struct sw_verdict *v)
{
    return v->up >= v->expected && v->waiting == 0 &&
           (v->outdated == 0 || v->service.awaits_promotion);
}

/* Return: STACK_READY unless a task or a route answers badly. The node has already tried for long enough. */
static enum stack_finding judge_answers(struct examination *e)
{
    const struct view *view = e->c->source->view;
    const struct view_task *waiting = view_task(view, e->v->waiting);
    struct route_finding r = { .finding = STACK_READY };

    if (waiting != NULL && status_reason(waiting->t) == SW_REASON_WRONG_ANSWER) {
        sw_buf_printf(&e->text, "a new task gets no visitors: %s", waiting->t->status->err);
        r.finding =
            route_check_awaits_others(view, e->s, e->c->now_ns) ? STACK_PENDING : STACK_FAILED;
        r.task = waiting->o->key;
    } else if (e->f->version == 0 && is_up(e->v)) {
        r = route_check_judge(view, e->s, e->c->now_ns, &e->text);
    }
    if (r.task == 0) {
        e->f->awaits_question = r.finding == STACK_PENDING;
        return STACK_READY;
    }
    e->f->task = r.task;
    e->f->route = r.fault;
    if (r.fault == STACK_ROUTE_BROKEN)
        e->f->kind = FAILURE_CHANGED;
    again_in(e, r.finding == STACK_PENDING ? ANSWER_AGAIN_NS : DATA_AGAIN_NS);
    return r.finding == STACK_FAILED ? fail_after(e, 0) : STACK_PENDING;
}

/* Its node does not end a task with data whose health check has never passed, because it may be converting that. */
static bool is_unhealthy_and_idle(struct examination *e)
{
    const struct view_task *t = view_task(e->c->source->view, e->v->waiting);
    const Swarm__V1__TaskStatus__Writes writes =
        t != NULL && t->t->status != NULL ? t->t->status->writes : WRITES(UNKNOWN);

    if (writes == WRITES(ONGOING))
        sw_buf_puts(&e->text, "; it is writing to its data");
    if (!e->c->may_withdraw || !e->f->is_own ||
        (writes != WRITES(NOTHING) && writes != WRITES(SOME)) ||
        status_reason(t->t) != SW_REASON_NOT_HEALTHY_YET)
        return false;
    again_in(e, DATA_AGAIN_NS);
    return !e->f->has_starting_dependency;
}

static enum stack_finding judge_tasks(struct examination *e)
{
    const struct unconfirmed *unconfirmed = problem_monitor_unconfirmed(e->c->source->problems);
    const struct sw_verdict *v = e->v;

    /* A task stays on a node that its constraints exclude until its data has been moved. */
    if (!v->service.is_idle && (v->state == SW_VERDICT_READY || v->state == SW_VERDICT_PENDING)) {
        const enum stack_finding answers = judge_answers(e);
        enum awaited_move move;

        if (answers != STACK_READY)
            return answers;
        move = awaited_move_explain(e->c->source->view, e->s, &e->text);
        if (move != AWAITED_MOVE_NONE) {
            again_in(e, MOVE_AGAIN_NS);
            return move == AWAITED_MOVE_BLOCKED ? fail_after(e, SW_BLOCKED_SETTLE_NS)
                                                : STACK_PENDING;
        }
    }
    if (v->state == SW_VERDICT_NOT_RESTARTED && fail_after(e, SW_SETTLE_NS) == STACK_PENDING) {
        sw_buf_puts(&e->text, SW_WAIT_MAY_END_TEXT);
        return STACK_PENDING;
    }
    e->c->source->describe(e->c->source->arg, v, &e->text);
    if (v->state == SW_VERDICT_READY && e->f->awaits_question && !e->f->has_routes) {
        sw_buf_puts(&e->text, ", verifying that they accept connections");
        return STACK_PENDING;
    }
    if (v->state == SW_VERDICT_READY)
        return e->f->has_routes && !v->service.is_idle ? judge_routes(e) : STACK_READY;
    if (v->state == SW_VERDICT_PENDING) {
        if (v->monitor_left_ns > 0)
            again_in(e, v->monitor_left_ns);
        if (unconfirmed != NULL && unconfirmed->is_active)
            again_in(e, NODES_AGAIN_NS);
        if (!is_unhealthy_and_idle(e))
            return STACK_PENDING;
        e->f->task = v->waiting;
        return fail_after(e, UNHEALTHY_NS);
    }
    if (v->state == SW_VERDICT_CRASH_LOOP)
        return judge_crash_loop(e);
    if (v->state != SW_VERDICT_WITHOUT_DATA)
        return fail_after(e, v->state == SW_VERDICT_BLOCKED ? SW_BLOCKED_SETTLE_NS : 0);
    e->f->task = 0;
    again_in(e, DATA_AGAIN_NS);
    return fail_as(e, FAILURE_EXTERNAL);
}

static void describe_schedule(const Swarm__V1__Service *s, struct sw_buf *out)
{
    char next[SW_RFC3339_MAX] = "";
    struct cron_job job;
    const int64_t next_s = cron_job_read(s->spec, &job) && !job.suspended
                               ? cron_job_next(&job, s->cron, s->cron->cursor_s)
                               : 0;

    if (next_s > 0 && next_s < INT64_MAX / SW_NS_PER_S)
        sw_rfc3339(next_s * SW_NS_PER_S, next);
    sw_wait_describe_schedule(next, out);
}

static enum stack_finding judge_existing(struct examination *e)
{
    const Swarm__V1__Service *s = e->s->s;
    const enum stack_finding change = e->f->version != 0 ? judge_version(e) : judge_change(e);

    if (change != STACK_READY)
        return change;
    if (s->stopped_ns != 0) {
        sw_buf_puts(&e->text, SW_WAIT_STOPPED_TEXT);
        e->f->task = 0;
        return e->c->is_going_back ? STACK_READY : fail_as(e, FAILURE_STOPPED);
    }
    /* A deploy that prunes removes the service with the former name before it is verified. */
    if (rename_holds(e->c->source->view, s, &e->text)) {
        e->f->task = 0;
        return fail_after(e, SW_SETTLE_NS);
    }
    if (s->cron != NULL) {
        describe_schedule(s, &e->text);
        return STACK_READY;
    }
    if (e->v->service.is_paused && !e->v->service.is_idle) {
        sw_wait_describe_pause(s->update_status->message, s->update_status->failure, &e->text);
        return fail_update(e);
    }
    return judge_tasks(e);
}

bool judge_service(const struct judge_context *c, const struct view_service *s,
                   const struct sw_verdict *v, struct finding *f)
{
    struct examination e = { .c = c, .s = s, .v = v, .f = f };
    const enum stack_finding was = f->state;
    const uint64_t old_task = f->task;
    SW_CLEANUP(sw_free_ptr) char *old_text = sw_steal(f->text);

    f->again_ms = INT64_MAX;
    f->route = STACK_ROUTE_NO_FAULT;
    f->awaits_question = f->is_modified = false;
    if (s == NULL || !is_up(v))
        f->up_ms = 0;
    else if (f->up_ms == 0)
        f->up_ms = c->now_ms;
    f->kind = (f->version != 0 ? f->is_changed : f->is_own) ? FAILURE_CHANGED : FAILURE_UNCHANGED;
    f->awaits_dependency =
        view_task(c->source->view, v->waiting) != NULL &&
        sw_reason_is_dependency(status_reason(view_task(c->source->view, v->waiting)->t));
    f->task = v->failed != 0 ? v->failed : v->cause;
    f->has_routes = s != NULL && route_labels_exist(s->s->spec);
    if (f->has_routes && f->is_changed && f->ready_ms == 0)
        note_proxies(&e);
    if (s == NULL)
        sw_buf_puts(&e.text, SW_WAIT_REMOVED_TEXT);
    f->state = s != NULL   ? judge_existing(&e)
               : f->is_own ? fail_as(&e, FAILURE_EXTERNAL)
                           : STACK_READY;
    if (f->state == STACK_READY && v->service.awaits_promotion && !v->service.is_idle)
        f->state = STACK_PAUSED;
    if (!e.is_failing)
        f->failing_ms = 0;
    if (f->state != STACK_READY && f->state != STACK_PAUSED)
        f->ready_ms = 0;
    else if (f->ready_ms == 0 || f->ready_ms > c->now_ms)
        f->ready_ms = c->now_ms;
    if (f->ready_ms != 0)
        f->task = 0;
    f->text = sw_strdup(sw_buf_str(&e.text));
    sw_buf_fini(&e.text);
    return f->state != was || f->task != old_task || old_text == NULL ||
           strcmp(old_text, f->text) != 0;
}
