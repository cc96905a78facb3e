/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/host_routes.h"

#include <arpa/inet.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include <netlink/socket.h>

#include "agent/net/hosts.h"
#include "agent/net/kernel/kern_priv.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define HOST_ROUTES_LEN_MIN 4 /* shorter prefixes, such as 0.0.0.0/1, act as default routes */
/* The servers behind the stub resolver of systemd-resolved. */
#define RESOLVED_UPSTREAM "/run/systemd/resolve/resolv.conf"

struct reader {
    Swarm__V1__NodeDescription *d;
    struct nlk nl;
    struct ifreq link; /* the last one that was looked up */
};

static Swarm__V1__SiteSubnet *subnet_new(const char *link, uint32_t addr, uint8_t len)
{
    Swarm__V1__SiteSubnet *s = pb_new(&swarm__v1__site_subnet__descriptor);

    pb_set_string(&s->link, link);
    s->subnet = addr & table_mask(len);
    s->subnet_len = len;
    return s;
}

void host_routes_add(Swarm__V1__NodeDescription *d, struct sw_prefix p)
{
    pb_add(&d->n_site_subnets, &d->site_subnets, subnet_new("", sw_ip4_number(p.ip), p.bits));
}

/* 10.0.0.0/8, 172.16.0.0/12 and 192.168.0.0/16 (RFC 1918). */
static bool is_private(uint32_t addr)
{
    return addr >> 24 == 10 || addr >> 20 == 0xac1 || addr >> 16 == 0xc0a8;
}

static void add_around(Swarm__V1__NodeDescription *d, uint32_t addr)
{
    if (is_private(addr))
        pb_add(&d->n_nearby_subnets, &d->nearby_subnets,
               subnet_new("", addr, HOST_ROUTES_NEARBY_LEN));
}

void host_routes_add_name_servers(Swarm__V1__NodeDescription *d, const char *path)
{
    char servers[HOSTS_SERVERS_MAX][64];
    size_t n = hosts_node_servers(path, servers);
    struct sw_ip ip;

    for (size_t i = 0; i < n; i++)
        if (sw_ip_parse(servers[i], &ip) && ip.len == 4)
            add_around(d, sw_ip4_number(ip));
}

/* Return: valid until the next call; "*" for a multipath route, which has no @oif. */
static const char *link_name(struct reader *r, const struct nlattr *oif)
{
    if (oif == NULL)
        return "*";
    if (r->link.ifr_ifindex != nla_get_s32(oif)) {
        r->link = (struct ifreq){ .ifr_ifindex = nla_get_s32(oif) };
        (void)ioctl(nl_socket_get_fd(r->nl.sk), SIOCGIFNAME, &r->link);
    }
    return r->link.ifr_name;
}

/* Such a link has no other subnets behind it. */
static bool is_local_network(const char *link)
{
    return strcmp(link, NET_BRIDGE_NAME) == 0 ||
           strncmp(link, KERN_LOCAL_PREFIX, strlen(KERN_LOCAL_PREFIX)) == 0;
}

static void read_route(void *arg, struct nlmsghdr *h)
{
    struct reader *r = arg;
    Swarm__V1__NodeDescription *d = r->d;
    const struct rtmsg *rt = nlmsg_data(h);
    struct nlattr *a[RTA_MAX + 1];
    const char *link;
    uint32_t dst;

    if (h->nlmsg_type != RTM_NEWROUTE || nlmsg_parse(h, sizeof(*rt), a, RTA_MAX, NULL) < 0 ||
        (rt->rtm_flags & RTM_F_CLONED) != 0)
        return;
    link = link_name(r, a[RTA_OIF]);
    if (strcmp(link, KERN_LEG_NAME) == 0 || name_is_egress(link))
        return;
    dst = a[RTA_DST] != NULL ? ntohl(nla_get_u32(a[RTA_DST])) : 0;
    if (rt->rtm_type == RTN_LOCAL && !is_local_network(link))
        add_around(d, dst);
    if (a[RTA_GATEWAY] != NULL)
        add_around(d, ntohl(nla_get_u32(a[RTA_GATEWAY])));
    if (rt->rtm_type != RTN_UNICAST || rt->rtm_dst_len < HOST_ROUTES_LEN_MIN)
        return;
    if (rt->rtm_table == RT_TABLE_MAIN)
        pb_add(&d->n_site_subnets, &d->site_subnets, subnet_new(link, dst, rt->rtm_dst_len));
    else
        pb_add(&d->n_nearby_subnets, &d->nearby_subnets, subnet_new("", dst, rt->rtm_dst_len));
}

