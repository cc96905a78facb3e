/* SPDX-License-Identifier: Apache-2.0
 * table.h - the settings of one network and sorted lists of its entries.
 *
 * The lists come from an index (table_index.h) and hold only the entries that were asked for.
 * Kernel entries and nftables commands are derived by comparing two tables. Does no I/O. */
#ifndef SWARM_AGENT_NET_MODEL_TABLE_H
#define SWARM_AGENT_NET_MODEL_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/net/model/local_options.h"
#include "agent/net/netlink/link.h"
#include "common/base/alloc.h"
#include "common/base/err.h"
#include "proto/network_diff.h"
#include "swarm/v1/network.pb-c.h"

/* The next three begin with @addr, so that sw_compare_u32() finds them. */

/* An address that is reached through another node. */
struct table_remote {
    uint32_t addr;
    struct sw_ip dst; /* that node's underlay address */
};

/* An address of an endpoint or a node, on this node or another one. */
struct table_owner {
    uint32_t addr;
    bool down; /* the managers have declared @node down */
    uint64_t node;
};

/* An address to which this node's bridge delivers frames itself: a VIP or an endpoint here. */
struct table_resident {
    uint32_t addr;
    bool vip;
    struct sw_ip vip6; /* as in struct table_service */
};

#define TABLE_IP4 1u
#define TABLE_IP6 2u

struct table_port {
    uint8_t proto; /* IPPROTO_* */
    uint16_t published;
    uint16_t target;
    uint8_t families;      /* TABLE_IP4, TABLE_IP6 or both */
    bool follows_firewall; /* closed to other machines if this node has a firewall */
    struct sw_ip host;     /* the only address that it is published on; len 0: all */
};

struct table_service {
    uint64_t key;
    bool removed; /* only its VIP is left, for the connections to its remaining endpoints */
    uint32_t
        wait_s; /* for so long new connections wait, because it is being replaced and has no backend; or 0 */
    uint32_t vip;             /* 0: none */
    struct sw_ip vip6;        /* a static address besides table_ip6() of @vip; or empty */
    const uint32_t *backends; /* the endpoints that get new connections, ascending */
    size_t n_backends;
    const uint32_t *backends6; /* ingress only: likewise among the nodes that have IPv6 */
    size_t n_backends6;
    const struct table_port *ports; /* ingress only; by protocol, then published */
    size_t n_ports;
};

/* The additional settings of a local network. */
struct table_local {
    char name[256];          /* possibly truncated; used for ordering and in messages */
    char link[IFNAMSIZ];     /* "": a macvlan or ipvlan network without a parent */
    char alt_name[IFNAMSIZ]; /* alternative name of @link; "": none */
    bool macvlan;            /* macvlan or ipvlan: there is no bridge, and @link is the parent */
    bool ipvlan;             /* ipvlan: containers share the parent's MAC */
    uint32_t macvlan_mode;   /* MACVLAN_MODE_*, IPVLAN_MODE_* */
    bool isolated;           /* enable_icc=false: containers cannot reach each other */
    bool no_masquerade;      /* outbound traffic keeps the containers' addresses */
    uint32_t host_addr;      /* default host address of published ports; 0: all */
    struct sw_ip host_ip6;   /* likewise, if it is an IPv6 address */
    bool no_ip4;             /* containers get only an IPv6 address */
    uint32_t first, last;    /* the range of container addresses */
    struct sw_prefix range6; /* likewise for IPv6 */
    struct sw_ip gateway6;
    struct sw_ip *reserved; /* auxiliary addresses, which are never allocated */
    size_t n_reserved;
    struct local_options options;
};

#define TABLE_MORE_MAX 15

struct table_subnet {
    uint32_t base;
    uint8_t len;
};

