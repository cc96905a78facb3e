/* SPDX-License-Identifier: Apache-2.0
 * root_writable.h - write access from outside to the read-only root of a container. */
#ifndef SWARM_AGENT_SANDBOX_ROOT_WRITABLE_H
#define SWARM_AGENT_SANDBOX_ROOT_WRITABLE_H

#include "common/base/err.h"

/**
 * container_root_writable() - clone the mounts of the process @pid, and make the root of the clone
 *                             writable. The container's own mounts stay as they are.
 *
 * It does no I/O, so the loop may call it.
 * Return: the clone's root directory, to be closed with container_root_close(); -errno.
 * syscalls: setns, open_tree, mount_setattr
 */
[[nodiscard]] int container_root_writable(int pid, struct sw_err *err);

#endif
