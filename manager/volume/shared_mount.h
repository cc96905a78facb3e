/* SPDX-License-Identifier: Apache-2.0
 * shared_mount.h - which services mount the same directory on a node. Pure. */
#ifndef SWARM_MANAGER_VOLUME_SHARED_MOUNT_H
#define SWARM_MANAGER_VOLUME_SHARED_MOUNT_H

#include "manager/view/view.h"

/** shared_mount_needs_one_writer() - true if @m, a mount of @spec, is writable, can hold data that another
 * service could mount too, and is data that is not declared shared. */
bool shared_mount_needs_one_writer(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m);

/** shared_mount_is_written_by() - true if @spec has such a mount of the same directory as @m, for which
 * that holds too. */
bool shared_mount_is_written_by(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m);

/** shared_mount_find() - the first mount of @spec that needs one writer and is written by @other,
 * or else one of @other that names the slot volumes of @spec. Borrowed; or NULL. */
const Swarm__V1__Mount *shared_mount_find(const Swarm__V1__ServiceSpec *spec,
                                          const Swarm__V1__ServiceSpec *other);

/** shared_mount_describe() - "volume NAME", or the path of a bind mount; for sw_free(). */
char *shared_mount_describe(const Swarm__V1__Mount *m);

/** shared_mount_has_service() - true if any service has the volume or folder @name. Its record lacks global services, and
 * those whose tasks have not been placed yet. It reads all services. */
bool shared_mount_has_service(const struct view *v, const char *name);

#endif
