/* SPDX-License-Identifier: Apache-2.0
 * observed_loop.h - run manager/status/problems/observed.h on the leader, with samples from the dispatcher and
 * from Raft. */
#ifndef SWARM_MANAGER_DAEMON_OBSERVED_LOOP_H
#define SWARM_MANAGER_DAEMON_OBSERVED_LOOP_H

struct manager;
struct observed_loop; /* opaque */

/** observed_loop_new() - @m is borrowed. */
struct observed_loop *observed_loop_new(struct manager *m);
/** observed_loop_restart() - this manager has gained or lost the leadership. */
void observed_loop_restart(struct observed_loop *l);
/** observed_loop_stop() - call it before the dispatcher is freed. */
void observed_loop_stop(struct observed_loop *l);
/** observed_loop_free() - call it after the proposer was freed. */
void observed_loop_free(struct observed_loop *l);

#endif
