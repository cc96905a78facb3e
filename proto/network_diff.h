/* SPDX-License-Identifier: Apache-2.0
 * network_diff.h - presents a whole message of network.proto as a complete copy in one piece. The
 * result borrows everything from the argument. */
#ifndef SWARM_PROTO_NETWORK_DIFF_H
#define SWARM_PROTO_NETWORK_DIFF_H

#include <stdbool.h>
#include <stdint.h>

#include "swarm/v1/network.pb-c.h"

static inline Swarm__V1__NetworkTableDiff table_as_diff(const Swarm__V1__NetworkTable *t)
{
    Swarm__V1__NetworkTableDiff d = SWARM__V1__NETWORK_TABLE_DIFF__INIT;

    d.key = t->key;
    d.version = t->version;
    d.complete = true;
    d.settings = (Swarm__V1__NetworkTable *)(uintptr_t)t;
    d.n_endpoints = t->n_endpoints;
    d.endpoints = t->endpoints;
    d.n_services = t->n_services;
    d.services = t->services;
    d.n_nodes = t->n_nodes;
    d.nodes = t->nodes;
    return d;
}

static inline Swarm__V1__DataPlaneKeysDiff keys_as_diff(const Swarm__V1__DataPlaneKeys *k)
{
    Swarm__V1__DataPlaneKeysDiff d = SWARM__V1__DATA_PLANE_KEYS_DIFF__INIT;

    d.version = k->version;
    d.complete = true;
    d.settings = (Swarm__V1__DataPlaneKeys *)(uintptr_t)k;
    d.n_peers = k->n_peers;
    d.peers = k->peers;
    return d;
}

#endif
