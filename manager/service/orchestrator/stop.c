/* SPDX-License-Identifier: Apache-2.0
 * stop.c - "service stop" and "service start" for replicated and global services.
 *
 * Stopping gives the service a new specification version (rollout_stop()). The tasks of earlier
 * versions are shut down, even if the service has been started again by then, and stay as history
 * with their logs. Their slots remain occupied, so a start uses the same slot numbers and thus the
 * same volumes. A start is not a restart: the restart policy does not apply to it. */
#include "manager/service/orchestrator/step.h"

static bool predates_stop(const struct slot_eval *v, const struct entry *e)
{
    return e->t->spec_version <= v->msg->stopped_version;
}

static void start_task(struct slot_eval *v)
{
    bool global = v->svc->mode == SVC_GLOBAL;
    struct task_plan plan = { .slot = global ? 0 : v->slot->id,
                              .node = global ? v->slot->id : 0,
                              .desired = slot_running(v->svc) };

    for (uint32_t i = 0; i < v->n; i++) {
        if (!slot_is_over(v->x, v->e[i].t))
            plan.desired = SWARM__V1__TASK_STATE__TASK_READY;
    }
    task_create(v->x, v->svc, &plan);
    v->created = true;
    v->slot->class = SLOT_LIVE;
}

bool stop_evaluate(struct slot_eval *v)
{
    bool stopped = v->msg->stopped_ns != 0;
    struct entry *newest = NULL;
    enum fitness fit;

    for (uint32_t i = 0; i < v->n; i++) {
        if (v->e[i].t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE)
            continue;
        newest = &v->e[i];
        if (predates_stop(v, newest))
            slot_desire(v->x, newest, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
    }
    if (newest == NULL)
        return stopped;
    fit = v->svc->mode == SVC_GLOBAL ? global_fitness(v->x, v->svc, v->slot->id) : FIT_YES;
    if (!predates_stop(v, newest) || fit == FIT_NODE_GONE)
        return false;
    if (stopped) {
        newest->evidence = true;
        v->slot->class = SLOT_ENDED;
    } else if (fit == FIT_YES) {
        start_task(v);
    }
    return true;
}
