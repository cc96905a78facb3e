/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - the volumes that their driver must mount before a container can use them: those of plugins,
 * and replicated ones. Loop thread only. Arguments are copied. */
#ifndef SWARM_AGENT_VOLUME_MOUNTS_H
#define SWARM_AGENT_VOLUME_MOUNTS_H

#include "agent/volume/volume.h"

/** volume_needs_mount() - whether @m is such a volume. */
bool volume_needs_mount(const Swarm__V1__Mount *m);
bool volumes_need_mount(const Swarm__V1__ContainerSpec *c);
/** volume_mount_driver_name() - the driver of the volume @m, as the API shows it. Borrowed. */
const char *volume_mount_driver_name(const Swarm__V1__Mount *m);
/** volume_mounted_path() - where the volume @m, which needs a mount, is mounted for @owner, or else for another
 * owner. Borrowed; "" if that is not known. @all may be NULL. */
const char *volume_mounted_path(const struct volumes *all, const Swarm__V1__Mount *m,
                                const char *owner);

/* A struct volume_request is a handle that is valid until @done is called. That happens at the latest at
 * a deadline or in volumes_free(). After a success, a change is on disk. For the errors see
 * plugin/client/call.h. */

/** volume_request_cancel() - @done will not be called. What has begun continues. @r may be NULL. */
void volume_request_cancel(struct volume_request *r);

/**
 * volumes_mount() - mount those volumes of @c, after plugin_volumes_settle()
 * @owner:  the container's id, or another unique text
 * @create: create the volumes of plugins that do not exist
 *
 * volumes_unmount() must follow, also after an error or a cancellation.
 */
struct volume_request *volumes_mount(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                     const char *owner, bool create, volume_done *done, void *arg);
/** volumes_unmount() - release the mounts of @owner, if it has any. Each Unmount is repeated until
 * its plugin answers. @done may be NULL; it waits up to @wait_ms for the plugins that are ready. */
struct volume_request *volumes_unmount(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                       const char *owner, uint64_t wait_ms, volume_done *done,
                                       void *arg);

#endif
