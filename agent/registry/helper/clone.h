/* SPDX-License-Identifier: Apache-2.0
 * clone.h - git repositories, by the program git.
 *
 * It writes into one folder, and sees it as /tmp: in a mount namespace of its own, since the folder
 * lies where only root may go. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_CLONE_H
#define SWARM_AGENT_REGISTRY_HELPER_CLONE_H

#include <sys/types.h>

#include "common/base/err.h"

#define CLONE_FILE_BYTES (8ull << 30) /* the largest file that may come */

/** clone_prepare() - still as root, and without threads: @dir becomes /tmp and the working directory, and
 * @owner's. Goes on in a new process, with which all that git starts ends; this one waits for it.
 * syscalls: unshare, mount */
int clone_prepare(const char *dir, uid_t owner, struct sw_err *err);

#endif
