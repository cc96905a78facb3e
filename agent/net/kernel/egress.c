/* SPDX-License-Identifier: Apache-2.0
 * egress.c - the way to the outside world through the node's namespace, and host-mode ports.
 *
 * The bridge swarm0 holds the gateway's address and has no ports: each container's link is routed
 * on its own, with permanent neighbours at both ends. As bridge ports, a host with br_netfilter
 * (every host with Docker) would do NAT while bridging: a container could not reach a port
 * published by itself or by its neighbour. It also keeps containers apart without a filter on the
 * bridge.
 *
 * An overlay's subnet may overlap that of swarm0. Its containers then get an alternate address
 * (rules_alternate_addr()) and a host route to the gateway, which leaves all other addresses to the
 * overlay. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/net/host_routes.h"
#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define EGRESS_CANDIDATES 4096u /* subnets tried per pool */
#define EGRESS_PORT_FIRST 32768
#define EGRESS_PORT_COUNT (60999 - EGRESS_PORT_FIRST + 1)

/* ------------------------------------------------------------------------------------- bridge */

struct egress_find {
    int bridge;   /* index, 0: not there */
    uint32_t own; /* address the bridge has */
    uint8_t own_len;
    uint32_t candidate; /* subnet that is tried */
    uint8_t len;
    bool taken;
};

static void egress_find_addr(void *arg, int index, const struct sw_ip *ip, uint8_t prefix_len)
{
    struct egress_find *f = arg;

    if (ip->len != 4 || index != f->bridge || f->own != 0)
        return;
    f->own = sw_ip4_number(*ip);
    f->own_len = prefix_len;
}

/* Subnets that are shorter than @min_len bits are ignored. */
static bool egress_overlaps(const struct egress_find *f, Swarm__V1__SiteSubnet *const *v, size_t n,
                            uint32_t min_len)
{
    for (size_t i = 0; i < n; i++)
        if (v[i]->subnet_len >= min_len &&
            sw_prefix_overlap(sw_prefix4(f->candidate, f->len),
                              sw_prefix4(v[i]->subnet, v[i]->subnet_len)))
            return true;
    return false;
}

/* Search @pool for a subnet that overlaps no route and no nearby subnet of at least @nearby_len
 * bits, unless @f already has one. */
static void egress_try(const Swarm__V1__NodeDescription *host, const struct net_pool *pool,
                       uint32_t nearby_len, struct egress_find *f)
{
    for (uint32_t i = 0; f->taken && i < SW_MIN(pool->count, EGRESS_CANDIDATES); i++) {
        f->candidate = net_pool_at(pool, i);
        f->len = pool->len;
        f->taken = egress_overlaps(f, host->site_subnets, host->n_site_subnets, 0) ||
                   egress_overlaps(f, host->nearby_subnets, host->n_nearby_subnets, nearby_len);
    }
}

/* The subnet: what the bridge has already, or the first that nobody routes. */
static int egress_choose(struct kern *k, const struct kern_options *o, struct egress_find *f,
                         struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *host = NULL;
    const struct net_pool *pools;
    size_t n_pools = net_defaults_pools(&k->defaults, &pools);
    int r = 0;

    if (f->bridge != 0)
        r = link_addr_list(&k->node, egress_find_addr, f, err);
    if (r == 0 && f->own != 0) {
        f->len = f->own_len;
        f->candidate = f->own & table_mask(f->own_len);
        return 0;
    }
    if (r < 0)
        return r;
    host = pb_new(&swarm__v1__node_description__descriptor);
    r = host_routes_list(host);
    if (r < 0)
        return sw_err_errno(err, -r, "list the host's routes");
    f->taken = true;
    egress_try(host, &k->defaults.bridge, NET_NEARBY_NONE, f);
    for (size_t i = 0; i < o->n_networks; i++)
        host_routes_add(host, o->networks[i]);
    for (size_t pass = 0; pass < NET_NEARBY_PASSES; pass++)
        for (size_t i = 0; i < n_pools; i++)
            egress_try(host, &pools[i], net_nearby_min_len[pass], f);
    if (f->taken)
        r = sw_err_set(err, SW_E_EXHAUSTED,
                       "no free subnet for the bridge: specify one with --bip");
    return r;
}

