/* SPDX-License-Identifier: Apache-2.0
 * expr.c - the properties of a packet that a rule can read or write, and the protocol tests that
 * they imply. Source: nft(8), "Primary expressions" and "Payload expressions". */
#include <linux/if_ether.h>
#include <net/if_arp.h>
#include <string.h>

#include "agent/net/nft/parser.h"

#define LINK      NFT_PAYLOAD_LL_HEADER
#define NETWORK   NFT_PAYLOAD_NETWORK_HEADER
#define TRANSPORT NFT_PAYLOAD_TRANSPORT_HEADER

#define ETHER_TYPE_OFFSET 12

struct key {
    const char *name;
    uint32_t key;
    enum nft_type_id type;
};

/* The word "meta" is optional before these. */
static const struct key interface_keys[] = {
    { "iif", NFT_META_IIF, TYPE_IFACE_INDEX },
    { "oif", NFT_META_OIF, TYPE_IFACE_INDEX },
    { "iifname", NFT_META_IIFNAME, TYPE_IFNAME },
    { "oifname", NFT_META_OIFNAME, TYPE_IFNAME },
    { "iifgroup", NFT_META_IIFGROUP, TYPE_DEVGROUP },
    { "oifgroup", NFT_META_OIFGROUP, TYPE_DEVGROUP },
    { 0 },
};

static const struct key meta_keys[] = {
    { "iifkind", NFT_META_IIFKIND, TYPE_IFNAME },
    { "l4proto", NFT_META_L4PROTO, TYPE_INET_PROTO },
    { "mark", NFT_META_MARK, TYPE_MARK },
    { "nfproto", NFT_META_NFPROTO, TYPE_NF_PROTO },
    { "pkttype", NFT_META_PKTTYPE, TYPE_PKT_TYPE },
    { "priority", NFT_META_PRIORITY, TYPE_CLASSID },
    { "protocol", NFT_META_PROTOCOL, TYPE_ETHER_TYPE },
    { "skuid", NFT_META_SKUID, TYPE_UID },
    { 0 },
};

static const struct key ct_keys[] = {
    { "direction", NFT_CT_DIRECTION, TYPE_CT_DIR }, { "mark", NFT_CT_MARK, TYPE_MARK },
    { "state", NFT_CT_STATE, TYPE_CT_STATE },       { "status", NFT_CT_STATUS, TYPE_CT_STATUS },
    { "zone", NFT_CT_ZONE, TYPE_INTEGER },          { 0 },
};

/* These follow "ct original" or "ct reply". */
static const struct key ct_tuple_keys[] = {
    { "ip saddr", NFT_CT_SRC_IP, TYPE_IPV4_ADDR },
    { "ip daddr", NFT_CT_DST_IP, TYPE_IPV4_ADDR },
    { "ip6 saddr", NFT_CT_SRC_IP6, TYPE_IPV6_ADDR },
    { "ip6 daddr", NFT_CT_DST_IP6, TYPE_IPV6_ADDR },
    { "proto-src", NFT_CT_PROTO_SRC, TYPE_INET_SERVICE },
    { "proto-dst", NFT_CT_PROTO_DST, TYPE_INET_SERVICE },
    { "zone", NFT_CT_ZONE, TYPE_INTEGER },
    { 0 },
};

static const struct key fib_keys[] = {
    { "type", NFT_FIB_RESULT_ADDRTYPE, TYPE_FIB_ADDRTYPE },
    { "oif", NFT_FIB_RESULT_OIF, TYPE_BOOLEAN },
    { "oifname", NFT_FIB_RESULT_OIFNAME, TYPE_IFNAME },
    { 0 },
};

static const struct key numgen_keys[] = {
    { "inc mod", NFT_NG_INCREMENTAL, TYPE_INTEGER },
    { "random mod", NFT_NG_RANDOM, TYPE_INTEGER },
    { 0 },
};

static const struct key socket_keys[] = {
    { "wildcard", NFT_SOCKET_WILDCARD, TYPE_INTEGER },
    { 0 },
};

