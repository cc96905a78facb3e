/* SPDX-License-Identifier: Apache-2.0
 * drain.c - limits how many running tasks of a service leave their nodes at a time.
 *
 * How it works. All tasks on a drained node get their replacements at once. If a task has to stop
 * before its replacement runs, slot.c only marks it (entry.awaits_drain), and drain_advance() stops it
 * when fewer slots than the update parallelism are unavailable. Tasks that have a replacement
 * go first. Those without one go last, so that they serve while the others move.
 *
 * Unlike an update, a drain never pauses. It waits for a replacement, and for its restarts if it
 * fails, only for a limited time. Like an update, it has no state of its own: each
 * evaluation of a slot puts it on one of the lists svc.drain, or on none. */
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/service/orchestrator/step.h"

/* Long enough to pull a large image, because the old task serves in the meantime. */
#define PREPARE_LIMIT_NS (1800 * SW_NS_PER_S)

static void put(struct slot *slot, enum drain_stage stage)
{
    sw_list_del(&slot->drain);
    sw_list_push_back(&slot->svc->drain[stage], &slot->drain);
}

/* Return: until when other slots wait for @next to run. */
static int64_t start_deadline(const struct slot_eval *v, const struct entry *next)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(next->vt, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;
    uint64_t since_ns = next->t->meta->updated_ns; /* if the old task has been deleted */
    int64_t wait_ns = ORCH_DRAIN_WAIT_NS;

    for (const struct entry *old = v->e; old < next; old++) {
        if (old->vt->o->key != next->t->replaces)
            continue;
        since_ns = next->t->meta->created_ns;
        if (old->t->desired != old->vt->t->desired)
            since_ns = (uint64_t)v->x->now_ns;
        else if (!status_wanted(old->t))
            since_ns = SW_MAX(since_ns, old->t->meta->updated_ns);
    }
    if (c != NULL && c->stop_grace_ns != NULL)
        wait_ns = step_later(wait_ns, SW_MAX(c->stop_grace_ns->value, 0));
    if (c != NULL && c->health != NULL)
        wait_ns = step_later(wait_ns, SW_MAX(c->health->start_period_ns, 0));
    return step_is_ahead(v->x, since_ns) ? 0 : step_later((int64_t)since_ns, wait_ns);
}

/* False if an update has created @next in a slot that has not had an address recently. */
static bool inherits_address(const struct slot_eval *v, const struct entry *next)
{
    for (const struct entry *old = v->e; old < next; old++) {
        int64_t until_ns = step_later((int64_t)old->t->meta->updated_ns, ORCH_DRAIN_WAIT_NS);

        if (old->t->node != 0 && (!status_ended(old->t) || until_ns > v->x->now_ns))
            return true;
    }
    return !next->t->by_update || next->t->in_place;
}

/* A task that lacks only an address gets that of its predecessor. */
static bool may_start(const struct slot_eval *v, const struct entry *next)
{
    return next != NULL && (!succeed_is_stuck(next) ||
                            (status_state(next->t) < SWARM__V1__TASK_STATE__TASK_PENDING &&
                             inherits_address(v, next)));
}

static bool is_first_attempt(const struct entry *next)
{
    return next != NULL && (next->t->moved || next->t->by_update) && !status_ended(next->t);
}

/* True if the node of @e is up, but drained or excluded by the constraints. */
static bool had_to_leave(const struct slot_eval *v, const struct entry *e)
{
    if (e->vt->node == NULL || slot_node_dead(v->x, e->t))
        return false;
    return slot_node_lost(v->x, e->t) ||
           (e->clean && !constraint_match(&v->svc->constraints, e->vt->node->n));
}

/* Restarts may fail for ever, so they are waited for only from when a drain stopped the slot's task,
 * and while that is in the task history. Return: until when; 0 if there is no such task. */
static int64_t restart_deadline(const struct slot_eval *v)
{
    for (uint32_t i = v->n; i-- > 0;) {
        const Swarm__V1__Task *t = v->e[i].t;

        if (slot_task_serves(v->x, t))
            return 0;
        if (!status_wanted(t) && had_to_leave(v, &v->e[i]) &&
            !step_is_ahead(v->x, t->meta->updated_ns))
            return step_later((int64_t)t->meta->updated_ns, ORCH_DRAIN_WAIT_NS);
    }
    return 0;
}

bool drain_prepare_timed_out(const struct slot_eval *v, const struct entry *next)
{
    int64_t due_ns = step_later((int64_t)next->t->meta->created_ns, PREPARE_LIMIT_NS);

    if (status_state(next->t) >= SWARM__V1__TASK_STATE__TASK_READY)
        return false;
    if (due_ns <= v->x->now_ns)
        return true;
    cache_wake_slot(v->x->o, v->slot, due_ns);
    return false;
}

