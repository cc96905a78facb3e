/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/policy/mover.h"

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/service/scheduler/policy/move_plan.h"
#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define LOOKS_PER_STEP (SCHED_TASKS_PER_STEP * SCHED_NODES_PER_TASK) /* tasks and nodes */
/* A task that fails this soon after it has taken over counts as a failed move. */
#define EARLY_FAILURE_NS (60 * SW_NS_PER_S)

void mover_init(struct mover *m)
{
    *m = (struct mover){ 0 };
    sw_list_init(&m->changed);
    sw_list_init(&m->timers);
    sw_list_init(&m->blocked);
}

static struct policy *policy_at(struct sw_list *link)
{
    return sw_list_entry(link, struct policy, mover.link);
}

static void set_state(struct mover *m, struct policy *p, enum mover_state state)
{
    struct sw_list *const lists[] = {
        [MOVER_CHANGED] = &m->changed, [MOVER_TIMER] = &m->timers, [MOVER_BLOCKED] = &m->blocked
    };

    p->mover.state = state;
    sw_list_del(&p->mover.link);
    if (state != MOVER_IDLE)
        sw_list_push_back(lists[state], &p->mover.link);
}

static bool may_move(const struct policy *p)
{
    const struct sw_placement *l = &p->labels;

    return (l->rebalance || l->affinity.n > 0 || l->anti_affinity.n > 0 || l->group[0] != '\0') &&
           mode_is_replicated(p->svc->msg->spec);
}

/* A running timer is not restarted, or constant changes would postpone the check forever. */
static void mark_changed(struct mover *m, struct policy *p)
{
    if (p != NULL && p->mover.state != MOVER_TIMER && may_move(p))
        set_state(m, p, MOVER_CHANGED);
}

/* ---- notes ----------------------------------------------------------------------------------- */

static struct policy *policy_of(const struct scheduler *s, uint64_t service)
{
    const struct service_specs *svc = specs_service(&s->specs, service);

    return svc != NULL ? svc->policy : NULL;
}

static bool is_ready(const struct scheduler *s, uint64_t key)
{
    uint32_t node = nodes_find(&s->nodes, key);

    return node != NODES_NONE && s->nodes.ready[node];
}

/* Return: the key of the destination if the change shows that a move has failed, or else 0. */
static uint64_t failed_destination(const struct scheduler *s, const Swarm__V1__Task *before,
                                   const Swarm__V1__Task *after)
{
    if (!status_wanted(before))
        return 0;
    if (before->move_to != 0 && after->move_to == 0) /* canceled, but not because of the source */
        return !status_ended(after) && is_ready(s, after->node) ? before->move_to : 0;
    if (after->moved && !status_ended(before) && status_ended(after) &&
        status_state(after) != SWARM__V1__TASK_STATE__TASK_SHUTDOWN &&
        (after->status->running_ns != 0
             ? after->status->applied_ns < after->status->running_ns + EARLY_FAILURE_NS
             : after->volume !=
                   NULL)) /* its predecessor has been stopped, so nothing is canceled */
        return after->node;
    return 0;
}

static void note_task(struct scheduler *s, const Swarm__V1__Task *before,
                      const Swarm__V1__Task *after)
{
    struct policy *p = policy_of(s, (after != NULL ? after : before)->service);

    if (p == NULL)
        return;
    if (before != NULL && after != NULL) {
        uint32_t failed = nodes_find(&s->nodes, failed_destination(s, before, after));

        if (failed != NODES_NONE && p->mover.n_failed < MOVER_FAILURES_MAX &&
            p->mover.planned_version == p->svc->msg->spec_version)
            p->mover.failed[p->mover.n_failed++] = failed;
    }
    mark_changed(&s->mover, p);
    for (size_t i = 0; i < p->followers.n; i++)
        mark_changed(&s->mover, p->followers.v[i]);
    for (size_t i = 0; i < p->avoiders.n; i++)
        mark_changed(&s->mover, p->avoiders.v[i]);
    for (struct policy *m = p->next_member; m != NULL && m != p; m = m->next_member)
        mark_changed(&s->mover, m);
    s->event |=
        p->followers.n > 0 || p->next_member != NULL; /* their pending tasks may have a node now */
}

static void note_service(struct scheduler *s, const Swarm__V1__Service *before,
                         const Swarm__V1__Service *after)
{
    struct policy *p = policy_of(s, after->meta->key);

    if (p == NULL)
        return;
    if (before != NULL && before->spec_version != after->spec_version) {
        p->mover.n_failed = 0;
        set_state(&s->mover, p, MOVER_IDLE); /* the delay may have changed */
    }
    mark_changed(&s->mover, p);
}

static void note_node(struct mover *m, const Swarm__V1__Node *before, const Swarm__V1__Node *after)
{
    m->node_arrived |=
        after != NULL && nodes_is_ready(after) && (before == NULL || !nodes_is_ready(before));
    m->check_all |= before == NULL || after == NULL || before->role != after->role ||
                    !pb_equal(before->status, after->status) ||
                    !pb_equal(before->spec, after->spec) ||
                    !pb_equal(before->description, after->description);
}

void mover_note(struct scheduler *s, const struct view_change *c)
{
    if (sw_list_empty(&s->policies.all))
        return;
    if (c->kind == VIEW_TASK)
        note_task(s, c->before, c->after);
    else if (c->kind == VIEW_SERVICE && c->after != NULL)
        note_service(s, c->before, c->after);
    else if (c->kind == VIEW_NODE)
        note_node(&s->mover, c->before, c->after);
}

