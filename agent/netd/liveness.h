/* SPDX-License-Identifier: Apache-2.0
 * liveness.h - is a peer there? Pure.
 *
 * Every netd sends each peer a beat a second, or more rarely when there are many. Silent is only
 * who was heard before: an older netd sends none, and what a firewall holds up was never there. */
#ifndef SWARM_AGENT_NETD_LIVENESS_H
#define SWARM_AGENT_NETD_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

#define LIVENESS_TICK_MS   1000
#define LIVENESS_MISSED    4   /* beats in a row */
#define LIVENESS_PEERS_MAX 256 /* that get a beat in one tick */

struct netd_liveness {
    uint64_t beats, packets; /* as last seen */
    int64_t heard_ms;        /* 0: never, or judged anew */
    bool silent;
    bool again; /* tell how it is, though nothing changed */
};

enum liveness_news { LIVENESS_SAME, LIVENESS_HEARD, LIVENESS_SILENT };

/** liveness_changes() - of ticks between two beats to one of @peers. */
unsigned liveness_changes(unsigned peers);

/**
 * liveness_look() - once a tick
 * @beats, @packets: from the peer, ever
 * @late: this process itself stood still: whatever was sent meanwhile counts for nothing
 */
enum liveness_news liveness_look(struct netd_liveness *p, uint64_t beats, uint64_t packets,
                                 unsigned turns, int64_t now_ms, bool late);

#endif
