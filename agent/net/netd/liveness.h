/* SPDX-License-Identifier: Apache-2.0
 * liveness.h - detects unreachable peers by their missing heartbeats. Does no I/O.
 *
 * swarm-netd sends each peer one heartbeat per second, or fewer if there are many peers. A peer is
 * declared silent only if a heartbeat was received from it before. A peer behind
 * a firewall that blocks them was never reachable. */
#ifndef SWARM_AGENT_NET_NETD_LIVENESS_H
#define SWARM_AGENT_NET_NETD_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

#define LIVENESS_TICK_MS   1000
#define LIVENESS_MISSED    4   /* consecutive missed heartbeats that make a peer silent */
#define LIVENESS_PEERS_MAX 256 /* heartbeats sent per tick */

struct netd_liveness {
    uint64_t beats, packets; /* the peer's counters at the last check */
    int64_t heard_ms;        /* when it was last heard from; 0: never */
    bool silent;
    bool no_path; /* probes have failed, and it has not been heard since they ended */
    bool again;   /* report the state at the next check even if unchanged */
};

enum liveness_change { LIVENESS_SAME, LIVENESS_HEARD, LIVENESS_SILENT, LIVENESS_NO_PATH };

/** liveness_interval() - the number of ticks between two heartbeats to the same peer, if there are
 * @peers peers. */
unsigned liveness_interval(unsigned peers);

/**
 * liveness_check() - update a peer's state; call once per tick
 * @beats:    total heartbeats received from the peer
 * @packets:  total data packets received from it, which also show that it is alive
 * @interval: what the peer has promised (packet/beat.h), or else from liveness_interval()
 * @late:     this process was itself stalled, so the peer's timeout starts again
 *
 * Return: the new state if it has to be reported, otherwise LIVENESS_SAME.
 */
enum liveness_change liveness_check(struct netd_liveness *p, uint64_t beats, uint64_t packets,
                                    unsigned interval, int64_t now_ms, bool late);
/** liveness_unreachable() - call it instead of liveness_check() while probes find no path to the
 * peer. The peer is then in the state LIVENESS_NO_PATH, unless its heartbeats have stopped too.
 * Arguments and return: as liveness_check(). */
enum liveness_change liveness_unreachable(struct netd_liveness *p, uint64_t beats, uint64_t packets,
                                          unsigned interval, int64_t now_ms, bool late);

#endif
