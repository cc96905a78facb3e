/* SPDX-License-Identifier: Apache-2.0
 * volume_warnings.h - refusals and warnings about the drivers and driver options of a service's volumes. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_VOLUME_WARNINGS_H
#define SWARM_MANAGER_API_CONTROL_VOLUME_WARNINGS_H

#include "common/base/strs.h"
#include "manager/view/view.h"

/** volume_check_options() - refuse driver options that a volume on a node cannot take: changed ones in a
 * mount of @was, other ones than another service has, or a device for a volume that is a directory.
 * @was: the specification that @spec replaces, or NULL. Both have a container.
 * At most 32 mounts are compared with the nodes and services.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int volume_check_options(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                       const Swarm__V1__ServiceSpec *was, struct sw_err *err);

/** volume_warn_of_plugins() - add a line to @out for each volume plugin of @c that no node has. */
void volume_warn_of_plugins(const struct view *v, const Swarm__V1__ContainerSpec *c,
                            struct sw_strs *out);

#endif
