/* SPDX-License-Identifier: Apache-2.0
 * ack.h - acknowledgements of TCP that a newer one makes needless. Pure.
 *
 * A receiver that is handed several super-frames at once answers each of them. When these answers
 * would travel in one packet, the last says all that the others do, and spares the data's sender
 * the work for each (RFC 3449, 5.2.1: ACK filtering). Whatever says more stays: selective
 * acknowledgements, marks of congestion, a mere change of the window, data. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_ACK_H
#define SWARM_AGENT_NET_NETD_PACKET_ACK_H

#include "agent/net/netd/packet/frame.h"

enum vtep_ack_verdict {
    VTEP_ACK_OTHER, /* another flow, or no flow at all: look further back */
    VTEP_ACK_KEEP,  /* the flow's last word, and needed */
    VTEP_ACK_REPLACE,
};

/** vtep_ack_is_plain() - nothing but an acknowledgement. @f: of that frame of @n bytes. */
bool vtep_ack_is_plain(const uint8_t *p, size_t n, const struct vtep_frame *f);
/** vtep_ack_judge() - what becomes of @old, an earlier frame of @old_len bytes, when @p follows.
 * @p: plain; @f: of @p. */
enum vtep_ack_verdict vtep_ack_judge(const uint8_t *p, size_t n, const struct vtep_frame *f,
                                     const uint8_t *old, size_t old_len);

#endif
