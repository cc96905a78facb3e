/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/orchestrator/orchestrator.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/orchestrator/cron.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/service/orchestrator/project_files.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/each.h"

#define SLOTS_PER_TURN 128

struct orchestrator *orchestrator_new(void)
{
    struct orchestrator *o = sw_calloc(1, sizeof(*o));

    cache_clear(o);
    o->stale = true;
    return o;
}

void orchestrator_free(struct orchestrator *o)
{
    if (o == NULL)
        return;
    cache_clear(o);
    sw_free(o);
}

void orchestrator_note(struct orchestrator *o, const struct view_change *c)
{
    if (o->stale || !view_loader_has_passed(&o->loader, c))
        return; /* is taken from the view in its turn */
    cache_note(o, c);
}

void orchestrator_reset(struct orchestrator *o)
{
    o->stale = true;
}

void orchestrator_set_sessions(struct orchestrator *o, const struct orchestrator_sessions *sessions)
{
    o->sessions = *sessions;
}

void orchestrator_set_clock_lead(struct orchestrator *o, int64_t lead_ns)
{
    o->clock_lead_ns = lead_ns;
}

static void retry_task(struct orchestrator *o, const Swarm__V1__Task *t)
{
    struct svc *s = cache_svc(o, t->service);
    struct slot *slot = cache_slot_of(o, t);

    if (status_state(t) == SWARM__V1__TASK_STATE__TASK_REJECTED && t->node != 0)
        cache_mark_node(o, (struct node_mark){ t->node, false, true }); /* enforcer.c, perhaps */
    if (slot != NULL)
        cache_dirty_slot(o, slot);
    if (s != NULL)
        cache_dirty_svc(o, s);
}

void orchestrator_retry(struct orchestrator *o, const struct view *v,
                        const Swarm__V1__Transaction *failed)
{
    if (o->stale)
        return;
    for (size_t i = 0; i < failed->n_changes; i++) {
        const Swarm__V1__Change *c = failed->changes[i];

        if (c->action == SWARM__V1__CHANGE__ACTION__DELETE) {
            const struct view_task *vt = view_task(v, c->key);

            if (vt != NULL)
                retry_task(o, vt->t);
        } else if (c->object_case == SWARM__V1__CHANGE__OBJECT_TASK) {
            retry_task(o, c->task);
        } else if (c->object_case == SWARM__V1__CHANGE__OBJECT_SERVICE) {
            struct svc *s = cache_svc(o, c->service->meta->key);

            if (s != NULL)
                cache_dirty_svc(o, s);
        }
    }
}

/* Return: true when the cache is complete. */
static bool load(struct orchestrator *o, const struct view *v)
{
    static const enum view_kind order[] = { VIEW_CLUSTER, VIEW_NODE, VIEW_SERVICE, VIEW_TASK };

    if (o->stale) {
        if (!cache_clear_some(o))
            return false;
        view_loader_start(&o->loader, order, SW_ARRAY_LEN(order));
    }
    return view_loader_run(&o->loader, v, cache_note, o) && !o->stale;
}

/* Whose slots a change of the node concerns: when it died or came back, all that are wanted there
 * or that a successor waits for; when its labels changed, those that they may no longer fit. */
static bool concerns(const struct orchestrator *o, const struct node_mark *mark,
                     const struct view_task *vt)
{
    const struct svc *s = cache_svc(o, vt->t->service);

    if (mark->health)
        return status_wanted(vt->t) || !status_ended(vt->t);
    return s != NULL && s->msg != NULL && status_wanted(vt->t) &&
           (s->constraints.n > 0 || s->constraints_bad ||
            vt->t->spec_version != s->msg->spec_version);
}

static void look_at_nodes(struct orch_step *x)
{
    struct orchestrator *o = x->o;
    size_t i;

    for (i = 0; i < o->n_nodes && step_has_time(x); i++) {
        const struct view_node *vn = view_node(x->view, o->nodes[i].key);

        global_note_node(x, o->nodes[i].key);
        step_spend(x, 1);
        if (vn == NULL)
            continue;
        step_spend(x, vn->n_tasks);
        node_each_task(vt, vn)
        {
            struct slot *slot = cache_slot_of(o, vt->t);

            if (slot != NULL && concerns(o, &o->nodes[i], vt))
                cache_dirty_slot(o, slot);
        }
        enforce(x, vn);
    }
    o->n_nodes -= i;
    if (o->n_nodes > 0)
        memmove(o->nodes, o->nodes + i, o->n_nodes * sizeof(*o->nodes));
}

