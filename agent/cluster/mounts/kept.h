/* SPDX-License-Identifier: Apache-2.0
 * kept.h - the anonymous volumes that outlive the containers of their tasks. Private to the folder.
 * These functions block only on the state directory. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_KEPT_H
#define SWARM_AGENT_CLUSTER_MOUNTS_KEPT_H

#include "agent/cluster/mounts/place.h"

struct sw_err;
struct volumes;

/** kept_load() - add a place for each volume that an earlier process has kept. */
void kept_load(struct sw_map *places, struct volumes *volumes);
/** kept_take() - move the volume @p out of its container's directory, unless it is known to be empty.
 * It gets a new name if the node has a volume of its own name. Return: 0; -errno, and it was not moved. */
int kept_take(struct sw_map *places, struct place *p, struct volumes *volumes, struct sw_err *err);
/** kept_give_up() - make the kept volume @p an ordinary one. The next update removes the place. */
void kept_give_up(struct place *p, struct volumes *volumes);
/** kept_trim() - delete the kept volumes that are empty, beyond the limit, or of a path in @released,
 * which may be NULL. One that a container uses stays until a later call. */
void kept_trim(struct sw_map *places, struct volumes *volumes,
               const Swarm__V1__ServicePaths *released);
/** kept_paths() - the paths that have kept volumes, sorted. Release with pb_free(). */
Swarm__V1__ServicePaths *kept_paths(const struct sw_map *places);

#endif