void mover_retry(struct scheduler *s, uint64_t service)
{
    mark_changed(&s->mover, policy_of(s, service));
}

void mover_unblock(struct mover *m)
{
    while (!sw_list_empty(&m->blocked))
        set_state(m, policy_at(m->blocked.next), MOVER_CHANGED);
}

/* ---- a check --------------------------------------------------------------------------------- */

static bool is_updating(const Swarm__V1__Service *msg)
{
    const Swarm__V1__UpdateStatus *u = msg->update_status;

    return u != NULL && u->state != SWARM__V1__UPDATE_STATUS__STATE__UNKNOWN &&
           u->state != SWARM__V1__UPDATE_STATUS__STATE__COMPLETED &&
           u->state != SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_COMPLETED;
}

/* True if no task of @vs is starting, is being moved, or is changed by this round. With
 * @all_placed, none may be waiting for a node either. */
static bool is_steady(const struct scheduler *s, const struct view_service *vs,
                      const struct txn *txn, bool all_placed)
{
    service_each_task(vt, vs)
    {
        const Swarm__V1__Task *t = vt->t;
        Swarm__V1__TaskState state = status_state(t);

        if (state < SWARM__V1__TASK_STATE__TASK_ASSIGNED && !all_placed)
            continue;
        if (txn_peek(txn, t->meta->key) != NULL ||
            (status_wanted(t) && state != SWARM__V1__TASK_STATE__TASK_RUNNING) ||
            (t->move_to != 0 && !status_ended(t) && (status_wanted(t) || is_ready(s, t->node))))
            return false;
    }
    return true;
}

/* Whatever makes this false ends with a change that marks the service again. */
static bool can_plan(struct move_plan *plan, const struct txn *txn)
{
    const struct policy *p = plan->policy;
    const struct view_service *vs = view_service(plan->view, p->svc->key);

    plan->looks += vs->n_tasks;
    if (!may_move(p) || p->mover.n_failed == MOVER_FAILURES_MAX || is_updating(vs->s) ||
        !is_steady(plan->s, vs, txn, true))
        return false;
    for (size_t i = 0; i < p->labels.affinity.n; i++) {
        if (p->affinity[i] == NULL)
            return false;
        vs = view_service(plan->view, p->affinity[i]->svc->key);
        plan->looks += vs->n_tasks;
        if (!is_steady(plan->s, vs, txn, false))
            return false; /* its tasks may not stay where they are */
    }
    return true;
}

/* Return: the number of tasks and nodes that it looked at. */
static size_t check(struct scheduler *s, struct policy *p, const struct view *v, int64_t now_ns,
                    struct txn *txn)
{
    struct move_plan plan = { .s = s, .policy = p, .view = v, .now_ns = now_ns };
    const struct mover_service *m = &plan.policy->mover;

    for (size_t i = 0; i < m->n_failed; i++) {
        unsigned n = 0;

        for (size_t k = 0; k <= i; k++)
            n += m->failed[k] == m->failed[i];
        if (n == MOVER_FAILURES_PER_NODE)
            plan.avoided[plan.n_avoided++] = m->failed[i];
    }
    if (can_plan(&plan, txn))
        move_plan_make(&plan);
    for (size_t i = 0; i < plan.n_moves; i++) {
        txn_edit_task(txn, plan.moves[i].task)->move_to = s->nodes.rare[plan.moves[i].to].key;
        txn_mark(txn);
        p->mover.planned_version = p->svc->msg->spec_version;
    }
    if (plan.n_moves > 0)
        set_state(&s->mover, p, MOVER_IDLE);
    else if (plan.node_is_new)
        set_state(&s->mover, p, MOVER_CHANGED);
    else
        set_state(&s->mover, p, plan.lacks_room ? MOVER_BLOCKED : MOVER_IDLE);
    return 1 + plan.looks;
}

/* ---- a step ---------------------------------------------------------------------------------- */

static void mark_all(struct scheduler *s)
{
    sw_list_each(l, &s->policies.all)
    {
        struct policy *p = sw_list_entry(l, struct policy, link);

        if (s->mover.node_arrived)
            p->mover.n_failed = 0;
        mark_changed(&s->mover, p);
    }
    s->mover.check_all = s->mover.node_arrived = false;
}

static void run_timers(struct scheduler *s, const struct view *v, int64_t now_ns, struct txn *txn)
{
    size_t looks = 0;

    s->mover.due_ns = 0;
    sw_list_each_safe(l, &s->mover.timers)
    {
        struct policy *p = policy_at(l);

        if (p->mover.due_ns <= now_ns && looks < LOOKS_PER_STEP)
            looks += check(s, p, v, now_ns, txn);
        else
            s->mover.due_ns = sched_earlier(s->mover.due_ns, SW_MAX(p->mover.due_ns, now_ns));
    }
}

int64_t mover_step(struct scheduler *s, const struct view *v, int64_t now_ns, struct txn *txn)
{
    struct mover *m = &s->mover;

    if (m->check_all)
        mark_all(s);
    if (m->due_ns != 0 && m->due_ns <= now_ns)
        run_timers(s, v, now_ns, txn);
    while (!sw_list_empty(&m->changed)) {
        struct policy *p = policy_at(m->changed.next);

        p->mover.due_ns = now_ns + p->labels.delay_ns;
        set_state(m, p, MOVER_TIMER);
        m->due_ns = sched_earlier(m->due_ns, p->mover.due_ns);
    }
    return m->due_ns;
}
