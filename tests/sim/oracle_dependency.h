/* SPDX-License-Identifier: Apache-2.0
 * oracle_dependency.h - the conditions of swarm.depends-on, judged without the orchestrator's code. */
#ifndef SWARM_TESTS_SIM_ORACLE_DEPENDENCY_H
#define SWARM_TESTS_SIM_ORACLE_DEPENDENCY_H

#include "common/rules/service/depends_on.h"
#include "manager/view/view.h"

/** oracle_dependencies() - the dependencies of @s. */
void oracle_dependencies(const struct view_service *s, struct sw_dependencies *out);

/** oracle_slot_of() - the slot number of @t, or its node if @s is global. */
uint64_t oracle_slot_of(const struct view_service *s, const Swarm__V1__Task *t);

/** oracle_has_started() - true if the container of @t has been started. */
bool oracle_has_started(const Swarm__V1__Task *t);

/** oracle_condition_is_met() - with @newest, only tasks of the newest version of the dependency's
 * specification count. The orchestrator's rule lies between the two. */
bool oracle_condition_is_met(const struct view *v, const struct sw_dependency *d, bool newest);

/** oracle_awaits_completion() - true if a direct or indirect dependency of @s must complete, and has
 * not or was rolled back. The workloads create no cycles. */
bool oracle_awaits_completion(const struct view *v, const Swarm__V1__Service *s);

/** oracle_may_wait() - true if an unmet condition explains why @t has the desired state READY. */
bool oracle_may_wait(const struct view *v, const struct view_task *t);

/** oracle_may_wait_after_reboot() - true if an unhealthy dependency explains why the node of @t has not
 * started it again. */
bool oracle_may_wait_after_reboot(const struct view *v, const struct view_task *t);

/** oracle_may_delay_first_start() - the same for a task that was told to start, but whose node
 * rebooted before it reported the task as running. */
bool oracle_may_delay_first_start(const struct view *v, const struct view_task *t);

#endif
