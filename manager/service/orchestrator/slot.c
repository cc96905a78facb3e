/* SPDX-License-Identifier: Apache-2.0
 * slot.c - one slot: which of its tasks stay, which go, whether a new one is due.
 *
 * How it works. A task is wanted while its desired state is at most COMPLETE. A wanted task is in
 * one of four conditions:
 *
 *   live     It has not ended, and its node is still eligible or is away for a planned reboot.
 *   ended    It is told to stop, and is replaced if the restart policy allows (restart.c). Its
 *            own restart delay must pass first, so a missing image does not cause a hot loop.
 *   away     Its node is DOWN. It is replaced but stays wanted: if the node returns before the
 *            replacement runs, the task continues and the replacement is dropped. A task that
 *            no other node can take is therefore left alone. The same holds for a task that has not
 *            started on a node that is DISCONNECTED.
 *   leaving  Its node is drained or no longer meets the constraints. It is replaced, and is told
 *            to stop when the replacement has taken over (succeed.c) or there can be none.
 *            drain.c limits how many such tasks stop at a time.
 *
 * A slot is satisfied when it has one live task of the current specification (a "clean" task). A
 * task of an older specification waits for update.c, and stays until a clean one has taken over.
 *
 * A task with desired REMOVE is no part of this: the slot was given up when it was scaled away. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/orchestrator/cron.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/service/orchestrator/predecessor.h"
#include "manager/service/orchestrator/project_files.h"
#include "manager/service/orchestrator/step.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/exclusive.h"
#include "manager/view/job/one_off.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/volume/replicated/tasks.h"

Swarm__V1__TaskState slot_running(const struct svc *s)
{
    return svc_is_job(s) ? SWARM__V1__TASK_STATE__TASK_COMPLETE
                         : SWARM__V1__TASK_STATE__TASK_RUNNING;
}

/* A disconnected node can neither start nor stop a task. One that should stop gets no new
 * connections, so its successor waits for it only if the two could write to the same files. */
static bool is_kept_while_disconnected(const struct orch_step *x, const Swarm__V1__Task *t)
{
    const struct view_task *vt = view_task(x->view, t->meta->key);
    const Swarm__V1__TaskSpec *spec = vt != NULL ? view_task_spec(vt, NULL) : NULL;
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    if (status_state(t) < SWARM__V1__TASK_STATE__TASK_STARTING)
        return false;
    if (c != NULL && c->exclusive_lease_ns != 0 && t->lease == NULL)
        return false; /* its shim has stopped it */
    return status_wanted(t) || (c != NULL && c->n_mounts > 0);
}

bool slot_node_dead(const struct orch_step *x, const Swarm__V1__Task *t)
{
    const struct view_node *vn;

    if (t->node == 0)
        return false;
    vn = view_node(x->view, t->node);
    if (vn != NULL && node_is_disconnected(vn->n))
        return !is_kept_while_disconnected(x, t);
    return vn == NULL || node_is_down(vn->n);
}

bool slot_is_over(const struct orch_step *x, const Swarm__V1__Task *t)
{
    return status_ended(t) || status_state(t) < SWARM__V1__TASK_STATE__TASK_ASSIGNED ||
           slot_node_dead(x, t);
}

bool slot_task_serves(const struct orch_step *x, const Swarm__V1__Task *t)
{
    return status_wanted(t) && status_current_state(t) == SWARM__V1__TASK_STATE__TASK_RUNNING &&
           !t->status->stopping && !slot_node_dead(x, t);
}

/* What is left on a node for its planned reboot could not be moved. But a replicated volume may fail over. */
static bool returns_with_node(const struct orch_step *x, const Swarm__V1__Task *t)
{
    const struct view_task *vt = view_task(x->view, t->meta->key);

    return vt != NULL && vt->node != NULL && node_reboot_is_stopping(vt->node->n) &&
           vt->service != NULL && vt->service->s->job_status == NULL &&
           !replicated_mounts_any(view_task_spec(vt, NULL));
}

