/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/hold.h"

#include <string.h>

static bool share_has_room(const struct vtep_hold *h, const struct vtep_held *new)
{
    size_t bytes = new->len;
    size_t frames = 1;

    for (size_t i = 0; i < h->n; i++) {
        if (h->held[i].node != new->node)
            continue;
        bytes += h->held[i].len;
        frames++;
    }
    return frames <= VTEP_HOLD_FRAMES / VTEP_HOLD_SHARES &&
           bytes <= VTEP_HOLD_BYTES / VTEP_HOLD_SHARES;
}

bool vtep_hold_add(struct vtep_hold *h, const struct vtep_held *held, const uint8_t *frame)
{
    if (h->n == VTEP_HOLD_FRAMES || held->len > VTEP_HOLD_BYTES - h->len ||
        !share_has_room(h, held))
        return false;
    memcpy(h->frames + h->len, frame, held->len);
    h->len += held->len;
    h->held[h->n++] = *held;
    return true;
}

void vtep_hold_filter(struct vtep_hold *h,
                      bool (*keep)(void *arg, const struct vtep_held *held, const uint8_t *frame),
                      void *arg)
{
    const uint8_t *frame = h->frames;
    size_t n = h->n;

    h->n = 0;
    h->len = 0;
    for (size_t i = 0; i < n; i++) {
        struct vtep_held held = h->held[i];

        if (keep(arg, &held, frame)) {
            memmove(h->frames + h->len, frame, held.len);
            h->len += held.len;
            h->held[h->n++] = held;
        }
        frame += held.len;
    }
}

bool vtep_hold_has_expired(const struct vtep_hold *h, int64_t now_ns)
{
    return h->n > 0 && h->held[0].until_ns <= now_ns;
}