static const struct header_field {
    const char *name;
    uint32_t base;
    uint32_t offset; /* bytes */
    enum nft_type_id type;
    uint16_t ether_type; /* the protocols that it implies; 0: any */
    uint8_t l4proto;
} header_fields[] = {
    { "ether daddr", LINK, 0, TYPE_ETHER_ADDR, 0, 0 },
    { "ether saddr", LINK, 6, TYPE_ETHER_ADDR, 0, 0 },
    { "ether type", LINK, ETHER_TYPE_OFFSET, TYPE_ETHER_TYPE, 0, 0 },
    { "arp saddr ether", NETWORK, 8, TYPE_ETHER_ADDR, ETH_P_ARP, 0 },
    { "arp saddr ip", NETWORK, 14, TYPE_IPV4_ADDR, ETH_P_ARP, 0 },
    { "ip protocol", NETWORK, 9, TYPE_INET_PROTO, ETH_P_IP, 0 },
    { "ip saddr", NETWORK, 12, TYPE_IPV4_ADDR, ETH_P_IP, 0 },
    { "ip daddr", NETWORK, 16, TYPE_IPV4_ADDR, ETH_P_IP, 0 },
    { "ip6 saddr", NETWORK, 8, TYPE_IPV6_ADDR, ETH_P_IPV6, 0 },
    { "ip6 daddr", NETWORK, 24, TYPE_IPV6_ADDR, ETH_P_IPV6, 0 },
    { "icmp type", TRANSPORT, 0, TYPE_ICMP_TYPE, ETH_P_IP, IPPROTO_ICMP },
    { "icmpv6 type", TRANSPORT, 0, TYPE_ICMPV6_TYPE, ETH_P_IPV6, IPPROTO_ICMPV6 },
    { "tcp sport", TRANSPORT, 0, TYPE_INET_SERVICE, 0, IPPROTO_TCP },
    { "tcp dport", TRANSPORT, 2, TYPE_INET_SERVICE, 0, IPPROTO_TCP },
    { "tcp flags", TRANSPORT, 13, TYPE_TCP_FLAG, 0, IPPROTO_TCP },
    { "udp sport", TRANSPORT, 0, TYPE_INET_SERVICE, 0, IPPROTO_UDP },
    { "udp dport", TRANSPORT, 2, TYPE_INET_SERVICE, 0, IPPROTO_UDP },
    { "th sport", TRANSPORT, 0, TYPE_INET_SERVICE, 0, 0 },
    { "th dport", TRANSPORT, 2, TYPE_INET_SERVICE, 0, 0 },
};

/* ---- loads and stores ------------------------------------------------------------------------ */

/* The instruction of each source, and its attributes. 0: it has no such attribute. */
static const struct {
    const char *name;
    uint16_t load, store, key, arg;
} sources[] = {
    [SOURCE_META] = { "meta", NFTA_META_DREG, NFTA_META_SREG, NFTA_META_KEY, 0 },
    [SOURCE_CT] = { "ct", NFTA_CT_DREG, NFTA_CT_SREG, NFTA_CT_KEY, 0 },
    [SOURCE_PAYLOAD] = { "payload", NFTA_PAYLOAD_DREG, NFTA_PAYLOAD_SREG, NFTA_PAYLOAD_BASE,
                         NFTA_PAYLOAD_OFFSET },
    [SOURCE_FIB] = { "fib", NFTA_FIB_DREG, 0, NFTA_FIB_RESULT, NFTA_FIB_FLAGS },
    [SOURCE_NUMGEN] = { "numgen", NFTA_NG_DREG, 0, NFTA_NG_TYPE, NFTA_NG_MODULUS },
    [SOURCE_SOCKET] = { "socket", NFTA_SOCKET_DREG, 0, NFTA_SOCKET_KEY, 0 },
};

static void emit_access(struct sw_buf *b, const struct nft_field *f, bool store, size_t offset)
{
    struct nft_insn insn = nft_insn_begin(b, sources[f->source].name);

    nft_put_u32(b, store ? sources[f->source].store : sources[f->source].load,
                nft_register(offset));
    nft_put_u32(b, sources[f->source].key, f->key);
    if (sources[f->source].arg != 0)
        nft_put_u32(b, sources[f->source].arg, f->arg);
    if (f->source == SOURCE_PAYLOAD)
        nft_put_u32(b, NFTA_PAYLOAD_LEN, f->type.len);
    if (f->source == SOURCE_CT && f->arg != NFT_NO_DIRECTION)
        nft_put_u8(b, NFTA_CT_DIRECTION, (uint8_t)f->arg);
    nft_insn_end(b, insn);
}

