/* SPDX-License-Identifier: Apache-2.0
 * proxies.h - follows the serving tasks of the proxy's service in the ingress table. Pure. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_PROXIES_H
#define SWARM_AGENT_HTTPS_HEALTH_PROXIES_H

#include "common/base/ip.h"
#include "common/base/map.h"
#include "swarm/v1/network.pb-c.h"

#define HEALTH_PROXIES_MAX 8

struct health_proxies { /* zero, with @service and @node set, is empty */
    uint64_t service;
    uint64_t node;            /* this one */
    struct sw_prefix subnet6; /* the other members are private */
    struct sw_map by_task;
    struct sw_map silent; /* a set of nodes */
};

struct health_proxy_list {
    size_t n;
    size_t n_remote; /* the first ones, which are on other nodes that answer */
    struct health_proxy {
        struct sw_ip ip4;
        struct sw_ip ip6; /* its node may lack IPv6 */
    } v[HEALTH_PROXIES_MAX];
};

void health_proxies_fini(struct health_proxies *p); /* leaves it zeroed */
/** health_proxies_on_table() - apply a difference of the ingress table, or a complete copy in one
 * piece. @diff is borrowed.
 * Return: true if the list may have changed. */
bool health_proxies_on_table(struct health_proxies *p, const Swarm__V1__NetworkTableDiff *diff);
/** health_proxies_on_silent() - record whether the data plane of @node has stopped answering.
 * Return: true if @node has a proxy, so that the list may have changed. */
bool health_proxies_on_silent(struct health_proxies *p, uint64_t node, bool silent);
/** health_proxies_list() - the proxies of other nodes, this node's own, and then those of silent
 * nodes; only the first HEALTH_PROXIES_MAX. Within each group the order is stable, and differs from
 * node to node. */
struct health_proxy_list health_proxies_list(const struct health_proxies *p);

#endif
