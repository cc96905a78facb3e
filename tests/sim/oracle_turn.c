/* SPDX-License-Identifier: Apache-2.0
 * oracle_turn.c - checks that a running task is not stopped before its slot has a replacement, and
 * the parts of O7 that hold even while nodes and containers fail. */
#include <string.h>

#include "manager/service/scheduler/constraint.h"
#include "manager/view/exclusive.h"
#include "tests/sim/oracle.h"

/* Return: true if @t is ready to start, or cannot start until the old task has stopped. */
static bool takes_over(const Swarm__V1__Task *t)
{
    Swarm__V1__TaskState s = status_state(t);

    return status_wanted(t) &&
           ((s >= TASK_STATE(READY) && s <= TASK_STATE(RUNNING)) || t->in_place);
}

static bool may_stay(const struct view_task *vt)
{
    const struct view_node *vn = vt->node;
    const Swarm__V1__TaskSpec *spec = view_task_spec(vt, NULL);
    struct constraint_set set = { NULL, 0 };
    struct sw_err err;
    bool ok = true;

    if (vn == NULL || vn->n->status->state != NODE_STATE(READY) ||
        vn->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN)
        return false;
    if (spec != NULL && spec->placement != NULL &&
        constraint_parse(spec->placement->constraints, spec->placement->n_constraints, &set,
                         &err) == 0) {
        ok = constraint_match(&set, vn->n);
        constraint_fini(&set);
    }
    return ok;
}

/* Return: the settings of the update that has made @vt, if it is still in progress; or NULL. */
static const Swarm__V1__UpdateConfig *update_of(const struct view_task *vt)
{
    const Swarm__V1__Service *s = vt->service != NULL ? vt->service->s : NULL;

    return s != NULL && vt->t->by_update && vt->t->spec_version == s->spec_version &&
                   update_state(s) == SWARM__V1__UPDATE_STATUS__STATE__UPDATING
               ? s->spec->update
               : NULL;
}

static void check_order(struct oracle *o, const struct view_task *old, const struct view_task *next)
{
    const Swarm__V1__UpdateConfig *c = update_of(next);

    if (c != NULL && c->order == SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST &&
        !exclusive_task(next) && !next->t->in_place && status_state(next->t) != TASK_STATE(RUNNING))
        oracle_fail(o->w, "O7: start-first stops task %lu before task %lu runs", ul(old->o->key),
                    ul(next->o->key));
}

/* An update does not wait for a task whose node has failed or is drained. */
static bool is_under_way(const struct view_task *vt)
{
    return update_of(vt) != NULL && status_wanted(vt->t) &&
           status_state(vt->t) < TASK_STATE(RUNNING) && (vt->t->node == 0 || may_stay(vt));
}

/* Nor does it wait for a node for a replica that was not running anyway. */
static bool takes_a_replica(const struct view *v, const struct view_task *vt)
{
    const struct view_task *old = view_task(v, vt->t->replaces);

    if (vt->t->in_place)
        return true;
    if (old == NULL || status_state(old->t) < TASK_STATE(ASSIGNED) || !may_stay(old))
        return false;
    if (status_ended(old->t))
        return status_state(old->t) == TASK_STATE(SHUTDOWN) &&
               status_state(vt->t) >= TASK_STATE(READY);
    /* If the new task has no node, something else has told the old one to stop, such as a drain. */
    return status_wanted(old->t) || status_state(vt->t) >= TASK_STATE(ASSIGNED);
}

void oracle_parallelism(struct oracle *o, const struct view_task *created)
{
    const Swarm__V1__UpdateConfig *c = update_of(created);
    uint64_t n = 0;

    if (o->w->disturbed || c == NULL || c->parallelism == 0 || created->t->moved)
        return;
    sw_list_each(l, &created->service->tasks)
    {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        n += is_under_way(vt) && (vt == created || takes_a_replica(o->w->m.view, vt));
    }
    if (n > c->parallelism)
        oracle_fail(o->w, "O7: service %lu replaces %lu tasks at once, %lu allowed",
                    ul(created->t->service), ul(n), ul(c->parallelism));
}

void oracle_turn(struct oracle *o, const struct view_task *vt, const Swarm__V1__Task *before)
{
    const struct view_task *next = NULL;

    if (o->w->disturbed || vt->service == NULL || before->desired >= TASK_STATE(SHUTDOWN) ||
        vt->t->spec_version <= vt->service->s->stopped_version ||
        vt->t->desired != TASK_STATE(SHUTDOWN) || status_state(vt->t) != TASK_STATE(RUNNING) ||
        vt->service->s->spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_REPLICATED ||
        !may_stay(vt))
        return;
    if (vt->t->volume != NULL && strncmp(vt->t->volume->note, "stopped ", 8) == 0)
        return; /* its volume is moved, or another copy has become current */
    if (vt->t->n_decides_files > 0 && !vt->t->decides_files[0])
        return; /* a step may be about to change its files; see system/stack/files.c */
    if (exclusive_task(vt) && vt->t->lease == NULL)
        return; /* its shim has already stopped it */
    sw_list_each(l, &vt->service->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_service);

        if (other != vt && other->t->slot == vt->t->slot && takes_over(other->t) &&
            (next == NULL || other->t->in_place || status_state(other->t) == TASK_STATE(RUNNING)))
            next = other;
    }
    if (next != NULL)
        check_order(o, vt, next);
    else
        oracle_fail(o->w, "12.5: task %lu has to stop and none can take over", ul(vt->o->key));
}
