/* SPDX-License-Identifier: Apache-2.0
 * hooks.h - the createContainer hooks of CDI devices, which prepare the container's root: they
 * create symbolic links to driver libraries or update the linker's cache.
 *
 * Source: OCI runtime specification 1.2, config.md ("POSIX-platform Hooks") and runtime.md
 * ("State"). */
#ifndef SWARM_AGENT_SANDBOX_CORE_HOOKS_H
#define SWARM_AGENT_SANDBOX_CORE_HOOKS_H

#include <swarm/v1/shim.pb-c.h>

#include "common/base/err.h"

#define HOOKS_TIMEOUT_S 60 /* for a hook that specifies none */

/**
 * hooks_run() - run the hooks of @spec in order, and wait for each
 *
 * Called in the container's first process between mounts_build() and mounts_pivot(). A hook is a
 * program of the host and runs as root in the container's namespaces. It reads the container's
 * state from stdin, and finds the root file system in root.path of the bundle's config.json.
 *
 * Return: 0; SW_E_INTERNAL with the hook's output if it fails or times out; -errno.
 * syscalls: fsopen, fsmount, fork, execve, pidfd_open
 */
[[nodiscard]] int hooks_run(const Swarm__V1__ShimSpec *spec, struct sw_err *err);

#endif
