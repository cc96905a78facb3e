/* SPDX-License-Identifier: Apache-2.0
 * kernels.h - whether the kernel that the next boot will probably use has DRBD. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_KERNELS_H
#define SWARM_AGENT_STORAGE_REPLICATION_KERNELS_H

#include <stdbool.h>

#include "agent/base/software/kernel.h"

/** kernels_newest_without_drbd() - the newest installed kernel, if that is not running and lacks the module.
 * @root: prefix of /boot and /lib/modules; "" on a real machine. It reads files, so call it on a thread. */
struct kernel_release kernels_newest_without_drbd(const char *root);
/** kernels_update_problem() - set or clear the node problem "drbd-module", with that result in @lacking. */
void kernels_update_problem(const struct kernel_release *lacking, bool has_copy);

#endif
