/* SPDX-License-Identifier: Apache-2.0
 * route.c - neighbours, forwarding entries, addresses and routes. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_addr.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>

#include "agent/net/netlink/link.h"

#define PUT          (NLM_F_CREATE | NLM_F_REPLACE)
#define LOCAL_METRIC 1024 /* the kernel's own local routes have 0 and take precedence */

/* ------------------------------------------------------------------- neighbours and forwarding */

static const uint8_t zero_mac[6];

/* @flags of 0 make it a deletion. @mac and @dst may be NULL. */
static struct nl_msg *neigh_msg(int flags, struct ndmsg nd, const uint8_t *mac,
                                const struct sw_ip *dst)
{
    struct nl_msg *m = nlk_msg(flags != 0 ? RTM_NEWNEIGH : RTM_DELNEIGH, flags, &nd, sizeof(nd));

    if (mac != NULL)
        nla_put(m, NDA_LLADDR, 6, mac);
    if (dst != NULL)
        nla_put(m, NDA_DST, dst->len, dst->b);
    return m;
}

void link_neigh_set(struct nlk *k, int index, struct sw_ip ip, const uint8_t *mac)
{
    struct ndmsg nd = { .ndm_family = ip.len == 4 ? AF_INET : AF_INET6,
                        .ndm_ifindex = index,
                        .ndm_state = NUD_PERMANENT };

    nlk_queue(k, neigh_msg(mac != NULL ? PUT : 0, nd, mac, &ip), mac != NULL ? 0 : ENOENT,
              ip.len == 4 ? "neighbour entry" : "IPv6 neighbor entry");
}

void link_neigh_put(struct nlk *k, int index, uint32_t addr)
{
    uint8_t mac[6];

    link_mac_of(addr, mac);
    link_neigh_set(k, index, sw_ip4(addr), mac);
}

/* An entry with @dst belongs to the VXLAN device, and one without to its bridge. */
static struct nl_msg *fdb_msg(int flags, int index, bool local, const uint8_t *mac,
                              const struct sw_ip *dst)
{
    struct ndmsg nd = { .ndm_family = AF_BRIDGE,
                        .ndm_ifindex = index,
                        .ndm_state = local ? NUD_PERMANENT : NUD_NOARP,
                        .ndm_flags = dst != NULL ? NTF_SELF : NTF_MASTER };

    if (dst != NULL)
        nd.ndm_state |= NUD_PERMANENT;
    return neigh_msg(flags, nd, mac, dst);
}

static void fdb_queue(struct nlk *k, int flags, int index, bool local, uint32_t addr,
                      const struct sw_ip *dst)
{
    const int tolerate = flags == 0 ? ENOENT : flags & NLM_F_EXCL ? EEXIST : 0;
    uint8_t mac[6];

    link_mac_of(addr, mac);
    nlk_queue(k, fdb_msg(flags, index, local, mac, NULL), tolerate, "forwarding entry");
    if (dst != NULL)
        nlk_queue(k, fdb_msg(flags, index, local, mac, dst), tolerate, "forwarding entry");
}

void link_fdb_mac(struct nlk *k, int index, const uint8_t mac[6])
{
    nlk_queue(k, fdb_msg(PUT, index, false, mac, NULL), 0, "forwarding entry");
}

void link_fdb_put(struct nlk *k, int index, uint32_t addr, const struct sw_ip *dst)
{
    fdb_queue(k, PUT, index, false, addr, dst);
}

void link_fdb_local(struct nlk *k, int index, uint32_t addr)
{
    fdb_queue(k, PUT, index, true, addr, NULL);
}

void link_fdb_add(struct nlk *k, int index, uint32_t addr)
{
    fdb_queue(k, NLM_F_CREATE | NLM_F_EXCL, index, false, addr, NULL);
}

void link_fdb_del(struct nlk *k, int index, uint32_t addr, const struct sw_ip *dst)
{
    fdb_queue(k, 0, index, false, addr, dst);
}

void link_flood_put(struct nlk *k, int index, const struct sw_ip *dst)
{
    nlk_queue(k, fdb_msg(NLM_F_CREATE | NLM_F_APPEND, index, false, zero_mac, dst), 0,
              "multicast destination");
}

void link_flood_del(struct nlk *k, int index, const struct sw_ip *dst)
{
    nlk_queue(k, fdb_msg(0, index, false, zero_mac, dst), ENOENT, "forwarding entry");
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
        if (nd->ndm_state & NUD_PERMANENT && s->e->neigh != NULL)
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

    nla_put_u32(m, IFA_LOCAL, htonl(addr));
    nla_put_u32(m, IFA_ADDRESS, htonl(addr));
    if (prefix_len < 31)
        nla_put_u32(m, IFA_BROADCAST, htonl(addr | ~mask));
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

    nla_put(m, IFA_LOCAL, 16, ip->b);
    nla_put(m, IFA_ADDRESS, 16, ip->b);
    nlk_queue(k, m, EEXIST, "add IPv6 address");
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

static struct nl_msg *route_msg(int flags, const struct link_route *r)
{
    struct rtmsg rt = { .rtm_family =
                            r->dst.ip.len == 16 || r->gateway.len == 16 ? AF_INET6 : AF_INET,
                        .rtm_dst_len = r->dst.bits,
                        .rtm_protocol = RTPROT_STATIC,
                        .rtm_scope = r->local ? RT_SCOPE_HOST : RT_SCOPE_LINK,
                        .rtm_type = r->local ? RTN_LOCAL : RTN_UNICAST,
                        .rtm_flags = r->onlink ? RTNH_F_ONLINK : 0 };
    struct nl_msg *m;

    if (r->gateway.len != 0)
        rt.rtm_scope = RT_SCOPE_UNIVERSE;
    m = nlk_msg(RTM_NEWROUTE, flags, &rt, sizeof(rt));
    nla_put_u32(m, RTA_TABLE, r->table != 0 ? r->table : RT_TABLE_MAIN);
    nla_put_u32(m, RTA_OIF, (uint32_t)r->oif);
    if (r->dst.bits != 0)
        nla_put(m, RTA_DST, r->dst.ip.len, r->dst.ip.b);
    if (r->gateway.len != 0)
        nla_put(m, RTA_GATEWAY, r->gateway.len, r->gateway.b);
    if (r->mtu != 0) {
        struct nlattr *metrics = nla_nest_start(m, RTA_METRICS);

        nla_put_u32(m, RTAX_MTU, r->mtu);
        nla_nest_end(m, metrics);
    }
    return m;
}

void link_route_add(struct nlk *k, const struct link_route *r, const char *what)
{
    nlk_queue(k, route_msg(PUT, r), 0, what);
}

void link_local_route_add(struct nlk *k, int index, struct sw_ip dst, const struct sw_ip *source)
{
    const struct link_route r = {
        .dst = { dst, (uint8_t)(8 * dst.len) }, .oif = index, .table = RT_TABLE_LOCAL, .local = true
    };
    struct nl_msg *m = route_msg(NLM_F_CREATE, &r);

    nla_put_u32(m, RTA_PRIORITY, LOCAL_METRIC);
    if (source != NULL)
        nla_put(m, RTA_PREFSRC, source->len, source->b);
    nlk_queue(k, m, EEXIST, "local route");
}
