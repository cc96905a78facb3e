/* SPDX-License-Identifier: Apache-2.0
 * waits.h - the operator after the faults, who ends each wait with the command that its reason code stands for. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_WAITS_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_WAITS_H

/** waits_settle() - run until the cluster is at rest, and the nodes and V2 pass their checks. */
void waits_settle(void);
/** waits_end_all() - settle, make all nodes usable, and end the waits one by one. It calls sim_fail() if a
 * command is refused or does not end its wait (V5). */
void waits_end_all(void);

#endif
