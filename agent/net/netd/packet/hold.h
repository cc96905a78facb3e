/* SPDX-License-Identifier: Apache-2.0
 * hold.h - authenticated frames that wait for the table entry of their source. Does no I/O.
 *
 * The managers announce a new container to all nodes at once, so its first frame can reach a node
 * before the announcement does. Such a frame is kept for a short time and checked again against
 * each new table. One node can fill only a quarter of the queue. A queue belongs to one worker, and
 * a zeroed struct is an empty queue. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_HOLD_H
#define SWARM_AGENT_NET_NETD_PACKET_HOLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/time.h"

#define VTEP_HOLD_NS     (2 * SW_NS_PER_S)
#define VTEP_HOLD_FRAMES 512u
#define VTEP_HOLD_BYTES  (512u * 1024u)
#define VTEP_HOLD_SHARES 4u

struct vtep_held {
    uint64_t node; /* the sender */
    int64_t until_ns;
    uint32_t vni;
    uint32_t len;
    bool partial; /* the frame's checksum is not computed */
};

struct vtep_hold {
    size_t n;
    size_t len;
    struct vtep_held held[VTEP_HOLD_FRAMES]; /* the oldest first */
    uint8_t frames[VTEP_HOLD_BYTES];         /* in the same order, without gaps */
};

/** vtep_hold_add() - append a copy of @frame, which has @held->len bytes. Return: false if the
 * queue or the sender's share of it is full. */
bool vtep_hold_add(struct vtep_hold *h, const struct vtep_held *held, const uint8_t *frame);

/** vtep_hold_filter() - call @keep for each frame, the oldest first, and remove those for which it
 * returns false. Its arguments are borrowed for the call. */
void vtep_hold_filter(struct vtep_hold *h,
                      bool (*keep)(void *arg, const struct vtep_held *held, const uint8_t *frame),
                      void *arg);

/** vtep_hold_has_expired() - whether the time of the oldest frame is over at @now_ns. */
bool vtep_hold_has_expired(const struct vtep_hold *h, int64_t now_ns);

#endif
