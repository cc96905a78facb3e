/* SPDX-License-Identifier: Apache-2.0
 * mount.h - which mounts can be replicated volumes. Pure. */
#ifndef SWARM_MANAGER_VOLUME_REPLICATED_MOUNT_H
#define SWARM_MANAGER_VOLUME_REPLICATED_MOUNT_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/** replicated_source_check_copy() - may the local volume @name on @holder be converted?
 * Return: 0; SW_E_PRECONDITION if its record says that the current data is elsewhere. */
[[nodiscard]] int replicated_source_check_copy(const struct view *v, const char *name,
                                               const struct view_node *holder, struct sw_err *err);

/** replicated_mount_names_driver() - true if @m has the driver "replicated", which may also be a plugin. */
bool replicated_mount_names_driver(const Swarm__V1__Mount *m);
/** replicated_mount_plugin_exists() - true if a node has a volume plugin of that name. It reads all nodes. */
bool replicated_mount_plugin_exists(const struct view *v);
/** replicated_mount_check() - Return: 0 if @m can be a replicated volume in @spec; SW_E_INVALID. */
[[nodiscard]] int replicated_mount_check(const Swarm__V1__ServiceSpec *spec,
                                         const Swarm__V1__Mount *m, struct sw_err *err);
/** replicated_source_yields() - true if the @source of a mount of @spec names the volume @name in any slot. */
bool replicated_source_yields(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const char *source, const char *name);
/** replicated_source_exists() - true if it names a replicated volume that is not being converted to a local one. For
 * a template, it reads all records. */
bool replicated_source_exists(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const char *source);
/** replicated_mount_explain_invalid() - true if @t has a mount with that driver which is invalid, and which no
 * plugin can serve. The text for the task's status is then appended to @why. */
bool replicated_mount_explain_invalid(const struct view *v, const struct view_task *t,
                                      struct sw_buf *why);

#endif
