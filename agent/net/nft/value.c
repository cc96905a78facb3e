/* SPDX-License-Identifier: Apache-2.0
 * value.c - data types and their constants. Source: nft(8), "Data types". */
#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "agent/net/nft/parser.h"
#include "common/base/parse.h"

static const struct nft_symbol nf_protos[] = {
    { "ipv4", NFPROTO_IPV4 },
    { "ipv6", NFPROTO_IPV6 },
    { 0 },
};
static const struct nft_symbol ether_types[] = {
    { "ip", ETH_P_IP },       { "ip6", ETH_P_IPV6 },      { "arp", ETH_P_ARP },
    { "8021q", ETH_P_8021Q }, { "8021ad", ETH_P_8021AD }, { 0 },
};
static const struct nft_symbol inet_protos[] = {
    { "tcp", IPPROTO_TCP },
    { "udp", IPPROTO_UDP },
    { "sctp", IPPROTO_SCTP },
    { "icmp", IPPROTO_ICMP },
    { "igmp", IPPROTO_IGMP },
    { "icmpv6", IPPROTO_ICMPV6 },
    { 0 },
};
static const struct nft_symbol tcp_flags[] = {
    { "fin", 0x01 }, { "syn", 0x02 }, { "rst", 0x04 }, { "ack", 0x10 }, { 0 },
};
static const struct nft_symbol icmpv6_types[] = {
    { "packet-too-big", 2 },         { "mld-listener-report", 131 },
    { "mld-listener-done", 132 },    { "nd-router-solicit", 133 },
    { "nd-router-advert", 134 },     { "nd-neighbor-solicit", 135 },
    { "nd-neighbor-advert", 136 },   { "nd-redirect", 137 },
    { "mld2-listener-report", 143 }, { 0 },
};
static const struct nft_symbol ct_states[] = {
    { "invalid", NF_CT_STATE_INVALID_BIT },
    { "established", NF_CT_STATE_BIT(IP_CT_ESTABLISHED) },
    { "related", NF_CT_STATE_BIT(IP_CT_RELATED) },
    { "new", NF_CT_STATE_BIT(IP_CT_NEW) },
    { "untracked", NF_CT_STATE_UNTRACKED_BIT },
    { 0 },
};
static const struct nft_symbol ct_dirs[] = { { "original", 0 }, { "reply", 1 }, { 0 } };
static const struct nft_symbol ct_statuses[] = {
    { "confirmed", IPS_CONFIRMED },
    { "snat", IPS_SRC_NAT },
    { "dnat", IPS_DST_NAT },
    { 0 },
};
static const struct nft_symbol pkt_types[] = {
    { "host", PACKET_HOST },
    { "broadcast", PACKET_BROADCAST },
    { "multicast", PACKET_MULTICAST },
    { "other", PACKET_OTHERHOST },
    { 0 },
};
static const struct nft_symbol addr_types[] = { { "local", RTN_LOCAL }, { 0 } };
static const struct nft_symbol booleans[] = { { "missing", 0 }, { "exists", 1 }, { 0 } };

enum { NETWORK, HOST }; /* byte order */

static const struct {
    const char *name;
    uint8_t len;
    uint8_t order;
    const struct nft_symbol *symbols;
} types[] = {
    [TYPE_VERDICT] = { "verdict", 0, NETWORK, NULL },
    [TYPE_NF_PROTO] = { "nf_proto", 1, HOST, nf_protos },
    [TYPE_INTEGER] = { "integer", 4, HOST, NULL },
    [TYPE_IPV4_ADDR] = { "ipv4_addr", 4, NETWORK, NULL },
    [TYPE_IPV6_ADDR] = { "ipv6_addr", 16, NETWORK, NULL },
    [TYPE_ETHER_ADDR] = { "ether_addr", 6, NETWORK, NULL },
    [TYPE_ETHER_TYPE] = { "ether_type", 2, NETWORK, ether_types },
    [TYPE_INET_PROTO] = { "inet_proto", 1, NETWORK, inet_protos },
    [TYPE_INET_SERVICE] = { "inet_service", 2, NETWORK, NULL },
    [TYPE_ICMP_TYPE] = { "icmp_type", 1, NETWORK, NULL },
    [TYPE_TCP_FLAG] = { "tcp_flag", 1, NETWORK, tcp_flags },
    [TYPE_MARK] = { "mark", 4, HOST, NULL },
    [TYPE_IFACE_INDEX] = { "iface_index", 4, HOST, NULL },
    [TYPE_CLASSID] = { "classid", 4, HOST, NULL },
    [TYPE_UID] = { "uid", 4, HOST, NULL },
    [TYPE_CT_STATE] = { "ct_state", 4, HOST, ct_states },
    [TYPE_CT_DIR] = { "ct_dir", 1, HOST, ct_dirs },
    [TYPE_CT_STATUS] = { "ct_status", 4, HOST, ct_statuses },
    [TYPE_ICMPV6_TYPE] = { "icmpv6_type", 1, NETWORK, icmpv6_types },
    [TYPE_PKT_TYPE] = { "pkt_type", 1, HOST, pkt_types },
    [TYPE_DEVGROUP] = { "devgroup", 4, HOST, NULL },
    [TYPE_FIB_ADDRTYPE] = { "fib_addrtype", 4, HOST, addr_types },
    [TYPE_BOOLEAN] = { "boolean", 4, HOST, booleans },
    [TYPE_IFNAME] = { "ifname", 16, HOST, NULL },
};