int egress_link_sysctls(const char *name, struct sw_err *err)
{
    static const char *const on[] = {
        "route_localnet", /* 127.0.0.1:port of the node */
        "rp_filter",      /* no foreign source from the container */
        "forwarding",
    };
    int r = 0;

    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(on); i++)
        r = ns_sysctl(ns_conf("ipv4", name, on[i]).s, "1", err);
    return r;
}

int egress_init(struct kern *k, const struct kern_options *o, struct sw_err *err)
{
    struct egress_find f = { 0 };
    struct link_info l;
    uint8_t mac[6];
    int r = link_get(&k->node, NET_BRIDGE_NAME, &l, err);

    if (r < 0)
        return r;
    f.bridge = r == 0 ? l.index : 0;
    if (r == 0 && strcmp(l.kind, "bridge") != 0)
        return sw_err_set(err, SW_E_CONFLICT, "link %s exists and is no bridge", NET_BRIDGE_NAME);
    r = egress_choose(k, o, &f, err);
    if (r < 0)
        return r;
    k->bridge_subnet = f.candidate & table_mask(f.len);
    k->bridge_len = f.len;
    if (k->defaults.bridge.count > 0 && k->defaults.bridge.first != k->bridge_subnet)
        log_warn("\"bip\" is ignored: %s",
                 f.own != 0 ? "the node's bridge keeps its subnet until the machine restarts"
                            : "another interface has that subnet");
    link_mac_of(k->bridge_subnet + 1, mac);
    if (f.bridge == 0) {
        link_add_bridge(&k->node, NET_BRIDGE_NAME, mac, 0);
        if (link_commit_new(&k->node, NET_BRIDGE_NAME, &l, err) < 0)
            return err->code;
    }
    k->bridge = l.index;
    link_up(&k->node, l.index);
    link_addr_add(&k->node, l.index, k->bridge_subnet + 1, k->bridge_len);
    r = nlk_commit(&k->node, err);
    return r == 0 ? forwarding_init(k, &l, err) : r;
}

/* Thread in the container's namespace: the knobs are the node's. */
int egress_link(struct kern *k, const struct kern_cont *c, const char *name, int index,
                struct sw_err *err)
{
    struct link_route route = { .dst = sw_prefix4(c->egress_addr, 32), .oif = index };
    int r;

    link_neigh_set(&k->node, index, sw_ip4(c->egress_addr), c->result.ifaces[c->n_ports].mac);
    link_route_add(&k->node, &route, "route");
    r = nlk_commit(&k->node, err);
    if (r < 0)
        return r;
    ns_leave(k->home);
    r = egress_link_sysctls(name, err);
    if (r == 0)
        r = ip6_egress_link(k, c, name, index, err);
    if (ns_enter(c->ns, err) < 0)
        return err->code;
    return r;
}

static void egress_open_link(const char *name, bool on)
{
    static const char *const knobs[] = { "route_localnet", "forwarding" };
    struct sw_err err;

    for (size_t i = 0; i < SW_ARRAY_LEN(knobs); i++) {
        if (ns_sysctl(ns_conf("ipv4", name, knobs[i]).s, on ? "1" : "0", &err) < 0 &&
            err.code != -ENOENT)
            log_warn("cannot set the forwarding sysctls of an interface link=%s error=%s", name,
                     err.msg);
    }
}

