/* SPDX-License-Identifier: Apache-2.0
 * predefined.h - create the objects through which services refer to the predefined networks bridge,
 * host and none. Pure.
 * Source: SwarmKit manager/manager.go, newPredefinedNetwork(). */
#ifndef SWARM_MANAGER_LEADER_PREDEFINED_H
#define SWARM_MANAGER_LEADER_PREDEFINED_H

#include "manager/view/txn.h"

/** predefined_step() - add the missing objects to @x. All are missing in a new swarm and in one
 * that an earlier version created. */
void predefined_step(const struct view *v, struct txn *x);

#endif
