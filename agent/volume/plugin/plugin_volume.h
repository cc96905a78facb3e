/* SPDX-License-Identifier: Apache-2.0
 * plugin_volume.h - the volumes of plugins. They share their names with the local volumes, but
 * local_volume_find() and the other functions of volume.h never return them.
 *
 * Everything runs on the loop thread. Arguments are copied. */
#ifndef SWARM_AGENT_VOLUME_PLUGIN_PLUGIN_VOLUME_H
#define SWARM_AGENT_VOLUME_PLUGIN_PLUGIN_VOLUME_H

#include <jansson.h>

#include "agent/volume/volume.h"
#include "common/base/strs.h"

/* Pointers to this struct are borrowed and valid until the next iteration of the loop. */
struct plugin_volume {
    Swarm__V1__PluginVolumeRecord *record;
    bool stored;      /* it was created or used on this node, and not only listed by its plugin */
    char *mountpoint; /* as last reported, translated for the host; or NULL */
    json_t *status;   /* as last reported, or NULL */
};

/** plugin_volume_find() - Return: NULL if there is none, or if @all is NULL. */
const struct plugin_volume *plugin_volume_find(const struct volumes *all, const char *name);
/** plugin_volumes_each() - call @visit for each volume, in the order of their names. */
void plugin_volumes_each(const struct volumes *all,
                         void (*visit)(void *arg, const struct plugin_volume *v), void *arg);
/** plugin_volumes_count() - the number of stored volumes of the plugin @driver. */
size_t plugin_volumes_count(const struct volumes *all, const char *driver);
/** plugin_volume_path() - where the volume is mounted for @owner, or else for another owner. Borrowed;
 * "" if it is not mounted. @all may be NULL. */
const char *plugin_volume_path(const struct volumes *all, const char *name, const char *owner);

/* ---- requests ----
 *
 * These functions return a handle that is valid until @done is called. That happens once, never inside
 * the call, and at the latest at a deadline or in volumes_free(). @err is NULL on success, and
 * a change is then on disk. For its codes see agent/volume/plugin/client/call.h. */
struct volume_request;
typedef void volume_request_done(void *arg, const struct sw_err *err);

/** volume_request_cancel() - @done will not be called. What has begun continues. @r may be NULL. */
void volume_request_cancel(struct volume_request *r);

/** plugin_volumes_list() - update the table from the lists of the plugins. A plugin that is slow or fails
 * is not an error. Return: NULL, and @done is not called, if there is no plugin to wait for. */
struct volume_request *plugin_volumes_list(struct volumes *all, volume_request_done *done,
                                           void *arg);
/** plugin_volumes_warnings() - append a text for each plugin whose list may be out of date. */
void plugin_volumes_warnings(const struct volumes *all, struct sw_strs *out);
/** plugin_volumes_on_plugins_changed() - list the volumes of the plugins that have become ready. */
void plugin_volumes_on_plugins_changed(struct volumes *all);

/** plugin_volume_create() - create the volume that @w names, unless it exists. Further errors:
 * SW_E_INVALID; SW_E_CONFLICT if another driver has the name. */
struct volume_request *plugin_volume_create(struct volumes *all, const struct volume_wish *w,
                                            bool anonymous, volume_request_done *done, void *arg);
/** plugin_volume_refresh() - ask for the mount point and the status. If the plugin is slow or fails, the
 * previous ones are kept, and that is not an error. */
struct volume_request *plugin_volume_refresh(struct volumes *all, const char *name,
                                             volume_request_done *done, void *arg);
/** plugin_volume_remove() - remove a volume. With @force, the node forgets it if its plugin is not
 * available. Further errors: as local_volume_remove(). */
struct volume_request *plugin_volume_remove(struct volumes *all, const char *name, bool force,
                                            volume_request_done *done, void *arg);

/* ---- the volumes of a container ---- */

/** volume_needs_mount() - whether @m is a volume that names a plugin as its driver, or a replicated
 * volume. The functions below mount both kinds. */
bool volume_needs_mount(const Swarm__V1__Mount *m);
bool volumes_need_mount(const Swarm__V1__ContainerSpec *c);
/** plugin_volumes_may_have() - whether @c names a volume without a driver that is neither local nor stored,
 * so that plugin_volumes_list() must decide whether it is new. */
bool plugin_volumes_may_have(const struct volumes *all, const Swarm__V1__ContainerSpec *c);
/** plugin_volumes_settle() - give the mounts of @c the drivers of the volumes that they name, and give
 * names to the anonymous volumes of plugins. */
void plugin_volumes_settle(const struct volumes *all, Swarm__V1__ContainerSpec *c);

/** plugin_volumes_create() - create the missing plugin volumes of the settled @c, and mount none. */
struct volume_request *plugin_volumes_create(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                             volume_request_done *done, void *arg);
/**
 * volumes_mount() - mount the plugin volumes of the settled @c
 * @owner:  the container's id, or another unique text
 * @create: create those that do not exist
 *
 * volumes_unmount() must follow, also after an error or a cancellation.
 */
struct volume_request *volumes_mount(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                     const char *owner, bool create, volume_request_done *done,
                                     void *arg);
/** volumes_unmount() - release the mounts of @owner, if it has any. Each Unmount is repeated until
 * its plugin answers. @done may be NULL; it waits up to @wait_ms for the plugins that are ready. */
struct volume_request *volumes_unmount(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                       const char *owner, uint64_t wait_ms,
                                       volume_request_done *done, void *arg);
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
int plugin_volumes_unmount_all(struct uv_loop_s *loop, struct plugins *plugins, const char *dir,
                               uint64_t wait_ms, struct sw_err *err);

#endif
