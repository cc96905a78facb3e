/* SPDX-License-Identifier: Apache-2.0
 * cron.h - jobs with a schedule. Private to the folder.
 *
 *   cron.c          when a run starts and ends
 *   cron_tasks.c    what that means for its tasks, and what the tasks say about the run */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_CRON_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_CRON_H

#include "manager/service/orchestrator/step.h"
#include "manager/view/job/cron_history.h"

/* What the cache holds of a job with a schedule. */
struct svc_cron {
    struct sw_list link; /* orchestrator.crons */
    struct svc *svc;
    struct cron_job job; /* borrows from svc.msg */
};

/* ---- cron.c ---------------------------------------------------------------------------------- */

/** cron_note_service() - create, update or free @s->cron after @s->msg was replaced. @before is the
 * previous message, or NULL. Return: true if the slots must be evaluated again. */
bool cron_note_service(struct orchestrator *o, struct svc *s, const Swarm__V1__Service *before);
/** cron_forget() - free @s->cron, which may be NULL. */
void cron_forget(struct svc *s);
/** cron_watch_clock() - make all jobs with a schedule dirty if the wall clock was set.
 * Return: when to call it again, by the loops' clock in ns; 0 if there are no such jobs. */
int64_t cron_watch_clock(struct orch_step *x);
/** cron_has_passed() - true if the wall clock has reached @wall_ns. Otherwise @s becomes dirty when
 * it does. */
bool cron_has_passed(struct orch_step *x, struct svc *s, int64_t wall_ns);
/** cron_step() - end and start the runs of @s. It takes the place of job_step(). */
void cron_step(struct orch_step *x, struct svc *s);

/* ---- cron_tasks.c ---------------------------------------------------------------------------- */

/** cron_may_run_on_idle_nodes() - true if @s may start a run although an earlier one has not ended
 * on all nodes. The busy nodes then get no task. */
bool cron_may_run_on_idle_nodes(const struct svc *s);
/** cron_evaluate() - evaluate one slot. It takes the place of job_evaluate(). */
void cron_evaluate(struct slot_eval *v);
/** cron_run_outcome() - what the tasks of @run, which is recorded as RUNNING, imply. The state is
 * RUNNING if it continues. */
struct cron_outcome cron_run_outcome(struct orch_step *x, struct svc *s,
                                     const Swarm__V1__CronRun *run);

#endif
