/* SPDX-License-Identifier: Apache-2.0
 * rx.h - from datagrams of one worker's socket to frames for its TAP queues. Pure.
 *
 * In this order: shape, index, replay window, tag, replay mark, VXLAN header, network, owner of the
 * inner source. Whatever fails is dropped and counted; nothing is ever answered. A frame whose source
 * is not in the table is first held for a short time (hold.h). */
#ifndef SWARM_AGENT_NET_NETD_PACKET_RX_H
#define SWARM_AGENT_NET_NETD_PACKET_RX_H

#include <stddef.h>
#include <stdint.h>

#include "agent/net/netd/packet/count.h"
#include "agent/net/netd/packet/fragment.h"
#include "agent/net/netd/packet/hold.h"
#include "agent/net/netd/packet/merge.h"
#include "agent/net/netd/packet/table.h"

#define VTEP_PATH_MESSAGES 300u /* accepted from one peer in a second; probing needs fewer */

struct vtep_rx {
    unsigned worker;
    struct vtep_drops *drops;
    int64_t now_ns; /* set by the owner: monotonic time */
    struct vtep_merge merge;
    uint8_t pack[VTEP_PACK_MAX]; /* one opened pack */
    struct vtep_hold hold;
    /* The rest is set by the owner. Packets that would need a member that is NULL are dropped. */
    struct vtep_fragments *fragments; /* borrowed */
    /* A path message from @node. Its @n bytes of plaintext are borrowed for the call. */
    void (*on_path)(void *ctx, uint64_t node, const uint8_t *plain, size_t n);
    /* A peer wants @pkt, borrowed for the call, to be sent on to @node. */
    void (*on_relay)(void *ctx, uint64_t node, const uint8_t *pkt, size_t n);
    void *ctx;
};

/**
 * vtep_rx_datagram() - @n bytes that UDP_GRO delivered as one, packets of @size and a shorter last
 * @size: 0 or @n for a single packet
 */
void vtep_rx_datagram(struct vtep_rx *rx, const struct vtep_table *t, const uint8_t *p, size_t n,
                      size_t size);

/** vtep_rx_release() - deliver the held frames whose source is in @t, and drop those whose time is
 * over. Call it before vtep_rx_datagram() with a new table, so that a flow keeps its order. */
void vtep_rx_release(struct vtep_rx *rx, const struct vtep_table *t);

#endif
