/* SPDX-License-Identifier: Apache-2.0
 * data_plane.h - the pings of swarm-netd, by which the leader checks a node without a session.
 *
 * A node answers from its first key until it loses power, whether or not its agent runs. */
#ifndef SWARM_TESTS_SIM_SYSTEM_DATA_PLANE_H
#define SWARM_TESTS_SIM_SYSTEM_DATA_PLANE_H

#include "common/rpc/rpc.h"

struct node;

/* METHOD_PING_PEERS, for an agent's session. */
extern const struct sw_rpc_method data_plane_ping;

/** data_plane_check_absent_agent() - O10: kill the agent of @n, and check that the node is not
 * marked down for a minute. The cluster must be at rest, and @n must not be restarted.
 * Return: false, without doing anything, if @n has no peer. */
bool data_plane_check_absent_agent(struct node *n);

#endif
