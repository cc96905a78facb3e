/* SPDX-License-Identifier: Apache-2.0
 * peer6.h - how a single IPv6 address is reached: host routes and permanent neighbor entries. The
 * changes are queued; errors appear in nlk_commit(). */
#ifndef SWARM_AGENT_NET_NETLINK_PEER6_H
#define SWARM_AGENT_NET_NETLINK_PEER6_H

#include "agent/net/netlink/nlk.h"
#include "common/base/ip.h"

/** link_host_route6_add() - add or replace the route to @dst, which is on link @index. */
void link_host_route6_add(struct nlk *k, int index, const struct sw_ip *dst);
/** link_neigh6_put() - add or replace the permanent neighbor @ip of link @index. */
void link_neigh6_put(struct nlk *k, int index, const struct sw_ip *ip, const uint8_t mac[6]);
/** link_neigh6_del() - delete it; a missing entry is not an error. */
void link_neigh6_del(struct nlk *k, int index, const struct sw_ip *ip);

#endif
