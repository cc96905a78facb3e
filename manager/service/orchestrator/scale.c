/* SPDX-License-Identifier: Apache-2.0
 * scale.c - as many slots as replicas. */

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/orchestrator/removal_order.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/exclusive.h"
#include "manager/view/predicates.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/tasks.h"

uint64_t scale_lowest_free(struct svc *s)
{
    const struct slot *slot;

    while ((slot = cache_slot(s, s->free_hint)) != NULL && slot->class != SLOT_VACANT)
        s->free_hint++;
    return s->free_hint;
}

/* A task that was scaled away may still be stopping in the slot and using a volume. */
static bool is_occupied(struct orch_step *x, const struct slot *slot)
{
    SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
    uint32_t n = slot != NULL && slot->n_tasks > 0 ? slot_entries(x, slot, &e) : 0;

    for (uint32_t i = 0; i < n; i++) {
        if (!slot_is_over(x, e[i].t))
            return true;
    }
    return false;
}

static void scale_up(struct orch_step *x, struct svc *s, uint64_t missing)
{
    uint64_t number = scale_lowest_free(s);

    for (; missing > 0 && step_may_change(x); number++) {
        const struct slot *slot = cache_slot(s, number);
        struct task_plan plan = { .slot = number, .desired = SWARM__V1__TASK_STATE__TASK_RUNNING };

        step_spend(x, 1);
        if (slot != NULL && slot->class != SLOT_VACANT)
            continue;
        if (is_occupied(x, slot))
            plan.desired = SWARM__V1__TASK_STATE__TASK_READY;
        task_create(x, s, &plan);
        txn_mark(x->txn);
        missing--;
    }
    if (missing > 0)
        cache_dirty_svc(x->o, s);
}

/* Slots are filled from the lowest number, so the highest has the newest data, and scaling up returns to it. */
static bool slots_have_data(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

    if (t->service == NULL || !volume_policy_follows(t->service->s->spec))
        return false;
    if (exclusive_service(t->service->s) && mode_replicas(t->service->s->spec) == 1)
        return true; /* the first task may be the only one that has a lease */
    local_data_of_slot(v, t->service->s->spec, t->service->o->id, t->t->slot, &data);
    for (size_t i = 0; i < data.n; i++) {
        if (!local_volume_is_read_only(t->service->s->spec, data.names[i]))
            return true;
    }
    return replicated_mounts_any(t->service->s->spec->task);
}

static struct removal_candidate candidate_of(struct orch_step *x, struct slot *slot)
{
    SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
    struct removal_candidate c = { .slot = slot->id };
    uint32_t n = slot_entries(x, slot, &e);
    unsigned wanted = 0;

    if (n > 0 && slots_have_data(x->view, e[0].vt))
        return c; /* candidates without a node are ordered by their number */
    for (uint32_t i = 0; i < n; i++) {
        if (!status_wanted(e[i].t))
            continue;
        c.node = wanted++ == 0 ? e[i].t->node : 0;
        c.running |= status_current_state(e[i].t) == SWARM__V1__TASK_STATE__TASK_RUNNING;
    }
    return c;
}

static void give_up(struct orch_step *x, struct slot *slot)
{
    SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
    uint32_t n = slot_entries(x, slot, &e);

    for (uint32_t i = 0; i < n; i++)
        slot_desire(x, &e[i], SWARM__V1__TASK_STATE__TASK_REMOVE);
    txn_mark(x->txn);
}

static void end_scale_down(struct svc *s)
{
    removal_order_free(sw_steal(s->removal));
    s->removal_next = NULL;
}

/* Return: 0 when s->removal has all slots in order; 1 if that needs another step. */
static int rank_slots(struct orch_step *x, struct svc *s)
{
    int r;

    if (s->removal == NULL) {
        s->removal = removal_order_new(s->msg->spec);
        s->removal_next = s->slots.next;
    }
    for (; s->removal_next != NULL && s->removal_next != &s->slots; step_spend(x, 1)) {
        struct slot *slot = sw_list_entry(s->removal_next, struct slot, order);

        if (x->looks == 0)
            return 1;
        if (slot->class != SLOT_VACANT)
            removal_order_add(s->removal, candidate_of(x, slot));
        s->removal_next = s->removal_next->next;
    }
    s->removal_next = NULL;
    do {
        r = removal_order_rank(s->removal, x->view);
        step_spend(x, 1);
    } while (r > 0 && x->looks > 0);
    return r;
}

/* A large service takes several steps, and its slots can change meanwhile. That may make the choice
 * of slots less than ideal, but never their number, which each step takes from the counters. */
static void scale_down(struct orch_step *x, struct svc *s, uint64_t excess)
{
    int r = rank_slots(x, s);
    uint64_t id;

    while (r == 0 && excess > 0 && step_may_change(x)) {
        struct slot *slot;

        if (!removal_order_next(s->removal, &id)) {
            end_scale_down(s); /* some were refused or are newer than the ranking: start again */
            break;
        }
        slot = cache_slot(s, id);
        if (slot != NULL && slot->class != SLOT_VACANT) {
            give_up(x, slot);
            excess--;
        }
    }
    if (excess > 0)
        cache_dirty_svc(x->o, s);
    else
        end_scale_down(s);
}

void scale_step(struct orch_step *x, struct svc *s)
{
    const Swarm__V1__ServiceSpec *spec = s->msg->spec;
    uint64_t have = s->n_class[SLOT_LIVE] + s->n_class[SLOT_ENDED];
    uint64_t want = mode_replicas(spec);

    if (have <= want)
        end_scale_down(s);
    if (have < want && s->msg->stopped_ns == 0)
        scale_up(x, s, want - have);
    else if (have > want)
        scale_down(x, s, have - want);
}
