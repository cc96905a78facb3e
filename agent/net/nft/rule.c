/* SPDX-License-Identifier: Apache-2.0
 * rule.c - the matches and statements of a rule. Source: nft(8), "Statements".
 *
 * Each statement loads its operands into the registers from offset 0 on. Nothing is kept in a
 * register from one statement to the next. */
#include <linux/if_ether.h>
#include <linux/netlink.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <string.h>

#include "agent/net/nft/parser.h"

#define RULE_MAX_BYTES 32768 /* more than the kernel's limit of 128 instructions needs */

/* ---- matches --------------------------------------------------------------------------------- */

/* @attr is NFTA_LOOKUP_FLAGS for a test of membership, or NFTA_LOOKUP_DREG to read a map. */
static void emit_lookup(struct nft_parser *p, const struct nft_set *set, uint16_t attr,
                        uint32_t value)
{
    struct sw_buf *b = &p->exprs;
    struct nft_insn insn = nft_insn_begin(b, "lookup");

    nft_put_u32(b, NFTA_LOOKUP_SREG, nft_register(0));
    nft_put_string(b, NFTA_LOOKUP_SET, set->name.s);
    if (set->id != 0)
        nft_put_u32(b, NFTA_LOOKUP_SET_ID, set->id);
    nft_put_u32(b, attr, value);
    nft_insn_end(b, insn);
}

static void match_set(struct nft_parser *p, const struct nft_expr *e, uint32_t op)
{
    const struct nft_tuple key = nft_expr_type(e);
    const struct nft_set set = nft_parse_set(p, &key, NULL);

    if (set.data.n > 0) /* older kernels refuse it */
        nft_fail(p, "the map '%s' cannot be used as a set", set.name.s);
    nft_emit_load(p, e, 0);
    emit_lookup(p, &set, NFTA_LOOKUP_FLAGS, op == NFT_CMP_NEQ ? NFT_LOOKUP_F_INV : 0);
}

/* Any of the listed flags, or with "!" none of them. */
static void match_flags(struct nft_parser *p, const struct nft_expr *e)
{
    const struct nft_value zero = { .len = e->of[0].type.len };
    struct nft_value mask = zero;
    bool none = nft_accept(p, "!");

    do {
        struct nft_value flag = nft_parse_constant(p, e->of[0].type);

        for (size_t i = 0; i < mask.len; i++)
            mask.bytes[i] |= flag.bytes[i];
    } while (nft_accept(p, ","));
    nft_emit_load(p, e, 0);
    nft_emit_bitwise(&p->exprs, 0, &mask, NULL);
    nft_emit_cmp(&p->exprs, none ? NFT_CMP_EQ : NFT_CMP_NEQ, &zero);
}

static void match_prefix(struct nft_parser *p, struct nft_expr *e, uint32_t op,
                         struct nft_interval *v)
{
    struct nft_value mask = { .len = v->first.len };
    uint8_t whole = 0;

    for (size_t i = 0; i < mask.len; i++) {
        mask.bytes[i] = (uint8_t) ~(v->first.bytes[i] ^ v->last.bytes[i]);
        if (mask.bytes[i] == 0xff)
            whole++;
    }
    /* Comparing only the bytes of the prefix saves an instruction. */
    if (nft_expr_is_plain(e) && whole > 0 && mask.bytes[whole] == 0) {
        v->first.len = e->of[0].type.len = whole;
        nft_emit_load(p, e, 0);
    } else {
        nft_emit_load(p, e, 0);
        nft_emit_bitwise(&p->exprs, 0, &mask, NULL);
    }
    nft_emit_cmp(&p->exprs, op, &v->first);
}

