/* SPDX-License-Identifier: Apache-2.0
 * message.c - encodes netlink messages, attributes and the simplest instructions of a rule.
 * Source: netlink(7), linux/netfilter/nf_tables.h. */
#include <assert.h>
#include <endian.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <string.h>

#include "agent/net/nft/parser.h"

/* ---- attributes ------------------------------------------------------------------------------ */

void nft_put(struct sw_buf *b, uint16_t attr, const void *data, size_t len)
{
    static const uint8_t padding[3];
    const struct nlattr header = { (uint16_t)(sizeof(header) + len), attr };

    assert(sizeof(header) + len <= UINT16_MAX);
    sw_buf_add(b, &header, sizeof(header));
    sw_buf_add(b, data, len);
    sw_buf_add(b, padding, NFT_ALIGN(len) - len);
}

void nft_put_u8(struct sw_buf *b, uint16_t attr, uint8_t value)
{
    nft_put(b, attr, &value, sizeof(value));
}

void nft_put_u32(struct sw_buf *b, uint16_t attr, uint32_t value)
{
    value = htobe32(value);
    nft_put(b, attr, &value, sizeof(value));
}

void nft_put_u64(struct sw_buf *b, uint16_t attr, uint64_t value)
{
    value = htobe64(value);
    nft_put(b, attr, &value, sizeof(value));
}

void nft_put_string(struct sw_buf *b, uint16_t attr, const char *value)
{
    nft_put(b, attr, value, strlen(value) + 1);
}

size_t nft_nest_begin(struct sw_buf *b, uint16_t attr)
{
    size_t offset = b->len;

    nft_put(b, attr | NLA_F_NESTED, "", 0);
    return offset;
}

void nft_nest_end(struct sw_buf *b, size_t offset)
{
    uint16_t len = (uint16_t)(b->len - offset);

    assert(len == b->len - offset);
    if (!sw_buf_failed(b))
        memcpy(b->data + offset, &len, sizeof(len));
}

void nft_put_value(struct sw_buf *b, uint16_t attr, const struct nft_value *value)
{
    size_t nest = nft_nest_begin(b, attr);

    nft_put(b, NFTA_DATA_VALUE, value->bytes, value->len);
    nft_nest_end(b, nest);
}

void nft_put_verdict(struct sw_buf *b, uint16_t attr, const struct nft_verdict *verdict)
{
    size_t outer = nft_nest_begin(b, attr);
    size_t inner = nft_nest_begin(b, NFTA_DATA_VERDICT);

    nft_put_u32(b, NFTA_VERDICT_CODE, verdict->code);
    if (verdict->chain.s[0] != '\0')
        nft_put_string(b, NFTA_VERDICT_CHAIN, verdict->chain.s);
    nft_nest_end(b, inner);
    nft_nest_end(b, outer);
}

/* ---- messages -------------------------------------------------------------------------------- */

static void put_header(struct nft_parser *p, uint16_t type, uint16_t flags)
{
    const struct nfgenmsg nf = { p->family, NFNETLINK_V0, htobe16(NFNL_SUBSYS_NFTABLES) };
    const struct nlmsghdr header = { .nlmsg_len = sizeof(header) + sizeof(nf),
                                     .nlmsg_type = type,
                                     .nlmsg_flags = NLM_F_REQUEST | flags,
                                     .nlmsg_seq = p->line };

    p->message = p->batch->len;
    sw_buf_add(p->batch, &header, sizeof(header));
    sw_buf_add(p->batch, &nf, sizeof(nf));
}

static struct nlmsghdr *latest_header(const struct nft_parser *p)
{
    return (void *)(p->batch->data + p->message);
}

void nft_message_begin(struct nft_parser *p, uint16_t type, uint16_t flags)
{
    put_header(p, NFNL_SUBSYS_NFTABLES << 8 | type, flags);
    /* This attribute has the same number in the messages of chains, rules, sets and elements. */
    nft_put_string(p->batch, NFTA_TABLE_NAME, p->table.s);
}

