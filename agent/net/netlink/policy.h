/* SPDX-License-Identifier: Apache-2.0
 * policy.h - policy routing of IPv4 or IPv6: rules, and the default routes of their tables. The
 * changes are queued; errors appear in nlk_commit(). Source: ip-rule(8). */
#ifndef SWARM_AGENT_NET_NETLINK_POLICY_H
#define SWARM_AGENT_NET_NETLINK_POLICY_H

#include "agent/net/netlink/link.h"

struct policy_rule {
    uint8_t family; /* AF_INET or AF_INET6 */
    uint32_t pref;
    uint32_t mark;
    uint32_t mask; /* the bits of @mark that are compared; 0: none */
    uint8_t proto; /* IPPROTO_*; 0: any */
    uint32_t table;
    uint32_t route_mtu; /* of the default route, in bytes; 0: that of the link */
};

/** policy_add() - add the rule @r, unless it exists, and the default route of its table, through
 * link @index. @gateway need not be in a subnet of the link. If it is NULL, every destination is on
 * the link. */
void policy_add(struct nlk *k, const struct policy_rule *r, int index, const struct sw_ip *gateway);
/** policy_rule_del() - a missing rule is not an error. */
void policy_rule_del(struct nlk *k, const struct policy_rule *r);

#endif
