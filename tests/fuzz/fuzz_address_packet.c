/* SPDX-License-Identifier: Apache-2.0
 * Any machine on the link sends ARP and ICMPv6 messages about a floating address. */
// uses: agent_address
#include <assert.h>
#include <string.h>

#include "agent/net/address/packet.h"

static void check(const uint8_t *data, size_t size, const char *address)
{
    uint8_t own[ADDRESS_PACKET_MAX];
    struct address_mac mac;
    struct address_mac again;
    struct sw_ip ip;
    size_t len;

    if (!sw_ip_parse(address, &ip) || !address_packet_claims(data, size, ip, &mac))
        return;
    assert(memmem(data, size, ip.b, ip.len) != NULL &&
           memmem(data, size, mac.b, sizeof(mac.b)) != NULL);
    len = address_packet_build(ADDRESS_ANNOUNCEMENT, ip, mac, own);
    assert(address_packet_claims(own, len, ip, &again) && memcmp(&mac, &again, sizeof(mac)) == 0);
    assert(!address_packet_is_offer(own, len, ip));
    (void)address_packet_is_offer(data, size, ip);
    len = address_packet_build(ADDRESS_OFFER, ip, mac, own);
    assert(address_packet_claims(own, len, ip, &again) && address_packet_is_offer(own, len, ip));
    len = address_packet_build(ADDRESS_PROBE, ip, mac, own);
    assert(!address_packet_claims(own, len, ip, &again));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check(data, size, "192.0.2.10");
    check(data, size, "2001:db8::10");
    return 0;
}
