/* SPDX-License-Identifier: Apache-2.0
 * subid.h - finds the ID range for user namespaces in subuid(5) and subgid(5). */
#ifndef SWARM_AGENT_SANDBOX_SUBID_H
#define SWARM_AGENT_SANDBOX_SUBID_H

#include "agent/sandbox/core/userns.h"

#define SUBID_DEFAULT "default"

/**
 * subid_find() - look up the first subordinate range of a user and a group
 * @remap: "USER" or "USER:GROUP". SUBID_DEFAULT means Docker's "dockremap" or, if that has no
 *         entries, a fixed range that neither useradd nor systemd allocates.
 * @etc:   the directory that contains the files subuid and subgid
 *
 * Return: 0; SW_E_INVALID with the file, line and cause; -errno.
 */
[[nodiscard]] int subid_find(const char *remap, const char *etc, struct userns_map *out,
                             struct sw_err *err);

#endif
