/* SPDX-License-Identifier: Apache-2.0
 * templates.h - check templates when they are submitted, so that a mistake is reported to the user
 * and not by every task. What only a task or its node knows is evaluated as unknown
 * (common/template/README.md). A template in the content of a secret or config is not refused, because
 * its result depends on the service. */
#ifndef SWARM_MANAGER_API_CONTROL_TEMPLATES_H
#define SWARM_MANAGER_API_CONTROL_TEMPLATES_H

#include "common/base/strs.h"
#include "manager/view/view.h"

/** templates_check_fields() - check the hostname, environment, mounts and log tag of @spec.
 * Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int templates_check_fields(const Swarm__V1__ServiceSpec *spec, struct sw_err *err);

/** templates_check_commands() - refuse a call of "secret" in the command or health check of @spec, which are no
 * templates. Return: 0; SW_E_INVALID. */
[[nodiscard]] int templates_check_commands(const Swarm__V1__ServiceSpec *spec, struct sw_err *err);

/** templates_warn() - append to @out a text for the first secret or config of @spec whose newest
 * content cannot be expanded for that service. The references need not be resolved.
 * @pending: for each view_kind, name -> the struct stack_file that the same deploy stores; or NULL. */
void templates_warn(const struct view *v, const struct sw_map *pending,
                    const Swarm__V1__ServiceSpec *spec, struct sw_strs *out);

/** templates_variable_uses() - whether a variable of @spec, whose references are resolved, depends on
 * the secret or config @key. A name that only the node can compute is not found. */
bool templates_variable_uses(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                             uint64_t key);

#endif
