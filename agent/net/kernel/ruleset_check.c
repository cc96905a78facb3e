/* SPDX-License-Identifier: Apache-2.0
 * ruleset_check.c - detects that swarmd's nftables tables were removed or replaced.
 *
 * Reloading a host firewall usually starts with "flush ruleset", which removes every table. If the
 * administrator saved the output of "nft list ruleset" to the firewall's configuration, the reload
 * also restores outdated copies of swarmd's tables. Those are recognized by their different table
 * handles. */
#include <endian.h>
#include <errno.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/net/kernel/kern_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define FAMILY_INET 1 /* NFPROTO_INET; linux/netfilter.h conflicts with netinet/in.h */

static const struct ruleset_check_table {
    uint8_t family;
    const char *name;
    const char *chains[16]; /* NULL-terminated */
} ruleset_check_tables[KERN_RULES_COUNT] = {
    [KERN_RULES_NODE] = { AF_INET,
                          "swarm",
                          { "guard", "forward", "input", "ports", "nat_pre", "nat_out", "nat_post",
                            "balance", "route_pre", "route_out", "route_post", "metadata" } },
    [KERN_RULES_VXLAN] = { FAMILY_INET,
                           "swarm_vxlan",
                           { "input", "forward", "output", "inner", "leaving" } },
    [KERN_RULES_IP6] = { AF_INET6, "swarm_local", { "guard", "forward", "post", "metadata" } },
    [KERN_RULES_MESH6] = { AF_INET6,
                           "swarm",
                           { "forward", "input", "ports", "nat_pre", "nat_out", "balance" } },
    [KERN_RULES_PASS] = { FAMILY_INET, "swarm_pass", { "from", "toward", "input" } },
};

static void ruleset_check_count(void *arg, struct nlmsghdr *h)
{
    (void)h;
    ++*(unsigned *)arg;
}

/* Add the number of rules in a chain to @n. A missing table or chain has none. */
static int ruleset_check_rules(struct nlk *nl, uint8_t family, const char *table, const char *chain,
                               unsigned *n, struct sw_err *err)
{
    struct nfgenmsg nf = { .nfgen_family = family, .version = NFNETLINK_V0 };
    struct nl_msg *m =
        nlk_msg(NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETRULE, NLM_F_DUMP, &nf, sizeof(nf));
    int r;

    nla_put_string(m, NFTA_RULE_TABLE, table);
    nla_put_string(m, NFTA_RULE_CHAIN, chain);
    r = nlk_dump(nl, m, ruleset_check_count, n, err);
    return r == -ENOENT ? 0 : r;
}

static void ruleset_check_table_one(void *arg, struct nlmsghdr *h)
{
    struct nlattr *a[NFTA_TABLE_MAX + 1];
    uint64_t handle;

    if (nlmsg_parse(h, sizeof(struct nfgenmsg), a, NFTA_TABLE_MAX, NULL) < 0 ||
        a[NFTA_TABLE_HANDLE] == NULL)
        return;
    memcpy(&handle, nla_data(a[NFTA_TABLE_HANDLE]), sizeof(handle));
    *(uint64_t *)arg = be64toh(handle);
}

/* Read the kernel's handle of table @t; 0 if the table does not exist. */
static int ruleset_check_handle(struct nlk *nl, const struct ruleset_check_table *t,
                                uint64_t *handle, struct sw_err *err)
{
    struct nfgenmsg nf = { .nfgen_family = t->family, .version = NFNETLINK_V0 };
    struct nl_msg *m = nlk_msg(NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETTABLE, 0, &nf, sizeof(nf));
    int r;

    *handle = 0;
    nla_put_string(m, NFTA_TABLE_NAME, t->name);
    r = nlk_dump(nl, m, ruleset_check_table_one, handle, err);
    return r == -ENOENT ? 0 : r;
}

/* Read a table's handle and number of rules. Return: false if the query failed. */
static bool ruleset_check_read(enum kern_rules which, struct kern_built *out)
{
    const struct ruleset_check_table *t = &ruleset_check_tables[which];
    struct sw_err err;
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };
    int r = nlk_open(&nl, NETLINK_NETFILTER, &err);

    if (r == 0)
        r = ruleset_check_handle(&nl, t, &out->handle, &err);
    for (size_t i = 0; r == 0 && t->chains[i] != NULL; i++)
        r = ruleset_check_rules(&nl, t->family, t->name, t->chains[i], &out->rules, &err);
    if (r < 0)
        log_warn("cannot check the firewall rules error=%s", err.msg);
    return r == 0;
}

void ruleset_check_note(struct kern *k, enum kern_rules which, bool wanted)
{
    k->built[which] = (struct kern_built){ .wanted = wanted };
    if (wanted)
        (void)ruleset_check_read(which, &k->built[which]);
}

bool ruleset_check_is_missing(const struct kern *k, enum kern_rules which)
{
    const struct kern_built *was = &k->built[which];
    struct kern_built now = { 0 };

    return ruleset_check_read(which, &now) && (now.rules == 0 || now.rules < was->rules ||
                                               (was->handle != 0 && now.handle != was->handle));
}

bool kern_ruleset_check(struct kern *k)
{
    bool lost = false;

    if (k->node_hold)
        return false; /* the rules are about to be rebuilt */
    for (enum kern_rules i = 0; i < KERN_RULES_COUNT && !lost; i++)
        lost = k->built[i].wanted && ruleset_check_is_missing(k, i);
    if (!lost)
        return false;
    egress_open(k, false);
    k->node_dirty = true;
    k->built[KERN_RULES_NODE].wanted = false; /* report the loss once, even if the repair is slow */
    k->built[KERN_RULES_MESH6].wanted = false;
    guard_forget(k);
    failclosed_forget(k);
    return true;
}
