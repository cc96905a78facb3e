/* SPDX-License-Identifier: Apache-2.0
 * stop.h - "stack stop" and "stack start". Pure.
 *
 * Both only mark the services. The orchestrator has the order: stop.c for a stop, dependency.h for a start. */
#ifndef SWARM_MANAGER_VIEW_STACK_STOP_H
#define SWARM_MANAGER_VIEW_STACK_STOP_H

#include "manager/view/txn.h"

/**
 * stack_stop() - add to @x the stop of the services of the stack @name
 *
 * A job without a schedule cannot be stopped. Nor is a migration that a rollback has restored, because a start would run it.
 *
 * Return: 0; SW_E_CONFLICT while a deploy, or one of those, is running.
 */
[[nodiscard]] int stack_stop(struct txn *x, const struct view *v, const char *name, int64_t now_ns,
                             struct sw_err *err);
/** stack_service_runs() - true if a live task of @s is starting or running. */
bool stack_service_runs(const struct view_service *s);
/** stack_check_jobs() - Return: 0; SW_E_CONFLICT if stack_stop() would refuse because a job or a migration is running. */
[[nodiscard]] int stack_check_jobs(const struct view *v, const char *name, struct sw_err *err);
/** stack_start() - add to @x the start of all stopped services of the stack @name. */
void stack_start(struct txn *x, const struct view *v, const char *name);

#endif
