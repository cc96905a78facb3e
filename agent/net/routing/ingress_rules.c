/* SPDX-License-Identifier: Apache-2.0
 * ingress_rules.c - the routing rules that select INGRESS_ROUTE_TABLE. Source: ip-rule(8).
 *
 *   P      iif swgw fwmark 0/H goto P+2   Replies use the host's routes, whatever their destination.
 *   P+1    fwmark M/M lookup T            For requests, and for the reverse path check of replies.
 *   P+2    iif swgw nop
 *   32768  lookup T                       If the host has no route, as for ICMP errors to tasks.
 *
 * M is RULES_ROUTE_MARK and H is RULES_HAIRPIN_MARK.
 *
 * P is just before the host's first rule. No fixed value would do: a rule that is added without a
 * priority, as wg-quick adds its own, goes before all others. */
#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "agent/net/model/rules.h"
#include "agent/net/routing/ingress_route.h"
#include "common/base/macro.h"

#define PRIORITY_MAIN 32766u
#define PRIORITY_LAST 32768u
#define GROUP_SIZE    3u /* P is a multiple of it, so old and new rules never interleave */

struct rule {
    uint32_t priority;
    uint32_t action; /* FR_ACT_* */
};

struct installed {
    const char *link;
    struct sw_buf ours;     /* array of struct rule */
    uint32_t first_foreign; /* the lowest priority of other rules that leaves room for ours */
};

static void collect_rule(void *arg, struct nlmsghdr *h)
{
    struct installed *all = arg;
    const struct fib_rule_hdr *hdr = nlmsg_data(h);
    struct nlattr *a[FRA_MAX + 1];
    struct rule rule;

    if (h->nlmsg_type != RTM_NEWRULE || nlmsg_parse(h, sizeof(*hdr), a, FRA_MAX, NULL) < 0 ||
        a[FRA_PRIORITY] == NULL)
        return;
    rule = (struct rule){ nla_get_u32(a[FRA_PRIORITY]), hdr->action };
    if (a[FRA_PROTOCOL] != NULL && nla_get_u8(a[FRA_PROTOCOL]) == RTPROT_KERNEL &&
        ((a[FRA_TABLE] != NULL && nla_get_u32(a[FRA_TABLE]) == INGRESS_ROUTE_TABLE) ||
         (a[FRA_IIFNAME] != NULL && nla_strcmp(a[FRA_IIFNAME], all->link) == 0)))
        sw_buf_add(&all->ours, &rule, sizeof(rule));
    else if (rule.priority >= 2 * GROUP_SIZE)
        all->first_foreign = SW_MIN(all->first_foreign, rule.priority);
}

static void queue_rule(struct nlk *nl, const char *link, struct rule rule, bool add)
{
    struct fib_rule_hdr hdr = { .family = AF_INET, .action = (uint8_t)rule.action };
    struct nl_msg *m = nlk_msg(add ? RTM_NEWRULE : RTM_DELRULE, add ? NLM_F_CREATE | NLM_F_EXCL : 0,
                               &hdr, sizeof(hdr));

    nla_put_u32(m, FRA_PRIORITY, rule.priority);
    /* systemd-networkd deletes the rules that it has not configured, except the kernel's. */
    nla_put_u8(m, FRA_PROTOCOL, RTPROT_KERNEL);
    if (rule.action == FR_ACT_TO_TBL)
        nla_put_u32(m, FRA_TABLE, INGRESS_ROUTE_TABLE);
    else
        nla_put_string(m, FRA_IIFNAME, link);
    if (rule.action == FR_ACT_GOTO) {
        nla_put_u32(m, FRA_GOTO, rule.priority + 2);
        nla_put_u32(m, FRA_FWMASK, RULES_HAIRPIN_MARK);
    }
    if (rule.action == FR_ACT_TO_TBL && rule.priority != PRIORITY_LAST) {
        nla_put_u32(m, FRA_FWMARK, RULES_ROUTE_MARK);
        nla_put_u32(m, FRA_FWMASK, RULES_ROUTE_MARK);
    }
    nlk_queue(nl, m, add ? EEXIST : ENOENT, "routing rule");
}

static bool contains(const struct rule *rules, size_t n, struct rule rule)
{
    for (size_t i = 0; i < n; i++)
        if (rules[i].priority == rule.priority && rules[i].action == rule.action)
            return true;
    return false;
}

/* New rules are added first, so that every packet finds a complete group. */
static void queue_changes(struct nlk *nl, const struct installed *all, bool wanted)
{
    const uint32_t p = (all->first_foreign / GROUP_SIZE - 1) * GROUP_SIZE;
    const struct rule want[] = { { p + 2, FR_ACT_NOP },
                                 { p, FR_ACT_GOTO },
                                 { p + 1, FR_ACT_TO_TBL },
                                 { PRIORITY_LAST, FR_ACT_TO_TBL } };
    const struct rule *have = (const void *)all->ours.data;
    size_t n_have = all->ours.len / sizeof(*have);
    size_t n_want = wanted ? SW_ARRAY_LEN(want) : 0;

    for (size_t i = 0; i < n_want; i++)
        if (!contains(have, n_have, want[i]))
            queue_rule(nl, all->link, want[i], true);
    for (size_t i = 0; i < n_have; i++)
        if (!contains(want, n_want, have[i]))
            queue_rule(nl, all->link, have[i], false);
}

int ingress_rules_update(struct nlk *nl, const char *link, bool wanted, struct sw_err *err)
{
    struct installed all = { link, SW_BUF_INIT, PRIORITY_MAIN };
    struct fib_rule_hdr hdr = { .family = AF_INET };
    int r =
        nlk_dump(nl, nlk_msg(RTM_GETRULE, NLM_F_DUMP, &hdr, sizeof(hdr)), collect_rule, &all, err);

    if (r == 0) {
        queue_changes(nl, &all, wanted);
        r = nlk_commit(nl, err);
    }
    sw_buf_fini(&all.ours);
    return r;
}
