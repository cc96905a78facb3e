/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/verdict.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"

#define MONITOR_NS (5 * SW_NS_PER_S) /* Docker's default */
/* A volume that cannot move may only be waiting for a node that is about to report. */
#define BLOCKED_NS (10 * SW_NS_PER_S)

struct sw_verdict_replica {
    /* From all its tasks. */
    bool is_wanted, is_running, has_finished;
    int64_t unavailable_ms, deadline_ms;
    /* From those with the current specification. */
    bool is_expected, is_up, is_complete, is_in_loop;
    bool is_replaced; /* a task is wanted or has completed, so no failure is final */
    uint64_t failed;  /* the newest task, if that has failed */
};

static bool must_complete(const struct sw_verdict_service *s)
{
    return s->is_job || (s->until_complete && s->completes);
}

static void add_current(struct sw_verdict *v, struct sw_verdict_replica *r,
                        const struct sw_verdict_task *t)
{
    const struct sw_verdict_service *s = &v->service;
    const bool done = t->phase == SW_PHASE_COMPLETE && s->completes;
    /* The last state of a task on a node that is not connected says nothing about the present. */
    const bool runs =
        t->phase == SW_PHASE_RUNNING && t->is_wanted && t->node_is_ready && !must_complete(s);

    v->live += t->is_wanted && t->phase <= SW_PHASE_RUNNING;
    r->is_in_loop |= t->failures >= SW_LOOP_FAILURES;
    /* The orchestrator tells a failed task to stop in the same write that creates its replacement. */
    r->is_replaced |= t->is_wanted || t->phase == SW_PHASE_COMPLETE;
    r->failed = t->phase == SW_PHASE_FAILED ? t->key : 0;
    r->is_expected |= !s->is_global || t->is_wanted || done;
    if (!t->is_wanted && !done)
        return;
    /* An update may wait for a dependency without limit, while the replica runs its old version. */
    if (s->is_partial && r->is_up && !r->is_complete && !runs)
        return;
    r->is_up = runs || done;
    r->is_complete = done;
    if (r->is_up && t->is_without_data)
        v->without_data = t->key;
    if (!r->is_up && t->is_blocked)
        v->blocked = t->key;
    if (!r->is_up && (v->waiting == 0 || t->has_error))
        v->waiting = t->key;
    if (runs) {
        int64_t monitor_ns = s->monitor_ns != 0 ? s->monitor_ns : MONITOR_NS;

        if (t->failures + t->earlier_failures >= SW_LOOP_FAILURES)
            monitor_ns = SW_MAX(monitor_ns, SW_LOOP_UPTIME_NS);
        v->monitor_left_ns = SW_MAX(v->monitor_left_ns, monitor_ns - t->uptime_ns);
        if (v->uptime_ns == 0 || t->uptime_ns < v->uptime_ns)
            v->uptime_ns = SW_MAX(t->uptime_ns, 1);
    }
}

/* Replicas are in one array, so that sw_verdict_finish() and sw_verdict_fini() are quick with 100,000 of them.
 * Return: the entry for @key, which is added if it is new; valid until the next call. */
static struct sw_verdict_replica *replica_of(struct sw_verdict *v, uint64_t key)
{
    const size_t n = v->positions.len;
    const uintptr_t position = (uintptr_t)sw_map_get(&v->positions, key);

    if (position != 0)
        return &v->replicas[position - 1];
    sw_array_reserve(v->replicas, n, v->capacity);
    sw_map_set(&v->positions, key, (void *)(uintptr_t)(n + 1));
    v->replicas[n] = (struct sw_verdict_replica){ 0 };
    return &v->replicas[n];
}

void sw_verdict_add(struct sw_verdict *v, const struct sw_verdict_task *t)
{
    const bool exited = t->phase == SW_PHASE_COMPLETE;
    const bool runs = t->phase == SW_PHASE_RUNNING && t->is_wanted;
    struct sw_verdict_replica *r;

    if (t->is_recent && (t->phase == SW_PHASE_FAILED || (exited && !v->service.completes)))
        v->failed = t->key;
    v->leaving +=
        (t->is_outdated || !t->is_wanted) && t->phase <= SW_PHASE_RUNNING && t->node_is_ready;
    v->outdated += t->is_outdated && runs && t->node_is_ready;
    /* A global service is not expected on a node that takes no tasks. */
    if (t->is_obsolete || (v->service.is_global && !t->is_wanted && !exited &&
                           !(t->node_is_ready && t->node_is_active)))
        return;
    r = replica_of(v, t->replica);
    /* The newest task decides, but after the rollback of a start-first update an older one runs. */
    r->has_finished = exited && !r->is_wanted && (v->service.completes || !t->is_wanted);
    r->is_wanted |= t->is_wanted && !r->has_finished;
    r->is_running |= runs;
    r->unavailable_ms = SW_MAX(r->unavailable_ms, t->unavailable_ms);
    r->deadline_ms = SW_MAX(r->deadline_ms, t->deadline_ms);
    if (!t->is_outdated)
        add_current(v, r, t);
}

