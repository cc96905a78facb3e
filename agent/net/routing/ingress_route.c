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
 *   SNAT and ARP.
 *
 * Earlier versions had these routes in the main table. Adoption deletes them after the marking
 * rules are installed. */
#include "agent/net/routing/ingress_route.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/rtnetlink.h>

#include "agent/net/netlink/link.h"
#include "agent/net/netlink/policy.h"

/* @i is 0 .. t->n_more. */
static struct table_subnet subnet_at(const struct table *t, size_t i)
{
    return i < t->n_more ? t->more[i] : table_subnet_of(t, t->subnet);
}

static void route_add(struct nlk *nl, int index, struct table_subnet s, bool local, uint32_t mtu)
{
    struct rtmsg rt = { .rtm_family = AF_INET,
                        .rtm_dst_len = s.len,
                        .rtm_protocol = RTPROT_STATIC,
                        .rtm_scope = local ? RT_SCOPE_HOST : RT_SCOPE_LINK,
                        .rtm_type = local ? RTN_LOCAL : RTN_UNICAST };
    struct nl_msg *m = nlk_msg(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, &rt, sizeof(rt));

    if (m != NULL) {
        nla_put_u32(m, RTA_TABLE, INGRESS_ROUTE_TABLE);
        nla_put_u32(m, RTA_DST, htonl(s.base));
        nla_put_u32(m, RTA_OIF, (uint32_t)index);
        policy_put_mtu(m, mtu);
    }
    nlk_queue(nl, m, 0, "route to the ingress network");
}

static void route_delete(struct nlk *nl, int index, uint8_t table, uint32_t dst, uint8_t len)
{
    struct rtmsg rt = {
        .rtm_family = AF_INET, .rtm_dst_len = len, .rtm_table = table, .rtm_scope = RT_SCOPE_NOWHERE
    };
    struct nl_msg *m = nlk_msg(RTM_DELROUTE, 0, &rt, sizeof(rt));

    if (m != NULL) {
        nla_put_u32(m, RTA_DST, htonl(dst));
        nla_put_u32(m, RTA_OIF, (uint32_t)index);
    }
    nlk_queue(nl, m, ESRCH, "delete a route");
}

void ingress_route_add(struct nlk *nl, int index, const struct table *t, uint32_t mtu)
{
    link_addr_add(nl, index, t->own_addr, 32);
    for (size_t i = 0; i <= t->n_more; i++)
        route_add(nl, index, subnet_at(t, i), false, mtu);
    route_add(nl, index, (struct table_subnet){ .base = t->own_addr, .len = 32 }, true, 0);
}

int ingress_route_withdraw(struct nlk *nl, int index, const struct table *t, bool old,
                           struct sw_err *err)
{
    struct table_subnet own = table_subnet_of(t, t->own_addr);

    route_delete(nl, index, RT_TABLE_LOCAL, t->own_addr, 32);
    if (!old)
        return nlk_commit(nl, err);
    route_delete(nl, index, RT_TABLE_LOCAL, own.base, 32);
    route_delete(nl, index, RT_TABLE_LOCAL, own.base | ~table_mask(own.len), 32);
    for (size_t i = 0; i <= t->n_more; i++)
        route_delete(nl, index, RT_TABLE_MAIN, subnet_at(t, i).base, subnet_at(t, i).len);
    return nlk_commit(nl, err);
}

/* ---- the address of earlier versions --------------------------------------------------------- */

struct address_search {
    int index;
    bool found;
};

static void check_address(void *arg, int index, const struct sw_ip *ip, uint8_t prefix_len)
{
    struct address_search *s = arg;

    s->found = s->found || (index == s->index && ip->len == 4 && prefix_len < 32);
}

bool ingress_route_has_old_address(struct nlk *nl, int index)
{
    struct address_search s = { .index = index };
    struct sw_err ignored;

    return link_addr_list(nl, check_address, &s, &ignored) == 0 && s.found;
}

struct connection_search {
    uint32_t reply_dst;
    bool found;
};

/* Return: the attribute at that path in the conntrack entry @h, or NULL. */
static struct nlattr *conntrack_attr(struct nlmsghdr *h, int outer, int middle, int inner)
{
    struct nlattr *a = nlmsg_find_attr(h, sizeof(struct nfgenmsg), outer);

    if (a != NULL)
        a = nla_find(nla_data(a), nla_len(a), middle);
    return a != NULL ? nla_find(nla_data(a), nla_len(a), inner) : NULL;
}

static void check_connection(void *arg, struct nlmsghdr *h)
{
    struct connection_search *s = arg;
    struct nlattr *dst = conntrack_attr(h, CTA_TUPLE_REPLY, CTA_TUPLE_IP, CTA_IP_V4_DST);
    struct nlattr *state =
        conntrack_attr(h, CTA_PROTOINFO, CTA_PROTOINFO_TCP, CTA_PROTOINFO_TCP_STATE);

    if (dst != NULL && state != NULL && ntohl(nla_get_u32(dst)) == s->reply_dst &&
        nla_get_u8(state) < TCP_CONNTRACK_TIME_WAIT)
        s->found = true;
}

static int find_connection(struct connection_search *s, struct sw_err *err)
{
    const int type = NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET;
    struct nfgenmsg nf = { .nfgen_family = AF_INET, .version = NFNETLINK_V0 };
    struct nlk nl;
    int r = nlk_open(&nl, NETLINK_NETFILTER, err);

    if (r < 0)
        return r;
    r = nlk_dump(&nl, nlk_msg(type, NLM_F_DUMP, &nf, sizeof(nf)), check_connection, s, err);
    nlk_close(&nl);
    return r;
}

int ingress_route_delete_old_address(struct nlk *nl, int index, const struct table *t,
                                     struct sw_err *err)
{
    struct connection_search s = { .reply_dst = t->own_addr };
    struct ifaddrmsg ifa = { .ifa_family = AF_INET,
                             .ifa_prefixlen = table_subnet_of(t, t->own_addr).len,
                             .ifa_index = (unsigned)index };
    struct nl_msg *m;
    int r = find_connection(&s, err);

    if (r < 0 || s.found)
        return r;
    m = nlk_msg(RTM_DELADDR, 0, &ifa, sizeof(ifa));
    if (m != NULL) {
        nla_put_u32(m, IFA_LOCAL, htonl(t->own_addr));
        nla_put_u32(m, IFA_ADDRESS, htonl(t->own_addr)); /* or the prefix length is ignored */
    }
    nlk_queue(nl, m, EADDRNOTAVAIL, "delete an address");
    return nlk_commit(nl, err);
}
