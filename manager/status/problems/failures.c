/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/failures.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/verdict/outages.h"
#include "manager/view/spec_compare.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define EXIT_0_ERROR "task: exit 0: the command of a service must keep running"

uint64_t failures_replica(const struct view *v, const Swarm__V1__Task *t)
{
    return sw_hash_u64(t->service) + (state_has_slot(v, t) ? t->slot : t->node);
}

const struct failed_replica *failures_of(const struct failures *f, const Swarm__V1__Task *t)
{
    return f->replicas.len > 0 ? sw_map_get(&f->replicas, failures_replica(f->view, t)) : NULL;
}

uint32_t failures_before(const struct failures *f, const Swarm__V1__Task *t)
{
    const struct failed_replica *r = failures_of(f, t);

    if (r == NULL || t->meta->key < r->task || t->spec_version != r->spec_version)
        return 0;
    return t->meta->key == r->task ? r->of_version - 1 : r->of_version;
}

/* The configured delay is used, because backoff lengthens the actual one in a crash loop. The default
 * delay is rapid. */
static bool is_rapid(const struct view *v, const Swarm__V1__Task *t)
{
    const Swarm__V1__RestartPolicy *policy = state_restart_policy(v, t);

    if (policy != NULL && policy->delay_ns != NULL &&
        policy->delay_ns->value >= FAILURES_RAPID_MS * SW_NS_PER_MS)
        return false;
    return t->status->running_ns == 0 ||
           state_task_ms(t) - state_ms(t->status->running_ns) < FAILURES_RAPID_MS;
}

static bool has_failed(const struct view *v, const Swarm__V1__Task *t)
{
    return t != NULL && (status_state(t) == SWARM__V1__TASK_STATE__TASK_FAILED ||
                         status_state(t) == SWARM__V1__TASK_STATE__TASK_REJECTED ||
                         (state_restarts_after_exit_0(v, t) && is_rapid(v, t)));
}

static struct failed_replica *replica_of(struct failures *f, const Swarm__V1__Task *t)
{
    uint64_t id = failures_replica(f->view, t);
    struct failed_replica *r = sw_map_get(&f->replicas, id);

    if (r != NULL || f->replicas.len >= FAILURES_REPLICAS_MAX)
        return r;
    r = sw_calloc(1, sizeof(*r));
    sw_map_set(&f->replicas, id, r);
    r->id = id;
    r->service = t->service;
    return r;
}

static void replica_free(struct failed_replica *r)
{
    sw_free(r->error);
    sw_free(r);
}

static void follow_loop(struct failed_replica *r, int64_t at_ms, bool was_healthy)
{
    const bool goes_on = r->in_loop > 0 && at_ms <= r->loop_end_ms;
    const int64_t interval_ms = at_ms - r->at_ms[0];
    struct slow_failures *slow = &r->slow;

    if (r->at_ms[0] == 0 || interval_ms > FAILURES_SLOW_MS) {
        *slow = (struct slow_failures){ .first_ms = at_ms };
    } else if (was_healthy && interval_ms > FAILURES_WINDOW_MS / (FAILURES_LOOP - 1)) {
        slow->intervals++;
        slow->longest_ms = SW_MAX(slow->longest_ms, interval_ms);
    }
    slow->failures++;
    memmove(r->at_ms + 1, r->at_ms, sizeof(r->at_ms) - sizeof(r->at_ms[0]));
    r->at_ms[0] = at_ms;
    r->loop_end_ms =
        at_ms + (slow->intervals >= FAILURES_LOOP ? 2 * slow->longest_ms : FAILURES_WINDOW_MS);
    if (goes_on) {
        r->in_loop++;
    } else if (slow->intervals >= FAILURES_LOOP) {
        r->loop_ms = slow->first_ms;
        r->in_loop = slow->failures;
    } else {
        r->loop_ms = r->at_ms[FAILURES_LOOP - 1];
        r->in_loop =
            r->loop_ms != 0 && at_ms - r->loop_ms <= FAILURES_WINDOW_MS ? FAILURES_LOOP : 0;
    }
}

static void count(struct failures *f, const Swarm__V1__Task *t, bool may_loop)
{
    struct failed_replica *r = replica_of(f, t);

    if (r == NULL)
        return;
    r->counted = f->sweep;
    r->task = t->meta->key;
    r->of_version = r->spec_version == t->spec_version ? r->of_version + 1 : 1;
    r->spec_version = t->spec_version;
    r->exit_code = state_task_exit(t);
    r->completed = status_state(t) == SWARM__V1__TASK_STATE__TASK_COMPLETE;
    sw_free(r->error);
    r->error =
        sw_asprintf("%.*s", STATE_ERROR_MAX, r->completed ? EXIT_0_ERROR : state_task_error(t));
    if (may_loop && !t->status->interrupted)
        follow_loop(r, state_task_ms(t), t->status->running_ns != 0);
}

