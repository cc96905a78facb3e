/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - decides which mounts of a service are replicated volumes. Pure.
 *
 * Earlier releases took the driver "replicated" for a plugin, and accepted any options. It still means a
 * plugin if a node has one of that name, or if the service was using it as one. A mount that can't be
 * replicated is also left to that plugin, with a warning, so its tasks stay pending. */
#ifndef SWARM_MANAGER_API_CONTROL_REPLICATED_MOUNTS_H
#define SWARM_MANAGER_API_CONTROL_REPLICATED_MOUNTS_H

#include "common/base/strs.h"
#include "manager/view/view.h"

struct replicator;

/** replicated_mounts_resolve() - set Mount.replicated and the slot mounts (slot_mount.h) in @spec, which has a container.
 * @was: the specification that it replaces, or NULL. @warnings may be NULL. */
void replicated_mounts_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec,
                               const Swarm__V1__ServiceSpec *was, struct sw_strs *warnings);
/** replicated_mounts_warn_reserve() - add the warnings of replicator_warn_of_reserve() for the volumes that the
 * resolved @spec would create. */
void replicated_mounts_warn_reserve(const struct view *v, struct replicator *r,
                                    const Swarm__V1__ServiceSpec *spec, struct sw_strs *out);
/** replicated_mounts_warn_failover() - add to @out why the replicated volumes of the resolved @spec would not fail over. */
void replicated_mounts_warn_failover(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                     struct sw_strs *out);
/** replicated_mounts_warn_managers() - add a line to @out if there are too few managers for a failover. */
void replicated_mounts_warn_managers(const struct view *v, struct sw_strs *out);

#endif
