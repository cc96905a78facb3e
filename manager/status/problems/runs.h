/* SPDX-License-Identifier: Apache-2.0
 * runs.h - the problems of a job with a schedule, from the records of its runs. Pure.
 *
 * Each function takes any service. README.md has the rules. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_RUNS_H
#define SWARM_MANAGER_STATUS_PROBLEMS_RUNS_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/** runs_failed() - the latest run that has ended, borrowed from @s, if it has failed; or NULL. */
const Swarm__V1__CronRun *runs_failed(const Swarm__V1__Service *s);

/** runs_skipped_ms() - since when firings of @s do not start runs; the reason is appended to @why.
 * Return: ms since 1970, which lies in the future if that will happen unless @s changes; or 0. */
int64_t runs_skipped_ms(const Swarm__V1__Service *s, struct sw_buf *why);

/** runs_is_active() - true if @s has a schedule, and its run @iteration has not ended. */
bool runs_is_active(const Swarm__V1__Service *s, uint64_t iteration);

#endif
