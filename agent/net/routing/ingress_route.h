/* SPDX-License-Identifier: Apache-2.0
 * ingress_route.h - policy routing from the node's namespace into the ingress network.
 *
 * The ingress subnets may also be in use on a network that the host reaches. They are therefore in a
 * routing table of their own, for packets with RULES_ROUTE_MARK, and the address of the gateway link
 * is not a local address. ingress_route.c has the whole scheme.
 *
 * All functions block, and @nl is an rtnetlink socket of the calling thread's namespace. Those that
 * return int return 0 or -errno. */
#ifndef SWARM_AGENT_NET_ROUTING_INGRESS_ROUTE_H
#define SWARM_AGENT_NET_ROUTING_INGRESS_ROUTE_H

#include "agent/net/model/table.h"
#include "agent/net/netlink/nlk.h"

#define INGRESS_ROUTE_TABLE 21335 /* "SW" */

/** ingress_route_add() - queue the address of the gateway link @index, which must be up, and a route
 * in INGRESS_ROUTE_TABLE for it and for each subnet of @t.
 * @mtu is that of the routes, in bytes; 0: that of the link. */
void ingress_route_add(struct nlk *nl, int index, const struct table *t, uint32_t mtu);

/** ingress_route_withdraw() - delete the address of link @index from the table "local". */
[[nodiscard]] int ingress_route_withdraw(struct nlk *nl, int index, const struct table *t,
                                         struct sw_err *err);

/** ingress_rules_update() - make the routing rules for the gateway link @link precede the host's own
 * rules, or delete them if @wanted is false. Changes nothing if they are already right. */
[[nodiscard]] int ingress_rules_update(struct nlk *nl, const char *link, bool wanted,
                                       struct sw_err *err);

#endif
