/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/peer6.h"

#include <errno.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>

void link_host_route6_add(struct nlk *k, int index, const struct sw_ip *dst)
{
    struct rtmsg rt = { .rtm_family = AF_INET6,
                        .rtm_dst_len = 128,
                        .rtm_table = RT_TABLE_MAIN,
                        .rtm_protocol = RTPROT_STATIC,
                        .rtm_type = RTN_UNICAST };
    struct nl_msg *m = nlk_msg(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, &rt, sizeof(rt));

    if (m != NULL) {
        nla_put(m, RTA_DST, 16, dst->b);
        nla_put_u32(m, RTA_OIF, (uint32_t)index);
    }
    nlk_queue(k, m, 0, "IPv6 host route");
}

static struct nl_msg *neigh_msg(int type, int flags, int index, const struct sw_ip *ip)
{
    struct ndmsg nd = { .ndm_family = AF_INET6, .ndm_ifindex = index, .ndm_state = NUD_PERMANENT };
    struct nl_msg *m = nlk_msg(type, flags, &nd, sizeof(nd));

    if (m != NULL)
        nla_put(m, NDA_DST, 16, ip->b);
    return m;
}

void link_neigh6_put(struct nlk *k, int index, const struct sw_ip *ip, const uint8_t mac[6])
{
    struct nl_msg *m = neigh_msg(RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, index, ip);

    if (m != NULL)
        nla_put(m, NDA_LLADDR, 6, mac);
    nlk_queue(k, m, 0, "IPv6 neighbor entry");
}

void link_neigh6_del(struct nlk *k, int index, const struct sw_ip *ip)
{
    nlk_queue(k, neigh_msg(RTM_DELNEIGH, 0, index, ip), ENOENT, "IPv6 neighbor entry");
}
