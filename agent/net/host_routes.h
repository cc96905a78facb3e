/* SPDX-License-Identifier: Apache-2.0
 * host_routes.h - the IPv4 subnets that the host uses, which new networks must avoid.
 *
 * The node reports them to the managers, which choose the subnets of overlay networks, and uses them
 * for its bridge and local networks. NodeDescription has two lists:
 *
 *   site_subnets    the destinations of the main routing table
 *   nearby_subnets  those of the other tables, and the /16 around each private address, gateway and
 *                   name server. A cloud's other subnets are usually there, behind the default route.
 *
 * Both leave out reject routes, routes to tasks, and default routes, including those that are split
 * into 0.0.0.0/1 and 128.0.0.0/1. */
#ifndef SWARM_AGENT_NET_HOST_ROUTES_H
#define SWARM_AGENT_NET_HOST_ROUTES_H

#include "common/base/ip.h"
#include "swarm/v1/objects.pb-c.h"

#define HOST_ROUTES_MAX        64
#define HOST_ROUTES_NEARBY_LEN 16

/** host_routes_list() - fill in both lists of @d, which owns them, for the calling thread's network
 * namespace. Return: 0; -errno, and the lists may be incomplete. */
[[nodiscard]] int host_routes_list(Swarm__V1__NodeDescription *d);
/** host_routes_describe() - the same, but if a list has more than HOST_ROUTES_MAX subnets, the
 * closest ones are merged into wider prefixes. */
[[nodiscard]] int host_routes_describe(Swarm__V1__NodeDescription *d);

/** host_routes_add() - append the IPv4 prefix @p to the site_subnets of @d. */
void host_routes_add(Swarm__V1__NodeDescription *d, struct sw_prefix p);
/** host_routes_add_name_servers() - add the /16 around each private name server in the resolv.conf
 * at @path, if it exists. host_routes_list() does this for the host's files. */
void host_routes_add_name_servers(Swarm__V1__NodeDescription *d, const char *path);

#endif
