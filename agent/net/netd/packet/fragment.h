/* SPDX-License-Identifier: Apache-2.0
 * fragment.h - reassembles frames that were too large for the path (wire.h). Pure.
 *
 * Only verified fragments come here. The fragments of one frame have consecutive counters, so the
 * counter of the first one identifies the frame. An incomplete frame stays until its slot is
 * needed. Slots are taken first from peers that exceed their share, so one peer cannot keep
 * displacing the frames of others. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_FRAGMENT_H
#define SWARM_AGENT_NET_NETD_PACKET_FRAGMENT_H

#include "agent/net/netd/packet/sa.h"

#define VTEP_FRAGMENT_SLOTS 32u /* frames that one worker reassembles at a time */
#define VTEP_FRAGMENT_SHARE 8u  /* of those, for one peer while no slot is free */

struct vtep_reassembly {
    uint64_t node;    /* the sender */
    uint32_t index;   /* of its sending path */
    uint64_t first;   /* counter of the first fragment */
    uint64_t missing; /* a bit for each fragment; 0: the slot is free */
    uint64_t age;
    uint8_t count;
    uint16_t step;
    bool partial;  /* the frame's checksum is not computed */
    size_t len;    /* of @data, once it is complete */
    uint8_t *data; /* VXLAN header and frame */
};

struct vtep_fragments { /* all zero: empty */
    uint64_t started;
    struct vtep_reassembly slots[VTEP_FRAGMENT_SLOTS];
    uint8_t data[VTEP_FRAGMENT_SLOTS][VTEP_VXLAN + VTEP_FRAME_MAX];
};

/**
 * vtep_fragments_add() - take the plaintext of one fragment
 * @sa:      the path that has verified it
 * @counter: of its packet
 * @plain:   @n bytes, copied
 * @whole:   set to the frame if it is now complete, otherwise to NULL; borrowed until the next call
 *
 * Return: VTEP_OK or VTEP_MALFORMED.
 */
enum vtep_verdict vtep_fragments_add(struct vtep_fragments *f, const struct vtep_rx_sa *sa,
                                     uint64_t counter, const uint8_t *plain, size_t n,
                                     const struct vtep_reassembly **whole);

#endif
