/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/model/tcp_probe.h"

#include <net/ethernet.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <string.h>

#include "agent/net/netlink/link.h"

/* The Internet checksum (RFC 1071). @len is even. */
static uint32_t sum_add(uint32_t sum, const void *bytes, size_t len)
{
    uint16_t word;

    for (size_t i = 0; i < len; i += sizeof(word)) {
        memcpy(&word, (const uint8_t *)bytes + i, sizeof(word));
        sum += ntohs(word);
    }
    return sum;
}

static uint16_t sum_finish(uint32_t sum)
{
    while (sum >> 16 != 0)
        sum = (sum & 0xffff) + (sum >> 16);
    return htons((uint16_t)~sum);
}

static size_t put_ip4(const struct tcp_probe *p, uint8_t *out)
{
    struct iphdr ip = { .version = 4,
                        .ihl = sizeof(ip) / 4,
                        .tot_len = htons(sizeof(ip) + sizeof(struct tcphdr)),
                        .frag_off = htons(IP_DF),
                        .ttl = IPDEFTTL,
                        .protocol = IPPROTO_TCP };

    memcpy(&ip.saddr, p->from.b, sizeof(ip.saddr));
    memcpy(&ip.daddr, p->to.b, sizeof(ip.daddr));
    ip.check = sum_finish(sum_add(0, &ip, sizeof(ip)));
    memcpy(out, &ip, sizeof(ip));
    return sizeof(ip);
}

static size_t put_ip6(const struct tcp_probe *p, uint8_t *out)
{
    struct ip6_hdr ip = { 0 };

    ip.ip6_flow = htonl(6u << 28);
    ip.ip6_plen = htons(sizeof(struct tcphdr));
    ip.ip6_nxt = IPPROTO_TCP;
    ip.ip6_hlim = IPDEFTTL;
    memcpy(&ip.ip6_src, p->from.b, sizeof(ip.ip6_src));
    memcpy(&ip.ip6_dst, p->to.b, sizeof(ip.ip6_dst));
    memcpy(out, &ip, sizeof(ip));
    return sizeof(ip);
}

static size_t put_tcp(const struct tcp_probe *p, uint8_t *out)
{
    struct tcphdr tcp = { 0 };
    uint32_t sum = IPPROTO_TCP + sizeof(tcp); /* begins the pseudo-header */

    tcp.th_sport = htons(p->from_port);
    tcp.th_dport = htons(p->to_port);
    tcp.th_off = sizeof(tcp) / 4;
    tcp.th_flags = TH_SYN | TH_ACK;
    sum = sum_add(sum, p->from.b, p->from.len);
    sum = sum_add(sum, p->to.b, p->to.len);
    tcp.th_sum = sum_finish(sum_add(sum, &tcp, sizeof(tcp)));
    memcpy(out, &tcp, sizeof(tcp));
    return sizeof(tcp);
}

size_t tcp_probe_frame(const struct tcp_probe *p, uint8_t out[TCP_PROBE_MAX])
{
    struct ether_header eth = { .ether_type =
                                    htons(p->to.len == 4 ? ETHERTYPE_IP : ETHERTYPE_IPV6) };
    size_t len = sizeof(eth);

    link_mac_of(p->to_link, eth.ether_dhost);
    link_mac_of(p->from_link, eth.ether_shost);
    memcpy(out, &eth, len);
    len += p->to.len == 4 ? put_ip4(p, out + len) : put_ip6(p, out + len);
    return len + put_tcp(p, out + len);
}
