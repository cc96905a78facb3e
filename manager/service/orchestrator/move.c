/* SPDX-License-Identifier: Apache-2.0
 * move.c - replaces a running task that the scheduler wants on another node (Task.move_to, see
 * scheduler/policy/mover.h and reboots.h).
 *
 * The replacement is created for that node. The old task is told to stop when the replacement runs,
 * or when it is prepared if the order is stop-first. If anything else happens to either task before
 * that, the move is canceled: the replacement is removed, and the slot is then as it was before.
 * A failed move therefore never restarts a task or uses up a restart attempt. */
#include "common/rules/service/placement.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/service/orchestrator/project_files.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/exclusive.h"
#include "manager/view/node/reboot.h"
#include "manager/volume/folder.h"
#include "proto/data_mount.h"

struct move {
    struct entry *old;
    struct entry *next; /* NULL if it has not been created yet */
    bool alone;         /* the slot has no other wanted task */
};

static struct move find_move(struct slot_eval *v)
{
    struct move m = { .alone = true };

    for (uint32_t i = 0; i < v->n; i++) {
        struct entry *e = &v->e[i];

        if (!status_wanted(e->t))
            continue;
        if (m.old == NULL && e->t->move_to != 0)
            m.old = e;
        else if (m.old != NULL && m.next == NULL && e->t->replaces == m.old->vt->o->key &&
                 e->t->node == m.old->t->move_to)
            m.next = e;
        else
            m.alone = false;
    }
    return m;
}

static bool writes_to_mount(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only && data_mount_kind(c->mounts[i]) != DATA_MOUNT_NONE &&
            folder_mount_use(view_task_service(t), c->mounts[i]) != SW_MOUNT_DISPOSABLE)
            return true;
    }
    return false;
}

/* A move that restores an affinity follows the update order, because the service may not tolerate
 * two tasks in a slot. Rebalancing is an explicit choice of start-first. A planned reboot must not
 * interrupt a stateless service, so it follows the update order only if the two tasks could share files. */
static bool is_start_first(const struct slot_eval *v, const struct entry *old)
{
    const char *rebalance = view_label(v->msg->spec->annotations, SW_LABEL_REBALANCE);

    if (exclusive_service(v->msg))
        return false;
    if (old->vt->node != NULL && node_reboot_is_planned(old->vt->node->n) &&
        !writes_to_mount(old->vt))
        return true;
    return sw_setting_value(SW_LABEL_REBALANCE, rebalance) || succeed_starts_first(v->svc, old);
}

static bool can_go_on(const struct slot_eval *v, const struct entry *e)
{
    return !status_ended(e->t) && !e->unfit && !slot_node_lost(v->x, e->t);
}

static void create_replacement(struct slot_eval *v, const struct entry *old)
{
    const struct task_plan plan = {
        .node = old->t->move_to,
        .replaces = old->vt->o->key,
        .desired = is_start_first(v, old) ? SWARM__V1__TASK_STATE__TASK_RUNNING
                                          : SWARM__V1__TASK_STATE__TASK_READY,
        .moved = true,
    };

    slot_create_task(v, plan);
}

static bool can_take_over(const struct slot_eval *v, const struct move *m)
{
    Swarm__V1__TaskState state = status_state(m->next->t);

    if (!can_go_on(v, m->next))
        return false;
    if (state == SWARM__V1__TASK_STATE__TASK_RUNNING)
        return m->next->clean || !can_go_on(v, m->old);
    return state == SWARM__V1__TASK_STATE__TASK_READY && m->next->clean && can_go_on(v, m->old) &&
           m->next->t->desired == SWARM__V1__TASK_STATE__TASK_READY && !is_start_first(v, m->old) &&
           !dependency_is_unmet(v, m->next);
}

static bool can_continue(const struct slot_eval *v, const struct move *m)
{
    if (!m->alone || !m->old->clean || !can_go_on(v, m->old))
        return false;
    if (m->next == NULL)
        return view_node(v->x->view, m->old->t->move_to) != NULL;
    return m->next->clean && can_go_on(v, m->next) && !succeed_is_stuck(m->next);
}

bool move_evaluate(struct slot_eval *v)
{
    struct move m = find_move(v);

    if (m.old == NULL)
        return false;
    if (m.next != NULL && can_take_over(v, &m)) {
        slot_desire(v->x, m.old, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
        return false;
    }
    if (!can_continue(v, &m)) {
        Swarm__V1__Task *t = txn_edit_task(v->x->txn, m.old->vt);

        t->move_to = 0;
        m.old->t = t;
        if (m.next != NULL)
            slot_desire(v->x, m.next, SWARM__V1__TASK_STATE__TASK_REMOVE);
        return false;
    }
    if (m.next == NULL)
        create_replacement(v, m.old);
    else if (m.next->t->desired == SWARM__V1__TASK_STATE__TASK_READY &&
             !dependency_holds(v, m.next) && is_start_first(v, m.old) &&
             !project_files_hold(v, m.next))
        slot_desire(v->x, m.next, SWARM__V1__TASK_STATE__TASK_RUNNING);
    v->slot->class = SLOT_LIVE;
    return true;
}
