/* SPDX-License-Identifier: Apache-2.0
 * packet.h - the ARP and ICMPv6 messages that probe for an address and announce it. Pure.
 *
 * Messages begin after the Ethernet or IPv6 header. The kernel computes and checks ICMPv6 checksums.
 * Source: RFC 826; RFC 5227, 2.1.1 and 2.3; RFC 4861, 4.3, 4.4, 7.1.2 and 7.2.6. */
#ifndef SWARM_AGENT_NET_ADDRESS_PACKET_H
#define SWARM_AGENT_NET_ADDRESS_PACKET_H

#include <stddef.h>

#include "common/base/ip.h"

#define ADDRESS_PACKET_MAX    40
#define ADDRESS_ARP_SENDER_IP 14 /* offset */

struct address_mac {
    uint8_t b[6];
};

enum address_packet {
    ADDRESS_PROBE,
    ADDRESS_ANNOUNCEMENT,
    /* An announcement that asks the other nodes to take the address. Its marker is where other machines
     * ignore it: in ARP's target hardware address, or in an experimental option (RFC 4727). */
    ADDRESS_OFFER,
};

/** address_packet_build() - write a message about @ip from the interface with @mac. Return: its length. */
size_t address_packet_build(enum address_packet kind, struct sw_ip ip, struct address_mac mac,
                            uint8_t out[ADDRESS_PACKET_MAX]);
/** address_packet_claims() - true if the untrusted message says that some interface has @ip. @mac is
 * then set to that interface's address. */
bool address_packet_claims(const uint8_t *data, size_t len, struct sw_ip ip,
                           struct address_mac *mac);
/** address_packet_is_offer() - true if a message that claims @ip is an ADDRESS_OFFER. */
bool address_packet_is_offer(const uint8_t *data, size_t len, struct sw_ip ip);

#endif