static void match_interval(struct nft_parser *p, struct nft_expr *e, uint32_t op)
{
    const struct nft_tuple type = nft_expr_type(e);
    struct nft_interval v = nft_parse_interval(p, &type);

    if (v.form == INTERVAL_PREFIX) {
        match_prefix(p, e, op, &v);
        return;
    }
    nft_emit_load(p, e, 0);
    if (v.form == INTERVAL_SINGLE) {
        nft_emit_cmp(&p->exprs, op, &v.first);
        if (op == NFT_CMP_EQ)
            nft_note_match(p, e, &v.first);
    } else if (op == NFT_CMP_EQ) {
        nft_emit_cmp(&p->exprs, NFT_CMP_GTE, &v.first);
        nft_emit_cmp(&p->exprs, NFT_CMP_LTE, &v.last);
    } else {
        nft_fail(p, "a range cannot be negated");
    }
}

/* The kernel compares byte by byte, so "less" and "greater" need network byte order. */
static void match_constant(struct nft_parser *p, const struct nft_expr *e, uint32_t op)
{
    struct nft_type type = nft_expr_type(e).of[0];
    struct nft_value value;

    nft_emit_load(p, e, 0);
    if (op != NFT_CMP_EQ && op != NFT_CMP_NEQ && type.host_order && type.len > 1) {
        nft_emit_byteorder(&p->exprs, 0, NFT_BYTEORDER_HTON, type.len);
        type.host_order = false;
    }
    value = nft_parse_constant(p, type);
    nft_emit_cmp(&p->exprs, op, &value);
}

static void match(struct nft_parser *p, struct nft_expr *e)
{
    static const struct nft_symbol operators[] = {
        { "==", NFT_CMP_EQ },
        { "!=", NFT_CMP_NEQ },
        { "<", NFT_CMP_LT },
        { "<=", NFT_CMP_LTE },
        { ">", NFT_CMP_GT },
        { ">=", NFT_CMP_GTE },
        { 0 },
    };
    uint32_t op = NFT_CMP_EQ;
    bool has_operator = nft_accept_symbol(p, operators, &op);
    bool is_equality = op == NFT_CMP_EQ || op == NFT_CMP_NEQ;

    if (is_equality && (p->token.at[0] == '@' || p->token.at[0] == '{'))
        match_set(p, e, op);
    else if (e->n > 1)
        nft_expected(p, "a set");
    else if (!has_operator && nft_type_is_flags(e->of[0].type))
        match_flags(p, e);
    else if (!is_equality || e->of[0].type.id == TYPE_IFNAME)
        match_constant(p, e, op);
    else
        match_interval(p, e, op);
}

/* ---- statements ------------------------------------------------------------------------------ */

/* Look @e up in the map that follows. @data is the type of an anonymous map's values. Return: the
 * type of the result. */
static struct nft_tuple read_map(struct nft_parser *p, const struct nft_expr *e,
                                 const struct nft_tuple *data, uint32_t reg)
{
    const struct nft_tuple key = nft_expr_type(e);
    const struct nft_set map = nft_parse_set(p, &key, data);

    nft_emit_load(p, e, 0);
    emit_lookup(p, &map, NFTA_LOOKUP_DREG, reg);
    return map.data;
}

/* Load EXPRESSION [map MAP], if that is next. @type is the expected type, and becomes the real one. */
static bool accept_operand(struct nft_parser *p, struct nft_tuple *type)
{
    struct nft_expr e;

    if (!nft_accept_expr(p, &e))
        return false;
    if (nft_accept(p, "map")) {
        *type = read_map(p, &e, type, nft_register(0));
    } else {
        nft_emit_load(p, &e, 0);
        *type = nft_expr_type(&e);
    }
    return true;
}

/* An integer may be assigned to any field of its size. Its bytes are copied without conversion. */
static void assignment(struct nft_parser *p, const struct nft_expr *target)
{
    const struct nft_tuple wanted = nft_expr_type(target);
    struct nft_tuple type = wanted;

    if (!accept_operand(p, &type)) {
        struct nft_value value = nft_parse_value(p, &wanted);

        nft_emit_immediate(&p->exprs, 0, &value);
    }
    if (type.n != 1 || type.of[0].len != wanted.of[0].len ||
        (type.of[0].id != wanted.of[0].id && type.of[0].id != TYPE_INTEGER))
        nft_fail(p, "the value does not have the type of the field");
    nft_emit_store(p, target);
}

