/* SPDX-License-Identifier: Apache-2.0
 * defaults.h - the administrator's settings for the node's bridge and local networks. Does no
 * I/O. */
#ifndef SWARM_AGENT_NET_MODEL_DEFAULTS_H
#define SWARM_AGENT_NET_MODEL_DEFAULTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define NET_POOLS_MAX 16

struct net_pool { /* @count consecutive subnets with prefix length @len */
    uint32_t first, count;
    uint8_t len;
};

/* --link-local-iscsi. NET_ISCSI_AUTO means NET_ISCSI_DROP. */
enum net_iscsi { NET_ISCSI_AUTO, NET_ISCSI_DROP, NET_ISCSI_ALLOW };

struct net_defaults {       /* all zero: nothing is configured */
    struct net_pool bridge; /* tried first for the node's bridge */
    uint32_t bridge_mtu;    /* bytes */
    struct net_pool pools[NET_POOLS_MAX];
    size_t n_pools;
    uint16_t page_port;   /* TCP port of the visualizer on managers; 0: none */
    bool forward_no_drop; /* --ip-forward-no-drop */
    enum net_iscsi iscsi;
};

/** net_defaults_set_bridge() - parse --bip, such as "10.9.0.1/24". Return: 0 or SW_E_INVALID. */
[[nodiscard]] int net_defaults_set_bridge(struct net_defaults *d, const char *text,
                                          struct sw_err *err);
/** net_defaults_add_pool() - parse an address pool, such as "base=10.10.0.0/16,size=24". Return: 0
 * or SW_E_INVALID. */
[[nodiscard]] int net_defaults_add_pool(struct net_defaults *d, const char *text,
                                        struct sw_err *err);
/** net_defaults_pools() - the configured pools, or the built-in ones if there are none or @d is
 * NULL. @out borrows from @d. Return: the number of pools. */
size_t net_defaults_pools(const struct net_defaults *d, const struct net_pool **out);
/** net_pool_at() - the address of the pool's subnet number @i, which is less than p->count. */
uint32_t net_pool_at(const struct net_pool *p, uint32_t i);

/* The pools are searched in several passes, because the host's nearby subnets (host_routes.h) may
 * cover all of them. Each pass avoids those whose prefix has at least this many bits. */
#define NET_NEARBY_PASSES 4
#define NET_NEARBY_NONE   33
extern const uint8_t net_nearby_min_len[NET_NEARBY_PASSES];

#endif
