/* SPDX-License-Identifier: Apache-2.0
 * return_routes.h - the return path of the routing mesh on a node that runs in a user namespace.
 *
 * There, neither nftables nor eBPF may replace the MAC of a reply. Each task on the ingress network
 * instead gets a routing rule, a route and a neighbor entry for each node, which rules_mark()
 * selects. They stay until the task ends, because they depend only on the node's address. */
#ifndef SWARM_AGENT_NET_ROUTING_RETURN_ROUTES_H
#define SWARM_AGENT_NET_ROUTING_RETURN_ROUTES_H

#include "agent/net/kernel/inside.h"

/** return_routes_install() - add the routes to all nodes for the ingress port @p. The thread is in
 * the container's namespace. Blocks; safe to repeat. Return: 0 or -errno. */
[[nodiscard]] int return_routes_install(const struct kern *k, const struct kern_port *p,
                                        struct sw_err *err);

/** return_routes_update() - add the routes to the nodes that are new in @mesh to all tasks. Blocks.
 * Return: 0 or -errno; a container for which it has failed is dirty. */
[[nodiscard]] int return_routes_update(struct kern *k, const struct inside_delta *mesh,
                                       struct sw_err *err);

#endif
