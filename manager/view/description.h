/* SPDX-License-Identifier: Apache-2.0
 * description.h - size limits and queries for the description that a node reports. Pure.
 *
 * The whole description is replicated through the Raft log, so its size must be bounded. */
#ifndef SWARM_MANAGER_VIEW_DESCRIPTION_H
#define SWARM_MANAGER_VIEW_DESCRIPTION_H

#include <stdbool.h>

#include "common/base/err.h"
#include "proto/pb_limits.h"
#include "swarm/v1/objects.pb-c.h"

#define DESCRIPTION_STANDALONE_ENDPOINTS_MAX 1024 /* the allocator stores an address for each */

/** description_fit() - cut the problems and removed volumes in @d to their limits, drop invalid identities of volumes, and drop its oldest images until it is
 * within the size limit. @d may be NULL.
 * Return: 0; SW_E_INVALID if it is too large even without images, or has too many standalone
 * endpoints. */
[[nodiscard]] int description_fit(Swarm__V1__NodeDescription *d, struct sw_err *err);
/** description_hostname() - the hostname, borrowed; "" if @d is NULL. */
const char *description_hostname(const Swarm__V1__NodeDescription *d);
/** description_is_full() - true if the image list may have been truncated. @d may be NULL. */
bool description_is_full(const Swarm__V1__NodeDescription *d);
/** description_has_image() - true if @d lists @reference, a full name or a digest. @d may be
 * NULL. */
bool description_has_image(const Swarm__V1__NodeDescription *d, const char *reference);
/** description_is_awaited() - true if something is waiting for the change from @was to @now: a
 * standalone container for its address, a task for its volume or bind mount, other nodes for this node's
 * address, the scheduler for its problems, a floating address for its HTTPS ports, or a root rotation for this node. */
bool description_is_awaited(const Swarm__V1__NodeDescription *was,
                            const Swarm__V1__NodeDescription *now);

/** description_has_volume_plugin() - whether @d, which may be NULL, lists the volume plugin @driver. */
bool description_has_volume_plugin(const Swarm__V1__NodeDescription *d, const char *driver);

#endif
