/* SPDX-License-Identifier: Apache-2.0
 * table.h - what the workers look at: an immutable snapshot of networks, peers and keys. Pure.
 *
 * The control thread builds a table and publishes its pointer; workers read it without locks.
 * Successive tables share everything that has not changed (map.h). Whoever frees a table, a peer or
 * a path first waits until no worker can still see it (worker.h). */
#ifndef SWARM_AGENT_NET_NETD_PACKET_TABLE_H
#define SWARM_AGENT_NET_NETD_PACKET_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/net/netd/packet/count.h"
#include "agent/net/netd/packet/frame.h"
#include "agent/net/netd/packet/garbage.h"
#include "agent/net/netd/packet/map.h"
#include "agent/net/netd/packet/sa.h"
#include "common/base/subnets.h"

#define VTEP_MAC_PREFIX 0x0242u /* MAC = 02:42 and the four bytes of the address */

/* The owner of every address of one network. It may be changed only while it has one reference. */
struct vtep_net {
    struct sw_subnets subnets;
    bool multicast;          /* it carries multicast and broadcast frames */
    bool restore_source;     /* frames that the bridge has routed still have its source MAC */
    unsigned refs;           /* private */
    struct vtep_map owners;  /* address -> node */
    struct vtep_map members; /* node -> node, for every node that takes part, this one included */
    size_t n_members;
};

/** vtep_net_new() - Return: a network with one reference and no addresses; NULL if out of memory. */
struct vtep_net *vtep_net_new(uint32_t subnet, uint32_t prefix_len);
/** vtep_net_unshare() - if *@net has other references, replace the caller's by a copy. Takes
 * constant time. Return: 0 or -ENOMEM. */
[[nodiscard]] int vtep_net_unshare(struct vtep_net **net);
/** vtep_net_add() - add a claim of @node to @addr. Of several claims to one address, the latest
 * counts. Return: 0 or -ENOMEM. */
[[nodiscard]] int vtep_net_add(struct vtep_net *net, uint32_t addr, uint64_t node);
[[nodiscard]] int vtep_net_remove(struct vtep_net *net, uint32_t addr,
                                  uint64_t node); /* Return: 0 or -ENOMEM */
/** vtep_net_set_member() - add @node to the members or remove it. Return: 0 or -ENOMEM. */
[[nodiscard]] int vtep_net_set_member(struct vtep_net *net, uint64_t node, bool member);
struct vtep_net *vtep_net_ref(struct vtep_net *net);
void vtep_net_unref(struct vtep_net *net); /* NULL is legal */
/** vtep_net_owner() - Return: key of the node that owns @addr, 0 when nobody does. */
uint64_t vtep_net_owner(const struct vtep_net *net, uint32_t addr);

/** vtep_mac_addr() - Return: the address a MAC stands for, 0 when it is none of ours. */
uint32_t vtep_mac_addr(const uint8_t mac[6]);

/**
 * vtep_source_ok() - does this frame come from an endpoint of @node?
 * @f: what vtep_frame_parse() found in @frame
 *
 * The source MAC must be that of an address which @node owns. An address in one of the network's
 * subnets must belong to @node too if it is the IPv4 or IPv6 source, the sender of ARP or the target
 * of a neighbor advertisement. Other addresses are accepted, because ingress keeps the client's
 * address and containers may route.
 */
bool vtep_source_ok(const struct vtep_net *net, uint64_t node, const uint8_t *frame, size_t n,
                    const struct vtep_frame *f);

struct vtep_peer { /* as the senders see it */
    uint64_t node;
    struct vtep_peer_count *count; /* an array, one per own worker */
    struct vtep_tx_sa *tx;         /* an array, one per own worker; NULL: no key in common */
    const struct vtep_echo *echo;  /* of the same keys; may be NULL */
    uint8_t addr[28];              /* struct sockaddr_in or _in6 */
    uint32_t addr_len;
    uint16_t limit;      /* bytes of the largest packet that its path carries; 0: unknown */
    bool from_data_port; /* send from the receiving socket, because NAT or a firewall is between */
    uint64_t relay;      /* the node that packets go through instead of @addr; 0: none */
};

struct vtep_slot {        /* a network of this node */
    struct vtep_net *net; /* NULL: the slot is free */
    uint32_t vni, mtu;
    struct vtep_net_count *count; /* an array, one per own worker */
    const int *taps;              /* descriptors, one per own worker */
};

struct vtep_table {
    struct netd_garbage garbage; /* of the owner */
    uint64_t self;
    size_t n_slots;
    struct vtep_slot *slots;
    struct vtep_map peers; /* node -> address of a struct vtep_peer */
    struct vtep_map rx;    /* index -> address of a struct vtep_rx_sa; several may share an index */
};

/** vtep_table_new() - everything empty. Return: NULL when memory is gone. */
struct vtep_table *vtep_table_new(size_t n_slots);
void vtep_table_free(struct vtep_table *t); /* drops its references; NULL is legal */
const struct vtep_peer *vtep_table_peer(const struct vtep_table *t, uint64_t node);
/** vtep_table_direct_peer() - like vtep_table_peer(), but NULL unless the peer has a key and is not
 * relayed. A packet passes through one relay at most. */
static inline const struct vtep_peer *vtep_table_direct_peer(const struct vtep_table *t,
                                                             uint64_t node)
{
    const struct vtep_peer *peer = vtep_table_peer(t, node);

    return peer != NULL && peer->tx != NULL && peer->relay == 0 ? peer : NULL;
}

/** vtep_table_rx() - iterate over the paths with this index: size_t it = 0; until NULL. */
struct vtep_rx_sa *vtep_table_rx(const struct vtep_table *t, uint32_t index, size_t *it);
/** vtep_table_vni() - Return: slot of the network, or -1. */
int vtep_table_vni(const struct vtep_table *t, uint32_t vni);

#endif
