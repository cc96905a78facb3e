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

/** ingress_route_withdraw() - delete the address of link @index from the table "local". With @old,
 * also delete the routes of an earlier version; nftables must then mark packets already. */
int ingress_route_withdraw(struct nlk *nl, int index, const struct table *t, bool old,
                           struct sw_err *err);

/** ingress_route_has_old_address() - whether link @index has an address with the prefix length of
 * its subnet, as earlier versions assigned it. False if the query fails. */
bool ingress_route_has_old_address(struct nlk *nl, int index);

/** ingress_route_delete_old_address() - delete that address, so that an earlier version gets its
 * routes back by adding it again. Does nothing while a TCP connection is SNATed to it, because the
 * kernel deletes masqueraded connections together with their address. */
int ingress_route_delete_old_address(struct nlk *nl, int index, const struct table *t,
                                     struct sw_err *err);

/** ingress_rules_update() - make the routing rules for the gateway link @link precede the host's own
 * rules, or delete them if @wanted is false. Changes nothing if they are already right. */
int ingress_rules_update(struct nlk *nl, const char *link, bool wanted, struct sw_err *err);

#endif