static int by_subnet(const void *a, const void *b)
{
    const Swarm__V1__SiteSubnet *x = *(Swarm__V1__SiteSubnet *const *)a;
    const Swarm__V1__SiteSubnet *y = *(Swarm__V1__SiteSubnet *const *)b;

    if (x->subnet != y->subnet)
        return x->subnet < y->subnet ? -1 : 1;
    if (x->subnet_len != y->subnet_len)
        return x->subnet_len < y->subnet_len ? -1 : 1;
    return strcmp(x->link, y->link);
}

/* The length of the longest prefix that contains both. */
static uint32_t common_len(const Swarm__V1__SiteSubnet *a, const Swarm__V1__SiteSubnet *b)
{
    uint32_t differing = a->subnet ^ b->subnet;
    uint32_t len = SW_MIN(a->subnet_len, b->subnet_len);

    return differing != 0 ? SW_MIN(len, (uint32_t)__builtin_clz(differing)) : len;
}

/* Replaces the sorted routes that lie within one prefix of @len bits by the longest prefix that
 * contains them. With a @len above 32, it only removes duplicates. Return: the new count. */
static size_t merge_within(Swarm__V1__SiteSubnet **v, size_t count, uint32_t len)
{
    size_t n = 0;

    for (size_t i = 0; i < count; i++) {
        Swarm__V1__SiteSubnet *s = v[i];
        Swarm__V1__SiteSubnet *last = n > 0 ? v[n - 1] : NULL;

        if (last == NULL || (common_len(last, s) < len &&
                             (last->subnet != s->subnet || last->subnet_len != s->subnet_len))) {
            v[n++] = s;
            continue;
        }
        last->subnet_len = common_len(last, s);
        last->subnet &= table_mask((uint8_t)last->subnet_len);
        pb_free(s);
    }
    return n;
}

/* Return: the new count. */
static size_t sort_and_merge(Swarm__V1__SiteSubnet **v, size_t n, size_t max)
{
    if (n > 1)
        qsort(v, n, sizeof(*v), by_subnet);
    n = merge_within(v, n, 33);
    for (uint32_t len = 31; n > max && len >= HOST_ROUTES_LEN_MIN; len--)
        n = merge_within(v, n, len);
    return n;
}

static int host_routes_read(size_t max, Swarm__V1__NodeDescription *d)
{
    struct rtmsg rt = { .rtm_family = AF_INET };
    struct reader reader = { .d = d };
    struct sw_err err;
    int r = nlk_open(&reader.nl, NETLINK_ROUTE, &err);

    if (r < 0)
        return r;
    r = nlk_dump(&reader.nl, nlk_msg(RTM_GETROUTE, NLM_F_DUMP, &rt, sizeof(rt)), read_route,
                 &reader, &err);
    nlk_close(&reader.nl);
    host_routes_add_name_servers(d, HOSTS_NODE_RESOLV);
    host_routes_add_name_servers(d, RESOLVED_UPSTREAM);
    d->n_site_subnets = sort_and_merge(d->site_subnets, d->n_site_subnets, max);
    d->n_nearby_subnets = sort_and_merge(d->nearby_subnets, d->n_nearby_subnets, max);
    return r;
}

int host_routes_describe(Swarm__V1__NodeDescription *d)
{
    return host_routes_read(HOST_ROUTES_MAX, d);
}

int host_routes_list(Swarm__V1__NodeDescription *d)
{
    return host_routes_read(SIZE_MAX, d);
}
