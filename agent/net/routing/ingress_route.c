/* SPDX-License-Identifier: Apache-2.0
 * ingress_route.c - the address and the routes of the ingress network's gateway link.
 *
 * An ingress subnet may also exist behind the host's router or VPN, so IPv4 uses policy routing:
 *
 * - nftables sets one bit of the mark on the packets of connections that the balancer has DNATed
 *   (model/rules_route.c).
 * - A routing rule selects a table with the ingress subnets for them (routing/ingress_rules.c).
 *   net_watch.c notices when it is deleted or another rule precedes it. Until it is restored,
 *   marked requests that would leave through another interface are dropped.
 * - A last rule selects that table if the host has no route at all, so such a host can connect
 *   to tasks. A default route takes precedence, because it is how a cloud machine reaches the
 *   neighboring subnets.
 * - The address of swgw is a /32 without a route in the table "local". It is only the source for
 *   SNAT and ARP. */
#include "agent/net/routing/ingress_route.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>

#include "agent/net/netlink/link.h"

void ingress_route_add(struct nlk *nl, int index, const struct table *t, uint32_t mtu)
{
    struct link_route route = { .oif = index, .table = INGRESS_ROUTE_TABLE, .mtu = mtu };

    link_addr_add(nl, index, t->own_addr, 32);
    for (size_t i = 0; i <= t->n_more; i++) {
        route.dst = table_subnet_at(t, i);
        link_route_add(nl, &route, "route to the ingress network");
    }
    route.dst = sw_prefix4(t->own_addr, 32);
    route.mtu = 0;
    route.local = true;
    link_route_add(nl, &route, "route to the ingress network");
}

int ingress_route_withdraw(struct nlk *nl, int index, const struct table *t, struct sw_err *err)
{
    struct rtmsg rt = { .rtm_family = AF_INET,
                        .rtm_dst_len = 32,
                        .rtm_table = RT_TABLE_LOCAL,
                        .rtm_scope = RT_SCOPE_NOWHERE };
    struct nl_msg *m = nlk_msg(RTM_DELROUTE, 0, &rt, sizeof(rt));

    nla_put_u32(m, RTA_DST, htonl(t->own_addr));
    nla_put_u32(m, RTA_OIF, (uint32_t)index);
    nlk_queue(nl, m, ESRCH, "delete a route");
    return nlk_commit(nl, err);
}
