/* SPDX-License-Identifier: Apache-2.0
 * route.c - neighbours, forwarding entries, addresses and routes. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_addr.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "agent/net/netlink/link.h"

/* ------------------------------------------------------------------- neighbours and forwarding */

static struct nl_msg *neigh_msg(int type, uint8_t family, int index, uint8_t flags, uint16_t state)
{
    struct ndmsg nd = {
        .ndm_family = family, .ndm_ifindex = index, .ndm_state = state, .ndm_flags = flags
    };

    return nlk_msg(type, type == RTM_NEWNEIGH ? NLM_F_CREATE | NLM_F_REPLACE : 0, &nd, sizeof(nd));
}

static void neigh_queue(struct nlk *k, int type, int index, uint32_t addr, const uint8_t *mac)
{
    struct nl_msg *m = neigh_msg(type, AF_INET, index, 0, NUD_PERMANENT);

    if (m != NULL) {
        nla_put_u32(m, NDA_DST, htonl(addr));
        if (mac != NULL)
            nla_put(m, NDA_LLADDR, 6, mac);
    }
    nlk_queue(k, m, type == RTM_DELNEIGH ? ENOENT : 0, "neighbour entry");
}

void link_neigh_put(struct nlk *k, int index, uint32_t addr)
{
    uint8_t mac[6];

    link_mac_of(addr, mac);
    neigh_queue(k, RTM_NEWNEIGH, index, addr, mac);
}

void link_neigh_mac(struct nlk *k, int index, uint32_t addr, const uint8_t mac[6])
{
    neigh_queue(k, RTM_NEWNEIGH, index, addr, mac);
}

void link_neigh_del(struct nlk *k, int index, uint32_t addr)
{
    neigh_queue(k, RTM_DELNEIGH, index, addr, NULL);
}

static void fdb_mac_queue(struct nlk *k, int type, int index, const uint8_t *mac,
                          const struct sw_ip *dst)
{
    uint8_t flags = dst != NULL ? NTF_SELF : NTF_MASTER;
    uint16_t state = dst != NULL ? NUD_PERMANENT | NUD_NOARP : NUD_NOARP;
    struct nl_msg *m = neigh_msg(type, AF_BRIDGE, index, flags, state);

    if (m != NULL) {
        nla_put(m, NDA_LLADDR, 6, mac);
        if (dst != NULL)
            nla_put(m, NDA_DST, dst->len, dst->b);
    }
    nlk_queue(k, m, type == RTM_DELNEIGH ? ENOENT : 0, "forwarding entry");
}

static void fdb_queue(struct nlk *k, int type, int index, uint32_t addr, const struct sw_ip *dst)
{
    uint8_t mac[6];

    link_mac_of(addr, mac);
    fdb_mac_queue(k, type, index, mac, dst);
}

void link_fdb_mac(struct nlk *k, int index, const uint8_t mac[6])
{
    fdb_mac_queue(k, RTM_NEWNEIGH, index, mac, NULL);
}

void link_fdb_put(struct nlk *k, int index, uint32_t addr, const struct sw_ip *dst)
{
    fdb_queue(k, RTM_NEWNEIGH, index, addr, NULL);
    if (dst != NULL)
        fdb_queue(k, RTM_NEWNEIGH, index, addr, dst);
}

void link_fdb_local(struct nlk *k, int index, uint32_t addr)
{
    struct nl_msg *m = neigh_msg(RTM_NEWNEIGH, AF_BRIDGE, index, NTF_MASTER, NUD_PERMANENT);
    uint8_t mac[6];

    link_mac_of(addr, mac);
    if (m != NULL)
        nla_put(m, NDA_LLADDR, sizeof(mac), mac);
    nlk_queue(k, m, 0, "forwarding entry");
}

void link_fdb_add(struct nlk *k, int index, uint32_t addr)
{
    struct ndmsg nd = { .ndm_family = AF_BRIDGE,
                        .ndm_ifindex = index,
                        .ndm_state = NUD_NOARP,
                        .ndm_flags = NTF_MASTER };
    struct nl_msg *m = nlk_msg(RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_EXCL, &nd, sizeof(nd));
    uint8_t mac[6];

    link_mac_of(addr, mac);
    if (m != NULL)
        nla_put(m, NDA_LLADDR, sizeof(mac), mac);
    nlk_queue(k, m, EEXIST, "forwarding entry");
}

void link_fdb_del(struct nlk *k, int index, uint32_t addr, const struct sw_ip *dst)
{
    fdb_queue(k, RTM_DELNEIGH, index, addr, NULL);
    if (dst != NULL)
        fdb_queue(k, RTM_DELNEIGH, index, addr, dst);
}

static const uint8_t zero_mac[6];

