/* SPDX-License-Identifier: Apache-2.0
 * migration.h - the tasks that a deploy must not end, because that could damage the data. Pure. */
#ifndef SWARM_MANAGER_VIEW_STACK_MIGRATION_H
#define SWARM_MANAGER_VIEW_STACK_MIGRATION_H

#include "manager/view/view.h"

/** stack_is_step() - true if a deploy has written @s as a service that others wait for. */
bool stack_is_step(const struct view *v, const Swarm__V1__Service *s);
/** stack_task_is_under_way() - true if @t has been told to run, and has not ended or lost its node. */
bool stack_task_is_under_way(const struct view_task *t);
/** stack_runs_to_completion() - true for a step, and for a service whose last task to end has completed, if it
 * is not restarted then and is no server. False for a job with a schedule. */
bool stack_runs_to_completion(const struct view *v, const struct view_service *s);
/** stack_find_migration() - a task of such a service @s that is under way, borrowed; or NULL. */
const struct view_task *stack_find_migration(const struct view *v, const struct view_service *s);

#endif
