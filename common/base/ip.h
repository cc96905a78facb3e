/* SPDX-License-Identifier: Apache-2.0
 * ip.h - parse, format and compare IPv4 and IPv6 addresses and CIDR prefixes. Pure.
 *
 * Parsing is strict: it accepts what inet_pton(3) accepts, plus a decimal prefix length. Blanks,
 * signs and zone ids are rejected. The cluster state stores container addresses as host-order
 * integers (10.0.0.1 = 0x0a000001); sw_ip4() and sw_ip4_number() convert from and to that form. */
#ifndef SWARM_COMMON_BASE_IP_H
#define SWARM_COMMON_BASE_IP_H

#include <stdbool.h>
#include <stdint.h>

struct sw_ip {
    uint8_t len;   /* length in bytes: 4 or 16; 0 if there is no address */
    uint8_t b[16]; /* network byte order, zero after the first @len bytes */
};

struct sw_prefix {
    struct sw_ip ip; /* may have host bits set, see sw_prefix_is_subnet() */
    uint8_t bits;
};

/* Returned by value, so that it can be used in an argument: printf("%s", sw_ip_text(ip).s). */
struct sw_ip_text {
    char s[50];
};

/** sw_ip_parse() - parse an address; @s may be NULL. Return: false if @s is not an address, and
 * @out is then empty. */
bool sw_ip_parse(const char *s, struct sw_ip *out);
struct sw_ip_text sw_ip_text(struct sw_ip ip);       /* "" for an empty address */
struct sw_ip_text sw_mac_text(const uint8_t mac[6]); /* in lower case, with colons */
bool sw_ip_equal(struct sw_ip a, struct sw_ip b);
bool sw_ip_is_link_local(struct sw_ip ip); /* in 169.254.0.0/16 or fe80::/10 */

struct sw_ip sw_ip4(uint32_t number);
uint32_t sw_ip4_number(struct sw_ip ip); /* @ip must be an IPv4 address */
struct sw_ip_text sw_ip4_text(uint32_t number);

/** sw_prefix_parse() - parse "10.1.0.0/16" or "fd00::/8". Return: false if @s is not a prefix, and
 * @out is then undefined. */
bool sw_prefix_parse(const char *s, struct sw_prefix *out);
/** sw_prefix_or_ip_parse() - like sw_prefix_parse(), but a bare address is read as /32 or /128. */
bool sw_prefix_or_ip_parse(const char *s, struct sw_prefix *out);
struct sw_ip_text sw_prefix_text(struct sw_prefix p);
struct sw_prefix sw_prefix4(uint32_t number, uint32_t bits); /* @bits is capped at 32 */

bool sw_prefix_is_subnet(struct sw_prefix p); /* true if no host bits are set */
bool sw_prefix_has(struct sw_prefix p, struct sw_ip ip);
bool sw_prefix_overlap(struct sw_prefix a, struct sw_prefix b);

/** sw_ip6_embed() - the address in the IPv6 subnet @p that ends with the IPv4 address @number. A
 * prefix longer than /96 has room only for the low bits of @number. Return: an empty address if @p
 * is empty or @number is 0. */
struct sw_ip sw_ip6_embed(struct sw_prefix p, uint32_t number);
/** sw_ip6_extract() - the inverse of sw_ip6_embed(). Bits for which @p has no room are taken from
 * the IPv4 address @high. Return: 0 if @ip is not a result of sw_ip6_embed(). */
uint32_t sw_ip6_extract(struct sw_prefix p, uint32_t high, struct sw_ip ip);
/** sw_prefix_unique_local() - a /64 in fd00::/8 (RFC 4193) that depends only on the string @seed.
 * Nodes of different versions must agree on the result, so it must never change. */
struct sw_prefix sw_prefix_unique_local(const char *seed);

#endif
