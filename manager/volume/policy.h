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

/**
 * volume_policy_wait_ns() - how long a task of @spec waits for a node that is down
 * @record, @copy: the volume and its copy on that node; both may be NULL
 *
 * A service without the label waits at least as long as every other user of @copy, so that it does not
 * start on an empty volume while they wait for the data. Every service waits for a planned reboot.
 * Return: as sw_lost_volume_ns().
 */
int64_t volume_policy_wait_ns(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy);
/** volume_policy_awaits_blank() - true if the task waits for @copy even if volume_copy_is_blank(). The default
 * alone does not make it wait, because there is no data to lose. */
bool volume_policy_awaits_blank(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy);

/** volume_policy_defaults_changed() - true if the two versions of the cluster object may have different defaults. Either may be NULL. */
bool volume_policy_defaults_changed(const Swarm__V1__Cluster *before,
                                    const Swarm__V1__Cluster *after);
/** volume_policy_drain_moves() - true if a drain moves the volumes of @spec. That is the default, unless
 * swarm.lost-volume is "new". */
bool volume_policy_drain_moves(const struct view *v, const Swarm__V1__ServiceSpec *spec);
/** volume_policy_drain_moves_copy() - likewise for @copy of @record; both may be NULL. A follower without the
 * label has the setting of the service that writes, and needs no copy that nobody has written. */
bool volume_policy_drain_moves_copy(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                    const Swarm__V1__Volume *record,
                                    const Swarm__V1__VolumeCopy *copy);

#endif
