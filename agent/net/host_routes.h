/* SPDX-License-Identifier: Apache-2.0
 * host_routes.h - which networks surround this node: subnets of the swarm shall hide none of them. */
#ifndef SWARM_AGENT_NET_HOST_ROUTES_H
#define SWARM_AGENT_NET_HOST_ROUTES_H

#include "swarm/v1/objects.pb-c.h"

#define HOST_ROUTES_MAX 64

/**
 * host_routes_parse() - add what the routes lead to, without our own links. Pure.
 * @routes: text of /proc/net/route
 *
 * Default routes, also those made of two halves, say nothing of hosts and are left out; more than
 * HOST_ROUTES_MAX too. Return: 0 or -ENOMEM.
 */
int host_routes_parse(const char *routes, Swarm__V1__NodeDescription *d);

/** host_routes_describe() - the same for the calling thread's namespace. Reads one file of /proc. */
int host_routes_describe(Swarm__V1__NodeDescription *d);

#endif
