/* SPDX-License-Identifier: Apache-2.0
 * proxy.h - diverts IPv6 clients of the routing mesh to a proxy if the task listens on IPv4 only.
 *
 * The proxy is a process of the container's shim. This file opens its sockets in the task's
 * namespace. They have ephemeral ports, so that the program can bind its own ports at any time. */
#ifndef SWARM_AGENT_NET_KERNEL_PROXY_H
#define SWARM_AGENT_NET_KERNEL_PROXY_H

#include "agent/net/kernel/kern.h"

/**
 * kern_proxy_open() - open the sockets for @a->mesh_ports and install the rules that lead to them
 * @out: receives the sockets; release them with kern_proxy_close()
 *
 * The thread is in the node's namespace. Does nothing if @c has no IPv6 address on the ingress
 * network. A failure is logged and leaves @out without sockets; the task works without them.
 */
void kern_proxy_open(struct kern *k, const struct kern_cont *c, const struct net_attach *a,
                     struct net_result *out);

/** kern_proxy_close() - close the sockets that are still in @r and free their list. Any thread. */
void kern_proxy_close(struct net_result *r);

#endif
