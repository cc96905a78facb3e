/* SPDX-License-Identifier: Apache-2.0
 * cron_history.h - read and write the records in Service.cron. Pure. */
#ifndef SWARM_MANAGER_VIEW_JOB_CRON_HISTORY_H
#define SWARM_MANAGER_VIEW_JOB_CRON_HISTORY_H

#include "manager/view/cron_job.h"

#define CRON_OVERLAPS_MAX 10 /* runs of one job at the same time */
#define CRON_SPANS_MAX    8
#define CRON_MESSAGE_MAX  200 /* bytes */

struct cron_outcome {
    Swarm__V1__CronRun__State state;
    Swarm__V1__CronRun__Cause cause;
    int32_t exit_code;
    char message[CRON_MESSAGE_MAX];
};

/** cron_outcome() - an outcome without an exit code. A message that is too long is cut. */
__attribute__((format(printf, 3, 4))) struct cron_outcome
cron_outcome(Swarm__V1__CronRun__State state, Swarm__V1__CronRun__Cause cause, const char *fmt,
             ...);

/** cron_history_find() - the record of the run with @iteration, borrowed; NULL if none is kept. */
Swarm__V1__CronRun *cron_history_find(const Swarm__V1__CronStatus *c, uint64_t iteration);
/** cron_history_running() - the number of runs that have not ended. */
size_t cron_history_running(const Swarm__V1__CronStatus *c);
/** cron_history_refusal() - why the overlap rule of @job allows no new run now. Static; NULL if it
 * allows one. */
const char *cron_history_refusal(const Swarm__V1__CronStatus *c, const struct cron_job *job);
/** cron_history_start() - begin the next iteration of @s, which is being edited, as the run for the
 * time @scheduled_s. It stops the other runs if the overlap rule says so. @now_ns: the wall clock.
 * Return: the new record, borrowed from @s. */
Swarm__V1__CronRun *cron_history_start(Swarm__V1__Service *s, const struct cron_job *job,
                                       int64_t scheduled_s, int64_t now_ns);
/** cron_history_end() - record the @outcome (copied) of the run with @iteration, which is running. */
void cron_history_end(Swarm__V1__CronStatus *c, uint64_t iteration,
                      const struct cron_outcome *outcome, int64_t now_ns);
/** cron_history_add_not_run() - record that the firings from @first_s to @last_s started no run. It
 * extends the last record if that has the same @outcome (copied) and no firing lies between. */
void cron_history_add_not_run(Swarm__V1__CronStatus *c, const struct cron_job *job, int64_t first_s,
                              int64_t last_s, const struct cron_outcome *outcome);
/** cron_history_mark_fired() - add the scheduled time @time_s to @c->fired. */
void cron_history_mark_fired(Swarm__V1__CronStatus *c, const struct cron_job *job, int64_t time_s);
/** cron_history_trim() - keep the runs that have not ended, the newest @keep that have, and between
 * those at most @keep + 1 records of firings that did not run: one write can add two. A manual
 * run that ended shortly before @now_ns is kept too, so that its client can read the result. */
void cron_history_trim(Swarm__V1__CronStatus *c, uint64_t keep, int64_t now_ns);

#endif
