/* SPDX-License-Identifier: Apache-2.0
 * manual_run.h - start a run of a job on request. Pure. */
#ifndef SWARM_MANAGER_VIEW_JOB_MANUAL_RUN_H
#define SWARM_MANAGER_VIEW_JOB_MANUAL_RUN_H

#include "manager/view/txn.h"

/**
 * manual_run_start() - add to @x the next iteration of the job @s, with or without a schedule
 * @now_ns:    the wall clock
 * @iteration: set to the number of the run
 *
 * The specification, the target of a rollback and the next firing do not change.
 *
 * Return: 0; SW_E_INVALID if @s is not a job; SW_E_CONFLICT if it is stopped, or has a run that the
 * new one may neither overlap nor replace.
 */
[[nodiscard]] int manual_run_start(struct txn *x, const struct view_service *s, int64_t now_ns,
                                   uint64_t *iteration, struct sw_err *err);

#endif
