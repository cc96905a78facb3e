/* SPDX-License-Identifier: Apache-2.0
 * publish.h - publishes ports on the node's IPv6 addresses, through a proxy in the container's
 * shim. agent/net publishes them on IPv4 with DNAT. */
#ifndef SWARM_AGENT_CONTAINER_PUBLISH_H
#define SWARM_AGENT_CONTAINER_PUBLISH_H

#include "agent/net/net.h"
#include "agent/sandbox/container.h"

/** publish_ip6() - bind the sockets and pass them to the shim. Return: 0; SW_E_CONFLICT with
 * Docker's message if a port is in use; -errno. */
[[nodiscard]] int publish_ip6(struct container *c, const struct net_result *r, struct sw_err *err);
/** publish_mesh() - take the proxy sockets of the routing mesh out of @r and pass them to the shim. */
void publish_mesh(struct container *c, const struct net_result *r);
/** publish_moved() - point the proxy at the container's new address. If it has none, clients are
 * turned away. */
void publish_moved(struct container *c, const struct net_result *r);
/** publish_end() - make the shim close the sockets of a container that has not started. */
void publish_end(struct container *c);
/** publish_has_loopback6() - whether the node has the address ::1. */
bool publish_has_loopback6(void);
/** publish_is_dual_stack() - whether @p is published on all addresses and the node has IPv6. */
bool publish_is_dual_stack(const struct net_port *p);

#endif