bool slot_node_lost(const struct orch_step *x, const Swarm__V1__Task *t)
{
    const struct view_task *vt;

    if (slot_node_dead(x, t))
        return !returns_with_node(x, t);
    if (t->node == 0 || !node_is_drained(view_node_msg(view_node(x->view, t->node))))
        return false;
    vt = view_task(x->view, t->meta->key);
    return vt == NULL || !volume_drain_keeps_task(x->view, vt);
}

void slot_desire(struct orch_step *x, struct entry *e, Swarm__V1__TaskState desired)
{
    Swarm__V1__Task *t;

    if (e->t->desired >= desired)
        return;
    t = txn_edit_task(x->txn, e->vt);
    t->desired = desired;
    e->t = t;
}

void slot_set_reason(struct slot_eval *v, struct entry *e, enum sw_task_reason reason,
                     const char *text)
{
    Swarm__V1__Task *t;

    if (status_state(e->t) != SWARM__V1__TASK_STATE__TASK_READY ||
        strcmp(e->t->status->err, text) == 0)
        return;
    t = txn_edit_task(v->x->txn, e->vt);
    status_write(t, SWARM__V1__TASK_STATE__TASK_READY, v->x->now_ns, "prepared", text);
    t->status->reason = reason;
    e->t = t;
}

uint32_t slot_entries(struct orch_step *x, const struct slot *slot, struct entry **out)
{
    struct entry *e = sw_calloc(slot->n_tasks + 1, sizeof(*e));
    uint32_t n = 0;

    *out = e;
    for (uint32_t i = 0; i < slot->n_tasks; i++) {
        const struct view_task *vt = view_task(x->view, slot->tasks[i]);

        if (vt == NULL || txn_is_deleted(x->txn, slot->tasks[i]))
            continue;
        e[n].vt = vt;
        e[n++].t = txn_current(x->txn, vt->o);
    }
    return n;
}

/* Its node is gone for good, or for so long that nobody waits for a report of its end any more.
 * Return: why; NULL: it is not. */
static const char *lost_for_good(struct slot_eval *v, const Swarm__V1__Task *t)
{
    const struct view_node *vn = view_node(v->x->view, t->node);
    int64_t due;

    if (vn == NULL)
        return "its node was removed";
    if (!slot_node_dead(v->x, t) || status_state(t) < SWARM__V1__TASK_STATE__TASK_ASSIGNED ||
        vn->n->status->since_ns == 0)
        return NULL;
    due = step_later((int64_t)vn->n->status->since_ns, ORCH_ORPHAN_NS);
    if (due <= v->x->now_ns)
        return "its node has been down for a day";
    cache_wake_slot(v->x->o, v->slot, due);
    return NULL;
}

static void orphan(struct slot_eval *v, struct entry *e)
{
    Swarm__V1__Task *t;
    const char *why;

    if (e->t->node == 0 || status_ended(e->t))
        return;
    why = lost_for_good(v, e->t);
    if (why == NULL)
        return;
    t = txn_edit_task(v->x->txn, e->vt);
    status_write(t, SWARM__V1__TASK_STATE__TASK_ORPHANED, v->x->now_ns, why, "");
    e->t = t;
}

static bool is_removed(const struct entry *e)
{
    return e->t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE;
}

bool slot_is_delayed(struct slot_eval *v, const Swarm__V1__Task *t)
{
    if (t->desired != SWARM__V1__TASK_STATE__TASK_READY ||
        (int64_t)t->start_after_ns <= v->x->now_ns || step_is_ahead(v->x, t->meta->created_ns))
        return false;
    cache_wake_slot(v->x->o, v->slot, (int64_t)t->start_after_ns);
    return true;
}

