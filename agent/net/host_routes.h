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
 *
 * Skips reject routes, routes through swarmd's own interfaces, and default routes, including those
 * split into 0.0.0.0/1 and 128.0.0.0/1. Stops after HOST_ROUTES_MAX subnets. Does no I/O.
 *
 * Return: 0 or -ENOMEM.
 */
int host_routes_parse(const char *routes, Swarm__V1__NodeDescription *d);

/** host_routes_describe() - call host_routes_parse() with the routes of the calling thread's
 * network namespace. Adds nothing if /proc cannot be read. Return: 0 or -ENOMEM. */
int host_routes_describe(Swarm__V1__NodeDescription *d);

#endif