void egress_open(struct kern *k, bool on)
{
    struct kern_cont *c;
    const struct kern_net *n;
    size_t it = 0;

    k->closed = !on;
    egress_open_link(KERN_LEG_NAME, on);
    while ((c = sw_map_next(&k->conts, &it)) != NULL) {
        char name[NET_IFNAME_MAX];

        name_of_port(name, c->id, 0);
        if (c->egress_addr != 0)
            egress_open_link(name, on);
    }
    for (it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (n->t != NULL && n->t->local != NULL && n->has_leg)
            egress_open_link(n->t->local->link, on);
}

static bool egress_addr_used(const struct kern *k, uint32_t addr)
{
    struct kern_cont *c;
    size_t it = 0;

    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        if (c->egress_addr == addr || c->egress_addr == rules_alternate_addr(addr))
            return true;
    return false;
}

struct sw_prefix egress_default_bridge_range(const struct kern *k)
{
    return sw_prefix4(k->bridge_subnet | 1u << (31 - k->bridge_len), k->bridge_len + 1u);
}

/* In turn, so that an address comes back as late as possible: peers may still know the old owner.
 */
static int egress_addr_take(struct kern *k, bool default_bridge, uint32_t *addr, struct sw_err *err)
{
    uint32_t middle = sw_ip4_number(egress_default_bridge_range(k).ip);
    uint32_t first = default_bridge ? middle : k->bridge_subnet + 2;
    uint32_t last =
        default_bridge ? (k->bridge_subnet | ~table_mask(k->bridge_len)) - 1 : middle - 1;
    uint32_t *next = default_bridge ? &k->next_default_bridge : &k->next_egress;

    for (uint32_t tries = last - first + 1; tries > 0; tries--) {
        uint32_t a = *next >= first && *next <= last ? *next : first;

        *next = a + 1;
        if (!egress_addr_used(k, a)) {
            *addr = a;
            return 0;
        }
    }
    return sw_err_set(err, SW_E_EXHAUSTED, "bridge %s has no free address", NET_BRIDGE_NAME);
}

/* The subnet of the overlay @t that overlaps @with; 0 bits if there is none. The ingress network is
 * routed by the node, so net_problem.c reports its conflicts. */
static struct sw_prefix overlay_overlap(const struct table *t, struct sw_prefix with)
{
    for (size_t i = 0; t->local == NULL && !t->ingress && i <= t->n_more; i++) {
        if (sw_prefix_overlap(table_subnet_at(t, i), with))
            return table_subnet_at(t, i);
    }
    return (struct sw_prefix){ 0 };
}

static int check_overlay(const struct kern *k, const struct kern_cont *c, const struct table *t,
                         struct sw_err *err)
{
    const struct sw_prefix own =
        sw_prefix4(c->egress_addr & table_mask(k->bridge_len), k->bridge_len);
    const uint32_t gateway = k->bridge_subnet + 1;
    struct sw_prefix subnet = overlay_overlap(t, sw_prefix4(gateway, 32));

    if (subnet.bits != 0 && t->gateway != gateway)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "the subnet %s contains %s, the address of the node's bridge %s: choose a "
            "subnet without that address, or make it the gateway of the network's first subnet",
            sw_prefix_text(subnet).s, sw_ip4_text(gateway).s, NET_BRIDGE_NAME);
    subnet = overlay_overlap(t, own);
    if (subnet.bits != 0)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "the subnet %s overlaps %s, which the container has for its default route: "
            "choose another subnet, or start the container on this network and not "
            "on \"bridge\"",
            sw_prefix_text(subnet).s, sw_prefix_text(own).s);
    return 0;
}

int egress_addr_choose(struct kern *k, struct kern_cont *c, struct sw_err *err)
{
    const struct sw_prefix bridge = sw_prefix4(k->bridge_subnet, k->bridge_len);
    const bool fresh = c->egress_addr == 0;
    int r = fresh ? egress_addr_take(k, c->bridge, &c->egress_addr, err) : 0;

    if (!fresh && c->bridge && c->egress_addr == rules_alternate_addr(c->egress_addr))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the container was started on a network whose subnet overlaps %s, that "
                          "of \"bridge\"",
                          sw_prefix_text(bridge).s);
    for (size_t i = 0; r == 0 && fresh && !c->bridge && i < c->n_ports; i++)
        if (overlay_overlap(c->ports[i].net->t, bridge).bits != 0)
            c->egress_addr = rules_alternate_addr(c->egress_addr);
    for (size_t i = 0; r == 0 && i < c->n_ports; i++)
        if (fresh || c->ports[i].inner_name[0] == '\0')
            r = check_overlay(k, c, c->ports[i].net->t, err);
    return r;
}

