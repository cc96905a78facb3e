/* SPDX-License-Identifier: Apache-2.0
 * liveness.h - is a peer there? Pure.
 *
 * Every netd sends each peer a beat a second, or more rarely when there are many. Silent is only
 * who was heard before: an older netd sends none, and what a firewall holds up was never there. */
#ifndef SWARM_AGENT_NETD_LIVENESS_H
#define SWARM_AGENT_NETD_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

#define PULSE_TICK_MS   1000
#define PULSE_MISSED    4   /* beats in a row */
#define PULSE_PEERS_MAX 256 /* that get a beat in one tick */

struct netd_pulse {
    uint64_t beats, packets; /* as last seen */
    int64_t heard_ms;        /* 0: never, or judged anew */
    bool silent;
    bool again; /* tell how it is, though nothing changed */
};

enum pulse_news { PULSE_SAME, PULSE_HEARD, PULSE_SILENT };

/** pulse_turns() - of ticks between two beats to one of @peers. */
unsigned pulse_turns(unsigned peers);

/**
 * pulse_look() - once a tick
 * @beats, @packets: from the peer, ever
 * @late: this process itself stood still: whatever was sent meanwhile counts for nothing
 */
enum pulse_news pulse_look(struct netd_pulse *p, uint64_t beats, uint64_t packets, unsigned turns,
                           int64_t now_ms, bool late);

#endif
