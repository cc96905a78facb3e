/* SPDX-License-Identifier: Apache-2.0
 * publish.h - published ports on IPv6 addresses of the node; agent/net has the others. */
#ifndef SWARM_AGENT_CONTAINER_PUBLISH_H
#define SWARM_AGENT_CONTAINER_PUBLISH_H

#include "agent/net/net.h"
#include "agent/sandbox/container.h"

/** publish_ip6() - listen there, and have the container's shim answer. Return: 0; SW_E_CONFLICT: a
 * port is taken, in Docker's words; -errno. */
int publish_ip6(struct container *c, const struct net_result *r, struct sw_err *err);
/** publish_moved() - the container has another address now. */
void publish_moved(struct container *c, const struct net_result *r);
/** publish_end() - a container that has not started gives its ports back. */
void publish_end(struct container *c);
/** publish_is_dual_stack() - one that names no address: does the node have IPv6, too? */
bool publish_is_dual_stack(const struct net_port *p);

#endif