static void count_replica(struct sw_verdict *v, const struct sw_verdict_replica *r)
{
    v->expected += r->is_expected;
    v->up += r->is_up;
    v->complete += r->is_complete;
    if (v->service.is_global && !r->is_wanted && !(r->has_finished && v->service.completes))
        return;
    v->desired++;
    v->running += r->is_running;
    if (r->is_running || r->has_finished) {
        v->available++;
    } else if (r->deadline_ms != 0) {
        v->last_unavailable_ms = SW_MAX(v->last_unavailable_ms, r->unavailable_ms);
        if (v->deadline_ms == 0 || r->deadline_ms < v->deadline_ms) {
            v->deadline_ms = r->deadline_ms;
            v->first_unavailable_ms = r->unavailable_ms;
        }
    }
}

static bool has_no_task(const struct sw_verdict *v)
{
    const struct sw_verdict_service *s = &v->service;

    return v->expected == 0 && !s->is_partial && (s->is_global || s->awaits_promotion);
}

static bool lacks_tasks(const struct sw_verdict *v)
{
    return v->up < v->expected || v->waiting != 0;
}

static bool has_excess_tasks(const struct sw_verdict *v)
{
    const struct sw_verdict_service *s = &v->service;

    return !s->is_partial && !must_complete(s) &&
           (v->up > v->expected || (v->leaving > 0 && !s->awaits_promotion));
}

static void set_state(struct sw_verdict *v, enum sw_verdict_state state, uint64_t cause)
{
    v->state = state;
    v->cause = cause;
}

static bool failures_are_final(const struct sw_verdict *v)
{
    const struct sw_verdict_service *s = &v->service;

    if (!s->never_restarts && !s->limits_attempts)
        return false;
    if (s->is_job)
        return v->live == 0;
    /* The update of a failed step lasts until its monitor period ends. By then, a service that waits for
     * the step would have been reported in its place, without the step's output. */
    return !s->is_updating || (must_complete(s) && s->never_restarts && v->live == 0);
}

void sw_verdict_finish(struct sw_verdict *v, int64_t now_ms)
{
    const struct sw_verdict_service *s = &v->service;
    uint64_t unreplaced = 0;
    bool is_in_loop = false;

    for (size_t i = 0; i < v->positions.len; i++) {
        const struct sw_verdict_replica *r = &v->replicas[i];

        count_replica(v, r);
        is_in_loop |= r->is_in_loop && !r->is_complete;
        if (!r->is_replaced)
            unreplaced = SW_MAX(unreplaced, r->failed);
    }
    if (!s->is_global && !s->is_partial) {
        v->desired = s->replicas;
        v->expected = s->awaits_promotion ? v->expected : s->replicas;
    }
    if (v->uptime_ns == 0)
        v->uptime_ns = INT64_MAX;
    if (failures_are_final(v))
        v->not_restarted = unreplaced;

    if (s->is_idle)
        v->desired = 0;
    else if (v->without_data != 0)
        set_state(v, SW_VERDICT_WITHOUT_DATA, v->without_data);
    else if (is_in_loop && !(s->is_job && s->limits_attempts)) /* a job gets all its attempts */
        set_state(v, SW_VERDICT_CRASH_LOOP, v->failed);
    else if (v->not_restarted != 0)
        set_state(v, SW_VERDICT_NOT_RESTARTED, unreplaced);
    else if (s->is_paused && !s->is_partial)
        set_state(v, SW_VERDICT_PAUSED, 0);
    else if (v->blocked != 0)
        set_state(v, SW_VERDICT_BLOCKED, v->blocked);
    else if (v->available < v->desired && v->deadline_ms != 0 && v->deadline_ms <= now_ms)
        set_state(v, SW_VERDICT_UNAVAILABLE, v->waiting);
    else if (has_no_task(v) || lacks_tasks(v) || has_excess_tasks(v) || v->monitor_left_ns > 0 ||
             (s->is_updating && !s->is_partial))
        set_state(v, SW_VERDICT_PENDING, v->waiting);
}

void sw_verdict_fini(struct sw_verdict *v)
{
    sw_free(v->replicas);
    sw_map_fini(&v->positions);
    *v = (struct sw_verdict){ 0 };
}

/* ---- text ------------------------------------------------------------------------------------ */

