/* SPDX-License-Identifier: Apache-2.0
 * templates.h - check templates when they are submitted, so that a mistake is reported to the user
 * and not by every task. What only a task or its node knows is evaluated as unknown
 * (common/template/README.md). A template in the content of a secret or config is not refused, because
 * its result depends on the service. */
#ifndef SWARM_MANAGER_API_CONTROL_TEMPLATES_H
#define SWARM_MANAGER_API_CONTROL_TEMPLATES_H

#include "common/base/strs.h"
#include "manager/view/txn.h"

/** templates_check_fields() - check the hostname, environment, mounts and log tag of @spec.
 * Return: 0; SW_E_INVALID; -ENOMEM. */
int templates_check_fields(const Swarm__V1__ServiceSpec *spec, struct sw_err *err);

/** templates_check_commands() - refuse a call of "secret" in the command or health check of @spec, which are no
 * templates. Return: 0; SW_E_INVALID. */
int templates_check_commands(const Swarm__V1__ServiceSpec *spec, struct sw_err *err);

/** templates_use_content() - raise the feature level in @x if earlier nodes cannot expand @data,
 * the new content of a secret or config with the template driver @driver.
 * Return: 0; the errors of level_use(). */
int templates_use_content(const struct view *v, const char *driver, ProtobufCBinaryData data,
                          struct txn *x, struct sw_err *err);

/**
 * templates_use() - raise the feature level in @x if earlier nodes cannot expand a template of @spec
 * @spec: its references are resolved
 * @was:  the current specification, or NULL
 *
 * Return: 0; the errors of level_use().
 */
int templates_use(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                  const Swarm__V1__ServiceSpec *was, struct txn *x, struct sw_err *err);

/** templates_warn() - append to @out a text for the first secret or config of @spec whose newest
 * content cannot be expanded for that service. The references need not be resolved. */
void templates_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct sw_strs *out);

/** templates_variable_uses() - whether a variable of @spec, whose references are resolved, depends on
 * the secret or config @key. A name that only the node can compute is not found. */
bool templates_variable_uses(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                             uint64_t key);

#endif
