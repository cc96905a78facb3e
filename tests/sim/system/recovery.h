/* SPDX-License-Identifier: Apache-2.0
 * recovery.h - nodes that leave and join again, and a restore of the managers' state. */
#ifndef SWARM_TESTS_SIM_SYSTEM_RECOVERY_H
#define SWARM_TESTS_SIM_SYSTEM_RECOVERY_H

#include "tests/sim/system/cluster.h"

/** recovery_rejoin() - @n leaves the swarm, and soon joins as a new worker. It keeps its volumes. */
void recovery_rejoin(struct node *n);

/** recovery_back_up() - copy the leader's state. It runs the simulation for up to five seconds.
 * Return: false if no leader had only committed entries in that time. */
bool recovery_back_up(void);
/** recovery_restore() - start that manager from the copy with --force-new-cluster, once in a run. The
 * other managers, and the nodes that the copy lacks, rejoin. cluster.committed is replaced. */
void recovery_restore(void);

#endif
