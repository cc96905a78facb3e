/* SPDX-License-Identifier: Apache-2.0
 * observed_loop.h - run manager/status/problems/observed.h on the leader, with samples from the dispatcher and
 * from Raft. */
#ifndef SWARM_MANAGER_DAEMON_OBSERVED_LOOP_H
#define SWARM_MANAGER_DAEMON_OBSERVED_LOOP_H

#include "manager/leader/runner.h"

extern const struct leader_loop_ops observed_loop_ops;

/** observed_loop_new() - the state for observed_loop_ops. @manager is borrowed. */
void *observed_loop_new(void *manager, struct leader_loop *loop);

#endif
