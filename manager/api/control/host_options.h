/* SPDX-License-Identifier: Apache-2.0
 * host_options.h - a service's devices, privileged mode and namespace modes.
 *
 * The labels (common/rules/service/host_options.h) are copied into ContainerSpec.host_options, which
 * no client can set. A task therefore keeps the options that it was created with, and changing a
 * label updates the tasks like any other change of the container. */
#ifndef SWARM_MANAGER_API_CONTROL_HOST_OPTIONS_H
#define SWARM_MANAGER_API_CONTROL_HOST_OPTIONS_H

#include "manager/view/view.h"

/** host_options_resolve() - derive the host options of @spec from its labels, unless one of them
 * is invalid. */
void host_options_resolve(Swarm__V1__ServiceSpec *spec);

#endif
