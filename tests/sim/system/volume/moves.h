/* SPDX-License-Identifier: Apache-2.0
 * moves.h - the simulated agent/storage/move: it takes the same steps and has the same stages on disk. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_MOVES_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_MOVES_H

#include "tests/sim/system/cluster.h"

/** moves_follow() - carry out @orders (copied) in the agent of @n, and undo its other moves. */
void moves_follow(const struct node *n, const Swarm__V1__VolumeMoveOrders *orders);
/** moves_end_all() - undo the moves of @n, which leaves the swarm. */
void moves_end_all(const struct node *n);
/** moves_reserve() - true if no container may be created with the volume @name on @n. */
bool moves_reserve(const struct node *n, const char *name);

#endif