static void verdict_map(struct nft_parser *p, const struct nft_expr *e)
{
    const struct nft_tuple verdict = nft_tuple(nft_type(TYPE_VERDICT));
    const struct nft_tuple data = read_map(p, e, &verdict, NFT_REG_VERDICT);

    if (!nft_tuple_equal(&data, &verdict))
        nft_fail(p, "vmap needs a map of verdicts");
}

/* Load ADDRESS, IPV4-ADDRESS:PORT or [IPV6-ADDRESS]:PORT. Return: the port's register offset, or 0. */
static size_t nat_constant(struct nft_parser *p, struct nft_type addr_type)
{
    bool brackets = nft_accept(p, "[");
    struct nft_value value;

    if (addr_type.id == TYPE_IPV4_ADDR)
        p->token.len = strspn(p->token.at, "0123456789.");
    value = nft_parse_constant(p, addr_type);
    nft_emit_immediate(&p->exprs, 0, &value);
    if (brackets)
        nft_expect(p, "]");
    if (p->token.at[0] != ':')
        return 0;
    value = nft_value_of_text(p, nft_type(TYPE_INET_SERVICE), nft_parse_word(p).s + 1);
    nft_emit_immediate(&p->exprs, NFT_REG_SIZE, &value);
    return NFT_REG_SIZE;
}

static void nat(struct nft_parser *p, uint32_t kind)
{
    struct sw_buf *b = &p->exprs;
    uint32_t family = p->family;
    struct nft_tuple addr, addr_port, type;
    struct nft_insn insn;
    size_t port = 0;

    (void)nft_accept_symbol(p, nft_families, &family);
    if (family != NFPROTO_IPV4 && family != NFPROTO_IPV6)
        nft_expected(p, "ip or ip6");
    nft_expect(p, "to");
    addr = nft_tuple(nft_type(family == NFPROTO_IPV4 ? TYPE_IPV4_ADDR : TYPE_IPV6_ADDR));
    addr_port = (struct nft_tuple){ { addr.of[0], nft_type(TYPE_INET_SERVICE) }, 2 };
    type = addr;
    if (!accept_operand(p, &type))
        port = nat_constant(p, addr.of[0]);
    else if (nft_tuple_equal(&type, &addr_port))
        port = addr.of[0].len;
    else if (!nft_tuple_equal(&type, &addr))
        nft_fail(p, "NAT needs an address, or an address and a port");
    insn = nft_insn_begin(b, "nat");
    nft_put_u32(b, NFTA_NAT_TYPE, kind);
    nft_put_u32(b, NFTA_NAT_FAMILY, family);
    nft_put_u32(b, NFTA_NAT_REG_ADDR_MIN, nft_register(0));
    if (port != 0)
        nft_put_u32(b, NFTA_NAT_REG_PROTO_MIN, nft_register(port));
    nft_insn_end(b, insn);
}

static void reject(struct nft_parser *p, uint32_t kind)
{
    static const struct nft_symbol icmpx_codes[] = {
        { "port-unreachable", NFT_REJECT_ICMPX_PORT_UNREACH },
        { "host-unreachable", NFT_REJECT_ICMPX_HOST_UNREACH },
        { 0 },
    };
    struct nft_insn insn = nft_insn_begin(&p->exprs, "reject");
    uint32_t code = 0;

    if (kind == NFT_REJECT_ICMPX_UNREACH)
        code = nft_parse_symbol(p, icmpx_codes, "an ICMP code");
    else if (kind == NFT_REJECT_ICMP_UNREACH && p->ether_type == ETH_P_IP)
        code = ICMP_PORT_UNREACH;
    else if (kind == NFT_REJECT_ICMP_UNREACH && p->ether_type == ETH_P_IPV6)
        code = ICMP6_DST_UNREACH_NOPORT;
    else if (kind != NFT_REJECT_TCP_RST || p->l4proto != IPPROTO_TCP)
        nft_fail(p, "this form of reject must follow a match of the protocol");
    nft_put_u32(&p->exprs, NFTA_REJECT_TYPE, kind);
    nft_put_u8(&p->exprs, NFTA_REJECT_ICMP_CODE, (uint8_t)code);
    nft_insn_end(&p->exprs, insn);
}

