/* SPDX-License-Identifier: Apache-2.0
 * local_route.h - routes of the type "local". Source: ip-route(8). */
#ifndef SWARM_AGENT_NET_NETLINK_LOCAL_ROUTE_H
#define SWARM_AGENT_NET_NETLINK_LOCAL_ROUTE_H

#include "agent/net/netlink/nlk.h"
#include "common/base/ip.h"

/**
 * local_route_add() - deliver packets for @dst locally, without giving link @index that address
 * @source: the source address of packets to @dst from an unbound socket; NULL: @dst itself
 *
 * The change is queued; errors appear in nlk_commit(). An existing route is not an error.
 */
void local_route_add(struct nlk *k, int index, struct sw_ip dst, const struct sw_ip *source);

#endif
