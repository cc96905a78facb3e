/* SPDX-License-Identifier: Apache-2.0
 * host_options.h - a service's devices, privileged mode, namespace modes and generic resources.
 *
 * The labels (common/rules/service/host_options.h) are copied into ContainerSpec.host_options, which
 * no client can set. A task therefore keeps the options that it was created with, and changing a
 * label updates the tasks like any other change of the container. */
#ifndef SWARM_MANAGER_API_CONTROL_HOST_OPTIONS_H
#define SWARM_MANAGER_API_CONTROL_HOST_OPTIONS_H

#include "manager/view/level.h"

/** host_options_resolve() - derive the host options of @spec from its labels, unless one of them
 * is invalid. */
void host_options_resolve(Swarm__V1__ServiceSpec *spec);

/** host_options_reservation_feature() - the feature that @spec needs if it reserves all or a named
 * generic resource, otherwise NULL. @spec need not be validated. The result is static. */
const struct level_feature *host_options_reservation_feature(const Swarm__V1__ServiceSpec *spec);

/** host_options_use() - level_use(), if @spec has host options or a reservation that an earlier
 * leader would ignore. Return: as level_use(). */
int host_options_use(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct txn *x,
                     struct sw_err *err);

#endif
