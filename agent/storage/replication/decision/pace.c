/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/decision/pace.h"

#include "common/base/macro.h"

/* From half of what is left, one doubling reaches it and the next exceeds it. The path is then saturated
 * in two intervals of 14. */
#define HOLD_INTERVALS 12

void pace_update(struct pace *p, uint64_t achieved_kib, bool written)
{
    uint64_t rate = p->rate_kib;
    /* A busy processor or a long round trip makes DRBD miss any rate. That is not yet the path's limit. */
    const bool saturated = achieved_kib < rate * 3 / 4 && achieved_kib <= p->last_kib * 5 / 4;
    /* One interval varies too much to tell what the path has left. The limit may be far above that. */
    const uint64_t left_kib = SW_MAX(achieved_kib, p->last_kib);

    p->last_kib = 0;
    if (written && p->hold > 0) {
        p->hold--;
    } else if (saturated) {
        if (left_kib == 0) /* an interval without progress says little about the path */
            rate /= 8;
        else
            rate = written ? left_kib / 2 : left_kib;
        p->hold = written ? HOLD_INTERVALS : 0;
    } else {
        p->last_kib = achieved_kib;
        rate *= 2;
        p->hold = 0;
    }
    p->rate_kib = (uint32_t)SW_MAX(SW_MIN(rate, (uint64_t)PACE_MAX_KIB), (uint64_t)PACE_MIN_KIB);
}