static void wait_until(struct slot_eval *v, enum drain_stage stage, int64_t until_ns)
{
    v->slot->drain_until_ns = until_ns;
    if (until_ns > v->x->now_ns)
        put(v->slot, stage);
}

void drain_measure(struct slot_eval *v, const struct entry *next)
{
    bool replaced = v->created || may_start(v, next);
    const struct entry *leaving = NULL;

    for (uint32_t i = 0; i < v->n; i++) {
        if (v->e[i].leaves && slot_task_serves(v->x, v->e[i].t))
            leaving = &v->e[i];
    }
    if (leaving != NULL && leaving->awaits_drain) {
        v->slot->drain_task = leaving->vt->o->key;
        put(v->slot, replaced ? DRAIN_PREPARED : DRAIN_NO_REPLACEMENT);
    } else if (leaving != NULL && v->created) {
        wait_until(v, DRAIN_PREPARING, step_later(v->x->now_ns, ORCH_DRAIN_WAIT_NS));
    } else if (!replaced) {
        return;
    } else if (!is_first_attempt(next)) {
        wait_until(v, DRAIN_STARTING, restart_deadline(v));
    } else if (status_state(next->t) < SWARM__V1__TASK_STATE__TASK_RUNNING) {
        wait_until(v, leaving != NULL ? DRAIN_PREPARING : DRAIN_STARTING, start_deadline(v, next));
    } else if (next->t->moved && !step_is_ahead(v->x, next->t->status->running_ns)) {
        /* Without a health check, the delay is the time that a task has to become ready. */
        int64_t delay_ns = SW_MIN(update_config(v->svc)->delay_ns, ORCH_DRAIN_WAIT_NS);

        wait_until(v, DRAIN_DELAY, step_later((int64_t)next->t->status->running_ns, delay_ns));
    }
}

/* Counts up to @max slots of @stage, and evaluates @s again when the wait for one of them ends. */
static uint64_t count(struct orch_step *x, struct svc *s, enum drain_stage stage, uint64_t max,
                      bool skip_updated)
{
    uint64_t n = 0;

    sw_list_each_safe(l, &s->drain[stage])
    {
        struct slot *slot = sw_list_entry(l, struct slot, drain);

        if (n == max)
            break;
        step_spend(x, 1);
        if (slot->drain_until_ns <= x->now_ns) {
            sw_list_del(l);
        } else if (!skip_updated ||
                   (sw_list_empty(&slot->busy) && sw_list_empty(&slot->outdated))) {
            cache_wake_svc(x->o, s, slot->drain_until_ns);
            n++;
        }
    }
    return n;
}

uint64_t drain_count_starting(struct orch_step *x, struct svc *s)
{
    return count(x, s, DRAIN_STARTING, update_config(s)->parallelism, true);
}

/* Stops the tasks of up to @n slots of @stage. */
static void stop_tasks(struct orch_step *x, struct svc *s, enum drain_stage stage, uint64_t n)
{
    for (; n > 0 && !sw_list_empty(&s->drain[stage]); n--) {
        struct slot *slot = sw_list_entry(s->drain[stage].next, struct slot, drain);
        SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;

        if (!step_may_change(x)) {
            cache_dirty_svc(x->o, s);
            return;
        }
        for (uint32_t i = slot_entries(x, slot, &e); i-- > 0;) {
            if (e[i].vt->o->key == slot->drain_task)
                slot_desire(x, &e[i], SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
        }
        txn_mark(x->txn);
        slot->drain_until_ns = step_later(x->now_ns, ORCH_DRAIN_WAIT_NS);
        put(slot, DRAIN_STARTING);
    }
}

void drain_advance(struct orch_step *x, struct svc *s)
{
    uint64_t parallelism = update_config(s)->parallelism;
    uint64_t unavailable;

    if (sw_list_empty(&s->drain[DRAIN_PREPARED]) && sw_list_empty(&s->drain[DRAIN_NO_REPLACEMENT]))
        return;
    unavailable = count(x, s, DRAIN_STARTING, parallelism, false);
    unavailable += count(x, s, DRAIN_DELAY, parallelism - unavailable, false);
    if (!sw_list_empty(&s->drain[DRAIN_PREPARED]))
        stop_tasks(x, s, DRAIN_PREPARED, parallelism - unavailable);
    else if (unavailable == 0 && count(x, s, DRAIN_PREPARING, 1, false) == 0)
        stop_tasks(x, s, DRAIN_NO_REPLACEMENT, UINT64_MAX);
}