/* [over] N/second burst N packets. @attr is the attribute that contains the instruction. */
static void limit(struct nft_parser *p, uint32_t attr)
{
    static const struct nft_symbol units[] = { { "/second", 1 }, { 0 } };
    struct sw_buf *b = &p->exprs;
    struct nft_insn insn = nft_insn_begin_as(b, (uint16_t)attr, "limit");
    uint32_t seconds;

    nft_put_u32(b, NFTA_LIMIT_TYPE, NFT_LIMIT_PKTS);
    nft_put_u32(b, NFTA_LIMIT_FLAGS, nft_accept(p, "over") ? NFT_LIMIT_F_INV : 0);
    nft_put_u64(b, NFTA_LIMIT_RATE, nft_parse_quantity(p, units, &seconds));
    nft_put_u64(b, NFTA_LIMIT_UNIT, seconds);
    nft_expect(p, "burst");
    nft_put_u32(b, NFTA_LIMIT_BURST, nft_parse_number(p, UINT32_MAX));
    nft_expect(p, "packets");
    nft_insn_end(b, insn);
}

/* @SET { KEY [: VALUE] [limit rate ...] } */
static void set_update(struct nft_parser *p, uint32_t op)
{
    const struct nft_set set = nft_parse_set_name(p);
    size_t data_offset = (nft_tuple_len(&set.key) + NFT_REG_SIZE - 1) / NFT_REG_SIZE * NFT_REG_SIZE;
    struct nft_expr key, data = { 0 };
    struct nft_tuple key_type, data_type;
    struct sw_buf *b = &p->exprs;
    struct nft_insn insn;

    nft_expect(p, "{");
    nft_parse_expr(p, &key);
    if (nft_accept(p, ":"))
        nft_parse_expr(p, &data);
    key_type = nft_expr_type(&key);
    data_type = nft_expr_type(&data);
    if (!nft_tuple_equal(&key_type, &set.key) || !nft_tuple_equal(&data_type, &set.data))
        nft_fail(p, "the elements of '%s' have a different type", set.name.s);
    nft_emit_load(p, &key, 0);
    nft_emit_load(p, &data, data_offset);
    insn = nft_insn_begin(b, "dynset");
    nft_put_string(b, NFTA_DYNSET_SET_NAME, set.name.s);
    nft_put_u32(b, NFTA_DYNSET_OP, op);
    nft_put_u32(b, NFTA_DYNSET_SREG_KEY, nft_register(0));
    if (data.n > 0)
        nft_put_u32(b, NFTA_DYNSET_SREG_DATA, nft_register(data_offset));
    if (nft_accept(p, "limit rate"))
        limit(p, NFTA_DYNSET_EXPR);
    nft_insn_end(b, insn);
    nft_expect(p, "}");
}

/* The operand is the index of the interface that sends the frame. */
static void forward(struct nft_parser *p, uint32_t attr)
{
    const struct nft_tuple wanted = nft_tuple(nft_type(TYPE_IFACE_INDEX));
    struct nft_tuple type = wanted;
    struct nft_insn insn;

    if (!accept_operand(p, &type) || !nft_tuple_equal(&type, &wanted))
        nft_fail(p, "fwd needs an expression for the index of an interface");
    insn = nft_insn_begin(&p->exprs, "fwd");
    nft_put_u32(&p->exprs, (uint16_t)attr, nft_register(0));
    nft_insn_end(&p->exprs, insn);
}

