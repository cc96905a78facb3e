/* SPDX-License-Identifier: Apache-2.0
 * volume_drain.h - which volumes must be moved from a node, and which tasks stay there until then.
 * The scheduler, the orchestrator and manager/storage/move all decide by this file. Pure.
 *
 * A service has to leave a node that is drained, or that its constraints exclude. It makes no difference
 * whether the node or the constraints have changed.
 *
 * All arguments are borrowed. @next is the node as it will be after a change, or NULL. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_VOLUME_DRAIN_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_VOLUME_DRAIN_H

#include "manager/volume/batch.h"
#include "manager/volume/record.h"

/** volume_drain_allows() - true if @node meets the constraints of @spec, or if they are invalid. False for NULL. */
bool volume_drain_allows(const Swarm__V1__TaskSpec *spec, const Swarm__V1__Node *node);

/** volume_drain_applies() - true if @s has to leave @node, where its volume has @copy (may be NULL). */
bool volume_drain_applies(const struct view_node *node, const Swarm__V1__Node *next,
                          const struct view_service *s, const Swarm__V1__VolumeCopy *copy);

/** volume_drain_wants() - true if @s has to leave @node, but not without the volume or folder @name. */
bool volume_drain_wants(const struct view *v, const struct view_node *node,
                        const Swarm__V1__Node *next, const struct view_service *s,
                        const char *name);

/** volume_drain_awaits() - true if @s has to leave @node, but one of its @volumes is to be moved first,
 * for its own sake or that of another service. Until then its tasks may run there.
 * @b: the view, and the changes to its records that are not committed yet. */
bool volume_drain_awaits(const struct volume_batch *b, const struct view_node *node,
                         const Swarm__V1__Node *next, const struct view_service *s,
                         const struct local_volumes *volumes);

/** volume_drain_keeps_task() - true if @t would have to leave its node, but stays with its data. */
bool volume_drain_keeps_task(const struct view *v, const struct view_task *t);

#endif