static const char *error_of(const struct sw_verdict_cause *c)
{
    if (c == NULL)
        return "its tasks have been deleted";
    if (c->error[0] != '\0')
        return c->error;
    return strcmp(c->state, "complete") == 0 ? "exit 0, but the command must keep running"
                                             : c->state;
}

static void describe_progress(const struct sw_verdict *v, const struct sw_verdict_cause *c,
                              struct sw_buf *out)
{
    const struct sw_verdict_service *s = &v->service;

    sw_buf_printf(out, "%" PRIu64 " of %" PRIu64 " %stasks %s", v->up, v->expected,
                  s->awaits_promotion ? "canary " : "",
                  must_complete(s) || (v->up > 0 && v->complete == v->up) ? "complete" : "running");
    if (c != NULL && c->node_state[0] != '\0' && strcmp(c->node_state, "ready") != 0)
        sw_buf_printf(out, " (the state of node %s is %s)", c->hostname, c->node_state);
    else if (c != NULL)
        sw_buf_printf(out, " (%s)", error_of(c));
    if (lacks_tasks(v) && v->outdated > 0)
        sw_buf_printf(out, "; %" PRIu64 " outdated still running", v->outdated);
    else if (!lacks_tasks(v) && v->state == SW_VERDICT_PENDING)
        sw_buf_puts(out, ", verifying that they are stable");
    else if (v->state == SW_VERDICT_READY && s->awaits_promotion && !s->is_partial)
        sw_buf_puts(out, "; the update awaits promotion");
}

void sw_verdict_describe(const struct sw_verdict *v, const struct sw_verdict_cause *cause,
                         struct sw_buf *out)
{
    if (v->service.is_skipped)
        sw_buf_puts(out, "restored without running it again");
    else if (v->service.is_idle)
        sw_buf_puts(out, "it is stopped or runs on a schedule");
    else if (v->state == SW_VERDICT_WITHOUT_DATA)
        sw_buf_printf(out, "a task has started without its data: %s", error_of(cause));
    else if (v->state == SW_VERDICT_CRASH_LOOP)
        sw_buf_printf(out, "crash loop: a replica has failed %d times: %s", SW_LOOP_FAILURES,
                      error_of(cause));
    else if (v->state == SW_VERDICT_NOT_RESTARTED)
        sw_buf_printf(out, "a task has failed and is not restarted: %s", error_of(cause));
    else if (v->state == SW_VERDICT_PAUSED)
        sw_buf_puts(out, "the update is paused");
    else if (has_no_task(v))
        sw_buf_puts(out, "no node has a task of it");
    else if (!lacks_tasks(v) && has_excess_tasks(v))
        sw_buf_puts(out, "waiting for tasks to stop");
    else
        describe_progress(v, cause, out);
}

const char *sw_verdict_name(enum sw_verdict_state state)
{
    static const char *const names[] = { "ready",         "pending",  "without-data", "crash-loop",
                                         "not-restarted", "paused",   "unavailable",  "blocked",
                                         "not-drained",   "node-down" };

    return names[state];
}

/* ---- a drain --------------------------------------------------------------------------------- */

bool sw_drain_verdict(const struct sw_drain *d, enum sw_verdict_state *state, struct sw_buf *reason)
{
    /* The error of an earlier attempt stays until the present one has succeeded. */
    const bool is_blocked = d->error != NULL && !d->is_moving;
    const bool is_busy = is_blocked || d->volume != NULL || (d->tasks > 0 && !d->is_down);

    if (!d->is_drained) {
        *state = SW_VERDICT_NOT_DRAINED;
        sw_buf_puts(reason, "its availability is not \"drain\"");
    } else if (d->replacement_has_failed || (d->replacement_is_pending && !is_busy)) {
        return false;
    } else if (is_blocked) {
        *state = d->error_ns >= BLOCKED_NS ? SW_VERDICT_BLOCKED : SW_VERDICT_PENDING;
        sw_buf_printf(reason, "the drain is blocked: %s", d->error);
    } else if (d->volume != NULL) {
        *state = SW_VERDICT_PENDING;
        sw_buf_printf(reason, "volume %s has not moved: %s", d->volume, d->volume_state);
    } else if (is_busy) {
        *state = SW_VERDICT_PENDING;
        sw_buf_printf(reason, "%" PRIu64 " task%s left", d->tasks, d->tasks == 1 ? "" : "s");
    } else if (d->tasks > 0) {
        *state = SW_VERDICT_NODE_DOWN;
        sw_buf_puts(reason, "the replacements run, but the node is down, so it is not known "
                            "whether its tasks have stopped");
    } else {
        *state = SW_VERDICT_READY;
        sw_buf_puts(reason, "drained");
    }
    return true;
}