static void emit_shift(struct sw_buf *b, const struct nft_field *f, size_t offset)
{
    const struct nft_value bits = nft_value_of_number(nft_type(TYPE_INTEGER), f->shift);
    struct nft_insn insn;

    if (!f->type.host_order)
        nft_emit_byteorder(b, offset, NFT_BYTEORDER_NTOH, f->type.len);
    insn = nft_insn_begin(b, "bitwise");
    nft_put_u32(b, NFTA_BITWISE_SREG, nft_register(offset));
    nft_put_u32(b, NFTA_BITWISE_DREG, nft_register(offset));
    nft_put_u32(b, NFTA_BITWISE_LEN, f->type.len);
    nft_put_u32(b, NFTA_BITWISE_OP, NFT_BITWISE_RSHIFT);
    nft_put_value(b, NFTA_BITWISE_DATA, &bits);
    nft_insn_end(b, insn);
}

void nft_emit_load(struct nft_parser *p, const struct nft_expr *e, size_t offset)
{
    for (const struct nft_field *f = e->of; f < e->of + e->n; f++) {
        emit_access(&p->exprs, f, false, offset);
        if (f->shift != 0)
            emit_shift(&p->exprs, f, offset);
        if (f->mask.len != 0)
            nft_emit_bitwise(&p->exprs, offset, &f->mask, &f->flip);
        offset += NFT_ALIGN(f->type.len);
    }
}

void nft_emit_store(struct nft_parser *p, const struct nft_expr *e)
{
    const struct nft_field *f = &e->of[0];
    bool has_checksum = f->source == SOURCE_PAYLOAD && f->key != LINK;

    if (!nft_expr_is_plain(e) || sources[f->source].store == 0 || has_checksum)
        nft_fail(p, "setting this field is not supported");
    emit_access(&p->exprs, f, true, 0);
}

/* ---- implied protocol tests ------------------------------------------------------------------ */

static void emit_test(struct nft_parser *p, const struct nft_field *f, uint32_t number)
{
    const struct nft_value value = nft_value_of_number(f->type, number);

    emit_access(&p->exprs, f, false, 0);
    nft_emit_cmp(&p->exprs, NFT_CMP_EQ, &value);
}

static void emit_meta_test(struct nft_parser *p, uint32_t key, struct nft_type type,
                           uint32_t number)
{
    emit_test(p, &(struct nft_field){ .source = SOURCE_META, .key = key, .type = type }, number);
}

/* "ether type" and "meta protocol" differ for a frame with a VLAN tag: only the latter is the
 * protocol behind the tag. The choice between them is the one that nft makes. */
static void emit_network_test(struct nft_parser *p, const struct header_field *h)
{
    const struct nft_field ether_type = { .source = SOURCE_PAYLOAD,
                                          .key = LINK,
                                          .arg = ETHER_TYPE_OFFSET,
                                          .type = nft_type(TYPE_ETHER_TYPE) };

    if (p->family == NFPROTO_INET && h->ether_type == ETH_P_ARP)
        nft_fail(p, "the family inet has no ARP packets");
    else if (p->family == NFPROTO_INET)
        emit_meta_test(p, NFT_META_NFPROTO, nft_type(TYPE_NF_PROTO),
                       h->ether_type == ETH_P_IP ? NFPROTO_IPV4 : NFPROTO_IPV6);
    else if (p->family == NFPROTO_BRIDGE && (h->ether_type == ETH_P_ARP || h->base == TRANSPORT))
        emit_test(p, &ether_type, h->ether_type);
    else
        emit_meta_test(p, NFT_META_PROTOCOL, ether_type.type, h->ether_type);
}

