/* SPDX-License-Identifier: Apache-2.0
 * answers.h - what the tasks of a service have answered for its routes (TaskStatus.answers). Pure. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_ANSWERS_H
#define SWARM_MANAGER_HTTPS_POLICY_ANSWERS_H

#include "manager/view/view.h"

#define ROUTE_ANSWERS_CAUSE "answers" /* RouteStatus.cause */

/** route_answers_task() - of the recent tasks of @s that serve, the one that was asked last; or nullptr. */
const struct view_task *route_answers_task(const struct view_service *s);
/** route_answers_expected() - the status that is no failure for @s, or 0. */
int64_t route_answers_expected(const Swarm__V1__Service *s);
/** route_answers_failure() - the status 5xx with which that task keeps answering for the route @name; or 0. */
uint32_t route_answers_failure(const struct view_service *s, const char *name);
/** route_answers_may_change() - true if that may differ after a task has changed from @before to @after, which may be nullptr. */
bool route_answers_may_change(const struct view *v, const Swarm__V1__Task *before,
                              const Swarm__V1__Task *after);

#endif
