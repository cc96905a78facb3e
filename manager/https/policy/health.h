/* SPDX-License-Identifier: Apache-2.0
 * health.h - the managers' side of the nodes' health checks: their orders, and what users are told.
 * Pure. agent/https/health is the other side. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_HEALTH_H
#define SWARM_MANAGER_HTTPS_POLICY_HEALTH_H

#include "manager/view/https/health.h"
#include "swarm/v1/https_health.pb-c.h"

/** https_shutdown_delay_ns() - the setting, or its default. */
int64_t https_shutdown_delay_ns(const Swarm__V1__HttpsSettings *s);

/** https_health_order() - the order for @node, to release with pb_free(). Return: NULL if HTTPS is
 * disabled. */
Swarm__V1__HttpsHealthOrder *https_health_order(const struct view *v, uint64_t node);

enum https_health_scope { HTTPS_HEALTH_NO_NODE, HTTPS_HEALTH_THAT_NODE, HTTPS_HEALTH_ALL_NODES };

/** https_health_scope() - whose orders @c, which @v already has, may have changed. */
enum https_health_scope https_health_scope(const struct view *v, const struct view_change *c);

struct https_ports {
    const char *state; /* "serving", "draining", "unused", "failing" or "unknown" */
    const char *error; /* why it is one of the last two; borrowed from the node, and untrusted */
    bool pending;      /* its first result is about to arrive */
};

/** https_ports_of() - the state of the ports of @n, while HTTPS is enabled. @has_proxy: some proxy of the
 * cluster serves. The managers know that seconds before the nodes report it. */
struct https_ports https_ports_of(const Swarm__V1__Node *n, bool has_proxy);

#define HTTPS_ADDRESS_MISSING "no ready node has an address of \"https enable --host-ip\""

/** https_address_is_missing() - true if all nodes that are not down report that they have none of the addresses on
 * which the ports are published. A floating address has a problem of its own, so it is never missing. */
bool https_address_is_missing(const struct view *v);

/** https_health_problem() - why no route works. Release it with sw_free(). Return: NULL if a proxy
 * runs, and some node serves or none is known to fail, and no address is missing. It reads all nodes. */
char *https_health_problem(const struct view *v);

#endif
