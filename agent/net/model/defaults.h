/* SPDX-License-Identifier: Apache-2.0
 * defaults.h - what an administrator has said of the node's own networks. Pure. */
#ifndef SWARM_AGENT_NET_MODEL_DEFAULTS_H
#define SWARM_AGENT_NET_MODEL_DEFAULTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define NET_POOLS_MAX 16

struct net_pool { /* subnets of one size, side by side */
    uint32_t first, count;
    uint8_t len;
};

struct net_defaults {       /* {0}: nothing was said */
    struct net_pool bridge; /* tried first for the node's bridge */
    uint32_t bridge_mtu;    /* bytes */
    struct net_pool pools[NET_POOLS_MAX];
    size_t n_pools;
    uint16_t page_port;   /* TCP, where a manager serves the page; 0: nowhere */
    bool forward_no_drop; /* --ip-forward-no-drop */
};

/** net_defaults_set_bridge() - "10.9.0.1/24". Return: 0; SW_E_INVALID. */
int net_defaults_set_bridge(struct net_defaults *d, const char *text, struct sw_err *err);
/** net_defaults_add_pool() - "base=10.10.0.0/16,size=24". Return: 0; SW_E_INVALID. */
int net_defaults_add_pool(struct net_defaults *d, const char *text, struct sw_err *err);
/** net_defaults_pools() - those of @d, or the usual ones. @d: may be NULL. @out: borrowed from it.
 * Return: how many. */
size_t net_defaults_pools(const struct net_defaults *d, const struct net_pool **out);
/** net_pool_at() - the subnet with the number @i, below @p->count. */
uint32_t net_pool_at(const struct net_pool *p, uint32_t i);

#endif
