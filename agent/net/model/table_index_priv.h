/* SPDX-License-Identifier: Apache-2.0
 * table_index_priv.h - shared by table_index.c, which changes an index, and table_view.c, which
 * makes sorted tables from it. */
#ifndef SWARM_AGENT_NET_MODEL_TABLE_INDEX_PRIV_H
#define SWARM_AGENT_NET_MODEL_TABLE_INDEX_PRIV_H

#include "agent/net/model/table_index.h"
#include "common/base/buf.h"
#include "common/base/list.h"

struct index_addr {
    uint32_t addr;
    struct sw_list endpoints; /* index_endpoint.of_addr */
    struct sw_list nodes;     /* index_node.of_addr */
};

/* A node or a service exists while the table lists it or an endpoint refers to it. */
struct index_node {
    uint64_t key;
    bool listed;
    bool silent;
    bool down;
    bool ip6;              /* its tasks on the ingress network have IPv6 addresses */
    struct sw_ip dst;      /* its underlay address; len 0: unknown */
    struct index_addr *at; /* its own address on the network; NULL: none */
    struct sw_list of_addr;
    struct sw_list endpoints; /* index_endpoint.of_node */
};

struct index_service {
    uint64_t key;
    bool listed;
    bool was_balanced; /* it has or had a VIP or a published port */
    bool prefer_local;
    bool replacing;
    uint32_t vip;
    struct sw_ip vip6;
    struct table_port *ports; /* by protocol, then published */
    size_t n_ports;
    struct sw_list endpoints; /* index_endpoint.of_service */
};

struct index_endpoint {
    struct index_addr *at;
    struct index_node *node;
    struct index_service *service;
    struct sw_list of_addr, of_node, of_service;
    uint32_t stop_s;
    bool serving, fallback, listens;
    char task_id[];
};

/* The services that have one VIP, or one published port on any address. There is usually just one. */
struct index_claim {
    uint64_t *services;
    size_t n;
};

struct table_index {
    Swarm__V1__NetworkTable *settings;
    uint64_t node_key;
    const struct sw_map *silent;
    struct sw_map addrs, nodes, services, endpoints;
    struct sw_map claims; /* claim_of_vip() or claim_of_port() -> struct index_claim */
};

/* What a view is to list. Both are arrays of uint64_t, in any order and with duplicates. */
struct index_selection {
    struct sw_buf addrs;
    struct sw_buf services;
};

static inline uint64_t claim_of_vip(uint32_t vip)
{
    return vip;
}

static inline uint64_t claim_of_port(uint8_t proto, uint16_t port)
{
    return (uint64_t)proto << 32 | port;
}

static inline bool index_service_is_balanced(const struct index_service *s)
{
    return s->vip != 0 || s->n_ports > 0;
}

static inline void index_select(struct sw_buf *keys, uint64_t key)
{
    sw_buf_add(keys, &key, sizeof(key));
}

void index_selection_fini(struct index_selection *s);
/** index_view() - the table of the entries in @s, which is sorted in place. */
struct table *index_view(const struct table_index *x, struct index_selection *s);

#endif
