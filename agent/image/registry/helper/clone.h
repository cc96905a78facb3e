/* SPDX-License-Identifier: Apache-2.0
 * clone.h - clone git repositories by running git.
 *
 * git writes into one directory. Only root can reach that directory by its real path, so it is
 * bind-mounted on /tmp in a private mount namespace. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_CLONE_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_CLONE_H

#include <sys/types.h>

#include "common/base/err.h"

#define CLONE_FILE_BYTES (8ull << 30) /* size limit for each file */

/** clone_prepare() - give @dir to @owner, mount it on /tmp and change into it. Call it as root,
 * before any thread is created. It returns in a child process that is PID 1 of a new PID
 * namespace, so everything that git starts ends with it. The parent waits for the child and exits.
 * syscalls: unshare, mount */
[[nodiscard]] int clone_prepare(const char *dir, uid_t owner, struct sw_err *err);

#endif
