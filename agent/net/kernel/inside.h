/* SPDX-License-Identifier: Apache-2.0
 * inside.h - what is done within a container's network namespace.
 *
 * Except for inside_repair() the calling thread is in that namespace already. */
#ifndef SWARM_AGENT_NET_KERNEL_INSIDE_H
#define SWARM_AGENT_NET_KERNEL_INSIDE_H

#include "agent/net/kernel/kern.h"

/** inside_sysctls() - before the interfaces are made. @mesh: one of them is on the ingress network.
 * Return: 0 or -errno. */
[[nodiscard]] int inside_sysctls(const struct net_attach *a, bool mesh, struct sw_err *err);

/** inside_links() - loopback, addresses, routes, and the sysctls of @a for new interfaces; safe to
 * repeat. Return: 0; SW_E_INVALID for an unknown sysctl; -errno. */
[[nodiscard]] int inside_links(struct kern *k, struct kern_cont *c, const struct net_attach *a,
                               struct sw_err *err);

/** inside_zones() - install rules_return_zones() if the container is on the ingress network. A failure
 * is only logged, because most clients do not depend on them. */
void inside_zones(struct kern *k, const struct kern_cont *c, const struct net_attach *a);

/** inside_host_name() - let the published ports and routes of a task reach a server that listens only on the address of
 * its host name. A failure is only logged. */
void inside_host_name(struct kern *k, const struct kern_cont *c, const struct net_attach *a);

/** inside_rules() - replace the container's rules, except those of the resolver. Return: 0 or
 * -errno, after which it is dirty. */
[[nodiscard]] int inside_rules(struct kern *k, struct kern_cont *c, struct sw_err *err);

/** inside_resolver() - sockets at 127.0.0.11 and the rules that lead port 53 to them.
 * @fds: returned: UDP, listening TCP, and one for the container's own nameservers.
 * Return: 0 or -errno. */
[[nodiscard]] int inside_resolver(struct kern *k, int fds[NETD_DNS_FDS], struct sw_err *err);

/* A change of a network: its entries before and after, as far as they may differ. */
struct inside_delta {
    struct kern_net *net;
    struct table *old; /* NULL: there was nothing */
    struct table *new;
};

/** inside_delta_of() - Return: the change of @net among the @n in @d, or NULL. */
const struct inside_delta *inside_delta_of(const struct inside_delta *d, size_t n,
                                           const struct kern_net *net);

/** inside_repair() - call inside_rules() in the namespace of every dirty container. Return: 0 or the
 * first failure. */
[[nodiscard]] int inside_repair(struct kern *k, struct sw_err *err);

#endif
