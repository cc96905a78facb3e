/* SPDX-License-Identifier: Apache-2.0
 * reply.c - decodes acknowledgements, errors and the dump of chains. Source: netlink(7). */
#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <string.h>

#include "agent/net/nft/parser.h"

#define ERRNO_MAX 4095

struct bytes {
    const uint8_t *at;
    size_t len;
};

static struct bytes skip(struct bytes b, size_t len)
{
    len = SW_MIN(NFT_ALIGN(len), b.len);
    return (struct bytes){ b.at + len, b.len - len };
}

/* Return: the payload of the attribute @type; empty if there is none. */
static struct bytes find(struct bytes attrs, uint16_t type)
{
    struct nlattr a;

    for (; attrs.len >= sizeof(a); attrs = skip(attrs, a.nla_len)) {
        memcpy(&a, attrs.at, sizeof(a));
        if (a.nla_len < sizeof(a) || a.nla_len > attrs.len)
            break;
        if ((a.nla_type & NLA_TYPE_MASK) == type)
            return (struct bytes){ attrs.at + sizeof(a), a.nla_len - sizeof(a) };
    }
    return (struct bytes){ attrs.at, 0 };
}

static const char *find_string(struct bytes attrs, uint16_t type)
{
    struct bytes b = find(attrs, type);

    return b.len > 0 && b.at[b.len - 1] == '\0' ? (const char *)b.at : NULL;
}

/* Return: UINT32_MAX if there is none. */
static uint32_t find_u32(struct bytes attrs, uint16_t type)
{
    struct bytes b = find(attrs, type);
    uint32_t value = UINT32_MAX;

    if (b.len == sizeof(value))
        memcpy(&value, b.at, sizeof(value));
    return ntohl(value);
}

static const char *name_of(const struct nft_symbol *symbols, uint32_t value)
{
    while (symbols->name != NULL && symbols->value != value)
        symbols++;
    return symbols->name;
}

static void decode_chain(struct bytes body, nft_chain_fn *on_chain, void *arg)
{
    const struct bytes attrs = skip(body, sizeof(struct nfgenmsg));
    const uint8_t family = body.len > 0 ? body.at[0] : 0;
    const struct nft_base_chain chain = {
        .family = name_of(nft_families, family),
        .table = find_string(attrs, NFTA_CHAIN_TABLE),
        .name = find_string(attrs, NFTA_CHAIN_NAME),
        .hook = name_of(nft_hooks, find_u32(find(attrs, NFTA_CHAIN_HOOK), NFTA_HOOK_HOOKNUM)),
        .policy_drop = find_u32(attrs, NFTA_CHAIN_POLICY) == NF_DROP,
    };

    if ((family == NFPROTO_IPV4 || family == NFPROTO_IPV6 || family == NFPROTO_INET) &&
        chain.table != NULL && chain.name != NULL && chain.hook != NULL)
        on_chain(arg, &chain);
}

static void note_error(struct nft_reply *reply, int error, uint32_t line)
{
    if (reply->error == 0) {
        reply->error = error;
        reply->line = line;
    }
}

static void decode_status(struct nft_reply *reply, struct bytes body, uint32_t line)
{
    int status = -EBADMSG;

    if (body.len >= sizeof(status))
        memcpy(&status, body.at, sizeof(status));
    if (status == 0)
        reply->done = true;
    else
        note_error(reply, status < 0 && status >= -ERRNO_MAX ? -status : EBADMSG, line);
}

void nft_reply_decode(struct nft_reply *reply, const uint8_t *data, size_t len,
                      nft_chain_fn *on_chain, void *arg)
{
    struct bytes rest = { data, len };
    struct nlmsghdr h;

    for (; rest.len >= sizeof(h); rest = skip(rest, h.nlmsg_len)) {
        struct bytes body;

        memcpy(&h, rest.at, sizeof(h));
        if (h.nlmsg_len < sizeof(h) || h.nlmsg_len > rest.len)
            break;
        body = (struct bytes){ rest.at + sizeof(h), h.nlmsg_len - sizeof(h) };
        if (h.nlmsg_type == NLMSG_ERROR || h.nlmsg_type == NLMSG_DONE)
            decode_status(reply, body, h.nlmsg_seq);
        else if (h.nlmsg_type == (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWCHAIN) && on_chain != NULL)
            decode_chain(body, on_chain, arg);
    }
    if (rest.len > 0)
        note_error(reply, EBADMSG, 0);
}
