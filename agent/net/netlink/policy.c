/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/policy.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

static struct nl_msg *rule_msg(int type, int flags, const struct policy_rule *r)
{
    struct fib_rule_hdr hdr = { .family = r->family, .action = FR_ACT_TO_TBL };
    struct nl_msg *m = nlk_msg(type, flags, &hdr, sizeof(hdr));

    nla_put_u32(m, FRA_PRIORITY, r->pref);
    nla_put_u32(m, FRA_TABLE, r->table);
    if (r->mask != 0) {
        nla_put_u32(m, FRA_FWMARK, r->mark);
        nla_put_u32(m, FRA_FWMASK, r->mask);
    }
    if (r->proto != 0)
        nla_put_u8(m, FRA_IP_PROTO, r->proto);
    return m;
}

void policy_rule_del(struct nlk *k, const struct policy_rule *r)
{
    nlk_queue(k, rule_msg(RTM_DELRULE, 0, r), ENOENT, "routing rule");
}

void policy_add(struct nlk *k, const struct policy_rule *r, int index, const struct sw_ip *gateway)
{
    struct link_route route = { .dst.ip.len = r->family == AF_INET6 ? 16 : 4,
                                .oif = index,
                                .table = r->table,
                                .mtu = r->route_mtu,
                                .onlink = gateway != NULL };

    if (gateway != NULL)
        route.gateway = *gateway;
    link_route_add(k, &route, "default route");
    nlk_queue(k, rule_msg(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, r), EEXIST, "routing rule");
}
