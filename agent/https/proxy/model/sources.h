/* SPDX-License-Identifier: Apache-2.0
 * sources.h - derives the items of the kind PROXY_CLUSTER from the ingress table. Pure.
 *
 * They are the source addresses of containers as the proxy sees them. Those of its own node are
 * masqueraded to the ingress network, and those of another node to that node's address. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_SOURCES_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_SOURCES_H

#include "agent/https/proxy/model/items.h"
#include "swarm/v1/network.pb-c.h"

struct proxy_sources { /* starts zeroed; the members are private */
    struct proxy_group subnets;
    struct sw_map nodes; /* struct proxy_group, by the node's key */
};

/** proxy_sources_on_table() - apply a difference or a copy in one piece. @diff is borrowed. */
void proxy_sources_on_table(struct proxy_sources *s, struct proxy_items *items,
                            const Swarm__V1__NetworkTableDiff *diff);
/** proxy_sources_fini() - also releases the items that @s has put into @items, so call it before
 * proxy_items_fini(). */
void proxy_sources_fini(struct proxy_sources *s, struct proxy_items *items);

#endif
