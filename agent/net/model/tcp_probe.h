/* SPDX-License-Identifier: Apache-2.0
 * tcp_probe.h - builds the frame that makes one end of an idle TCP connection send an ACK. Pure.
 *
 * A reset is accepted only with the exact sequence number (RFC 5961, section 3.2), which neither
 * conntrack nor sock_diag reveals. An unexpected SYN, however, is answered with an ACK whatever its
 * sequence number is (section 4.2), and the reset that answers this ACK has the right one. A
 * connection whose other end is alive is not affected.
 *
 * The probe is a SYN-ACK, because conntrack and other stateful firewalls take that for a
 * retransmission, and translate it without checking it against the window. */
#ifndef SWARM_AGENT_NET_MODEL_TCP_PROBE_H
#define SWARM_AGENT_NET_MODEL_TCP_PROBE_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/ip.h"

#define TCP_PROBE_MAX 74 /* bytes: the headers of Ethernet, IPv6 and TCP */

struct tcp_probe {
    uint32_t from_link, to_link; /* the overlay addresses from which the MACs are derived */
    struct sw_ip from, to;       /* of the same family */
    uint16_t from_port, to_port;
};

/** tcp_probe_frame() - Return: the length in bytes of the Ethernet frame written to @out. */
size_t tcp_probe_frame(const struct tcp_probe *p, uint8_t out[TCP_PROBE_MAX]);

#endif
