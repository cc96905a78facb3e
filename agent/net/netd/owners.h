/* SPDX-License-Identifier: Apache-2.0
 * owners.h - maintains from a network's table which node owns which address. Control thread only. */
#ifndef SWARM_AGENT_NET_NETD_OWNERS_H
#define SWARM_AGENT_NET_NETD_OWNERS_H

#include "agent/net/netd/packet/table.h"
#include "swarm/v1/network.pb-c.h"

struct netd_owners; /* opaque */

/** netd_owners_new() - a network with the subnet in @settings and no addresses. Return: NULL if out
 * of memory. */
struct netd_owners *netd_owners_new(const Swarm__V1__NetworkTable *settings);
void netd_owners_free(struct netd_owners *o); /* NULL is allowed */

/** netd_owners_change() - apply the endpoints and nodes of @d. An endpoint without a task_id cannot
 * be replaced or removed. Return: 0; -ENOMEM, after which a part of @d may have been applied. */
[[nodiscard]] int netd_owners_change(struct netd_owners *o, const Swarm__V1__NetworkTableDiff *d);
/** netd_owners_share() - Return: a new reference to the current state, which later changes do not
 * affect. */
struct vtep_net *netd_owners_share(const struct netd_owners *o);

#endif
