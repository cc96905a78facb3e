/* SPDX-License-Identifier: Apache-2.0
 * volume_warnings.h - warnings about the drivers and driver options of a service's volumes. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_VOLUME_WARNINGS_H
#define SWARM_MANAGER_API_CONTROL_VOLUME_WARNINGS_H

#include "common/base/strs.h"
#include "manager/view/view.h"

/** volume_warn_options() - add a line to @out for each new or changed mount of @spec whose volume
 * exists with other driver options. @was: the specification that it replaces, or NULL. Both have a
 * container. At most 32 such mounts are compared with the nodes and services. */
void volume_warn_options(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                         const Swarm__V1__ServiceSpec *was, struct sw_strs *out);

/** volume_warn_of_level() - while a manager does not support plugins, add a line to @out for each of
 * the first 32 mounts of @c that names a plugin's volume but no driver. */
void volume_warn_of_level(const struct view *v, const Swarm__V1__ContainerSpec *c,
                          struct sw_strs *out);

#endif
