/* SPDX-License-Identifier: Apache-2.0
 * remount_socket.h - replace the bind mount of a deleted Unix socket in a running container. */
#ifndef SWARM_AGENT_SANDBOX_REMOUNT_SOCKET_H
#define SWARM_AGENT_SANDBOX_REMOUNT_SOCKET_H

#include "common/base/err.h"

/**
 * container_remount_socket() - give a container the socket that is now at @path
 * @bundle:   the container's directory
 * @mount_ns: borrowed; a descriptor of its mount namespace
 *
 * This affects only bind mounts whose source resolves to @path and whose target is a deleted socket
 * of the same owner and file system. It fails in a container with a user namespace, whose mounts are
 * locked. It looks at the source of every bind mount and can therefore block: do not call it on the
 * loop thread.
 *
 * Return: the number of mounts that were replaced; -errno.
 * syscalls: unshare, setns, open_tree, mount_setattr, umount2, move_mount
 */
[[nodiscard]] int container_remount_socket(const char *bundle, int mount_ns, const char *path,
                                           struct sw_err *err);

#endif
