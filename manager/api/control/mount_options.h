/* SPDX-License-Identifier: Apache-2.0
 * mount_options.h - the options of a service's mounts that earlier builds would ignore: the subpath
 * and the plugin of a volume, and the options of a tmpfs.
 *
 * All managers must support them. Workers need not, because the scheduler places such tasks only on
 * nodes that do. */
#ifndef SWARM_MANAGER_API_CONTROL_MOUNT_OPTIONS_H
#define SWARM_MANAGER_API_CONTROL_MOUNT_OPTIONS_H

#include "manager/view/level.h"

/** mount_options_inherit() - disable each subpath of @next that @current has too and does not apply.
 * The first release stored a subpath and mounted the whole volume, and an unrelated update must not
 * hide the files of such a service. */
void mount_options_inherit(Swarm__V1__ServiceSpec *next, const Swarm__V1__ServiceSpec *current);

/** mount_options_use() - level_use(), if @spec has such options. @was: the specification that it replaces, or NULL.
 * Return: as level_use(). */
int mount_options_use(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                      const Swarm__V1__ServiceSpec *was, struct txn *x, struct sw_err *err);

#endif
