/* SPDX-License-Identifier: Apache-2.0
 * network_subnets.h - the subnets in the settings of a NetworkTable. Pure.
 *
 * An overlay has no IPv6 allocator and its table lists no IPv6 addresses. The IPv6 address of a
 * container, a VIP or a node is sw_ip6_embed() of the network's IPv6 subnet and the IPv4 address. */
#ifndef SWARM_PROTO_NETWORK_SUBNETS_H
#define SWARM_PROTO_NETWORK_SUBNETS_H

#include <string.h>

#include "common/base/subnets.h"
#include "swarm/v1/network.pb-c.h"

#define SW_DEFAULT_POOLS_MAX 32 /* of a swarm, including Cluster.default_pool */

/** table_subnet6() - the IPv6 subnet of an overlay; empty if it has none or it is malformed. The
 * ingress network always has one: unless it was created with IPv6, every node derives the same
 * subnet from the network's ID. */
static inline struct sw_prefix table_subnet6(const Swarm__V1__NetworkTable *t)
{
    struct sw_prefix p;

    if (t->subnet6[0] == '\0' && t->ingress)
        return sw_prefix_unique_local(t->id);
    if (!sw_prefix_parse(t->subnet6, &p) || p.ip.len != 16 || !sw_prefix_is_subnet(p))
        return (struct sw_prefix){ 0 };
    return p;
}

/** table_subnets() - all subnets of a network, but not the IPv6 subnet of a local one. */
static inline struct sw_subnets table_subnets(const Swarm__V1__NetworkTable *t)
{
    struct sw_subnets s = { .v6 = table_subnet6(t) };

    sw_subnets_add(&s, t->subnet, t->subnet_len);
    for (size_t i = 0; i < t->n_more_subnets; i++)
        sw_subnets_add(&s, t->more_subnets[i]->addr, t->more_subnets[i]->len);
    return s;
}

/** service_vip6() - the static IPv6 address of @m; empty if it has none. */
static inline struct sw_ip service_vip6(const Swarm__V1__NetworkService *m)
{
    struct sw_ip ip = { 0 };

    if (m->vip != 0 && m->vip6.len == sizeof(ip.b)) {
        ip.len = sizeof(ip.b);
        memcpy(ip.b, m->vip6.data, sizeof(ip.b));
    }
    return ip;
}

#endif
