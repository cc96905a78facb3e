/* SPDX-License-Identifier: Apache-2.0
 * needs.h - tell each node which of its volumes a service needs, so that no prune deletes them. Pure.
 *
 * A node reports the names of its volumes, and gets a verdict for each. The first rule that applies decides:
 *
 * 1. A copy that is diverged, or holds its volume, is needed.
 * 2. A home is needed while one of its services exists, even if that no longer mounts it.
 * 3. A copy that is outdated or has no data is released while all homes are up and have their data, unless a
 *    service that does not follow its volumes mounts it.
 * 4. A volume is needed if the current or the previous specification of a service mounts that name in any slot, or
 *    if it is a slot volume of an existing service.
 *
 * Rules 2 and 4 do not apply to a mount that is declared disposable. A release names the copy's token and last
 * import, and the node ignores it once either has changed.
 *
 * Nothing is stored: a node reports again in each session. The time for a change is proportional to the
 * volumes of the nodes that have one of its names. Only a new or removed name with a template for the slot or
 * the node is compared with all reported names, and the removal of a service with all records. */
#ifndef SWARM_MANAGER_VOLUME_PRUNE_NEEDS_H
#define SWARM_MANAGER_VOLUME_PRUNE_NEEDS_H

#include "manager/view/view.h"
#include "swarm/v1/volume_need.pb-c.h"

struct volume_needs; /* opaque */

/**
 * volume_needs_new() - start to observe @v, which is borrowed
 * @changed: the result of volume_needs_of() may have changed for @node; called from the view's observer
 *
 * Return: release with volume_needs_free().
 */
struct volume_needs *volume_needs_new(struct view *v, void (*changed)(void *arg, uint64_t node),
                                      void *arg);
void volume_needs_free(struct volume_needs *x); /* NULL is legal */

/** volume_needs_report() - replace the volumes of @node with those of @report, which is copied and
 * untrusted. What exceeds the limits of proto/volume_need_limits.h is left out. */
void volume_needs_report(struct volume_needs *x, uint64_t node,
                         const Swarm__V1__OwnVolumes *report);
/** volume_needs_of() - the verdicts for @node. Return: release with pb_free(); NULL if it has not reported. */
Swarm__V1__VolumeNeeds *volume_needs_of(struct volume_needs *x, uint64_t node);

/** volume_needs_find() - which of the names in @request are replicated volumes, or volumes of other
 * nodes than @asker? One is left out if @asker has a home of it. Return: release with pb_free(). */
Swarm__V1__FindVolumesReply *volume_needs_find(const struct volume_needs *x, uint64_t asker,
                                               const Swarm__V1__FindVolumesRequest *request);

#endif