static bool has_slots_to_evaluate(const struct svc *s)
{
    return !sw_list_empty(&s->dirty_slots) || s->sweep_next != NULL;
}

/* Evaluates a dirty slot of @s, or else advances its sweep. */
static void look_at_slot(struct orch_step *x, struct svc *s)
{
    if (!sw_list_empty(&s->dirty_slots)) {
        struct slot *slot = sw_list_entry(s->dirty_slots.next, struct slot, dirty);

        step_spend(x, SW_MAX(slot->n_tasks, 1));
        slot->evaluated = x->o->step;
        slot_evaluate(x, slot);
    } else if (s->sweep_next != &s->slots) {
        struct slot *slot = sw_list_entry(s->sweep_next, struct slot, order);

        /* A second evaluation would not see the task that the first one created. */
        if (slot->evaluated != x->o->step)
            cache_dirty_slot(x->o, slot);
        s->sweep_next = s->sweep_next->next;
    } else if (s->nodes_missing && s->msg != NULL) {
        global_add_slot(x, s);
    } else {
        s->sweep_next = NULL;
        step_spend(x, 1);
        cache_dirty_svc(x->o, s);
    }
}

/* Services take turns, so that a large one does not delay the restart of another one's task. */
static void look_at_slots(struct orch_step *x)
{
    while (!sw_list_empty(&x->o->queue) && step_has_time(x) && !x->o->stale) {
        struct svc *s = sw_list_entry(x->o->queue.next, struct svc, queued);

        for (unsigned n = SLOTS_PER_TURN; n > 0 && has_slots_to_evaluate(s) && step_has_time(x);
             n--)
            look_at_slot(x, s);
        sw_list_del(&s->queued);
        if (has_slots_to_evaluate(s))
            sw_list_push_back(&x->o->queue, &s->queued);
    }
}

static void look_at_svc(struct orch_step *x, struct svc *s)
{
    dependency_wake_dependents(x, s);
    if (s->msg == NULL) {
        if (sw_list_empty(&s->slots))
            cache_drop_svc(x->o, s);
        return;
    }
    project_files_read_step(x, s);
    if (step_is_skipped(s)) {
        relation_prune_history(x, s);
        return;
    }
    if (s->mode == SVC_REPLICATED)
        scale_step(x, s);
    else if (s->cron != NULL)
        cron_step(x, s);
    else if (s->mode == SVC_JOB)
        job_step(x, s);
    if (s->mode == SVC_REPLICATED)
        drain_advance(x, s);
    first_start_step(x, s);
    update_step(x, s);
    relation_prune_history(x, s);
}

/* Only those whose slots have all been looked at: their counters are right. Those made dirty again
 * on the way wait for the next step. */
static void look_at_svcs(struct orch_step *x)
{
    const struct sw_list *last = x->o->dirty_svcs.prev;
    bool done = sw_list_empty(&x->o->dirty_svcs);

    while (!done && step_has_time(x)) {
        struct svc *s = sw_list_entry(sw_list_pop_front(&x->o->dirty_svcs), struct svc, dirty);

        done = &s->dirty == last;
        step_spend(x, 1);
        if (has_slots_to_evaluate(s))
            cache_dirty_svc(x->o, s);
        else
            look_at_svc(x, s);
    }
}

/* Each phase has a budget of its own, so that none can starve a later one. */
static void run_phase(struct orch_step *x, void (*phase)(struct orch_step *x))
{
    x->looks = ORCH_LOOKS_PER_STEP;
    x->txn_max = txn_len(x->txn) + ORCH_CHANGES_PER_STEP;
    phase(x);
}

int64_t orchestrator_step(struct orchestrator *o, const struct view *v, int64_t now_ns,
                          struct txn *txn)
{
    struct orch_step x = { .o = o, .view = v, .now_ns = now_ns, .txn = txn };
    int64_t check;
    int64_t wake;

    x.wall_ns = now_ns - o->clock_lead_ns;
    if (!load(o, v))
        return now_ns;
    o->step = o->step % UINT32_MAX + 1;
    (void)cache_run_timers(o, now_ns);
    check = cron_watch_clock(&x);
    dependency_find_indirect(&x);
    project_files_read_stacks(&x);
    run_phase(&x, look_at_nodes);
    run_phase(&x, look_at_slots);
    run_phase(&x, look_at_svcs);
    wake = cache_run_timers(o, now_ns);
    if (o->stale || o->n_nodes > 0 || !sw_list_empty(&o->queue) || !sw_list_empty(&o->dirty_svcs))
        return now_ns;
    return check != 0 && (wake == 0 || check < wake) ? check : wake;
}
