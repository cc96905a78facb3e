/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/beat.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/map.h"

bool vtep_beat_is_due(const struct vtep_peer *peer, uint64_t round, unsigned wanted,
                      uint8_t plain[VTEP_BEAT_BYTES])
{
    struct vtep_peer_count *count = &peer->count[0];
    unsigned theirs = atomic_load_explicit(&count->beat_wanted, memory_order_relaxed);
    unsigned interval = SW_MIN(SW_MAX(wanted, theirs), VTEP_BEAT_INTERVAL_MAX);
    /* Each peer has its own phase, so that every round has about the same number of them. */
    uint64_t wait = (sw_hash_u64(peer->node) - round) % interval;

    if (count->beat_due == 0)
        count->beat_due = round + wait;
    if (round < count->beat_due)
        return false;
    count->beat_due = round + (wait != 0 ? wait : interval);
    memset(plain, 0, VTEP_BEAT_BYTES);
    vtep_put_be16(plain, (uint16_t)interval);
    vtep_put_be16(plain + 2, (uint16_t)SW_MIN(wanted, VTEP_BEAT_INTERVAL_MAX));
    if (peer->echo != NULL)
        vtep_echo_write(peer->echo, plain + VTEP_BEAT_ECHO_AT);
    return true;
}

void vtep_beat_received(struct vtep_peer_count *count, unsigned worker,
                        const uint8_t plain[VTEP_BEAT_BYTES])
{
    uint16_t promised = (uint16_t)SW_MIN(vtep_be16(plain), VTEP_BEAT_INTERVAL_MAX);

    atomic_store_explicit(&count[0].beat_promised, promised, memory_order_relaxed);
    atomic_store_explicit(&count[0].beat_wanted, vtep_be16(plain + 2), memory_order_relaxed);
    vtep_count(&count[worker].rx_beats, 1);
}