void link_flood_put(struct nlk *k, int index, const struct sw_ip *dst)
{
    struct ndmsg nd = { .ndm_family = AF_BRIDGE,
                        .ndm_ifindex = index,
                        .ndm_state = NUD_PERMANENT | NUD_NOARP,
                        .ndm_flags = NTF_SELF };
    struct nl_msg *m = nlk_msg(RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_APPEND, &nd, sizeof(nd));

    if (m != NULL) {
        nla_put(m, NDA_LLADDR, sizeof(zero_mac), zero_mac);
        nla_put(m, NDA_DST, dst->len, dst->b);
    }
    nlk_queue(k, m, 0, "multicast destination");
}

void link_flood_del(struct nlk *k, int index, const struct sw_ip *dst)
{
    fdb_mac_queue(k, RTM_DELNEIGH, index, zero_mac, dst);
}

struct entries_state {
    const struct link_entries *e;
    int bridge;
    int uplink;
};

static bool entry_is_ours(const uint8_t *mac, uint32_t *addr)
{
    if (mac[0] != 0x02 || mac[1] != 0x42)
        return false;
    *addr = (uint32_t)mac[2] << 24 | (uint32_t)mac[3] << 16 | (uint32_t)mac[4] << 8 | mac[5];
    return true;
}

static void entries_one(void *arg, struct nlmsghdr *h)
{
    struct entries_state *s = arg;
    const struct ndmsg *nd = nlmsg_data(h);
    struct nlattr *a[NDA_MAX + 1];
    struct sw_ip dst = { 0 };
    uint32_t mac_addr = 0;
    uint32_t addr;
    bool ours;
    bool zero;

    if (h->nlmsg_type != RTM_NEWNEIGH || nlmsg_parse(h, sizeof(*nd), a, NDA_MAX, NULL) < 0)
        return;
    ours = a[NDA_LLADDR] != NULL && nla_len(a[NDA_LLADDR]) == 6 &&
           entry_is_ours(nla_data(a[NDA_LLADDR]), &mac_addr);
    zero = a[NDA_LLADDR] != NULL && nla_memcmp(a[NDA_LLADDR], zero_mac, sizeof(zero_mac)) == 0;
    if (nd->ndm_family == AF_INET && nd->ndm_ifindex == s->bridge && a[NDA_DST] != NULL) {
        addr = ntohl(nla_get_u32(a[NDA_DST]));
        if (nd->ndm_state & NUD_PERMANENT)
            s->e->neigh(s->e->arg, addr, ours && mac_addr == addr);
    } else if (nd->ndm_family == AF_BRIDGE && nd->ndm_ifindex == s->uplink && (ours || zero)) {
        if (nd->ndm_flags & NTF_SELF && a[NDA_DST] != NULL && nla_len(a[NDA_DST]) <= 16) {
            dst.len = (uint8_t)nla_len(a[NDA_DST]);
            nla_memcpy(dst.b, a[NDA_DST], sizeof(dst.b));
            if (ours)
                s->e->fdb(s->e->arg, mac_addr, &dst, false);
            else if (s->e->flood != NULL)
                s->e->flood(s->e->arg, &dst);
        } else if (ours && (nd->ndm_flags & NTF_MASTER || a[NDA_MASTER] != NULL)) {
            s->e->fdb(s->e->arg, mac_addr, NULL, (nd->ndm_state & NUD_PERMANENT) != 0);
        }
    }
}

int link_entries_list(struct nlk *k, int bridge, int uplink, const struct link_entries *e,
                      struct sw_err *err)
{
    struct entries_state s = { e, bridge, uplink };
    struct ndmsg nd = { .ndm_family = AF_INET };
    struct ndmsg fdb = { .ndm_family = AF_BRIDGE, .ndm_ifindex = uplink };
    struct nl_msg *m = nlk_msg(RTM_GETNEIGH, NLM_F_DUMP, &nd, sizeof(nd));
    int r;

    if (m != NULL)
        nla_put_u32(m, NDA_IFINDEX, (uint32_t)bridge);
    r = nlk_dump(k, m, entries_one, &s, err);
    if (r == 0)
        r = nlk_dump(k, nlk_msg(RTM_GETNEIGH, NLM_F_DUMP, &fdb, sizeof(fdb)), entries_one, &s, err);
    return r < 0 ? sw_err_wrap(err, "list forwarding entries") : 0;
}

/* ----------------------------------------------------------------------------------- addresses */

