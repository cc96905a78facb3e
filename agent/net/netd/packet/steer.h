/* SPDX-License-Identifier: Apache-2.0
 * steer.h - which of a TAP's queues a flow's frames are written to. Pure but for its memory.
 *
 * The kernel sends a flow's replies through the queue that its frames were written to, so this
 * choice selects the worker for the opposite direction. Normally that is the worker that received
 * the frame: one thread then handles both directions and wakes no other. Only the node that accepts
 * a TCP connection chooses round-robin, because a hash often puts several connections on one worker
 * while another is idle. The other node follows, since worker i sends to worker i.
 *
 * A flow keeps its queue until it has been idle for a while, so that its frames are not reordered.
 * Thread-safe; flows that share an entry share a queue. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_STEER_H
#define SWARM_AGENT_NET_NETD_PACKET_STEER_H

#include <stdatomic.h>

#include "agent/net/netd/packet/frame.h"

#define VTEP_STEER_FLOWS 4096u

struct vtep_steer { /* begins as zeros */
    _Atomic uint32_t turn;
    _Atomic uint32_t flows[VTEP_STEER_FLOWS]; /* when last seen, queue */
};

/**
 * vtep_steer() - choose the queue for a received frame
 * @worker: that received it, below @queues
 * @queues: always the same number, at most 256
 * @now_ns: monotonic
 *
 * Return: 0 to @queues - 1.
 */
unsigned vtep_steer(struct vtep_steer *s, const uint8_t *frame, const struct vtep_frame *f,
                    unsigned worker, unsigned queues, int64_t now_ns);

#endif