/* The first row that matches is used. */
static const struct statement {
    const char *keywords;
    const char *insn; /* an instruction without attributes, or else: */
    void (*translate)(struct nft_parser *p, uint32_t arg);
    uint32_t arg;
    bool is_final;
} statements[] = {
    { "counter", "counter", NULL, 0, false },
    { "notrack", "notrack", NULL, 0, false },
    { "masquerade", "masq", NULL, 0, true },
    { "dnat", NULL, nat, NFT_NAT_DNAT, true },
    { "snat", NULL, nat, NFT_NAT_SNAT, true },
    { "reject with tcp reset", NULL, reject, NFT_REJECT_TCP_RST, true },
    { "reject with icmpx type", NULL, reject, NFT_REJECT_ICMPX_UNREACH, true },
    { "reject", NULL, reject, NFT_REJECT_ICMP_UNREACH, true },
    { "limit rate", NULL, limit, NFTA_LIST_ELEM, false },
    { "add @", NULL, set_update, NFT_DYNSET_OP_ADD, false },
    { "update @", NULL, set_update, NFT_DYNSET_OP_UPDATE, false },
    { "delete @", NULL, set_update, NFT_DYNSET_OP_DELETE, false },
    { "fwd to", NULL, forward, NFTA_FWD_SREG_DEV, true },
};

static void emit_verdict(struct sw_buf *b, const struct nft_verdict *verdict)
{
    struct nft_insn insn = nft_insn_begin(b, "immediate");

    nft_put_u32(b, NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    nft_put_verdict(b, NFTA_IMMEDIATE_DATA, verdict);
    nft_insn_end(b, insn);
}

/* Return: whether another statement may follow. */
static bool translate_statement(struct nft_parser *p)
{
    struct nft_verdict verdict;
    struct nft_expr e;

    if (nft_accept_verdict(p, &verdict)) {
        emit_verdict(&p->exprs, &verdict);
        return false;
    }
    for (const struct statement *s = statements; s < statements + SW_ARRAY_LEN(statements); s++) {
        if (!nft_accept(p, s->keywords))
            continue;
        if (s->translate != NULL)
            s->translate(p, s->arg);
        else
            nft_insn_end(&p->exprs, nft_insn_begin(&p->exprs, s->insn));
        return !s->is_final;
    }
    nft_parse_expr(p, &e);
    if (nft_accept(p, "set"))
        assignment(p, &e);
    else if (nft_accept(p, "vmap"))
        verdict_map(p, &e);
    else
        match(p, &e);
    return true;
}

static void translate_rule(struct nft_parser *p, uint16_t flags)
{
    const struct nft_word chain = nft_parse_name(p);

    sw_buf_clear(&p->exprs);
    p->is_ethernet = p->family == NFPROTO_BRIDGE;
    p->ether_type = p->family == NFPROTO_IPV4   ? ETH_P_IP
                    : p->family == NFPROTO_IPV6 ? ETH_P_IPV6
                                                : 0;
    p->l4proto = 0;
    while (translate_statement(p) && p->token.len > 0)
        if (p->exprs.len > RULE_MAX_BYTES)
            nft_fail(p, "the rule is too long");
    nft_message_begin(p, NFT_MSG_NEWRULE, flags);
    nft_put_string(p->batch, NFTA_RULE_CHAIN, chain.s);
    nft_put(p->batch, NFTA_RULE_EXPRESSIONS | NLA_F_NESTED, sw_buf_str(&p->exprs), p->exprs.len);
    nft_message_end(p);
    p->batch->failed |= sw_buf_failed(&p->exprs);
}

void nft_add_rule(struct nft_parser *p)
{
    translate_rule(p, NLM_F_CREATE | NLM_F_APPEND);
}

void nft_insert_rule(struct nft_parser *p)
{
    translate_rule(p, NLM_F_CREATE);
}
