/* SPDX-License-Identifier: Apache-2.0
 * node_status.h - the messages in a node's status that other modules recognize. */
#ifndef SWARM_COMMON_RULES_NODE_NODE_STATUS_H
#define SWARM_COMMON_RULES_NODE_NODE_STATUS_H

/* The node has announced "swarm leave". The message stays when the node is marked as down. */
#define SW_NODE_LEFT "has left the swarm"

#endif
