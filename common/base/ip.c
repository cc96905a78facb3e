/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/ip.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"

bool sw_ip_parse(const char *s, struct sw_ip *out)
{
    uint8_t b[16] = { 0 };
    uint8_t len = 0;

    if (s != NULL && inet_pton(AF_INET, s, b) == 1)
        len = 4;
    else if (s != NULL && inet_pton(AF_INET6, s, b) == 1)
        len = 16;
    *out = (struct sw_ip){ .len = len };
    memcpy(out->b, b, len);
    return len != 0;
}

struct sw_ip_text sw_ip_text(struct sw_ip ip)
{
    struct sw_ip_text t = { "" };

    if (ip.len != 0)
        (void)inet_ntop(ip.len == 4 ? AF_INET : AF_INET6, ip.b, t.s, sizeof(t.s));
    return t;
}

struct sw_ip_text sw_mac_text(const uint8_t mac[6])
{
    struct sw_ip_text t;

    (void)snprintf(t.s, sizeof(t.s), "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2],
                   mac[3], mac[4], mac[5]);
    return t;
}

bool sw_ip_equal(struct sw_ip a, struct sw_ip b)
{
    return a.len == b.len && memcmp(a.b, b.b, a.len) == 0;
}

bool sw_ip_is_link_local(struct sw_ip ip)
{
    if (ip.len == 4)
        return ip.b[0] == 169 && ip.b[1] == 254;
    return ip.b[0] == 0xfe && (ip.b[1] & 0xc0) == 0x80;
}

struct sw_ip sw_ip4(uint32_t number)
{
    return (struct sw_ip){ 4,
                           { (uint8_t)(number >> 24), (uint8_t)(number >> 16),
                             (uint8_t)(number >> 8), (uint8_t)number } };
}

uint32_t sw_ip4_number(struct sw_ip ip)
{
    return (uint32_t)ip.b[0] << 24 | (uint32_t)ip.b[1] << 16 | (uint32_t)ip.b[2] << 8 | ip.b[3];
}

struct sw_ip_text sw_ip4_text(uint32_t number)
{
    return sw_ip_text(sw_ip4(number));
}

/* Parses all of @s as a decimal number. Return: false if it is not one or exceeds @max. */
static bool parse_bits(const char *s, unsigned max, uint8_t *out)
{
    uint64_t n;

    if (*s < '0' || *s > '9' || sw_uint_parse(s, max, &n) < 0)
        return false;
    *out = (uint8_t)n;
    return true;
}

bool sw_prefix_parse(const char *s, struct sw_prefix *out)
{
    const char *slash = s != NULL ? strchr(s, '/') : NULL;
    char ip[sizeof(struct sw_ip_text)];

    if (slash == NULL || (size_t)(slash - s) >= sizeof(ip))
        return false;
    memcpy(ip, s, (size_t)(slash - s));
    ip[slash - s] = '\0';
    return sw_ip_parse(ip, &out->ip) && parse_bits(slash + 1, 8u * out->ip.len, &out->bits);
}

bool sw_prefix_or_ip_parse(const char *s, struct sw_prefix *out)
{
    if (!sw_ip_parse(s, &out->ip))
        return sw_prefix_parse(s, out);
    out->bits = (uint8_t)(8 * out->ip.len);
    return true;
}

struct sw_ip_text sw_prefix_text(struct sw_prefix p)
{
    struct sw_ip_text t = sw_ip_text(p.ip);
    size_t len = strlen(t.s);

    (void)snprintf(t.s + len, sizeof(t.s) - len, "/%u", p.bits);
    return t;
}

struct sw_prefix sw_prefix4(uint32_t number, uint32_t bits)
{
    return (struct sw_prefix){ sw_ip4(number), (uint8_t)SW_MIN(bits, 32u) };
}

/* Return: true if the addresses are of one family and their first @bits bits are equal. */
static bool same_leading_bits(const struct sw_ip *a, const struct sw_ip *b, unsigned bits)
{
    unsigned whole = bits / 8;

    return a->len == b->len && memcmp(a->b, b->b, whole) == 0 &&
           (bits % 8 == 0 || (a->b[whole] ^ b->b[whole]) >> (8 - bits % 8) == 0);
}

bool sw_prefix_is_subnet(struct sw_prefix p)
{
    for (unsigned i = p.bits; i < 8u * p.ip.len; i++) {
        if ((p.ip.b[i / 8] >> (7 - i % 8) & 1) != 0)
            return false;
    }
    return true;
}

bool sw_prefix_has(struct sw_prefix p, struct sw_ip ip)
{
    return same_leading_bits(&p.ip, &ip, p.bits);
}

bool sw_prefix_overlap(struct sw_prefix a, struct sw_prefix b)
{
    return same_leading_bits(&a.ip, &b.ip, SW_MIN(a.bits, b.bits));
}

/* The host bits among the last 32 bits of an IPv6 subnet. */
static uint32_t embedded_mask(struct sw_prefix p)
{
    return p.bits <= 96 ? UINT32_MAX : (uint32_t)((1ull << (128 - p.bits)) - 1);
}

struct sw_ip sw_ip6_embed(struct sw_prefix p, uint32_t number)
{
    struct sw_ip low = sw_ip4(number & embedded_mask(p));

    if (p.ip.len != 16 || number == 0)
        return (struct sw_ip){ 0 };
    for (size_t i = 0; i < 4; i++)
        p.ip.b[12 + i] |= low.b[i];
    return p.ip;
}

uint32_t sw_ip6_extract(struct sw_prefix p, uint32_t high, struct sw_ip ip)
{
    struct sw_ip low = { 4, { ip.b[12], ip.b[13], ip.b[14], ip.b[15] } };
    uint32_t number = (high & ~embedded_mask(p)) | (sw_ip4_number(low) & embedded_mask(p));

    return ip.len == 16 && sw_ip_equal(sw_ip6_embed(p, number), ip) ? number : 0;
}

struct sw_prefix sw_prefix_unique_local(const char *seed)
{
    struct sw_prefix p = { { 16, { 0xfd } }, 64 };
    uint64_t hash = 0xcbf29ce484222325u; /* FNV-1a */

    for (; *seed != '\0'; seed++)
        hash = (hash ^ (uint8_t)*seed) * 0x100000001b3u;
    for (size_t i = 1; i < 8; i++, hash >>= 8)
        p.ip.b[i] = (uint8_t)hash;
    return p;
}
