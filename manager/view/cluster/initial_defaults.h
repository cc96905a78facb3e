/* SPDX-License-Identifier: Apache-2.0
 * initial_defaults.h - the defaults that depend on the version which created the cluster. Pure.
 *
 * They are stored as a label of the cluster, which earlier managers keep and ignore, so a new cluster
 * needs no feature level for them. Clients neither see that label nor can change it. */
#ifndef SWARM_MANAGER_VIEW_CLUSTER_INITIAL_DEFAULTS_H
#define SWARM_MANAGER_VIEW_CLUSTER_INITIAL_DEFAULTS_H

#include "manager/view/view.h"

#define INITIAL_DEFAULTS_LABEL "swarm-initial-drain-volume"

/** initial_defaults_set() - add the label to @spec if @present, and otherwise remove it. */
void initial_defaults_set(Swarm__V1__ClusterSpec *spec, bool present);
/** initial_defaults_drain_moves() - true if the cluster was created with swarm.drain-volume=move. */
bool initial_defaults_drain_moves(const struct view *v);

#endif