bool slot_judge(struct slot_eval *v, struct entry *e)
{
    if (!status_wanted(e->t))
        return false;
    if (!status_ended(e->t) && !e->unfit && !slot_node_lost(v->x, e->t))
        return true;
    if (slot_is_delayed(v, e->t))
        return true;
    if (status_ended(e->t)) {
        slot_desire(v->x, e, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
    } else {
        e->away = slot_node_dead(v->x, e->t);
        e->leaves = !e->away;
    }
    return false;
}

static bool runs(const struct entry *e)
{
    return status_state(e->t) == SWARM__V1__TASK_STATE__TASK_RUNNING;
}

static int progress(const struct entry *e)
{
    /* The status of a node that has just returned is out of date, but the lease is not. */
    if (status_state(e->t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED && exclusive_task(e->vt))
        return e->t->lease != NULL ? 2 : 1;
    return runs(e) ? 2 : status_state(e->t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED;
}

bool slot_is_better(const struct entry *e, const struct entry *than)
{
    return than == NULL || progress(e) > progress(than) ||
           (progress(e) == progress(than) && e->t->meta->key > than->t->meta->key);
}

struct live {
    struct entry *clean; /* the task that stays */
    struct entry *old;
    struct entry *newest; /* live or not, but neither removed nor abandoned */
};

/* True if @e is still wanted, or is a global task that was stopped only after @later had failed to start. */
static bool has_outlasted(const struct slot_eval *v, const struct entry *e,
                          const struct entry *later)
{
    return status_wanted(e->vt->t) ||
           (restart_is_return(v, e) && e->t->meta->version > later->t->meta->version &&
            (later->t->status == NULL || later->t->status->running_ns == 0));
}

/* True if @later is left from an update that was rolled back or superseded before it had replaced @e. */
static bool is_abandoned(const struct slot_eval *v, const struct entry *later,
                         const struct entry *e)
{
    return (e->clean || later->t->spec_version > e->t->spec_version) && !later->clean &&
           !status_wanted(later->vt->t) && has_outlasted(v, e, later);
}

static struct live survey(struct slot_eval *v)
{
    struct live l = { NULL, NULL, NULL };

    for (uint32_t i = 0; i < v->n; i++) {
        struct entry *e = &v->e[i];
        struct entry **best;

        if (is_removed(e))
            continue;
        if (l.newest == NULL || !is_abandoned(v, e, l.newest))
            l.newest = e;
        if (!slot_judge(v, e))
            continue;
        best = e->clean ? &l.clean : &l.old;
        if (slot_is_better(e, *best))
            *best = e;
    }
    if (v->kept != NULL)
        l.newest = v->kept;
    return l;
}

static bool has_failed_successor(const struct slot_eval *v, const struct entry *e)
{
    for (const struct entry *next = e + 1; next < v->e + v->n; next++) {
        if (is_abandoned(v, next, e))
            continue;
        if (task_has_failed(next->t))
            return true;
    }
    return false;
}

/* A drained node must become empty, so its task waits for one attempt at a replacement, not
 * forever. */
static bool may_leave(const struct slot_eval *v, const struct live *l, const struct entry *e)
{
    const struct entry *next = l->clean != NULL ? l->clean : l->old;

    if (has_failed_successor(v, e))
        return true;
    if (next == NULL)
        return !v->created;
    if (e->unfit && status_state(e->t) < SWARM__V1__TASK_STATE__TASK_READY)
        return true; /* it is not to start there */
    if ((e->unfit || slot_node_lost(v->x, e->t)) && dependency_is_unmet(v, next))
        return true;
    return succeed_is_stuck(next) || succeed_may_stop(v, e, next) ||
           drain_prepare_timed_out(v, next);
}

static bool may_stop(const struct slot_eval *v, const struct live *l, const struct entry *e)
{
    if (e == l->clean)
        return false;
    if (e == l->old)
        return l->clean != NULL && succeed_may_stop(v, e, l->clean);
    if (e->away && l->clean == NULL) /* see update_restart_version() */
        return l->old != NULL && l->old > e && runs(l->old);
    if (e->away)
        return runs(l->clean);
    return !e->leaves || may_leave(v, l, e);
}

/* @next is the live task that stays in the slot, or NULL. */
static void stop_or_defer(struct slot_eval *v, struct entry *e, const struct entry *next)
{
    e->awaits_drain = e->leaves && v->svc->mode == SVC_REPLICATED &&
                      update_config(v->svc)->parallelism != 0 && slot_task_serves(v->x, e->t) &&
                      (next == NULL || !runs(next));
    if (!e->awaits_drain)
        slot_desire(v->x, e, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
}

static void evaluate_replicas(struct slot_eval *v, bool may_create)
{
    struct slot *slot = v->slot;
    const struct entry *next;
    struct live l;

    project_files_replace(v, may_create);
    if (may_create && !v->created && !project_files_await_step(v->x, v->svc))
        dependency_keep_version(v);
    if (v->created)
        return;
    l = survey(v);
    next = l.clean != NULL ? l.clean : l.old;
    if (l.newest == NULL)
        return;
    if (l.clean == NULL && (l.old == NULL || l.newest->clean) && may_create)
        restart_or_end(v, l.newest, l.old);
    if (l.clean != NULL && l.old != NULL && progress(l.old) > 0)
        succeed_for_address(v, l.clean);
    for (uint32_t i = 0; i < v->n; i++) {
        if (status_wanted(v->e[i].t) && may_stop(v, &l, &v->e[i]))
            stop_or_defer(v, &v->e[i], next);
    }
    for (uint32_t i = 0; i < v->n; i++) {
        if (status_wanted(v->e[i].t) && !status_ended(v->e[i].t))
            promote(v, &v->e[i]);
    }
    slot->class = l.clean != NULL || l.old != NULL || v->created ? SLOT_LIVE : SLOT_ENDED;
    if (l.clean == NULL && !v->created && !l.newest->clean && may_create && v->kept == NULL)
        update_enqueue(v, l.newest);
    if (v->svc->mode == SVC_REPLICATED)
        drain_measure(v, l.old != NULL && dependency_is_unmet(v, next) ? l.old : next);
}

static void stop_all(struct slot_eval *v, Swarm__V1__TaskState desired)
{
    for (uint32_t i = 0; i < v->n; i++)
        slot_desire(v->x, &v->e[i], desired);
}

static void evaluate_global(struct slot_eval *v)
{
    enum fitness fit = global_fitness(v->x, v->svc, v->slot->id);
    bool any = false;

    if (fit == FIT_NODE_GONE) {
        stop_all(v, SWARM__V1__TASK_STATE__TASK_REMOVE);
        return;
    }
    if (fit == FIT_AWAY)
        return; /* no other node can run this task, so it continues when its node returns */
    if (fit == FIT_NO) {
        for (uint32_t i = 0; i < v->n; i++) {
            if (status_wanted(v->e[i].t))
                slot_desire(v->x, &v->e[i], SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
        }
        return;
    }
    for (uint32_t i = 0; i < v->n; i++)
        any |= !is_removed(&v->e[i]);
    /* An update must not stop a task whose replacement could not start. Without a running task, a
     * new one is created, and it says why it is pending. */
    for (uint32_t i = 0; i < v->n && fit == FIT_YES; i++) {
        if (runs(&v->e[i]) && status_wanted(v->e[i].t) &&
            global_is_prevented(v->x, v->svc, v->slot->id))
            fit = FIT_PAUSED;
    }
    if (any)
        evaluate_replicas(v, fit == FIT_YES);
    else if (fit == FIT_YES)
        slot_create_task(v, (struct task_plan){ .desired = slot_running(v->svc) });
}

/* A migration that has started may finish, because ending it could damage the data. */
static void evaluate_skipped(struct slot_eval *v)
{
    v->slot->class = SLOT_ENDED;
    for (uint32_t i = 0; i < v->n; i++) {
        struct entry *e = &v->e[i];
        const Swarm__V1__TaskState state = status_state(e->t);

        if (!status_wanted(e->t) ||
            (state == SWARM__V1__TASK_STATE__TASK_COMPLETE && v->msg->job_status != NULL))
            continue;
        if (state < SWARM__V1__TASK_STATE__TASK_STARTING || slot_is_over(v->x, e->t))
            slot_desire(v->x, e, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
        else
            v->slot->class = SLOT_LIVE;
    }
    if (v->n == 0)
        v->slot->class = SLOT_VACANT;
}

static void evaluate_by_mode(struct slot_eval *v)
{
    volume_move_watch_drain(v);
    if (v->msg->job_status == NULL)
        update_disregard_earlier_attempts(v);
    if (v->svc->mode == SVC_REPLICATED && (volume_move_evaluate(v) || move_evaluate(v)))
        return;
    if (v->svc->mode == SVC_REPLICATED)
        evaluate_replicas(v, true);
    else if (v->svc->mode == SVC_GLOBAL)
        evaluate_global(v);
    else if (v->svc->cron != NULL)
        cron_evaluate(v);
    else
        job_evaluate(v);
}

static void forget_measures(struct slot *slot)
{
    cache_uncount_slot(slot);
    sw_list_del(&slot->outdated);
    sw_list_del(&slot->busy);
    sw_list_del(&slot->drain);
    slot->class = SLOT_VACANT;
    slot->progress = PROGRESS_NONE;
    slot->touched = false;
    slot->current = false;
    slot->failures = 0;
    slot->done_ns = 0;
    slot->busy_until_ns = ORCH_NOT_BUSY;
}

static void add_measures(struct orch_step *x, struct slot *slot)
{
    struct svc *s = slot->svc;

    s->n_class[slot->class]++;
    s->n_progress[slot->progress]++;
    s->n_touched += slot->touched;
    s->n_current += slot->current;
    s->n_failures += slot->failures;
    s->n_outdated += !sw_list_empty(&slot->outdated);
    if (slot->class == SLOT_VACANT && slot->id < s->free_hint)
        s->free_hint = slot->id;
    cache_dirty_svc(x->o, s);
}

void slot_evaluate(struct orch_step *x, struct slot *slot)
{
    struct svc *s = slot->svc;
    struct slot_eval v = { .x = x, .svc = s, .slot = slot, .msg = s->msg };
    SW_CLEANUP(sw_free_ptr) struct entry *entries = NULL;

    sw_list_del(&slot->dirty);
    forget_measures(slot);
    v.n = slot_entries(x, slot, &entries);
    v.e = entries;
    for (uint32_t i = 0; i < v.n; i++) {
        v.e[i].clean = s->msg != NULL && relation_is_clean(x, s, v.e[i].vt);
        orphan(&v, &v.e[i]);
        v.e[i].unfit = s->msg != NULL && !enforce_constraints(x, s, &v.e[i]);
        if (v.e[i].unfit && !enforce_is_gradual(s, &v.e[i]))
            enforce_reject(x, &v.e[i]);
    }
    project_files_decide(&v);
    if (v.n == 1 && one_off_of(v.e[0].t) != NULL)
        one_off_evaluate(&v);
    else if (s->msg == NULL)
        stop_all(&v, SWARM__V1__TASK_STATE__TASK_REMOVE);
    else if (step_is_skipped(s) && s->msg->stopped_ns == 0)
        evaluate_skipped(&v);
    else if (s->msg->stopped_version == 0 || !stop_evaluate(&v))
        evaluate_by_mode(&v);
    dependency_release_restarts(&v);
    predecessor_update(&v);
    if (s->msg != NULL)
        update_measure(&v);
    dependency_mark_evidence(&v);
    reap(&v);
    txn_mark(x->txn);
    add_measures(x, slot);
    if (slot->n_tasks == 0 && !v.created &&
        (s->msg == NULL || !svc_is_global(s) || view_node(x->view, slot->id) == NULL))
        cache_drop_slot(x->o, slot);
}
