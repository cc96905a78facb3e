/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/verdict/outages.h"

#include <assert.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/waits.h"
#include "manager/view/predicates.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

struct outage {
    uint64_t task; /* the key of the one that began it */
    int64_t since_ms;
    bool has_failed; /* a task has, so the next one is no first start */
};

/* A short task may complete before its node has reported that it runs. */
static bool has_run(const Swarm__V1__Task *t)
{
    return status_state(t) == STATE(RUNNING) || status_state(t) == STATE(COMPLETE) ||
           (t->status != NULL && t->status->running_ns != 0);
}

/* The restart delay counts only after a failure. Otherwise the service runs periodically. */
static int64_t expected_ms(const struct failures *f, const Swarm__V1__Task *t)
{
    const struct failed_replica *r = failures_of(f, t);
    const bool follows_failure = r != NULL && r->task == t->replaces;
    const int64_t at_ms =
        state_ms(SW_MAX(t->meta->created_ns, follows_failure ? 0 : t->start_after_ns));

    /* After the leader's clock was set back, new tasks have times in the future, but reports do not. */
    if (status_state(t) == STATE(FAILED) || status_state(t) == STATE(REJECTED))
        return SW_MIN(at_ms, state_task_ms(t));
    return at_ms;
}

void outages_note(struct failures *f, const struct view_service *s, const Swarm__V1__Task *before,
                  const Swarm__V1__Task *after)
{
    const Swarm__V1__Task *t = after != NULL ? after : before;
    struct sw_map *replicas = sw_map_get(&f->outages, s->o->key);
    const uint64_t id = failures_replica(f->view, t);
    struct outage *o;

    assert(t != NULL);
    if (mode_is_job(s->s->spec) || status_state(t) == STATE(ORPHANED) ||
        (before != NULL && status_ended(before)))
        return;
    /* A follower recounts only once it is asked, and has noted the newer tasks by then. */
    o = replicas != NULL ? sw_map_get(replicas, id) : NULL;
    if (before == NULL && o != NULL && t->meta->key < o->task)
        return;
    /* A task that replaces none is the first of a new slot, or of a node that has returned. */
    if (replicas != NULL && (has_run(t) || (before == NULL && t->replaces == 0)))
        sw_free(sw_map_del(replicas, id));
    if (has_run(t) || task_is_live(after) || t->desired >= STATE(REMOVE) ||
        (before != NULL && !status_wanted(before)) ||
        expected_ms(f, t) > SW_MAX(state_task_ms(t), state_ms(t->meta->updated_ns)))
        return;
    if (replicas == NULL) {
        replicas = sw_calloc(1, sizeof(*replicas));
        sw_map_set(&f->outages, s->o->key, replicas);
    }
    o = sw_map_get(replicas, id);
    if (o == NULL) {
        o = sw_calloc(1, sizeof(*o));
        o->task = t->meta->key;
        o->since_ms = expected_ms(f, t);
        sw_map_set(replicas, id, o);
    }
    o->has_failed |= status_state(t) == STATE(FAILED);
}

void outages_forget(struct failures *f, uint64_t service)
{
    struct sw_map *replicas = sw_map_del(&f->outages, service);
    struct outage *o;

    if (replicas == NULL)
        return;
    for (size_t it = 0; (o = sw_map_next(replicas, &it)) != NULL;)
        sw_free(o);
    sw_map_fini(replicas);
    sw_free(replicas);
}

void outages_set_times(const struct failures *f, const struct view_task *t,
                       struct sw_verdict_task *in)
{
    const uint64_t stopped = t->service->s->stopped_version;
    const struct sw_map *replicas = sw_map_get(&f->outages, t->t->service);
    const struct outage *o =
        replicas != NULL ? sw_map_get(replicas, failures_replica(f->view, t->t)) : NULL;

    if (mode_is_job(t->service->s->spec) || (stopped != 0 && t->t->spec_version <= stopped))
        return;
    if (!has_run(t->t) && o != NULL)
        in->unavailable_ms = o->since_ms;
    else if (!has_run(t->t) && task_is_live(t->t))
        in->unavailable_ms = expected_ms(f, t->t);
    else if (view_task_is_away(t) && (!status_ended(t->t) || status_state(t->t) == STATE(ORPHANED)))
        in->unavailable_ms = state_ms(t->node->n->status->since_ns);
    else if (in->phase == SW_PHASE_RUNNING) /* matters only if it has been told to stop */
        in->unavailable_ms = state_ms(t->t->meta->updated_ns);
    else
        in->unavailable_ms = state_task_ms(t->t);
    in->deadline_ms = in->unavailable_ms + OUTAGE_LIMIT_MS;
    if (status_current_state(t->t) == STATE(STARTING) && (o == NULL || !o->has_failed))
        in->deadline_ms += waits_start_period_ms(f->view, t->t);
}
