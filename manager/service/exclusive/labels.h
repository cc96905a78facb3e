/* SPDX-License-Identifier: Apache-2.0
 * labels.h - copies the labels swarm.exclusive* into ContainerSpec.exclusive_lease_ns, so that a
 * change of them replaces the tasks, and refuses updates that allow two writers. README.md says when a
 * service without them is exclusive. */
#ifndef SWARM_MANAGER_SERVICE_EXCLUSIVE_LABELS_H
#define SWARM_MANAGER_SERVICE_EXCLUSIVE_LABELS_H

#include "common/base/strs.h"
#include "manager/view/txn.h"

/** exclusive_resolve() - derive the field of the valid @spec. It stays as it is while the cluster is mixed. */
void exclusive_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec);

/** exclusive_lease_is_unused() - true if @spec has a lease, but neither the label nor the default that
 * makes it exclusive. */
bool exclusive_lease_is_unused(const struct view *v, const Swarm__V1__ServiceSpec *spec);

/** exclusive_is_outdated() - true if the stored field of @s differs from its default, and can be amended now.
 * Only the report of @node is read, or those of the nodes of all its tasks if @node is NULL. */
bool exclusive_is_outdated(const struct view *v, const struct view_service *s,
                           const struct view_node *node);
/** exclusive_amend() - add the correction of the outdated @s to @x. It replaces no task. */
void exclusive_amend(const struct view_service *s, struct txn *x);

/** exclusive_check_order() - refuse start-first in the named @spec if it gives a mount a second writer,
 * unless the label swarm.exclusive is set. @was: the specification that @spec replaces, or NULL. If it has
 * that order too, a change that replaces no task is accepted. Return: 0; SW_E_INVALID. */
[[nodiscard]] int exclusive_check_order(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                        const Swarm__V1__ServiceSpec *was, struct sw_err *err);

/** exclusive_warn() - add the warnings for the valid @spec to @out. */
void exclusive_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct sw_strs *out);

#endif
