/* SPDX-License-Identifier: Apache-2.0
 * moving_volume.h - what the stored volume moves mean for tasks. The orchestrator and the scheduler
 * read the moves through this file; manager/storage/move writes them. Pure.
 *
 * All results are borrowed from the view. */
#ifndef SWARM_MANAGER_VOLUME_MOVING_VOLUME_H
#define SWARM_MANAGER_VOLUME_MOVING_VOLUME_H

#include "manager/volume/local_volume.h"

#define MOVE_STAGE(x) SWARM__V1__VOLUME_MOVE__STAGE__##x

/** moving_volume_at() - move number @i of the cluster, oldest first; NULL after the last one. */
const Swarm__V1__VolumeMove *moving_volume_at(const struct view *v, size_t i);
/** moving_volume_changed() - true if a move was added or has another stage in the cluster object
 * @after than in @before. Either may be NULL. */
bool moving_volume_changed(const Swarm__V1__Cluster *before, const Swarm__V1__Cluster *after);

/** moving_volume_is_active() - true until @move is complete or aborted. */
bool moving_volume_is_active(const Swarm__V1__VolumeMove *move);
/** moving_volume_stops_tasks() - true while no task may run with the volumes on the source. */
bool moving_volume_stops_tasks(const Swarm__V1__VolumeMove *move);
/** moving_volume_holds_tasks() - true while no task with the volumes may be assigned to a node. */
bool moving_volume_holds_tasks(const Swarm__V1__VolumeMove *move);

/** moving_volume_lost_node() - true if @move has ended, but @node (may be NULL) was declared down so
 * soon afterwards that it may have failed during the move. */
bool moving_volume_lost_node(const Swarm__V1__VolumeMove *move, const struct view_node *node);

/** moving_volume_among() - the first of the @n @names that @move includes, or NULL. */
const char *moving_volume_among(const Swarm__V1__VolumeMove *move, char *const *names, size_t n);
/** moving_volume_is_used_by() - true if @t, on whichever node, mounts a volume of @move. */
bool moving_volume_is_used_by(const struct view *v, const Swarm__V1__VolumeMove *move,
                              const struct view_task *t);
/** moving_volume_of_task() - the active move that takes a volume of @t from its node, or NULL. */
const Swarm__V1__VolumeMove *moving_volume_of_task(const struct view *v, const struct view_task *t);
/** moving_volume_includes() - true if the volume @name is part of @move. */
bool moving_volume_includes(const Swarm__V1__VolumeMove *move, const char *name);
/** moving_volume_find() - an active move of the volume @name from or to the node with the key @node, or
 * between any nodes if that is 0. NULL if there is none. */
const Swarm__V1__VolumeMove *moving_volume_find(const struct view *v, const char *name,
                                                uint64_t node);

#endif
