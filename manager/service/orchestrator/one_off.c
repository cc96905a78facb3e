/* SPDX-License-Identifier: Apache-2.0
 * one_off.c - removes the task of "service run" (manager/view/job/one_off.h). It is never restarted or moved.
 *
 * Its node ends it when the client is gone. A drain, an update or a stop of its service does not, because it may be a
 * migration. */
#include "manager/view/job/one_off.h"

#include "common/base/time.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/predicates.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/replicated/tasks.h"
#include "manager/volume/usage.h"

#define CHECK_NS SW_NS_PER_S /* it is not linked to its service, so no change of that wakes it */
#define ERROR_NS (10 * SW_NS_PER_S)  /* for the client to read why it has not started */
#define WAIT_NS  (300 * SW_NS_PER_S) /* for an address, a node or a lease */

static bool loses_volume(const struct view *v, const struct view_task *replica)
{
    const Swarm__V1__VolumeMove *move = moving_volume_of_task(v, replica);
    SW_CLEANUP(sw_free_ptr) char *local = volume_usage_stop_reason(v, replica);
    SW_CLEANUP(sw_free_ptr) char *replicated = replicated_task_stop_reason(v, replica);

    return local != NULL || replicated != NULL || (move != NULL && moving_volume_stops_tasks(move));
}

static bool is_due(const struct orch_step *x, const struct entry *e)
{
    const struct view_task replica = one_off_as_replica(x->view, e->vt);
    const Swarm__V1__TaskState state = status_state(e->t);
    const int64_t age_ns = x->now_ns - (int64_t)e->t->meta->updated_ns;

    if (status_ended(e->t))
        return local_volume_task_has_run(e->t) || age_ns >= ERROR_NS;
    if (replica.service == NULL || view_task_is_away(e->vt))
        return true;
    if (state <= SWARM__V1__TASK_STATE__TASK_READY &&
        state != SWARM__V1__TASK_STATE__TASK_PREPARING && age_ns >= WAIT_NS)
        return true;
    return e->t->node != 0 && loses_volume(x->view, &replica);
}

void one_off_evaluate(struct slot_eval *v)
{
    if (!status_wanted(v->e->t) || is_due(v->x, v->e))
        slot_desire(v->x, v->e, SWARM__V1__TASK_STATE__TASK_REMOVE);
    else
        cache_wake_slot(v->x->o, v->slot, step_later(v->x->now_ns, CHECK_NS));
    v->e->evidence = true; /* from the limit of the task history, which may be 0 */
}
