/* SPDX-License-Identifier: Apache-2.0
 * input.h - describe the objects of the view for common/rules/service/verdict.h. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_INPUT_H
#define SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_INPUT_H

#include "manager/status/problems/failures.h"

struct problem_monitor;

struct sw_verdict_service verdict_input_service(const Swarm__V1__Service *s);
/** verdict_input_task() - what the numbers of replicas depend on. Times, failures, and whether the task
 * is outdated or without its data cost more, and are left out. @t must have a service. */
struct sw_verdict_task verdict_input_task(const struct view_task *t);
/** verdict_input_examine() - all of that too, for the verdict on @s. Failures count from the wall-clock time
 * @since_ms; with 0, those of a present crash loop do. The recount of @failures must have finished. */
struct sw_verdict_task verdict_input_examine(const struct failures *failures,
                                             const struct view_task *t,
                                             const struct sw_verdict_service *s, int64_t since_ms,
                                             int64_t now_ns);
/** verdict_input_add() - examine @t in that way, and add it to @v. A node that is unconfirmed does not count as ready. */
void verdict_input_add(struct problem_monitor *problems, const struct view_task *t,
                       int64_t since_ms, int64_t now_ns, struct sw_verdict *v);

#endif
