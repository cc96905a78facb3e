/* SPDX-License-Identifier: Apache-2.0
 * cron_history.h - read and write the records in Service.cron. Pure. */
#ifndef SWARM_MANAGER_VIEW_JOB_CRON_HISTORY_H
#define SWARM_MANAGER_VIEW_JOB_CRON_HISTORY_H

#include "manager/view/cron_job.h"

#define CRON_OVERLAPS_MAX 10 /* runs of one job at the same time */
#define CRON_SPANS_MAX    8

/** cron_history_find() - the record of the run with @iteration, borrowed; NULL if none is kept. */
Swarm__V1__CronRun *cron_history_find(const Swarm__V1__CronStatus *c, uint64_t iteration);
/** cron_history_running() - the number of runs that have not ended. */
size_t cron_history_running(const Swarm__V1__CronStatus *c);
/** cron_history_add() - append a copy of @run, or extend the last record if both describe firings
 * that did not run for the same reason. */
void cron_history_add(Swarm__V1__CronStatus *c, const Swarm__V1__CronRun *run);
/** cron_history_mark_fired() - add the scheduled time @time_s to @c->fired. */
void cron_history_mark_fired(Swarm__V1__CronStatus *c, const struct cron_job *job, int64_t time_s);
/** cron_history_trim() - keep the runs that have not ended, the newest @keep that have, and between
 * those at most @keep + 1 records of firings that did not run: one write can add two. */
void cron_history_trim(Swarm__V1__CronStatus *c, uint64_t keep);

#endif
