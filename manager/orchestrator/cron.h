/* SPDX-License-Identifier: Apache-2.0
 * cron.h - jobs with a schedule. Private to the folder.
 *
 *   cron.c          when a run starts and ends
 *   cron_tasks.c    what that means for its tasks, and what the tasks say about the run */
#ifndef SWARM_MANAGER_ORCHESTRATOR_CRON_H
#define SWARM_MANAGER_ORCHESTRATOR_CRON_H

#include "manager/orchestrator/step.h"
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
/** cron_step() - end and start the runs of @s. It takes the place of job_step(). */
void cron_step(struct orch_step *x, struct svc *s);

/* ---- cron_tasks.c ---------------------------------------------------------------------------- */

/** cron_evaluate() - evaluate one slot. It takes the place of job_evaluate(). */
void cron_evaluate(struct slot_eval *v);
/** cron_run_state() - the state that the tasks of @run, which is recorded as RUNNING, imply.
 * @why: for FAILED, the reason is appended. */
Swarm__V1__CronRun__State cron_run_state(struct orch_step *x, struct svc *s,
                                         const Swarm__V1__CronRun *run, struct sw_buf *why);

#endif