void nft_message_end(struct nft_parser *p)
{
    if (!sw_buf_failed(p->batch))
        latest_header(p)->nlmsg_len = (uint32_t)(p->batch->len - p->message);
}

void nft_batch_begin(struct nft_parser *p)
{
    put_header(p, NFNL_MSG_BATCH_BEGIN, 0);
}

void nft_batch_end(struct nft_parser *p, bool commit)
{
    if (sw_buf_failed(p->batch))
        return;
    if (p->message == 0) {
        sw_buf_clear(p->batch);
        return;
    }
    /* Errors are reported in any case. Acknowledging every message would overflow the socket. */
    latest_header(p)->nlmsg_flags |= NLM_F_ACK;
    if (commit)
        put_header(p, NFNL_MSG_BATCH_END, 0);
}

/* ---- instructions ---------------------------------------------------------------------------- */

struct nft_insn nft_insn_begin_as(struct sw_buf *b, uint16_t attr, const char *name)
{
    struct nft_insn insn = { .outer = nft_nest_begin(b, attr) };

    nft_put_string(b, NFTA_EXPR_NAME, name);
    insn.data = nft_nest_begin(b, NFTA_EXPR_DATA);
    return insn;
}

struct nft_insn nft_insn_begin(struct sw_buf *b, const char *name)
{
    return nft_insn_begin_as(b, NFTA_LIST_ELEM, name);
}

void nft_insn_end(struct sw_buf *b, struct nft_insn insn)
{
    nft_nest_end(b, insn.data);
    nft_nest_end(b, insn.outer);
}

uint32_t nft_register(size_t offset)
{
    return (uint32_t)(NFT_REG32_00 + offset / NFT_REG32_SIZE);
}

void nft_emit_immediate(struct sw_buf *b, size_t offset, const struct nft_value *value)
{
    struct nft_insn insn = nft_insn_begin(b, "immediate");

    nft_put_u32(b, NFTA_IMMEDIATE_DREG, nft_register(offset));
    nft_put_value(b, NFTA_IMMEDIATE_DATA, value);
    nft_insn_end(b, insn);
}

void nft_emit_cmp(struct sw_buf *b, uint32_t op, const struct nft_value *value)
{
    struct nft_insn insn = nft_insn_begin(b, "cmp");

    nft_put_u32(b, NFTA_CMP_SREG, nft_register(0));
    nft_put_u32(b, NFTA_CMP_OP, op);
    nft_put_value(b, NFTA_CMP_DATA, value);
    nft_insn_end(b, insn);
}

void nft_emit_bitwise(struct sw_buf *b, size_t offset, const struct nft_value *mask,
                      const struct nft_value *flip)
{
    const struct nft_value zero = { .len = mask->len };
    struct nft_insn insn = nft_insn_begin(b, "bitwise");

    nft_put_u32(b, NFTA_BITWISE_SREG, nft_register(offset));
    nft_put_u32(b, NFTA_BITWISE_DREG, nft_register(offset));
    nft_put_u32(b, NFTA_BITWISE_LEN, (uint32_t)mask->len);
    nft_put_value(b, NFTA_BITWISE_MASK, mask);
    nft_put_value(b, NFTA_BITWISE_XOR, flip != NULL ? flip : &zero);
    nft_insn_end(b, insn);
}

void nft_emit_byteorder(struct sw_buf *b, size_t offset, uint32_t op, uint32_t len)
{
    struct nft_insn insn = nft_insn_begin(b, "byteorder");

    nft_put_u32(b, NFTA_BYTEORDER_SREG, nft_register(offset));
    nft_put_u32(b, NFTA_BYTEORDER_DREG, nft_register(offset));
    nft_put_u32(b, NFTA_BYTEORDER_OP, op);
    nft_put_u32(b, NFTA_BYTEORDER_LEN, len);
    nft_put_u32(b, NFTA_BYTEORDER_SIZE, len);
    nft_insn_end(b, insn);
}
