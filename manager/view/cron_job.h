/* SPDX-License-Identifier: Apache-2.0
 * cron_job.h - a job with a schedule, as the store has it. Pure.
 *
 * The settings are labels (common/rules/service/cron.h). The rules of the time zone are part of the
 * specification, so every manager computes the same times whatever its own database says.
 * Service.cron records the firings; manager/service/orchestrator/cron.c makes the decisions. */
#ifndef SWARM_MANAGER_VIEW_CRON_JOB_H
#define SWARM_MANAGER_VIEW_CRON_JOB_H

#include "common/base/buf.h"
#include "common/rules/service/cron.h"
#include "manager/view/view.h"

#define CRON_RUN(x)   SWARM__V1__CRON_RUN__STATE__##x
#define CRON_CAUSE(x) SWARM__V1__CRON_RUN__CAUSE__##x

struct cron_job {
    struct sw_cron settings;
    struct sw_zone zone;
    int64_t timeout_ns; /* of one run; 0: none */
    bool suspended;     /* a label is invalid or the zone is unknown: there are no firings */
};

/** cron_job_read() - the schedule of @spec, which @out borrows. Allocates nothing.
 * Return: false if @spec is not a job with the label swarm.cron. */
bool cron_job_read(const Swarm__V1__ServiceSpec *spec, struct cron_job *out);

/** cron_job_next() - the first scheduled time after @after_s that has not fired according to
 * @status. Both times are seconds since 1970. @job must not be suspended. */
int64_t cron_job_next(const struct cron_job *job, const Swarm__V1__CronStatus *status,
                      int64_t after_s);

/**
 * cron_job_respecify() - create, keep or remove @s->cron, after @s->spec was set or replaced
 * @was:    the previous specification, or NULL
 * @now_ns: the wall clock. A new or changed schedule applies from this time on.
 */
void cron_job_respecify(Swarm__V1__Service *s, const Swarm__V1__ServiceSpec *was, int64_t now_ns);

/** cron_job_last_success_ns() - when a run last completed, in ns since 1970, even if its record is
 * no longer kept; 0 if none has. */
uint64_t cron_job_last_success_ns(const Swarm__V1__CronStatus *status);

/** cron_job_last_ended() - the newest kept run that started and has ended. Borrowed; or NULL. */
const Swarm__V1__CronRun *cron_job_last_ended(const Swarm__V1__CronStatus *status);

/** cron_job_state_name() - "running", "complete" and so on. Static. */
const char *cron_job_state_name(Swarm__V1__CronRun__State state);

/** cron_job_explain() - if @s has a schedule and is not stopped, append a sentence about its next
 * firing to @out, after one about its last run if that failed. */
void cron_job_explain(const struct view *v, const struct view_service *s, int64_t now_ns,
                      struct sw_buf *out);

#endif