struct table {
    uint64_t key;
    uint64_t version;
    uint32_t subnet;
    uint8_t subnet_len;
    struct table_subnet more[TABLE_MORE_MAX]; /* further subnets; only ever appended */
    size_t n_more;
    struct sw_prefix subnet6; /* ip.len 0: none */
    uint32_t gateway;
    uint32_t vni;
    bool encrypted;
    bool internal;
    bool ingress;
    uint32_t mtu;      /* of the containers' interfaces as the managers want it, 0: derive */
    uint32_t own_addr; /* of this node on it, 0: none */
    struct table_remote *remotes; /* ascending by address */
    size_t n_remotes;
    struct table_resident *residents; /* ascending by address; none on the ingress network */
    size_t n_residents;
    struct table_service *services; /* ascending by key */
    size_t n_services;
    uint32_t *nodes; /* addresses of all nodes on it, this one too, ascending */
    size_t n_nodes;
    uint32_t *addrs; /* endpoints that a VIP or a published port may have led to, ascending */
    size_t n_addrs;
    uint32_t *silent; /* endpoints excluded because their node is unreachable, ascending */
    size_t n_silent;
    struct table_owner *owners; /* ascending by address; filled in together with @remotes */
    size_t n_owners;
    struct table_local *local; /* NULL for an overlay network */
    uint32_t *backend_pool;    /* what services point into */
    struct table_port *port_pool;
};

/** table_check_diff() - check the @settings of a network, and the entries of @d against them.
 * Return: 0; SW_E_INVALID for an invalid subnet, VNI or MTU, an address outside of the subnets, or
 * an endpoint without a task_id. */
[[nodiscard]] int table_check_diff(const Swarm__V1__NetworkTable *settings,
                                   const Swarm__V1__NetworkTableDiff *d, struct sw_err *err);
/** table_new() - a table with the settings of @t and empty lists. Release @out with table_free().
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int table_new(struct table **out, const Swarm__V1__NetworkTable *t,
                            struct sw_err *err);
/** table_drop_lists() - free the lists and keep the settings. */
void table_drop_lists(struct table *t);
void table_free(struct table *t);
SW_DEFINE_CLEANUP(table_free, struct table *);

/** table_local_fill() - set @out->local and @out->subnet6 from the settings of a local network.
 * table_free() releases them. */
void table_local_fill(struct table *out, const Swarm__V1__NetworkTable *t);
void table_local_free(struct table_local *l);
/** table_local_is_assignable() - whether @addr is a host address of the subnet and is neither the
 * gateway nor reserved. Does not check whether a container uses it. */
bool table_local_is_assignable(const struct table *t, uint32_t addr);
bool table_local_is_assignable6(const struct table *t, struct sw_ip ip); /* likewise for IPv6 */
/** table_local_range6_at() - the address at offset @n in the IPv6 range; empty beyond its end. */
struct sw_ip table_local_range6_at(const struct table *t, uint32_t n);
/** table_local_ip6() - table_ip6() for a local network. */
struct sw_ip table_local_ip6(const struct table *t, uint32_t addr);
/** table_local_pick() - the lowest assignable address that is not among the @n in @used, which is
 * sorted in place. Return: 0 if there is none. */
uint32_t table_local_pick(const struct table *t, uint32_t *used, size_t n);

/** table_subnet_of() - the subnet of @t that contains @addr; its first one if none does. */
struct table_subnet table_subnet_of(const struct table *t, uint32_t addr);
/** table_subnet_at() - each subnet of @t, for an @i of 0 .. t->n_more. */
struct sw_prefix table_subnet_at(const struct table *t, size_t i);

/** table_ip6() - the IPv6 address of the container, VIP or node with the IPv4 address @addr. Its
 * len is 0 if the network has no IPv6 subnet or @addr is 0. */
struct sw_ip table_ip6(const struct table *t, uint32_t addr);

/** table_owner_find() - Return: the entry of @t->owners for @addr, or NULL. */
const struct table_owner *table_owner_find(const struct table *t, uint32_t addr);
/** table_addr_of() - the IPv4 address that @ip is or is derived from. Return: 0 if there is none. */
uint32_t table_addr_of(const struct table *t, struct sw_ip ip);

/** table_resident_find() - Return: the resident of @t with @addr; NULL if it is not listed. */
const struct table_resident *table_resident_find(const struct table *t, uint32_t addr);
uint32_t table_mask(uint8_t prefix_len);

#endif