/* ------------------------------------------------------------------------------------- ports */

static bool port_clash(const struct net_port *a, const struct net_port *b)
{
    static const uint8_t any[sizeof(a->host_ip6)];

    if (a->proto != b->proto || a->published != b->published)
        return false;
    if (a->family != NET_IP6 && b->family != NET_IP6)
        return a->host_addr == 0 || b->host_addr == 0 || a->host_addr == b->host_addr;
    return a->family != NET_IP4 && b->family != NET_IP4 &&
           (memcmp(a->host_ip6, any, sizeof(any)) == 0 ||
            memcmp(b->host_ip6, any, sizeof(any)) == 0 ||
            memcmp(a->host_ip6, b->host_ip6, sizeof(any)) == 0);
}

static bool port_is_ingress(const struct kern *k, const struct net_port *p)
{
    struct sw_ip host = net_port_host(p);

    return k->mesh != NULL && table_index_publishes(k->mesh->index, (uint8_t)p->proto, p->published,
                                                    host.len != 0 ? &host : NULL) != 0;
}

/* Try to bind the port. If a program on the node listens on it, the DNAT rules would take over its
 * connections. Return: 0 or -errno. */
static int port_try(const struct net_port *p, bool ip6)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct sockaddr_in sa = { .sin_family = AF_INET,
                              .sin_port = htons(p->published),
                              .sin_addr.s_addr = htonl(p->host_addr) };
    struct sockaddr_in6 sa6 = { .sin6_family = AF_INET6, .sin6_port = htons(p->published) };
    int one = 1;

    fd = socket(ip6 ? AF_INET6 : AF_INET,
                (p->proto == NET_UDP ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC,
                p->proto == NET_SCTP ? IPPROTO_SCTP : 0);
    if (fd < 0)
        return -errno;
    if (p->proto == NET_TCP)
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    if (!ip6)
        return bind(fd, (const struct sockaddr *)&sa, sizeof(sa)) < 0 ? -errno : 0;
    memcpy(&sa6.sin6_addr, p->host_ip6, sizeof(p->host_ip6));
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof(one));
    return bind(fd, (const struct sockaddr *)&sa6, sizeof(sa6)) < 0 ? -errno : 0;
}

static bool port_is_bound(const struct net_port *p)
{
    return (p->family != NET_IP6 && port_try(p, false) == -EADDRINUSE) ||
           (p->family != NET_IP4 && !p->held && port_try(p, true) == -EADDRINUSE);
}

static bool port_is_taken(const struct kern *k, const struct kern_cont *self, size_t upto,
                          const struct net_port *p)
{
    struct kern_cont *c;
    size_t it = 0;

    if (k->node_key != 0 && p->proto == NET_UDP &&
        (p->published == k->data_port || p->published == k->data_port + 1))
        return true; /* reserved even while no overlay network exists */
    for (size_t i = 0; i < upto; i++)
        if (port_clash(&self->result.ports[i], p))
            return true;
    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        for (size_t i = 0; c != self && i < c->result.n_ports; i++)
            if (port_clash(&c->result.ports[i], p))
                return true;
    return port_is_ingress(k, p) || port_is_bound(p);
}

static int port_choose(struct kern *k, struct kern_cont *c, size_t at, struct sw_err *err)
{
    struct net_port *p = &c->result.ports[at];
    uint32_t start;

    sw_random(&start, sizeof(start));
    for (uint32_t i = 0; i < EGRESS_PORT_COUNT; i++) {
        p->published = (uint16_t)(EGRESS_PORT_FIRST + (start + i) % EGRESS_PORT_COUNT);
        if (!port_is_taken(k, c, at, p))
            return 0;
    }
    return sw_err_set(err, SW_E_EXHAUSTED, "no free port to publish %u on", p->target);
}

