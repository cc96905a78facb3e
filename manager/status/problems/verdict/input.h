/* SPDX-License-Identifier: Apache-2.0
 * input.h - describe the objects of the view for common/rules/service/verdict.h. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_INPUT_H
#define SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_INPUT_H

#include "common/rules/service/verdict.h"
#include "manager/view/view.h"

struct sw_verdict_service verdict_input_service(const Swarm__V1__Service *s);
/** verdict_input_task() - what the numbers of replicas depend on. Times, failures, and whether the task
 * is outdated or without its data cost more, and are left to the caller. @t must have a service. */
struct sw_verdict_task verdict_input_task(const struct view_task *t);

#endif
