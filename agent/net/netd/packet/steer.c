/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/steer.h"

#include <string.h>

#include "agent/net/netd/packet/wire.h"

/* An entry: bit 31 set, 23 bits of time in units of 2^28 ns (0.27 s), 8 bits of queue. */
#define USED       0x80000000u
#define UNIT_BITS  28
#define STAMP_MASK 0x7fffffu
#define IDLE_UNITS 12u /* 3.2 s: the kernel has forgotten the queue, too (TUN_FLOW_EXPIRE) */

#define TCP_SYN 0x02u
#define TCP_ACK 0x10u

static uint64_t mix(uint64_t h, uint64_t word)
{
    h = (h ^ word) * 0x9e3779b97f4a7c15u;
    return h ^ h >> 32;
}

static uint32_t entry_of(const uint8_t *frame, const struct vtep_frame *f)
{
    const uint8_t *ip = frame + f->l3;
    uint64_t h = f->proto, word;

    if (f->proto == 0) { /* nothing but the stations are known */
        memcpy(&word, frame + 4, sizeof(word));
        return (uint32_t)(mix(h, word) % VTEP_STEER_FLOWS);
    }
    for (size_t at = f->v6 ? 8 : 12, end = f->v6 ? 40 : 20; at < end; at += 8) {
        memcpy(&word, ip + at, sizeof(word));
        h = mix(h, word);
    }
    return (uint32_t)(mix(h, vtep_be32(frame + f->l4)) % VTEP_STEER_FLOWS);
}

/* Time wraps, and another thread that looked at the clock later may have been here before: more
 * than half of the range is no age. */
static bool is_idle(uint32_t entry, uint32_t now)
{
    uint32_t age = (now - (entry >> 8)) & STAMP_MASK;

    return entry == 0 || (age > IDLE_UNITS && age <= STAMP_MASK / 2);
}

unsigned vtep_steer(struct vtep_steer *s, const uint8_t *frame, const struct vtep_frame *f,
                    unsigned worker, unsigned queues, int64_t now_ns)
{
    _Atomic uint32_t *entry = &s->flows[entry_of(frame, f)];
    uint32_t now = (uint32_t)(now_ns >> UNIT_BITS) & STAMP_MASK;
    uint32_t old = atomic_load_explicit(entry, memory_order_relaxed);
    uint32_t queue = old & 0xff;

    if (is_idle(old, now)) {
        unsigned flags = f->proto == VTEP_L4_TCP ? frame[f->l4 + 13] & (TCP_SYN | TCP_ACK) : 0;

        /* The peer's kernel sends the SYN-ACK before it records the queue of the SYN. Only the next
         * segment shows which worker the peer chose. */
        if (flags == (TCP_SYN | TCP_ACK))
            return worker;
        if (flags == TCP_SYN)
            queue = atomic_fetch_add_explicit(&s->turn, 1, memory_order_relaxed) % queues;
        else
            queue = worker;
    }
    if (old != (USED | now << 8 | queue))
        atomic_store_explicit(entry, USED | now << 8 | queue, memory_order_relaxed);
    return queue;
}
