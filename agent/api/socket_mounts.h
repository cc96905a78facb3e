/* SPDX-License-Identifier: Apache-2.0
 * socket_mounts.h - mount a new API socket in the running containers that had its predecessor. */
#ifndef SWARM_AGENT_API_SOCKET_MOUNTS_H
#define SWARM_AGENT_API_SOCKET_MOUNTS_H

struct ctr_table;
struct socket_holder;
struct sw_work;
struct uv_loop_s;

/**
 * socket_mounts_repair() - begin the repair on another thread; the results are logged
 * @job:   set while the repair runs, and reset to NULL after it; sw_work_abandon() abandons it
 * @table: borrowed for the call; its containers must have been adopted
 *
 * Call it at every start, because the swarmd that created the socket may not have finished the repair.
 */
void socket_mounts_repair(struct sw_work **job, struct uv_loop_s *loop,
                          const struct ctr_table *table, const struct socket_holder *sockets);

#endif
