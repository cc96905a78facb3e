/* SPDX-License-Identifier: Apache-2.0
 * count.h - counters of the data plane. Each has one writing thread; anybody may read. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_COUNT_H
#define SWARM_AGENT_NET_NETD_PACKET_COUNT_H

#include <stdatomic.h>
#include <stdint.h>

typedef _Atomic uint64_t vtep_counter;

static inline void vtep_count(vtep_counter *c, uint64_t n)
{
    atomic_store_explicit(c, atomic_load_explicit(c, memory_order_relaxed) + n,
                          memory_order_relaxed);
}

/* What became of a packet or frame. */
enum vtep_verdict {
    VTEP_OK = 0,
    VTEP_NO_KEY,
    VTEP_MALFORMED,
    VTEP_UNKNOWN_INDEX,
    VTEP_BAD_TAG,
    VTEP_REPLAYED,
    VTEP_BAD_NETWORK,
    VTEP_BAD_SOURCE,
    VTEP_SEND_FULL,
    VTEP_TAP_FULL,
    VTEP_BAD_FRAME,
    VTEP_TOO_BIG,
    VTEP_UNKNOWN_UNICAST,
    VTEP_MULTICAST, /* on the ingress network, or above the rate limit */
    VTEP_SHED,      /* to slow a TCP sender down */
    VTEP_NOT_RELAYED,
    VTEP_VERDICTS
};

struct vtep_net_count { /* one network, one worker; rx_ by its receiving thread, the rest by the
                           other */
    vtep_counter tx_packets, tx_bytes;
    vtep_counter rx_packets, rx_bytes;
    vtep_counter unknown_unicast, multicast;
    _Atomic int64_t flood_paid_until_ns; /* flood.h; all workers use the element of worker 0 */
};

struct vtep_peer_count { /* one peer, one worker; tx_ by its sending thread, rx_ by the other */
    vtep_counter tx_packets, tx_bytes;
    vtep_counter rx_packets, rx_bytes, rx_bad, rx_epoch;
    vtep_counter rx_beats;
    int64_t path_second;    /* private to the worker: the second of the clock */
    uint32_t path_messages; /* in which it has received this many path messages */
    /* The rest is used only in the element of worker 0. Intervals are in seconds; 0: unknown. */
    _Atomic uint16_t beat_promised, beat_wanted; /* of its last heartbeat; written by any worker */
    uint64_t beat_due; /* the round in which worker 0 sends it the next one; 0: not chosen yet */
};

struct vtep_drops { /* one thread */
    vtep_counter n[VTEP_VERDICTS];
};

#endif
