/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/address/packet.h"

#include <stdio.h>
#include <string.h>

enum {
    ARP_OPERATION = 7,
    ARP_SENDER_MAC = 8,
    ARP_TARGET_MAC = 18,
    ARP_TARGET_IP = 24,
    ARP_BYTES = 28
};
enum { ARP_REQUEST = 1, ARP_REPLY = 2 };
enum { ND_FLAGS = 4, ND_TARGET = 8, ND_OPTIONS = 24, ND_OPTION_UNIT = 8 };
enum { ND_SOLICITATION = 135, ND_ADVERTISEMENT = 136 };
enum { ND_SOURCE_MAC = 1, ND_TARGET_MAC = 2, ND_EXPERIMENT = 253, ND_OVERRIDE = 0x20 };

/* Ethernet, IPv4, the lengths of their addresses, and the high byte of the operation. */
static const uint8_t arp_header[ARP_OPERATION] = { 0, 1, 8, 0, 6, 4, 0 };

#define MARKER_BYTES 6
#define ND_MARKER    (ND_OPTIONS + ND_OPTION_UNIT + 2) /* offset, in the second option */

static const uint8_t offer_marker[MARKER_BYTES] = { 2, 's', 'w', 'o', 'f', 'r' };

size_t address_packet_build(enum address_packet kind, struct sw_ip ip, struct address_mac mac,
                            uint8_t out[ADDRESS_PACKET_MAX])
{
    const bool probe = kind == ADDRESS_PROBE;

    memset(out, 0, ADDRESS_PACKET_MAX);
    if (ip.len == 4) {
        memcpy(out, arp_header, sizeof(arp_header));
        out[ARP_OPERATION] = ARP_REQUEST;
        memcpy(out + ARP_SENDER_MAC, mac.b, sizeof(mac.b));
        if (!probe) /* with the sender 0.0.0.0, a probe changes no neighbor's cache */
            memcpy(out + ADDRESS_ARP_SENDER_IP, ip.b, ip.len);
        memcpy(out + ARP_TARGET_IP, ip.b, ip.len);
        if (kind == ADDRESS_OFFER)
            memcpy(out + ARP_TARGET_MAC, offer_marker, MARKER_BYTES);
        return ARP_BYTES;
    }
    out[0] = probe ? ND_SOLICITATION : ND_ADVERTISEMENT;
    out[ND_FLAGS] = probe ? 0 : ND_OVERRIDE;
    memcpy(out + ND_TARGET, ip.b, ip.len);
    out[ND_OPTIONS] = probe ? ND_SOURCE_MAC : ND_TARGET_MAC;
    out[ND_OPTIONS + 1] = 1;
    memcpy(out + ND_OPTIONS + 2, mac.b, sizeof(mac.b));
    if (kind != ADDRESS_OFFER)
        return ND_OPTIONS + ND_OPTION_UNIT;
    out[ND_OPTIONS + ND_OPTION_UNIT] = ND_EXPERIMENT;
    out[ND_OPTIONS + ND_OPTION_UNIT + 1] = 1;
    memcpy(out + ND_MARKER, offer_marker, MARKER_BYTES);
    return ND_MARKER + MARKER_BYTES;
}

static const uint8_t *arp_claim(const uint8_t *data, size_t len, struct sw_ip ip)
{
    if (len < ARP_BYTES || memcmp(data, arp_header, sizeof(arp_header)) != 0 ||
        (data[ARP_OPERATION] != ARP_REQUEST && data[ARP_OPERATION] != ARP_REPLY))
        return NULL;
    return memcmp(data + ADDRESS_ARP_SENDER_IP, ip.b, ip.len) == 0 ? data + ARP_SENDER_MAC : NULL;
}

/* The answer to a multicast solicitation always has the option with the MAC address. */
static const uint8_t *nd_claim(const uint8_t *data, size_t len, struct sw_ip ip)
{
    const uint8_t *mac = NULL;
    size_t option_len;

    if (len < ND_OPTIONS || data[0] != ND_ADVERTISEMENT || data[1] != 0 ||
        memcmp(data + ND_TARGET, ip.b, ip.len) != 0)
        return NULL;
    for (size_t at = ND_OPTIONS; at < len; at += option_len) {
        option_len = len - at >= 2 ? (size_t)data[at + 1] * ND_OPTION_UNIT : 0;
        if (option_len == 0 || option_len > len - at)
            return NULL;
        if (data[at] == ND_TARGET_MAC)
            mac = data + at + 2;
    }
    return mac;
}

bool address_packet_claims(const uint8_t *data, size_t len, struct sw_ip ip,
                           struct address_mac *mac)
{
    const uint8_t *found = ip.len == 4 ? arp_claim(data, len, ip) : nd_claim(data, len, ip);

    if (found != NULL)
        memcpy(mac->b, found, sizeof(mac->b));
    return found != NULL;
}

bool address_packet_is_offer(const uint8_t *data, size_t len, struct sw_ip ip)
{
    const size_t at = ip.len == 4 ? ARP_TARGET_MAC : ND_MARKER;

    return len >= at + MARKER_BYTES && memcmp(data + at, offer_marker, MARKER_BYTES) == 0;
}