static void require_protocols(struct nft_parser *p, const struct header_field *h)
{
    if (h->base == LINK && !p->is_ethernet) {
        emit_meta_test(p, NFT_META_IIFTYPE, (struct nft_type){ TYPE_INTEGER, 2, true },
                       ARPHRD_ETHER);
        p->is_ethernet = true;
    }
    if (h->ether_type != 0 && p->ether_type == 0) {
        emit_network_test(p, h);
        p->ether_type = h->ether_type;
    }
    if (h->l4proto != 0 && p->l4proto == 0) {
        emit_meta_test(p, NFT_META_L4PROTO, nft_type(TYPE_INET_PROTO), h->l4proto);
        p->l4proto = h->l4proto;
    }
    if ((h->ether_type != 0 && h->ether_type != p->ether_type) ||
        (h->l4proto != 0 && h->l4proto != p->l4proto))
        nft_fail(p, "'%s' conflicts with the protocol of the rule", h->name);
}

void nft_note_match(struct nft_parser *p, const struct nft_expr *e, const struct nft_value *value)
{
    uint8_t type = e->of[0].type.id;

    if (!nft_expr_is_plain(e))
        return;
    if (type == TYPE_INET_PROTO)
        p->l4proto = value->bytes[0];
    else if (type == TYPE_ETHER_TYPE)
        p->ether_type = (uint16_t)(value->bytes[0] << 8 | value->bytes[1]);
    else if (type == TYPE_NF_PROTO)
        p->ether_type = value->bytes[0] == NFPROTO_IPV4 ? ETH_P_IP : ETH_P_IPV6;
}

/* ---- parsing --------------------------------------------------------------------------------- */

static bool accept_key(struct nft_parser *p, const struct key *keys, struct nft_field *f)
{
    for (; keys->name != NULL; keys++) {
        if (nft_accept(p, keys->name)) {
            f->key = keys->key;
            f->type = nft_type(keys->type);
            return true;
        }
    }
    return false;
}

static void parse_key(struct nft_parser *p, const struct key *keys, struct nft_field *f)
{
    if (!accept_key(p, keys, f))
        nft_expected(p, "a supported key");
}

static void parse_meta(struct nft_parser *p, struct nft_field *f)
{
    if (!accept_key(p, interface_keys, f))
        parse_key(p, meta_keys, f);
}

static void parse_ct(struct nft_parser *p, struct nft_field *f)
{
    static const struct nft_symbol directions[] = { { "original", 0 }, { "reply", 1 }, { 0 } };

    f->arg = NFT_NO_DIRECTION;
    parse_key(p, nft_accept_symbol(p, directions, &f->arg) ? ct_tuple_keys : ct_keys, f);
    if (f->key == NFT_CT_ZONE)
        f->type.len = sizeof(uint16_t);
}

static void parse_fib(struct nft_parser *p, struct nft_field *f)
{
    static const struct nft_symbol inputs[] = {
        { "saddr", NFTA_FIB_F_SADDR },
        { "daddr", NFTA_FIB_F_DADDR },
        { "mark", NFTA_FIB_F_MARK },
        { "iif", NFTA_FIB_F_IIF },
        { 0 },
    };

    do
        f->arg |= nft_parse_symbol(p, inputs, "an input of fib");
    while (nft_accept(p, "."));
    parse_key(p, fib_keys, f);
    if (f->type.id == TYPE_BOOLEAN)
        f->arg |= NFTA_FIB_F_PRESENT;
}

static void parse_numgen(struct nft_parser *p, struct nft_field *f)
{
    parse_key(p, numgen_keys, f);
    f->arg = nft_parse_number(p, UINT32_MAX);
}

static void parse_socket(struct nft_parser *p, struct nft_field *f)
{
    parse_key(p, socket_keys, f);
    f->type.len = 1;
}