static void service_changed(struct failures *f, const Swarm__V1__Service *before,
                            const Swarm__V1__Service *after)
{
    struct failed_replica *r;
    size_t it = 0;

    if (before->spec == NULL || after->spec == NULL ||
        spec_same_task(before->spec->task, after->spec->task))
        return;
    while ((r = sw_map_next(&f->replicas, &it)) != NULL) {
        if (r->service != after->meta->key)
            continue;
        r->in_loop = 0;
        memset(r->at_ms, 0, sizeof(r->at_ms));
    }
}

static void forget_service(struct failures *f, uint64_t service)
{
    struct failed_replica *r;

    outages_forget(f, service);
    for (size_t it = 0; (r = sw_map_next(&f->replicas, &it)) != NULL;) {
        if (r->service == service)
            replica_free(sw_map_del(&f->replicas, r->id));
    }
}

static uint64_t iteration_of(const Swarm__V1__Service *s)
{
    return s->job_status != NULL ? s->job_status->iteration : 0;
}

/* Return: true if no task of @before counts for @after, which may be NULL. */
static bool resets_counts(const Swarm__V1__Service *before, const Swarm__V1__Service *after)
{
    return after == NULL || iteration_of(before) != iteration_of(after) ||
           before->stopped_version != after->stopped_version;
}

static bool counts_for(const struct view_service *s, const Swarm__V1__Task *t)
{
    if (s == NULL)
        return false;
    if (s->s->job_status != NULL)
        return t->job_iteration == iteration_of(s->s);
    return s->s->stopped_version == 0 || t->spec_version > s->s->stopped_version;
}

static bool will_recount(const struct failures *f, uint64_t task)
{
    return f->recount.view != NULL && task > f->recount.key && task < f->recount_end;
}

static void task_changed(struct failures *f, const Swarm__V1__Task *before,
                         const Swarm__V1__Task *after)
{
    const Swarm__V1__Task *t = after != NULL ? after : before;
    const struct view_service *s = view_service(f->view, t->service);

    if (will_recount(f, t->meta->key) || !counts_for(s, t))
        return;
    outages_note(f, s, before, after);
    if (has_failed(f->view, after) && !has_failed(f->view, before))
        count(f, t, true);
}

void failures_add(struct failures *f, const struct view *v, const struct view_change *c)
{
    f->view = v;
    if (c->kind == VIEW_TASK)
        task_changed(f, c->before, c->after);
    else if (c->kind == VIEW_SERVICE && c->before != NULL && resets_counts(c->before, c->after))
        forget_service(f, c->key);
    else if (c->kind == VIEW_SERVICE && c->before != NULL)
        service_changed(f, c->before, c->after);
}

void failures_sweep_begin(struct failures *f)
{
    f->sweep++;
}

void failures_sweep_task(struct failures *f, const Swarm__V1__Task *t)
{
    struct failed_replica *r =
        f->replicas.len > 0 ? sw_map_get(&f->replicas, failures_replica(f->view, t)) : NULL;

    if (r == NULL || t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE ||
        !counts_for(view_service(f->view, t->service), t))
        return;
    /* In a start-first update the new task may have failed while the older one keeps running. */
    if (r->swept != f->sweep || status_wanted(t) || !r->newest_wanted) {
        r->newest = t->meta->key;
        r->newest_wanted = status_wanted(t);
    }
    r->swept = f->sweep;
}

void failures_sweep_end(struct failures *f, uint64_t service)
{
    struct failed_replica *r;

    /* A replica that first failed during the sweep may have been passed before it had a record. */
    for (size_t it = 0; (r = sw_map_next(&f->replicas, &it)) != NULL;) {
        if (r->service == service && r->swept != f->sweep && r->counted != f->sweep)
            replica_free(sw_map_del(&f->replicas, r->id));
    }
}

void failures_reset(struct failures *f, const struct view *v)
{
    failures_fini(f);
    f->view = v;
    view_cursor_open(&f->recount, v, VIEW_TASK);
    f->recount_end = view_next_key(v);
}

bool failures_recount(struct failures *f, size_t max)
{
    for (size_t i = 0; i < max && f->recount.view != NULL; i++) {
        const struct view_task *t = view_as_task(view_cursor_next(&f->recount));

        if (t == NULL || t->o->key >= f->recount_end) {
            view_cursor_close(&f->recount);
        } else if (counts_for(t->service, t->t)) {
            outages_note(f, t->service, NULL, t->t);
            if (has_failed(f->view, t->t))
                count(f, t->t, state_is_current(t->service->s, t->t->spec_version));
        }
    }
    return f->recount.view != NULL;
}

void failures_fini(struct failures *f)
{
    struct failed_replica *r;
    uint64_t service;

    view_cursor_close(&f->recount);
    for (size_t it = 0; sw_map_next_key(&f->outages, &it, &service) != NULL;)
        outages_forget(f, service);
    sw_map_fini(&f->outages);
    for (size_t it = 0; (r = sw_map_next(&f->replicas, &it)) != NULL;)
        replica_free(r);
    sw_map_fini(&f->replicas);
}
