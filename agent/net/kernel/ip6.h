/* SPDX-License-Identifier: Apache-2.0
 * ip6.h - IPv6 for containers on overlay networks, and the node's rules for routing it.
 *
 * IPv6 is disabled on every interface to which swarmd gives no IPv6 address, unless a sysctl asks for
 * it. A container on a
 * dual-stack overlay that is not internal also gets one on its egress link: the node routes and
 * masquerades it like IPv4. The thread is in the node's namespace unless a comment says otherwise,
 * and a function that returns int returns 0 or a negative code. */
#ifndef SWARM_AGENT_NET_KERNEL_IP6_H
#define SWARM_AGENT_NET_KERNEL_IP6_H

#include "agent/net/kernel/kern.h"

#define IP6_MTU_MIN 1280u /* RFC 8200, section 5 */

/* ip6.c */
/** ip6_init() - find out whether the kernel has IPv6, and whether the node has it enabled. */
void ip6_init(struct kern *k);
/** ip6_enable(), ip6_disable() - switch IPv6 on the interface @link of the thread's namespace. */
[[nodiscard]] int ip6_enable(const char *link, struct sw_err *err);
void ip6_disable(const char *link);
/** ip6_is_usable() - whether the containers on network @t get IPv6 addresses, if their interfaces
 * have @mtu bytes. */
bool ip6_is_usable(const struct kern *k, const struct table *t, uint32_t mtu);
/** ip6_check() - Return: 0; SW_E_UNSUPPORTED if @n was created with IPv6, but this node cannot give
 * its containers that. */
[[nodiscard]] int ip6_check(const struct kern *k, const struct kern_net *n, struct sw_err *err);
/** ip6_egress_subnet() - the subnet of the egress links. It is the same on every node. */
struct sw_prefix ip6_egress_subnet(void);
/** ip6_choose() - set the IPv6 addresses of the ports of @c that requested none, and of its egress
 * link. The interfaces have their names, and the thread is in the container's namespace. */
[[nodiscard]] int ip6_choose(const struct kern *k, struct kern_cont *c, const struct net_attach *a,
                             struct sw_err *err);
/** ip6_inside_port() - enable IPv6 on the container's interface @l and queue its address on @nl, if
 * @p has one. The thread is in the container's namespace. */
[[nodiscard]] int ip6_inside_port(struct nlk *nl, const struct kern_port *p,
                                  const struct link_info *l, struct sw_err *err);
/** ip6_inside_egress() - likewise for the egress link of @c, with the default route. */
[[nodiscard]] int ip6_inside_egress(struct nlk *nl, const struct kern_cont *c,
                                    const struct link_info *l, struct sw_err *err);
/** ip6_egress_link() - enable or disable IPv6 on the node's end of the egress link of @c, which has
 * @name and @index. */
[[nodiscard]] int ip6_egress_link(struct kern *k, const struct kern_cont *c, const char *name,
                                  int index, struct sw_err *err);

/* local_ip6.c: ports on local networks */
/** local_ip6_check() - check the static address of @p, if it has one. Return: 0; SW_E_INVALID if it
 * is outside the subnet; SW_E_FORBIDDEN if it is in use. */
[[nodiscard]] int local_ip6_check(const struct kern *k, struct kern_port *p, struct sw_err *err);
/** local_ip6_choose() - allocate an address unless @p has one, and derive a MAC from it if @p has no
 * IPv4 address. Return: 0; SW_E_EXHAUSTED. */
[[nodiscard]] int local_ip6_choose(const struct kern *k, struct kern_port *p,
                                   const struct net_attach *a, struct sw_err *err);

/* ip6_rules.c */
/** local_rules6() - rebuild the IPv6 rules of local networks and egress links if k->ip6_dirty is set. After a
 * failure no IPv6 is routed for them. */
[[nodiscard]] int local_rules6(struct kern *k, struct sw_err *err);
/** ip6_has_port_rules() - whether local_rules6() has anything for the published ports of @c. */
bool ip6_has_port_rules(const struct kern_cont *c);
/** ip6_ports_changed() - rebuild the rules after such a container was added, changed or removed. */
[[nodiscard]] int ip6_ports_changed(struct kern *k, struct sw_err *err);
/** ip6_forwarding_start() - install the rules and enable IPv6 forwarding, for egress links or the
 * routing mesh. Does nothing if that has been done; it lasts until swarmd stops or purges. */
[[nodiscard]] int ip6_forwarding_start(struct kern *k, struct sw_err *err);

#endif