struct nft_type nft_type(enum nft_type_id id)
{
    return (struct nft_type){ (uint8_t)id, types[id].len, types[id].order == HOST };
}

bool nft_type_is_flags(struct nft_type type)
{
    return type.id == TYPE_CT_STATE || type.id == TYPE_CT_STATUS || type.id == TYPE_TCP_FLAG;
}

struct nft_tuple nft_tuple(struct nft_type only)
{
    return (struct nft_tuple){ .of = { only }, .n = 1 };
}

size_t nft_tuple_len(const struct nft_tuple *tuple)
{
    size_t len = 0;

    for (size_t i = 0; i < tuple->n; i++)
        len += NFT_ALIGN(tuple->of[i].len);
    return tuple->n == 1 ? tuple->of[0].len : len;
}

bool nft_tuple_equal(const struct nft_tuple *a, const struct nft_tuple *b)
{
    return a->n == b->n && memcmp(a->of, b->of, a->n * sizeof(a->of[0])) == 0;
}

static struct nft_type parse_type(struct nft_parser *p)
{
    for (size_t id = 0; id < SW_ARRAY_LEN(types); id++)
        if (types[id].name != NULL && nft_accept(p, types[id].name))
            return nft_type((enum nft_type_id)id);
    nft_expected(p, "a type");
    return nft_type(TYPE_INTEGER);
}

struct nft_tuple nft_parse_tuple(struct nft_parser *p)
{
    struct nft_tuple tuple = { 0 };

    do
        tuple.of[tuple.n++] = parse_type(p);
    while (tuple.n < NFT_FIELDS_MAX && nft_accept(p, "."));
    return tuple;
}

/* ---- constants ------------------------------------------------------------------------------- */

/* Convert @v from network byte order to that of @type. */
static struct nft_value in_register_order(struct nft_type type, const struct nft_value *v)
{
    struct nft_value out = *v;

    if (type.host_order && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__)
        for (size_t i = 0; i < v->len; i++)
            out.bytes[i] = v->bytes[v->len - 1 - i];
    return out;
}

struct nft_value nft_value_of_number(struct nft_type type, uint32_t number)
{
    struct nft_value v = { .len = type.len };

    for (size_t i = v.len; i-- > 0; number >>= 8)
        v.bytes[i] = (uint8_t)number;
    return in_register_order(type, &v);
}

/* Hexadecimal numbers of @width bytes each, separated by colons. */
static bool hex_groups(const char *text, size_t width, struct nft_value *v)
{
    for (size_t at = 0; at < v->len; at += width) {
        uint64_t group;

        if (sw_uint_scan(&text, 16, &group) != 0 || group >> 8 * width != 0 ||
            *text++ != (at + width < v->len ? ':' : '\0'))
            return false;
        for (size_t i = width; i-- > 0; group >>= 8)
            v->bytes[at + i] = (uint8_t)group;
    }
    return true;
}

static bool convert(struct nft_type type, const char *text, struct nft_value *v)
{
    switch (type.id) {
    case TYPE_IPV4_ADDR:
        return inet_pton(AF_INET, text, v->bytes) == 1;
    case TYPE_IPV6_ADDR:
        return inet_pton(AF_INET6, text, v->bytes) == 1;
    case TYPE_ETHER_ADDR:
        return hex_groups(text, 1, v);
    case TYPE_CLASSID:
        return hex_groups(text, 2, v);
    default:
        return nft_integer(text, v->bytes, v->len);
    }
}

struct nft_value nft_value_of_text(struct nft_parser *p, struct nft_type type, const char *text)
{
    struct nft_value v = { .len = type.len };

