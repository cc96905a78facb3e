/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/fragment.h"

#include <string.h>

static unsigned slots_of(const struct vtep_fragments *f, uint64_t node)
{
    unsigned n = 0;

    for (size_t i = 0; i < VTEP_FRAGMENT_SLOTS; i++)
        n += f->slots[i].node == node;
    return n;
}

/* All slots are in use. Return: the oldest frame of a peer that exceeds its share, if there is such
 * a peer, or else the oldest of all. */
static struct vtep_reassembly *slot_to_reuse(struct vtep_fragments *f)
{
    struct vtep_reassembly *oldest = &f->slots[0];
    struct vtep_reassembly *excess = NULL;

    for (size_t i = 0; i < VTEP_FRAGMENT_SLOTS; i++) {
        struct vtep_reassembly *r = &f->slots[i];

        if (r->age < oldest->age)
            oldest = r;
        if ((excess == NULL || r->age < excess->age) && slots_of(f, r->node) > VTEP_FRAGMENT_SHARE)
            excess = r;
    }
    return excess != NULL ? excess : oldest;
}

/* Return: the slot of the frame; otherwise a free or reused slot, with nothing missing. */
static struct vtep_reassembly *slot_for(struct vtep_fragments *f, const struct vtep_rx_sa *sa,
                                        uint64_t first)
{
    struct vtep_reassembly *spare = NULL;

    for (size_t i = 0; i < VTEP_FRAGMENT_SLOTS; i++) {
        struct vtep_reassembly *r = &f->slots[i];

        if (r->missing != 0 && r->first == first && r->node == sa->node &&
            r->index == sa->secret.index)
            return r;
        if (spare == NULL && r->missing == 0)
            spare = r;
    }
    if (spare == NULL)
        spare = slot_to_reuse(f);
    *spare = (struct vtep_reassembly){
        .node = sa->node,
        .index = sa->secret.index,
        .first = first,
        .age = f->started++,
        .data = f->data[spare - f->slots],
    };
    return spare;
}

enum vtep_verdict vtep_fragments_add(struct vtep_fragments *f, const struct vtep_rx_sa *sa,
                                     uint64_t counter, const uint8_t *plain, size_t n,
                                     const struct vtep_reassembly **whole)
{
    struct vtep_reassembly *r;
    size_t len = n - VTEP_FRAGMENT_HDR;
    uint8_t number, count;
    uint16_t step;

    *whole = NULL;
    if (n <= VTEP_FRAGMENT_HDR)
        return VTEP_MALFORMED;
    number = plain[0];
    count = plain[1];
    step = vtep_be16(plain + 4);
    if (count < 2 || count > VTEP_FRAGMENTS_MAX || number >= count || plain[2] > VTEP_C_PARTIAL ||
        plain[3] != 0 || step < VTEP_VXLAN + VTEP_ETH || len > step ||
        (number < count - 1 && len != step) || (size_t)number * step + len > sizeof(f->data[0]))
        return VTEP_MALFORMED;
    r = slot_for(f, sa, counter - number);
    if (r->missing == 0) {
        r->missing = UINT64_MAX >> (64 - count);
        r->count = count;
        r->step = step;
        r->partial = plain[2] == VTEP_C_PARTIAL;
    }
    /* With one count and one step there are no gaps, which would expose an earlier frame. */
    if (r->count != count || r->step != step)
        return VTEP_MALFORMED;
    memcpy(r->data + (size_t)number * step, plain + VTEP_FRAGMENT_HDR, len);
    if (number == count - 1)
        r->len = (size_t)number * step + len;
    r->missing &= ~(UINT64_C(1) << number);
    if (r->missing == 0)
        *whole = r;
    return VTEP_OK;
}
