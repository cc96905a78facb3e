/* SPDX-License-Identifier: Apache-2.0
 * propagated.h - the host's side of a plugin's propagated mount.
 *
 * The directory is a shared bind mount of itself in swarmd's mount namespace, so that what the
 * plugin mounts below it appears on the host (mount_namespaces(7)). These functions can hang on a
 * remote file system; do not call them on the loop. syscalls: mount, umount2, statx */
#ifndef SWARM_AGENT_STORAGE_PLUGIN_PROPAGATED_H
#define SWARM_AGENT_STORAGE_PLUGIN_PROPAGATED_H

#include "common/base/err.h"

/** propagated_mount() - create and share @dir if necessary. Of the mounts that an earlier process
 * has left below it, those of a dead FUSE server are detached. Return: 0; -errno. */
[[nodiscard]] int propagated_mount(const char *dir, struct sw_err *err);
/** propagated_unmount() - detach @dir with all mounts below it. Containers keep their own mounts.
 * Return: 0, also if it is not mounted; -errno. */
[[nodiscard]] int propagated_unmount(const char *dir, struct sw_err *err);

#endif
