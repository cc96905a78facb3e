/* SPDX-License-Identifier: Apache-2.0
 * translate.c - the list of commands, and those for tables and chains. */
#include "agent/net/nft/translate.h"

#include <errno.h>
#include <linux/netlink.h>
#include <string.h>

#include "agent/net/nft/parser.h"

#define QUOTED_MAX 240u /* bytes of a command in an error message */

const struct nft_symbol nft_families[] = {
    { "ip", NFPROTO_IPV4 },       { "ip6", NFPROTO_IPV6 },      { "inet", NFPROTO_INET },
    { "bridge", NFPROTO_BRIDGE }, { "netdev", NFPROTO_NETDEV }, { 0 },
};

const struct nft_symbol nft_hooks[] = {
    { "prerouting", NF_INET_PRE_ROUTING },   { "input", NF_INET_LOCAL_IN },
    { "forward", NF_INET_FORWARD },          { "output", NF_INET_LOCAL_OUT },
    { "postrouting", NF_INET_POST_ROUTING }, { 0 },
};

/* Headers before Linux 5.16 lack NF_NETDEV_EGRESS. */
static const struct nft_symbol netdev_hooks[] = { { "ingress", 0 }, { "egress", 1 }, { 0 } };

static void add_table(struct nft_parser *p)
{
    nft_message_begin(p, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    /* Flags of 0 also activate a table that somebody has made dormant. */
    nft_put_u32(p->batch, NFTA_TABLE_FLAGS,
                nft_accept(p, "{ flags owner ; }") ? NFT_TABLE_F_OWNER : 0);
    nft_message_end(p);
}

static uint32_t parse_priority(struct nft_parser *p)
{
    nft_expect(p, "priority");
    if (p->token.at[0] != '-')
        return nft_parse_number(p, INT32_MAX);
    p->token.len = 1;
    nft_advance(p);
    return -nft_parse_number(p, INT32_MAX);
}

/* TYPE hook HOOK [device "NAME"] priority N ; [policy POLICY ;] */
static void put_base_chain(struct nft_parser *p)
{
    static const struct nft_symbol policies[] = {
        { "policy accept ;", NF_ACCEPT },
        { "policy drop ;", NF_DROP },
        { 0 },
    };
    bool netdev = p->family == NFPROTO_NETDEV;
    struct sw_buf *b = p->batch;
    uint32_t policy;
    size_t hook;

    nft_put_string(b, NFTA_CHAIN_TYPE, nft_parse_name(p).s);
    nft_expect(p, "hook");
    hook = nft_nest_begin(b, NFTA_CHAIN_HOOK);
    nft_put_u32(b, NFTA_HOOK_HOOKNUM,
                nft_parse_symbol(p, netdev ? netdev_hooks : nft_hooks, "a hook"));
    if (netdev) {
        nft_expect(p, "device");
        nft_put_string(b, NFTA_HOOK_DEV, nft_parse_string(p).s);
    }
    nft_put_u32(b, NFTA_HOOK_PRIORITY, parse_priority(p));
    nft_nest_end(b, hook);
    nft_expect(p, ";");
    if (nft_accept_symbol(p, policies, &policy))
        nft_put_u32(b, NFTA_CHAIN_POLICY, policy);
}

static void add_chain(struct nft_parser *p)
{
    nft_message_begin(p, NFT_MSG_NEWCHAIN, NLM_F_CREATE);
    nft_put_string(p->batch, NFTA_CHAIN_NAME, nft_parse_name(p).s);
    if (nft_accept(p, "{ type")) {
        put_base_chain(p);
        nft_expect(p, "}");
    }
    nft_message_end(p);
}

static const struct command {
    const char *keywords;
    void (*translate)(struct nft_parser *p); /* what follows the table's name, or else: */
    uint16_t message;                        /* a message that only names an object */
    uint16_t name_attr;                      /* 0: the object is the table */
} commands[] = {
    { "add element", nft_add_elements, 0, 0 },
    { "add rule", nft_add_rule, 0, 0 },
    { "add chain", add_chain, 0, 0 },
    { "add set", nft_add_set, 0, 0 },
    { "add map", nft_add_map, 0, 0 },
    { "add table", add_table, 0, 0 },
    { "insert rule", nft_insert_rule, 0, 0 },
    { "delete element", nft_delete_elements, 0, 0 },
    { "delete chain", NULL, NFT_MSG_DELCHAIN, NFTA_CHAIN_NAME },
    { "delete table", NULL, NFT_MSG_DELTABLE, 0 },
    { "flush chain", NULL, NFT_MSG_DELRULE, NFTA_RULE_CHAIN },
    { "flush set", NULL, NFT_MSG_DELSETELEM, NFTA_SET_ELEM_LIST_SET },
    { "flush map", NULL, NFT_MSG_DELSETELEM, NFTA_SET_ELEM_LIST_SET },
};

static void translate_command(struct nft_parser *p)
{
    const struct command *c = commands;

    while (!nft_accept(p, c->keywords)) {
        if (++c == commands + SW_ARRAY_LEN(commands)) {
            nft_expected(p, "a supported command");
            return;
        }
    }
    p->family = (uint8_t)nft_parse_symbol(p, nft_families, "a family");
    p->table = nft_parse_name(p);
    if (c->translate != NULL) {
        c->translate(p);
    } else {
        nft_message_begin(p, c->message, 0);
        if (c->name_attr != 0)
            nft_put_string(p->batch, c->name_attr, nft_parse_name(p).s);
        nft_message_end(p);
    }
    if (p->token.len > 0)
        nft_expected(p, "the end of the line");
}

static const char *next_line(const char *at)
{
    at += strcspn(at, "\n");
    return *at == '\n' ? at + 1 : at;
}

int nft_translate(struct nft_schema *schema, const char *text, bool commit, struct sw_buf *batch,
                  struct sw_err *err)
{
    struct nft_parser p = { .schema = schema, .batch = batch };

    nft_batch_begin(&p);
    for (const char *at = text; *at != '\0' && !nft_failed(&p); at = next_line(at)) {
        p.line++;
        p.token = (struct nft_token){ at, 0 };
        nft_advance(&p);
        if (p.token.len > 0)
            translate_command(&p);
    }
    sw_buf_fini(&p.exprs);
    if (nft_failed(&p)) {
        sw_buf_clear(batch);
        return nft_error_at(text, p.line, SW_E_INTERNAL, p.error, err);
    }
    nft_batch_end(&p, commit);
    return sw_buf_failed(batch) ? sw_err_set(err, -ENOMEM, "nftables transaction") : 0;
}

int nft_error_at(const char *text, uint32_t line, int code, const char *reason, struct sw_err *err)
{
    if (line == 0)
        return sw_err_set(err, code, "nftables: %s", reason);
    for (uint32_t i = 1; i < line && *text != '\0'; i++)
        text = next_line(text);
    return sw_err_set(err, code, "nftables: %s in line %u: %.*s", reason, line,
                      (int)SW_MIN(strcspn(text, "\n"), QUOTED_MAX), text);
}
