/* SPDX-License-Identifier: Apache-2.0
 * tx.h - from frames of one worker's TAP queues to sealed runs for UDP_SEGMENT. Pure.
 *
 * Small frames to one peer that wait together share a packet (wire.h: a pack). Packets of equal
 * size to one peer are sealed one behind the other; a run is sent when a shorter packet ends it,
 * another size comes, it is full, or the caller flushes. Order within a peer is kept, so order
 * within a flow is too.
 *
 * No packet exceeds the peer's limit: TCP super-frames are cut into smaller segments, and other
 * frames are sent in fragments. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_TX_H
#define SWARM_AGENT_NET_NETD_PACKET_TX_H

#include <stddef.h>
#include <stdint.h>

#include "agent/net/netd/packet/count.h"
#include "agent/net/netd/packet/table.h"
#include "agent/net/netd/packet/wire.h"

#define VTEP_RUNS     8u  /* peers with a run under construction at one time */
#define VTEP_HEADROOM 64u /* writable bytes before a frame given to vtep_tx_frame() */

struct vtep_run {
    const struct vtep_peer *peer; /* NULL: free */
    uint8_t *buf;                 /* VTEP_BATCH_MAX bytes */
    size_t len;
    size_t size; /* of every packet but the last */
    unsigned n;
    struct { /* gathered behind the run, still in the clear */
        uint32_t vni;
        unsigned n;
        size_t len; /* of the frames */
        uint16_t lens[VTEP_PACK_FRAMES];
    } pack;
};

struct vtep_tx {
    unsigned worker;
    struct vtep_drops *drops;
    /* Send @len bytes to @peer, cut into packets of @size. Borrowed for the call. */
    void (*send)(void *ctx, const struct vtep_peer *peer, const uint8_t *buf, size_t len,
                 size_t size);
    void *ctx;
    bool shed; /* set by the owner: the next TCP super-frame loses its first segment, or, where its
                  ends speak ECN (RFC 3168), is marked; cleared when that is done */
    int64_t now_ns; /* set by the owner: monotonic time, for the rate limit of multicast */
    unsigned next;  /* run to give up when all are taken */
    struct vtep_run runs[VTEP_RUNS];
};

/** vtep_tx_init() - @buf: VTEP_RUNS x VTEP_BATCH_MAX bytes, borrowed; set the hooks afterwards. */
void vtep_tx_init(struct vtep_tx *tx, unsigned worker, uint8_t *buf);

/**
 * vtep_tx_frame() - a container of the network in @slot sent this
 * @t:     stays valid until the next vtep_tx_flush()
 * @frame: @n bytes, overwritten, with VTEP_HEADROOM writable bytes before
 */
void vtep_tx_frame(struct vtep_tx *tx, const struct vtep_table *t, const struct vtep_slot *slot,
                   const struct vtep_vnet *vnet, uint8_t *frame, size_t n);
/** vtep_tx_relay() - send another node's packet on to @node, unchanged. @t: as above. @pkt: copied. */
void vtep_tx_relay(struct vtep_tx *tx, const struct vtep_table *t, uint64_t node,
                   const uint8_t *pkt, size_t n);
/** vtep_tx_flush() - send every run. */
void vtep_tx_flush(struct vtep_tx *tx);

#endif
