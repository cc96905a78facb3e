/* SPDX-License-Identifier: Apache-2.0
 * host_routes.h - the subnets that the host has routes to.
 *
 * The node reports them to the managers, which avoid them when they choose the subnet of an overlay
 * network: an overlapping subnet would hide those hosts from containers. */
#ifndef SWARM_AGENT_NET_HOST_ROUTES_H
#define SWARM_AGENT_NET_HOST_ROUTES_H

#include "swarm/v1/objects.pb-c.h"

#define HOST_ROUTES_MAX 64

/**
 * host_routes_parse() - add the destination subnets of the host's routes to @d
 * @routes: the contents of /proc/net/route
 * @max:    the number of subnets in the result; at least 16
 *
 * Skips reject routes, routes through swarmd's own interfaces, and default routes, including those
 * split into 0.0.0.0/1 and 128.0.0.0/1. If there are more than @max, the closest ones are merged
 * into wider prefixes, so that the result still covers all of them. Does no I/O.
 */
void host_routes_parse(const char *routes, size_t max, Swarm__V1__NodeDescription *d);

/** host_routes_describe() - call host_routes_parse() with the routes of the calling thread's
 * network namespace and HOST_ROUTES_MAX. Adds nothing if /proc cannot be read. Return: 0 or
 * -ENOMEM. */
int host_routes_describe(Swarm__V1__NodeDescription *d);
/** host_routes_list() - the same without merging, for use on this node. */
int host_routes_list(Swarm__V1__NodeDescription *d);

#endif
