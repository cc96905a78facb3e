/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/policy.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

static struct nl_msg *rule_msg(int type, int flags, const struct policy_rule *r)
{
    struct fib_rule_hdr hdr = { .family = r->family, .action = FR_ACT_TO_TBL };
    struct nl_msg *m = nlk_msg(type, flags, &hdr, sizeof(hdr));

    if (m == NULL)
        return NULL;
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

void policy_rule_add(struct nlk *k, const struct policy_rule *r)
{
    nlk_queue(k, rule_msg(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, r), EEXIST, "routing rule");
}

void policy_rule_del(struct nlk *k, const struct policy_rule *r)
{
    nlk_queue(k, rule_msg(RTM_DELRULE, 0, r), ENOENT, "routing rule");
}

void policy_put_mtu(struct nl_msg *m, uint32_t mtu)
{
    struct nlattr *metrics = mtu != 0 ? nla_nest_start(m, RTA_METRICS) : NULL;

    if (metrics == NULL)
        return;
    nla_put_u32(m, RTAX_MTU, mtu);
    nla_nest_end(m, metrics);
}

void policy_route_add(struct nlk *k, const struct policy_rule *r, int index,
                      const struct sw_ip *gateway)
{
    struct rtmsg rt = { .rtm_family = r->family,
                        .rtm_protocol = RTPROT_STATIC,
                        .rtm_scope = gateway != NULL ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
                        .rtm_type = RTN_UNICAST,
                        .rtm_flags = gateway != NULL ? RTNH_F_ONLINK : 0 };
    struct nl_msg *m = nlk_msg(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, &rt, sizeof(rt));

    if (m != NULL) {
        if (gateway != NULL)
            nla_put(m, RTA_GATEWAY, gateway->len, gateway->b);
        nla_put_u32(m, RTA_OIF, (uint32_t)index);
        nla_put_u32(m, RTA_TABLE, r->table);
        policy_put_mtu(m, r->route_mtu);
    }
    nlk_queue(k, m, 0, "default route");
}
