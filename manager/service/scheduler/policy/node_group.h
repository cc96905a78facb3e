/* SPDX-License-Identifier: Apache-2.0
 * node_group.h - the filter that keeps the services with one value of swarm.node-group on one node.
 *
 * That node is not stored. It is where their data is or is being moved to; otherwise where the members with
 * constraints run; otherwise where most tasks run; otherwise the emptiest node that all members allow. A node that is
 * down, drained or about to reboot does not count. Nor does one on which a member with the Docker socket cannot run,
 * because of its data or constraints. While the node is paused or has a problem, new tasks may start on others, unless
 * a member has the Docker socket.
 *
 * The group never keeps a service from its own data, or asks for a node that the service's constraints exclude. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_NODE_GROUP_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_NODE_GROUP_H

#include "manager/service/scheduler/filter.h"

struct node_group_choice { /* a cache for one member */
    uint64_t view_index, n_changes;
    uint32_t node; /* NODES_NONE: any */
    uint32_t home; /* of the member's own data, which it has to leave; or NODES_NONE */
};

/** node_group_passes(), node_group_describe() - as in struct filter_type. They need linked policies. */
bool node_group_passes(const struct filter_run *f, uint32_t node);
void node_group_describe(const struct filter_run *f, uint32_t node, struct sw_buf *out);

#endif