void link_addr_add(struct nlk *k, int index, uint32_t addr, uint8_t prefix_len)
{
    struct ifaddrmsg ifa = { .ifa_family = AF_INET,
                             .ifa_prefixlen = prefix_len,
                             .ifa_scope = RT_SCOPE_UNIVERSE,
                             .ifa_index = (unsigned)index };
    struct nl_msg *m = nlk_msg(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, &ifa, sizeof(ifa));
    uint32_t mask = prefix_len == 0 ? 0 : ~0u << (32 - prefix_len);

    if (m != NULL) {
        nla_put_u32(m, IFA_LOCAL, htonl(addr));
        nla_put_u32(m, IFA_ADDRESS, htonl(addr));
        if (prefix_len < 31)
            nla_put_u32(m, IFA_BROADCAST, htonl(addr | ~mask));
    }
    nlk_queue(k, m, EEXIST, "add address");
}

/* Duplicate address detection is skipped: swarmd allocates the addresses, so they are unique. */
void link_addr6_add(struct nlk *k, int index, const struct sw_ip *ip, uint8_t prefix_len)
{
    struct ifaddrmsg ifa = { .ifa_family = AF_INET6,
                             .ifa_prefixlen = prefix_len,
                             .ifa_flags = IFA_F_NODAD,
                             .ifa_scope = RT_SCOPE_UNIVERSE,
                             .ifa_index = (unsigned)index };
    struct nl_msg *m = nlk_msg(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, &ifa, sizeof(ifa));

    if (m != NULL) {
        nla_put(m, IFA_LOCAL, 16, ip->b);
        nla_put(m, IFA_ADDRESS, 16, ip->b);
    }
    nlk_queue(k, m, EEXIST, "add IPv6 address");
}

void link_route6_add(struct nlk *k, int index, const struct sw_ip *gateway)
{
    struct rtmsg rt = { .rtm_family = AF_INET6,
                        .rtm_table = RT_TABLE_MAIN,
                        .rtm_protocol = RTPROT_STATIC,
                        .rtm_scope = RT_SCOPE_UNIVERSE,
                        .rtm_type = RTN_UNICAST };
    struct nl_msg *m = nlk_msg(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, &rt, sizeof(rt));

    if (m != NULL) {
        nla_put(m, RTA_GATEWAY, 16, gateway->b);
        nla_put_u32(m, RTA_OIF, (uint32_t)index);
    }
    nlk_queue(k, m, 0, "IPv6 route");
}

struct addr_state {
    void (*each)(void *arg, int index, const struct sw_ip *ip, uint8_t prefix_len);
    void *arg;
};

static void addr_one(void *arg, struct nlmsghdr *h)
{
    struct addr_state *s = arg;
    const struct ifaddrmsg *ifa = nlmsg_data(h);
    struct nlattr *a[IFA_MAX + 1];
    struct sw_ip ip = { 0 };
    const struct nlattr *own;

    if (h->nlmsg_type != RTM_NEWADDR || nlmsg_parse(h, sizeof(*ifa), a, IFA_MAX, NULL) < 0)
        return;
    own = a[IFA_LOCAL] != NULL ? a[IFA_LOCAL] : a[IFA_ADDRESS];
    if (own == NULL || (nla_len(own) != 4 && nla_len(own) != 16))
        return;
    ip.len = (uint8_t)nla_len(own);
    nla_memcpy(ip.b, own, sizeof(ip.b));
    s->each(s->arg, (int)ifa->ifa_index, &ip, ifa->ifa_prefixlen);
}

int link_addr_list(struct nlk *k,
                   void (*each)(void *arg, int index, const struct sw_ip *ip, uint8_t prefix_len),
                   void *arg, struct sw_err *err)
{
    struct ifaddrmsg ifa = { .ifa_family = AF_UNSPEC };
    struct addr_state s = { each, arg };

    return nlk_dump(k, nlk_msg(RTM_GETADDR, NLM_F_DUMP, &ifa, sizeof(ifa)), addr_one, &s, err);
}

/* -------------------------------------------------------------------------------------- routes */

void link_route_add(struct nlk *k, const struct link_route *r)
{
    struct rtmsg rt = { .rtm_family = AF_INET,
                        .rtm_dst_len = r->dst_len,
                        .rtm_table = RT_TABLE_MAIN,
                        .rtm_protocol = RTPROT_STATIC,
                        .rtm_scope = r->gateway != 0 ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
                        .rtm_type = RTN_UNICAST };
    struct nl_msg *m = nlk_msg(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, &rt, sizeof(rt));

    if (m != NULL) {
        if (r->dst_len != 0)
            nla_put_u32(m, RTA_DST, htonl(r->dst));
        if (r->gateway != 0)
            nla_put_u32(m, RTA_GATEWAY, htonl(r->gateway));
        nla_put_u32(m, RTA_OIF, (uint32_t)r->oif);
    }
    nlk_queue(k, m, 0, "route");
}
