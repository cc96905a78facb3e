/* SPDX-License-Identifier: Apache-2.0
 * plugin_volume.h - what the volumes of plugins need beyond the operations of a driver: the plugins' own
 * lists, and mounts that outlast swarmd.
 *
 * Everything runs on the loop thread. Arguments are copied. For struct volume_request see mounts.h. */
#ifndef SWARM_AGENT_VOLUME_PLUGIN_PLUGIN_VOLUME_H
#define SWARM_AGENT_VOLUME_PLUGIN_PLUGIN_VOLUME_H

#include "agent/volume/mounts.h"
#include "common/base/strs.h"

/** plugin_volumes_count() - the number of stored volumes of the plugin @driver. */
size_t plugin_volumes_count(const struct volumes *all, const char *driver);

/** plugin_volumes_list() - update the table from the lists of the plugins. A plugin that is slow or fails
 * is not an error. Return: NULL, and @done is not called, if there is no plugin to wait for. */
struct volume_request *plugin_volumes_list(struct volumes *all, volume_done *done, void *arg);
/** plugin_volumes_warnings() - append a text for each plugin whose list may be out of date. */
void plugin_volumes_warnings(const struct volumes *all, struct sw_strs *out);
/** plugin_volumes_on_plugins_changed() - list the volumes of the plugins that have become ready. */
void plugin_volumes_on_plugins_changed(struct volumes *all);

/* ---- the volumes of a container ---- */

/** plugin_volumes_may_have() - whether @c names a volume without a driver that is neither local nor stored,
 * so that plugin_volumes_list() must decide whether it is new. */
bool plugin_volumes_may_have(const struct volumes *all, const Swarm__V1__ContainerSpec *c);
/** plugin_volumes_settle() - give the mounts of @c the drivers of the volumes that they name, and give
 * names to the anonymous volumes of plugins. */
void plugin_volumes_settle(const struct volumes *all, Swarm__V1__ContainerSpec *c);

/** plugin_volumes_create() - create the missing plugin volumes of the settled @c, and mount none. */
struct volume_request *plugin_volumes_create(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                             volume_done *done, void *arg);
/** plugin_volumes_discard() - remove the anonymous volumes of the container @owner in the background,
 * unless another container uses them. */
void plugin_volumes_discard(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                            const char *owner);
/** plugin_volumes_recover() - after a restart of swarmd, release the mounts whose owners are gone, and
 * resume the removal of anonymous volumes. */
void plugin_volumes_recover(struct volumes *all, bool (*is_alive)(void *arg, const char *owner),
                            void *arg);

/**
 * plugin_volumes_unmount_all() - for "swarmd --stop-all", after all containers have stopped
 * @loop: that of @plugins; this function runs it for up to @wait_ms
 * @dir:  as in volumes_options
 *
 * Return: 0; -errno; SW_E_UNAVAILABLE if some Unmounts are left for the next swarmd.
 */
[[nodiscard]] int plugin_volumes_unmount_all(struct uv_loop_s *loop, struct plugins *plugins,
                                             const char *dir, uint64_t wait_ms, struct sw_err *err);

#endif