/* Format the host side of @p as "0.0.0.0:80" or "[::1]:80". */
static const char *port_text(const struct net_port *p, char out[64])
{
    char ip[INET6_ADDRSTRLEN] = "";

    if (p->family == NET_IP6)
        (void)snprintf(out, 64, "[%s]:%u", inet_ntop(AF_INET6, p->host_ip6, ip, sizeof(ip)),
                       p->published);
    else
        (void)snprintf(out, 64, "%s:%u", sw_ip4_text(p->host_addr).s, p->published);
    return out;
}

static int port_choose_in_range(struct kern *k, struct kern_cont *c, size_t at, struct sw_err *err)
{
    struct net_port *p = &c->result.ports[at];

    for (uint32_t i = p->first; i <= p->last; i++) {
        p->published = (uint16_t)i;
        if (!port_is_taken(k, c, at, p))
            return 0;
    }
    return sw_err_set(err, SW_E_CONFLICT, "all ports are allocated: %u-%u", p->first, p->last);
}

/* Fail if the node does not have the host address or the kernel does not support the protocol. */
static int port_check(const struct net_port *p, struct sw_err *err)
{
    char text[64];
    int r = port_try(p, p->family == NET_IP6);

    if (p->proto == NET_SCTP && (r == -EPROTONOSUPPORT || r == -ESOCKTNOSUPPORT))
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "port %u/sctp: protocol not supported by this node's kernel", p->target);
    if (r == -EADDRNOTAVAIL || r == -EAFNOSUPPORT)
        return sw_err_set(err, SW_E_CONFLICT, "listen %s %s: bind: cannot assign requested address",
                          p->proto == NET_UDP ? "udp" : "tcp", port_text(p, text));
    return 0;
}

static int port_conflict_error(const struct kern *k, const struct net_port *p, struct sw_err *err)
{
    bool page = p->proto == NET_TCP && p->published == k->defaults.page_port &&
                port_try(p, p->family == NET_IP6) == -EADDRINUSE;
    char text[64];

    return sw_err_set(err, SW_E_CONFLICT, "Bind for %s failed: port is already allocated%s",
                      port_text(p, text),
                      page ? ". On a manager the visualizer uses it: publish another port, "
                             "or move the page with \"visualizer-addr\" in swarmd.conf"
                           : "");
}

int egress_ports_choose(struct kern *k, struct kern_cont *c, bool adopt, struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; i < c->result.n_ports && r == 0; i++) {
        struct net_port *p = &c->result.ports[i];

        if (p->no_host_port)
            continue;
        if (!adopt)
            r = port_check(p, err);
        if (r < 0 || (p->published != 0 && (adopt || !port_is_taken(k, c, i, p))))
            continue;
        if (p->last != 0)
            r = port_choose_in_range(k, c, i, err);
        else if (p->published == 0 || p->moves)
            r = port_choose(k, c, i, err);
        else
            r = port_conflict_error(k, p, err);
    }
    return r;
}

void egress_ports_text(struct sw_buf *b, const struct kern_cont *c, bool add)
{
    uint32_t addr = kern_cont_addr(c);
    bool direct = port_modes_direct(c, NET_IP4) != NULL;

    for (size_t i = 0; addr != 0 && i < c->result.n_ports; i++) {
        const struct net_port *p = &c->result.ports[i];
        struct rules_host_port h = { .proto = (uint8_t)p->proto,
                                     .published = p->published,
                                     .target = p->target,
                                     .host_addr = p->host_addr,
                                     .addr = addr,
                                     .follows_firewall = p->follows_firewall && p->host_addr == 0 };

        if (direct && port_modes_is_direct(c, i, NET_IP4))
            rules_direct_port(b, &h, add);
        if (p->family != NET_IP6 && !p->no_host_port)
            rules_host_port(b, &h, add);
    }
}
