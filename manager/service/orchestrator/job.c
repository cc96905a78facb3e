/* SPDX-License-Identifier: Apache-2.0
 * job.c - tasks that run to completion (SwarmKit, orchestrator/jobs).
 *
 * A slot of a job is done when a task of the current iteration completed in it. Tasks of earlier
 * iterations are removed. Failed ones are restarted like others, as if the condition were
 * on-failure at most. For a job with a schedule, cron_tasks.c decides on earlier iterations. */
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/predicates.h"

/* A scheduled run is not repeated unless the user has given a restart policy. With the default one,
 * a run that always fails would never end, and all later ones would be skipped. */
static bool may_restart(const struct svc *s, const Swarm__V1__Task *t)
{
    return s->cron == NULL || s->msg->spec->task->restart != NULL ||
           (t->status != NULL && t->status->lease_expired);
}

/* The task of a scheduled run waits until that of an earlier run has stopped; see promote(). */
static Swarm__V1__TaskState first_desired(struct orch_step *x, const struct svc *s,
                                          const struct slot *slot)
{
    SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
    uint32_t n = s->cron != NULL && slot != NULL ? slot_entries(x, slot, &e) : 0;

    for (uint32_t i = 0; i < n; i++) {
        if (!status_wanted(e[i].t) && !slot_is_over(x, e[i].t))
            return SWARM__V1__TASK_STATE__TASK_READY;
    }
    return slot_running(s);
}

/* Stops all tasks but one. A task whose node is down stays wanted until another one runs, because
 * it may continue when the node comes back. */
static void stop_others(struct slot_eval *v, const struct entry *live, bool done)
{
    bool runs = live != NULL && status_state(live->t) == SWARM__V1__TASK_STATE__TASK_RUNNING;

    for (uint32_t i = 0; i < v->n; i++) {
        struct entry *e = &v->e[i];

        if (status_wanted(e->t) && status_state(e->t) != SWARM__V1__TASK_STATE__TASK_COMPLETE &&
            (done || (e != live && (runs || !e->away))))
            slot_desire(v->x, e, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
    }
}

static void evaluate(struct slot_eval *v, bool may_create)
{
    uint64_t iteration = v->msg->job_status != NULL ? v->msg->job_status->iteration : 0;
    struct entry *newest = NULL;
    struct entry *live = NULL;
    bool done = false;

    for (uint32_t i = 0; i < v->n; i++) {
        struct entry *e = &v->e[i];

        if (e->t->job_iteration != iteration) {
            if (v->svc->cron == NULL)
                slot_desire(v->x, e, SWARM__V1__TASK_STATE__TASK_REMOVE);
            continue;
        }
        if (e->t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE)
            continue;
        newest = e;
        if (may_restart(v->svc, e->t))
            volume_move_withdraw_run(v, e);
        if (status_state(e->t) == SWARM__V1__TASK_STATE__TASK_COMPLETE)
            done = true;
        else if (slot_judge(v, e) && slot_is_better(e, live))
            live = e;
    }
    stop_others(v, live, done);
    if (done) {
        v->slot->class = SLOT_DONE;
        return;
    }
    if (live != NULL && !status_ended(live->t))
        promote(v, live);
    if (live == NULL && newest != NULL && may_create && may_restart(v->svc, newest->t))
        restart_or_end(v, newest, NULL);
    else if (newest == NULL && may_create && v->svc->mode == SVC_GLOBAL_JOB)
        slot_create_task(v, (struct task_plan){ .desired = first_desired(v->x, v->svc, v->slot) });
    if (live != NULL || v->created)
        v->slot->class = SLOT_LIVE;
    else
        v->slot->class = newest != NULL ? SLOT_ENDED : SLOT_VACANT;
}

void job_evaluate(struct slot_eval *v)
{
    enum fitness fit = FIT_YES;

    if (v->svc->mode == SVC_GLOBAL_JOB) {
        fit = global_fitness(v->x, v->svc, v->slot->id);
        for (uint32_t i = 0; i < v->n && fit == FIT_NODE_GONE; i++)
            slot_desire(v->x, &v->e[i], SWARM__V1__TASK_STATE__TASK_REMOVE);
    }
    evaluate(v, fit == FIT_YES);
}

void job_step(struct orch_step *x, struct svc *s)
{
    const uint64_t total = step_replicas(s);
    uint64_t running = s->n_class[SLOT_LIVE];
    uint64_t used = running + s->n_class[SLOT_DONE] + s->n_class[SLOT_ENDED];
    uint64_t at_once, n;

    if (s->mode != SVC_JOB)
        return;
    at_once = s->msg->spec->replicated_job->max_concurrent;
    if (at_once == 0)
        at_once = total;
    if (running >= at_once || used >= total)
        return;
    n = SW_MIN(at_once - running, total - used);
    for (uint64_t number = scale_lowest_free(s); number < total && n > 0; number++) {
        const struct slot *slot = cache_slot(s, number);
        struct task_plan plan = { .slot = number };

        if (slot != NULL && slot->class != SLOT_VACANT)
            continue;
        if (!step_may_change(x)) {
            cache_dirty_svc(x->o, s);
            return;
        }
        plan.desired = first_desired(x, s, slot);
        task_create(x, s, &plan);
        txn_mark(x->txn);
        n--;
    }
}
