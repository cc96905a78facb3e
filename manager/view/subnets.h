/* SPDX-License-Identifier: Apache-2.0
 * subnets.h - the subnets of a network. Only the ingress network can have more than one. Pure. */
#ifndef SWARM_MANAGER_VIEW_SUBNETS_H
#define SWARM_MANAGER_VIEW_SUBNETS_H

#include <stddef.h>

#include "common/base/ip.h"
#include "swarm/v1/objects.pb-c.h"

/** network_subnet_count() - 0 until the allocator has given @n its first subnet. */
size_t network_subnet_count(const Swarm__V1__Network *n);
/** network_subnet() - subnet number @i, which must exist. They are in the order of their addition. */
struct sw_prefix network_subnet(const Swarm__V1__Network *n, size_t i);
/** network_prefix_len() - the prefix length of the subnet that contains @addr, or else of the first. */
unsigned network_prefix_len(const Swarm__V1__Network *n, uint32_t addr);
/** network_overlaps() - true if @p overlaps a subnet that @n has, or has requested and not got yet. */
bool network_overlaps(const Swarm__V1__Network *n, struct sw_prefix p);
/** network_hidden_route() - a route of the node with the description @d (may be NULL) that lies within
 * @p, so that it would be unusable with @p as an ingress subnet. A wider route is no conflict: @p
 * takes precedence only for its own addresses. Borrowed; NULL if there is none. */
const Swarm__V1__SiteSubnet *network_hidden_route(const Swarm__V1__NodeDescription *d,
                                                  struct sw_prefix p);

#endif
