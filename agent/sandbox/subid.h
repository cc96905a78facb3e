/* SPDX-License-Identifier: Apache-2.0
 * subid.h - which of the node's ids containers get: subuid(5) and subgid(5). */
#ifndef SWARM_AGENT_SANDBOX_SUBID_H
#define SWARM_AGENT_SANDBOX_SUBID_H

#include "agent/sandbox/core/userns.h"

#define SUBID_DEFAULT "default"

/**
 * subid_find() - the first range of a user and a group
 * @remap: "USER" or "USER:GROUP", as the files name them. SUBID_DEFAULT: Docker's "dockremap", and
 *         where that has none, ids that neither useradd nor systemd hands out
 * @etc:   the folder of the two files
 *
 * Return: 0; SW_E_INVALID with file, line and cause; -errno.
 */
int subid_find(const char *remap, const char *etc, struct userns_map *out, struct sw_err *err);

#endif