/* @BASE,OFFSET,LENGTH in bits. Older kernels store the offset in one byte. */
static void parse_raw(struct nft_parser *p, struct nft_field *f)
{
    static const struct nft_symbol bases[] = {
        { "ll ,", LINK },
        { "nh ,", NETWORK },
        { "th ,", TRANSPORT },
        { 0 },
    };
    uint32_t offset, len;

    f->key = nft_parse_symbol(p, bases, "ll, nh or th");
    offset = nft_parse_number(p, 8 * UINT8_MAX);
    nft_expect(p, ",");
    len = nft_parse_number(p, 8 * NFT_FIELD_MAX);
    if (offset % 8 != 0 || len % 8 != 0 || len == 0)
        nft_fail(p, "a raw field must consist of whole bytes");
    f->arg = offset / 8;
    f->type = (struct nft_type){ TYPE_INTEGER, (uint8_t)(len / 8), false };
}

static bool accept_field(struct nft_parser *p, struct nft_field *f)
{
    static const struct {
        const char *keyword;
        enum nft_source source;
        void (*parse)(struct nft_parser *p, struct nft_field *f);
    } kinds[] = {
        { "meta", SOURCE_META, parse_meta },       { "ct", SOURCE_CT, parse_ct },
        { "fib", SOURCE_FIB, parse_fib },          { "numgen", SOURCE_NUMGEN, parse_numgen },
        { "socket", SOURCE_SOCKET, parse_socket }, { "@", SOURCE_PAYLOAD, parse_raw },
    };

    *f = (struct nft_field){ .source = SOURCE_META, .type = nft_type(TYPE_INTEGER) };
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (nft_accept(p, kinds[i].keyword)) {
            f->source = kinds[i].source;
            kinds[i].parse(p, f);
            return true;
        }
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(header_fields); i++) {
        const struct header_field *h = &header_fields[i];

        if (nft_accept(p, h->name)) {
            *f = (struct nft_field){ .source = SOURCE_PAYLOAD,
                                     .key = h->base,
                                     .arg = h->offset,
                                     .type = nft_type(h->type) };
            require_protocols(p, h);
            return true;
        }
    }
    return accept_key(p, interface_keys, f);
}

static struct nft_type result_type(const struct nft_field *f)
{
    return f->shift != 0 ? nft_type(TYPE_INTEGER) : f->type;
}

/* [>> BITS] [& VALUE] [^ VALUE] [| VALUE], which is the order of their precedence. */
static void parse_operations(struct nft_parser *p, struct nft_field *f)
{
    struct nft_value mask = { .len = f->type.len }, flip = mask, ones = mask;
    struct nft_tuple type;
    const char *start;

    if (f->type.len == sizeof(uint32_t) && nft_accept(p, ">>"))
        f->shift = nft_parse_number(p, 31);
    type = nft_tuple(result_type(f));
    start = p->token.at;
    memset(mask.bytes, 0xff, mask.len);
    if (nft_accept(p, "&"))
        mask = nft_parse_value(p, &type);
    if (nft_accept(p, "^"))
        flip = nft_parse_value(p, &type);
    if (nft_accept(p, "|"))
        ones = nft_parse_value(p, &type);
    if (p->token.at == start)
        return;
    for (size_t i = 0; i < mask.len; i++) {
        mask.bytes[i] &= (uint8_t)~ones.bytes[i];
        flip.bytes[i] |= ones.bytes[i];
    }
    f->mask = mask;
    f->flip = flip;
}

bool nft_accept_expr(struct nft_parser *p, struct nft_expr *e)
{
    e->n = 1;
    if (!accept_field(p, &e->of[0]))
        return false;
    parse_operations(p, &e->of[0]);
    for (; e->n < NFT_FIELDS_MAX && nft_accept(p, "."); e->n++) {
        if (!accept_field(p, &e->of[e->n]))
            nft_expected(p, "a supported expression");
        parse_operations(p, &e->of[e->n]);
    }
    return true;
}

void nft_parse_expr(struct nft_parser *p, struct nft_expr *e)
{
    if (!nft_accept_expr(p, e))
        nft_expected(p, "a supported expression");
}

struct nft_tuple nft_expr_type(const struct nft_expr *e)
{
    struct nft_tuple tuple = { .n = e->n };

    for (size_t i = 0; i < e->n; i++)
        tuple.of[i] = result_type(&e->of[i]);
    return tuple;
}

bool nft_expr_is_plain(const struct nft_expr *e)
{
    return e->n == 1 && e->of[0].shift == 0 && e->of[0].mask.len == 0;
}
