/* SPDX-License-Identifier: Apache-2.0
 * liveness.c - see liveness.h.
 *
 * The interval grows by a second for every 256 peers, so a node sends about 256 heartbeats a
 * second at most. A peer is thus declared silent after 4 seconds in a small cluster, and after
 * 80 with 5,000 peers. But a peer that is sent data and sends nothing back is probed at once, so
 * its failure is noticed within 5 seconds in a cluster of any size. */
#include "agent/net/netd/liveness.h"

unsigned liveness_interval(unsigned peers)
{
    return 1 + peers / LIVENESS_PEERS_MAX;
}

enum liveness_change liveness_check(struct netd_liveness *p, uint64_t beats, uint64_t packets,
                                    unsigned interval, int64_t now_ms, bool late)
{
    bool first = p->beats == 0 && beats != 0;
    bool heard = beats != p->beats || (beats != 0 && packets != p->packets);

    p->beats = beats;
    p->packets = packets;
    if (heard) {
        bool back = p->silent || p->no_path || first || p->again;

        p->heard_ms = now_ms;
        p->silent = p->no_path = p->again = false;
        return back ? LIVENESS_HEARD : LIVENESS_SAME;
    }
    if (late && p->heard_ms != 0)
        p->heard_ms = now_ms;
    if (p->again && p->no_path && !p->silent) {
        p->again = false;
        return LIVENESS_NO_PATH;
    }
    if (p->heard_ms == 0 || (p->silent && !p->again) ||
        now_ms - p->heard_ms < (int64_t)interval * LIVENESS_MISSED * LIVENESS_TICK_MS)
        return LIVENESS_SAME;
    p->silent = true;
    p->again = false;
    return LIVENESS_SILENT;
}

enum liveness_change liveness_unreachable(struct netd_liveness *p, uint64_t beats, uint64_t packets,
                                          unsigned interval, int64_t now_ms, bool late)
{
    const struct netd_liveness was = *p;

    (void)liveness_check(p, beats, packets, interval, now_ms, late);
    p->no_path = true;
    p->again = false;
    if (p->silent)
        return was.again || !was.silent ? LIVENESS_SILENT : LIVENESS_SAME;
    return was.again || was.silent || !was.no_path ? LIVENESS_NO_PATH : LIVENESS_SAME;
}
