/* SPDX-License-Identifier: Apache-2.0
 * subnets.h - the subnets of an overlay network. Pure.
 *
 * A network has one or more IPv4 subnets and at most one IPv6 subnet. Only IPv4 addresses are
 * allocated and stored; each has the IPv6 address that network_addr6() derives from it. */
#ifndef SWARM_MANAGER_VIEW_NETWORK_SUBNETS_H
#define SWARM_MANAGER_VIEW_NETWORK_SUBNETS_H

#include <stddef.h>

#include "common/base/subnets.h"
#include "swarm/v1/objects.pb-c.h"

#define NETWORK_SUBNETS_MAX SW_SUBNETS_MAX /* IPv4 subnets; nodes reject a table with more */

/** network_config4() - the IPAM configuration of IPv4 subnet number @i. Borrowed; NULL if there is
 * none. Its subnet is "" if the allocator is to choose one. */
const Swarm__V1__IpamConfig *network_config4(const Swarm__V1__NetworkSpec *spec, size_t i);
/** network_config6() - the IPAM configuration of the IPv6 subnet. Borrowed; NULL if there is none. */
const Swarm__V1__IpamConfig *network_config6(const Swarm__V1__NetworkSpec *spec);

/** network_subnet_count() - 0 until the allocator has given @n its first subnet. */
size_t network_subnet_count(const Swarm__V1__Network *n);
/** network_subnet() - subnet number @i, which must exist. They are in the order of their addition. */
struct sw_prefix network_subnet(const Swarm__V1__Network *n, size_t i);
/** network_gateway() - the gateway address of subnet number @i. It is reserved, but nothing has it. */
uint32_t network_gateway(const Swarm__V1__Network *n, size_t i);
/** network_subnet6() - the requested IPv6 subnet, or else a unique local one that is derived from
 * the network's ID. Empty if IPv6 is not enabled. */
struct sw_prefix network_subnet6(const Swarm__V1__Network *n);
/** network_gateway6() - like network_gateway(); empty if IPv6 is not enabled. */
struct sw_ip network_gateway6(const Swarm__V1__Network *n);
/** network_addr6() - the IPv6 address that goes with @addr, and its prefix length; empty if IPv6 is
 * not enabled. */
struct sw_prefix network_addr6(const Swarm__V1__Network *n, uint32_t addr);
/** network_addr4() - the address in an IPv4 subnet of @n that @ip is, or that goes with it. Return:
 * 0 if there is none. */
uint32_t network_addr4(const Swarm__V1__Network *n, struct sw_ip ip);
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