    for (const struct nft_symbol *s = types[type.id].symbols; s != NULL && s->name != NULL; s++)
        if (strcmp(s->name, text) == 0)
            return nft_value_of_number(type, s->value);
    if (!convert(type, text, &v))
        nft_fail(p, "'%s' is not a supported value of the type %s", text, types[type.id].name);
    return in_register_order(type, &v);
}

static struct nft_value parse_ifname(struct nft_parser *p)
{
    struct nft_value v = { .len = types[TYPE_IFNAME].len };
    struct nft_word name = nft_parse_string(p);
    size_t len = strlen(name.s);

    if (len == 0 || len >= v.len || strcmp(name.s, "*") == 0) {
        nft_fail(p, "invalid interface name '%s'", name.s);
        return v;
    }
    memcpy(v.bytes, name.s, len);
    if (name.s[len - 1] == '*')
        v.len = len - 1;
    return v;
}

struct nft_value nft_parse_constant(struct nft_parser *p, struct nft_type type)
{
    struct nft_value all = { .len = type.len };
    bool parentheses;

    if (type.id == TYPE_IFNAME)
        return parse_ifname(p);
    parentheses = nft_accept(p, "(");
    do {
        struct nft_value one = nft_value_of_text(p, type, nft_parse_word(p).s);

        for (size_t i = 0; i < all.len; i++)
            all.bytes[i] |= one.bytes[i];
    } while (nft_type_is_flags(type) && nft_accept(p, "|"));
    if (parentheses)
        nft_expect(p, ")");
    return all;
}

struct nft_value nft_parse_value(struct nft_parser *p, const struct nft_tuple *tuple)
{
    struct nft_value all = { .len = nft_tuple_len(tuple) };
    size_t at = 0;

    for (size_t i = 0; i < tuple->n; i++) {
        struct nft_value one;

        if (i > 0)
            nft_expect(p, ".");
        one = nft_parse_constant(p, tuple->of[i]);
        if (one.len != tuple->of[i].len)
            nft_fail(p, "a wildcard is supported only in a comparison");
        memcpy(all.bytes + at, one.bytes, one.len);
        at += NFT_ALIGN(one.len);
    }
    return all;
}

static void widen_to_prefix(struct nft_parser *p, struct nft_interval *v, const char *length)
{
    uint8_t bits;

    if (!nft_integer(length, &bits, 1) || bits > 8 * v->first.len)
        nft_fail(p, "invalid prefix length '%s'", length);
    for (size_t bit = bits; bit < 8 * v->first.len; bit++) {
        v->first.bytes[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
        v->last.bytes[bit / 8] |= (uint8_t)(0x80u >> bit % 8);
    }
}

struct nft_interval nft_parse_interval(struct nft_parser *p, const struct nft_tuple *tuple)
{
    const struct nft_type type = tuple->of[0];
    struct nft_interval v = { .form = INTERVAL_SINGLE };
    size_t split = strspn(p->token.at, "0123456789abcdefx.:");
    char separator = p->token.at[split];
    struct nft_word word;

    /* The kernel compares intervals byte by byte, which is wrong for a type in host byte order. */
    if (tuple->n > 1 || type.host_order || (separator != '/' && separator != '-')) {
        v.first = v.last = nft_parse_value(p, tuple);
        return v;
    }
    word = nft_parse_word(p);
    if (nft_failed(p))
        return v;
    word.s[split] = '\0';
    v.form = separator == '/' ? INTERVAL_PREFIX : INTERVAL_RANGE;
    v.first = v.last = nft_value_of_text(p, type, word.s);
    if (v.form == INTERVAL_PREFIX)
        widen_to_prefix(p, &v, word.s + split + 1);
    else
        v.last = nft_value_of_text(p, type, word.s + split + 1);
    if (memcmp(v.first.bytes, v.last.bytes, type.len) > 0)
        nft_fail(p, "the range is empty");
    return v;
}

bool nft_accept_verdict(struct nft_parser *p, struct nft_verdict *verdict)
{
    static const struct nft_symbol verdicts[] = {
        { "accept", NF_ACCEPT },
        { "drop", NF_DROP },
        { "return", (uint32_t)NFT_RETURN },
        { "jump", (uint32_t)NFT_JUMP },
        { "goto", (uint32_t)NFT_GOTO },
        { 0 },
    };

    *verdict = (struct nft_verdict){ 0 };
    if (!nft_accept_symbol(p, verdicts, &verdict->code))
        return false;
    if (verdict->code == (uint32_t)NFT_JUMP || verdict->code == (uint32_t)NFT_GOTO)
        verdict->chain = nft_parse_name(p);
    return true;
}
