/* SPDX-License-Identifier: Apache-2.0
 * servers.h - derives the servers and destinations of each target from the ingress table. Pure.
 *
 * Changes are collected, and proxy_servers_refresh() visits the services that they affect. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_SERVERS_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_SERVERS_H

#include "agent/https/proxy/model/items.h"
#include "swarm/v1/network.pb-c.h"

struct proxy_servers { /* starts zeroed */
    int64_t wall_s;    /* the owner sets it before a refresh that follows a change of the table */
    /* private */
    struct sw_map endpoints; /* by task ID */
    struct sw_map services;
    struct sw_map stale;        /* the services that must be refreshed */
    struct sw_map silent, down; /* sets of nodes */
};

/** proxy_servers_on_table() - apply a difference or a copy in one piece. @diff is borrowed. */
void proxy_servers_on_table(struct proxy_servers *s, const Swarm__V1__NetworkTableDiff *diff);
void proxy_servers_on_silent(struct proxy_servers *s, uint64_t node, bool silent);
/** proxy_servers_on_target() - the item of the kind PROXY_BACKEND with the key @target came or went. */
void proxy_servers_on_target(struct proxy_servers *s, const char *target, bool exists);
void proxy_servers_refresh(struct proxy_servers *s, struct proxy_items *items);
/** proxy_servers_addresses() - the addresses of up to @max tasks of @service that get requests.
 * Return: their number. */
size_t proxy_servers_addresses(const struct proxy_servers *s, uint64_t service, uint32_t *out,
                               size_t max);
/** proxy_servers_fini() - all targets must be gone. */
void proxy_servers_fini(struct proxy_servers *s, struct proxy_items *items);

#endif
