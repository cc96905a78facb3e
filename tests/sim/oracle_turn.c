/* SPDX-License-Identifier: Apache-2.0
 * oracle_turn.c - checks that a running task is not stopped before its slot has a replacement. */
#include "manager/scheduler/constraint.h"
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

void oracle_turn(struct oracle *o, const struct view_task *vt, const Swarm__V1__Task *before)
{
    if (o->w->disturbed || vt->service == NULL || before->desired >= TASK_STATE(SHUTDOWN) ||
        vt->t->desired != TASK_STATE(SHUTDOWN) || status_state(vt->t) != TASK_STATE(RUNNING) ||
        vt->service->s->spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_REPLICATED ||
        !may_stay(vt))
        return;
    sw_list_each(l, &vt->service->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_service);

        if (other != vt && other->t->slot == vt->t->slot && takes_over(other->t))
            return;
    }
    oracle_fail(o->w, "12.5: task %lu has to stop and none can take over", ul(vt->o->key));
}
