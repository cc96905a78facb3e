/* SPDX-License-Identifier: Apache-2.0
 * policy.h - what the labels of a service, and those of the cluster as defaults, say about its local
 * volumes. Pure. */
#ifndef SWARM_MANAGER_VOLUME_POLICY_H
#define SWARM_MANAGER_VOLUME_POLICY_H

#include "common/rules/service/volume.h"
#include "manager/view/view.h"

/** volume_policy_follows() - true if the tasks of @spec are placed where their data is. False for
 * global services and jobs, and with swarm.follow-volume=false. */
bool volume_policy_follows(const Swarm__V1__ServiceSpec *spec);

/** volume_policy_replicas_per_node() - how many replicas of @spec fit on one node, or 0 if there is no limit. */
uint64_t volume_policy_replicas_per_node(const Swarm__V1__ServiceSpec *spec);
/** volume_policy_home_is_full() - true if replicas of @spec up to the slot @last need all the room on the node of @home,
 * even if they have no task now. With a further one, one of them would have to start empty elsewhere. */
bool volume_policy_home_is_full(const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__VolumeCopy *home, uint64_t last);
/** volume_policy_spreads() - true if @spec asks to spread its replicas, so that each slot has a home of its own. */
bool volume_policy_spreads(const Swarm__V1__ServiceSpec *spec);

/**
 * volume_policy_wait_ns() - how long the tasks wait for a home that is unavailable
 * @spec:          of the service that asks; may be NULL
 * @record, @copy: the volume and that home; both may be NULL
 *
 * All users of a home leave it together, so the longest wait counts. Jobs and readers without the label go by
 * the others. Every service waits for a planned reboot, and for a restored copy that it has not used yet.
 * Return: as sw_lost_volume_ns().
 */
int64_t volume_policy_wait_ns(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy);

/** volume_policy_defaults_changed() - true if the two versions of the cluster object may have different defaults. Either may be NULL. */
bool volume_policy_defaults_changed(const Swarm__V1__Cluster *before,
                                    const Swarm__V1__Cluster *after);
/** volume_policy_drain_moves() - true if a drain moves the volumes of @spec. That is the default, unless
 * swarm.lost-volume is "new". */
bool volume_policy_drain_moves(const struct view *v, const Swarm__V1__ServiceSpec *spec);
/** volume_policy_drain_moves_copy() - likewise for the home @copy of @record; both may be NULL. A job or a reader
 * without the label has the setting of the services that write. */
bool volume_policy_drain_moves_copy(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                    const Swarm__V1__Volume *record,
                                    const Swarm__V1__VolumeCopy *copy);

#endif
