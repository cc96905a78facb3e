/* SPDX-License-Identifier: Apache-2.0
 * inside.c - what is done within a container's network namespace. */
#include "agent/net/kernel/inside.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/netlink/policy.h"
#include "agent/net/routing/return_routes.h"
#include "common/base/alloc.h"
#include "common/base/user_ns.h"
#include "common/log/log.h"

#define INSIDE_LO          1
#define INSIDE_RULE_MTU4   998
#define INSIDE_RULE_RETURN 999
#define INSIDE_RULE_HTTPS  1002
#define INSIDE_RULE_UDP6   32767 /* after the main table */

/* -------------------------------------------------------------------------------- preparation */

/* The shim has already written the user's sysctls, which take precedence. */
static void default_sysctl(const struct net_attach *a, const char *path, const char *value)
{
    struct sw_err ignored;
    char item[128];

    (void)snprintf(item, sizeof(item), ",%s,", path);
    if (a->user_sysctls == NULL || strstr(a->user_sysctls, item) == NULL)
        (void)ns_sysctl(path, value, &ignored);
}

int inside_sysctls(const struct net_attach *a, bool mesh, struct sw_err *err)
{
    struct sw_err ignored;
    int r = 0;

    default_sysctl(a, "net/ipv4/ip_unprivileged_port_start", "0");
    /* In a user namespace, both ends of the range must be mapped. */
    default_sysctl(a, "net/ipv4/ping_group_range", sw_in_user_ns() ? "0 65535" : "0 2147483647");
    if (!mesh)
        return 0;
    /* Clients come in by the ingress interface although the default route is elsewhere. */
    r = ns_sysctl("net/ipv4/conf/all/rp_filter", "2", err);
    /* It may have no default route, and still gets clients during an update that publishes a port. */
    if (a->unpublished)
        default_sysctl(a, "net/ipv4/conf/all/src_valid_mark", "1");
    /* Disable TIME_WAIT. A client may reuse its source port through another node. Its timestamps
     * and sequence numbers then start at different values, because they depend on the destination
     * address, and a TIME_WAIT socket of the previous connection would reject the new one for a
     * second. Delayed packets are still recognized by those numbers. */
    (void)ns_sysctl("net/ipv4/tcp_max_tw_buckets", "0", &ignored);
    /* Most tasks have no IPv6 default route, so the reset from a closed port needs the mark too. */
    (void)ns_sysctl("net/ipv6/fwmark_reflect", "1", &ignored);
    if (r == 0)
        r = ns_sysctl("net/ipv4/tcp_fwmark_accept", "1", err);
    return r;
}

/* ------------------------------------------------------------------------------ links, routes */

/* The routes for rules_return(). An unconnected UDP socket looks for a route before its reply is
 * marked, and most containers have no other IPv6 route. */
static void inside_return_routes(struct nlk *nl, const struct kern_port *p, bool ip6)
{
    static const struct sw_ip gateway6 = { 16, { 0xfe, 0x80, [15] = 8 } };
    const struct sw_ip own = sw_ip4(p->addr);
    const struct sw_ip gateway = sw_ip4(RULES_RETURN_GATEWAY);
    struct policy_rule rule = { .family = AF_INET,
                                .pref = INSIDE_RULE_RETURN,
                                .mark = RULES_RETURN_MARK,
                                .mask = RULES_RETURN_MASK,
                                .table = RULES_RETURN_MARK };
    struct policy_rule udp6 = { .family = AF_INET6,
                                .pref = INSIDE_RULE_UDP6,
                                .proto = IPPROTO_UDP,
                                .table = RULES_RETURN_MARK };
    uint8_t mac[6];

    link_neigh_put(nl, p->inner, RULES_RETURN_GATEWAY);
    /* The node's ingress address is not a local address there, so it does not answer ARP. */
    if (p->net->t->own_addr != 0)
        link_neigh_put(nl, p->inner, p->net->t->own_addr);
    policy_add(nl, &rule, p->inner, &gateway);
    if (!ip6)
        return;
    rule.family = AF_INET6;
    link_mac_of(RULES_RETURN_GATEWAY, mac);
    link_neigh_set(nl, p->inner, gateway6, mac);
    policy_add(nl, &rule, p->inner, &gateway6);
    policy_add(nl, &udp6, p->inner, &gateway6);
    link_local_route_add(nl, INSIDE_LO, sw_ip4(NET_PROXY_SOURCE), &own); /* see proxy.h */
}

/* Replaces the IPv4 return route by one with @mtu. It has its own table and rule, as in the containers
 * that earlier releases have started. */
static void inside_return_mtu4(struct nlk *nl, const struct kern_port *p, uint32_t mtu)
{
    const struct sw_ip gateway = sw_ip4(RULES_RETURN_GATEWAY);
    const struct policy_rule rule = { .family = AF_INET,
                                      .pref = INSIDE_RULE_MTU4,
                                      .mark = RULES_RETURN_MARK,
                                      .mask = RULES_RETURN_MASK,
                                      .table = RULES_RETURN_MARK + 1,
                                      .route_mtu = mtu };

    if (mtu == 0)
        return;
    policy_add(nl, &rule, p->inner, &gateway);
}

/* The mesh sends IPv6 clients to every task, including one whose interface @l was created while
 * the network had no IPv6, with too small an MTU. */
static int inside_raise_mtu(struct kern *k, struct nlk *nl, const struct kern_port *p,
                            struct link_info *l, struct sw_err *err)
{
    if (p->addr6.len == 0 || l->mtu >= IP6_MTU_MIN)
        return 0;
    l->mtu = IP6_MTU_MIN;
    link_set_mtu(&k->over, p->outer, l->mtu);
    link_set_mtu(nl, p->inner, l->mtu);
    if (nlk_commit(&k->over, err) < 0 || nlk_commit(nl, err) < 0)
        return err->code;
    return ip6_enable(l->name, err);
}

/* All subnets of an overlay are on one link. The ingress network needs no such routes. */
static void inside_subnet_routes(struct nlk *nl, const struct kern_port *p)
{
    const struct table *t = p->net->t;

    for (size_t i = 0; !t->ingress && i <= t->n_more; i++) {
        struct link_route route = { .dst = table_subnet_at(t, i), .oif = p->inner };

        if (sw_ip4_number(route.dst.ip) != table_subnet_of(t, p->addr).base)
            link_route_add(nl, &route, "route");
    }
}

/* What is done once, to an interface that is not up yet. The sysctls take effect before the messages
 * queued on @nl, so an interface without IPv6 never has a link-local address.
 * @ip6: whether it keeps IPv6 even without a link-local address in @e. */
static int inside_new_link(struct nlk *nl, const struct link_info *l, const struct net_endpoint *e,
                           bool ip6, struct sysctls sysctls, struct sw_err *err)
{
    if (l->flags & IFF_UP)
        return 0;
    for (size_t i = 0; i < e->n_link_local; i++) {
        if (e->link_local[i].len == 4) {
            link_addr_add(nl, l->index, sw_ip4_number(e->link_local[i]), 16);
        } else {
            link_addr6_add(nl, l->index, &e->link_local[i], 64);
            ip6 = true;
        }
    }
    if (!ip6)
        ip6_disable(l->name);
    return sysctls_write(sysctls, l->name, err);
}

static int inside_port(struct kern *k, struct nlk *nl, struct kern_port *p, struct sysctls sysctls,
                       struct sw_err *err)
{
    struct link_info l;

    if (link_find(nl, p->inner_name, &l, err) < 0)
        return err->code;
    p->inner = l.index;
    if (p->addr != 0)
        link_addr_add(nl, p->inner, p->addr, table_subnet_of(p->net->t, p->addr).len);
    if (!(l.flags & IFF_UP))
        link_up(nl, p->inner);
    inside_subnet_routes(nl, p);
    if (p->net->t->ingress) {
        inside_return_mtu4(nl, p, overlay_ingress_mtu4(k, p->net->t));
        if (inside_raise_mtu(k, nl, p, &l, err) < 0)
            return err->code;
    }
    if (ip6_inside_port(nl, p, &l, err) < 0)
        return err->code;
    if (p->net->t->ingress)
        inside_return_routes(nl, p, p->addr6.len != 0);
    return inside_new_link(nl, &l, &p->endpoint, p->addr6.len != 0 || p->ip6 == NET_IP6_ENABLED,
                           sysctls, err);
}

/* Everything but the replies of the mesh takes the egress link, even to the container's own ingress
 * subnet. See rules_https.c. */
static void inside_https_route(struct nlk *nl, const struct link_route *egress)
{
    const struct policy_rule rule = { .family = AF_INET,
                                      .pref = INSIDE_RULE_HTTPS,
                                      .table = INSIDE_RULE_HTTPS };

    policy_add(nl, &rule, egress->oif, &egress->gateway);
}

static int inside_egress(struct kern *k, struct nlk *nl, struct kern_cont *c,
                         struct sysctls sysctls, struct sw_err *err)
{
    const struct net_iface *i = &c->result.ifaces[c->n_ports];
    struct link_route route = { .gateway = sw_ip4(k->bridge_subnet + 1) };
    struct link_info l;

    if (link_find(nl, i->name, &l, err) < 0)
        return err->code;
    link_addr_add(nl, l.index, c->egress_addr, k->bridge_len);
    if (!(l.flags & IFF_UP))
        link_up(nl, l.index);
    link_neigh_put(nl, l.index, k->bridge_subnet + 1);
    route.oif = l.index;
    if (c->egress_addr == rules_alternate_addr(c->egress_addr))
        link_route_add(nl, &(struct link_route){ .dst = { route.gateway, 32 }, .oif = l.index },
                       "route");
    if (kern_gateway_port(c) == NULL)
        link_route_add(nl, &route, "route");
    if (c->https_proxy)
        inside_https_route(nl, &route);
    if (c->bridge) { /* the default bridge has no ports: route to its other containers */
        route.dst = egress_default_bridge_range(k);
        link_route_add(nl, &route, "route");
    }
    if (ip6_inside_egress(nl, c, &l, err) < 0)
        return err->code;
    return inside_new_link(nl, &l, &c->egress_endpoint,
                           c->egress_addr6.len != 0 || c->egress_ip6 == NET_IP6_ENABLED, sysctls,
                           err);
}

int inside_links(struct kern *k, struct kern_cont *c, const struct net_attach *a,
                 struct sw_err *err)
{
    const struct kern_port *way = kern_gateway_port(c);
    const struct kern_port *way6 = c->egress_addr6.len == 0 ? kern_gateway_port6(c) : NULL;
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };
    int r = nlk_open(&nl, NETLINK_ROUTE, err);

    if (r < 0)
        return r;
    link_up(&nl, INSIDE_LO);
    for (size_t i = 0; i < c->n_ports && r == 0; i++)
        r = inside_port(k, &nl, &c->ports[i], sysctls_of(c, a, i), err);
    if (r == 0 && c->egress_addr != 0)
        r = inside_egress(k, &nl, c, sysctls_of(c, a, c->n_ports), err);
    if (r == 0 && way != NULL)
        link_route_add(
            &nl, &(struct link_route){ .gateway = sw_ip4(way->net->t->gateway), .oif = way->inner },
            "route");
    if (r == 0 && way6 != NULL && way6->addr6.len != 0)
        link_route_add(
            &nl,
            &(struct link_route){ .gateway = way6->net->t->local->gateway6, .oif = way6->inner },
            "IPv6 route");
    if (r == 0)
        r = nlk_commit(&nl, err);
    for (size_t i = 0; r == 0 && i < c->result.n_ifaces; i++)
        link_settle(&nl, c->result.ifaces[i].name);
    return r;
}

/* -------------------------------------------------------------------------------------- rules */

static void inside_return_text(struct sw_buf *b, const struct kern_cont *c,
                               const struct kern_port *p)
{
    const struct table_subnet own = table_subnet_of(p->net->t, p->addr);
    struct rules_return_addrs addrs[RULES_FAMILIES] = {
        [RULES_IP4] = { .own = sw_ip4(p->addr), .subnet = sw_prefix4(own.base, own.len) },
        [RULES_IP6] = { p->addr6, p->net->t->subnet6, c->egress_addr6 },
    };

    if (c->egress_addr != 0)
        addrs[RULES_IP4].egress = sw_ip4(c->egress_addr);
    rules_return(b, p->inner_name, addrs);
    /* A task on internal networks would reach all published ports at a node's ingress address. */
    if (c->egress_addr == 0 && kern_gateway_port(c) == NULL)
        rules_return_only(b, p->inner_name, p->addr6.len != 0);
}

static bool is_on_overlay(const struct kern_cont *c)
{
    for (size_t i = 0; i < c->n_ports; i++)
        if (c->ports[i].net->t->local == NULL)
            return true;
    return false;
}

/* @mesh: the container's port on the ingress network, or NULL. */
static int inside_apply(struct kern *k, struct kern_cont *c, const struct kern_port *mesh,
                        bool link_rules, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    if (c->has_table && (c->is_task || is_on_overlay(c)))
        rules_task_clear(&b, k->ip6_in_kernel);
    if (c->egress_held && c->egress_addr != 0)
        rules_hold_egress(&b, c->egress_name, k->ip6_in_kernel);
    if (mesh != NULL && sw_in_user_ns())
        rules_return_routed(&b, mesh->inner_name);
    else if (mesh != NULL && link_rules)
        rules_return_link(&b, mesh->inner_name);
    if (mesh != NULL)
        inside_return_text(&b, c, mesh);
    if (b.len == 0 && !sw_buf_failed(&b))
        return 0;
    c->has_table = true;
    return kern_nft_here(k, &b, err);
}

static void zone_sysctls(const struct net_attach *a)
{
    struct utsname system;
    struct sw_err ignored;

    /* An entry in TIME_WAIT keeps its source port from being used through other nodes, so with 120 s a
     * client would run out of ports at 500 connections per second. The entry must still outlast the
     * retransmission of a response to a client that has sent its FIN. */
    default_sysctl(a, "net/netfilter/nf_conntrack_tcp_timeout_time_wait", "15");
    /* NAT skips a segment outside the window, which would then reach the other connection's socket. */
    default_sysctl(a, "net/netfilter/nf_conntrack_tcp_be_liberal", "1");
    /* Earlier kernels deliver a packet to the socket that they found before NAT changed its port. The
     * setting also applies to IPv6. */
    if (uname(&system) < 0 || strverscmp(system.release, "6.7") < 0)
        (void)ns_sysctl("net/ipv4/ip_early_demux", "0", &ignored);
}

void inside_zones(struct kern *k, const struct kern_cont *c, const struct net_attach *a)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const struct kern_port *mesh = kern_mesh_port(c);
    struct sw_err err;

    if (mesh == NULL)
        return;
    rules_return_zones(&b, mesh->inner_name);
    if (kern_nft_here(k, &b, &err) == 0)
        zone_sysctls(a);
    else
        log_warn("cannot set up conntrack zones: a client cannot use one source port through two "
                 "nodes container=%.12s error=%s",
                 c->id, err.msg);
}

/* The first of those that hosts_file() gives the name. Return: 0 if there is none. */
static uint32_t host_name_address(const struct net_result *r)
{
    for (const struct net_iface *i = r->ifaces; i < r->ifaces + r->n_ifaces; i++) {
        if (i->network != 0 && !i->ingress && i->addr != 0)
            return i->addr;
    }
    return 0;
}

void inside_host_name(struct kern *k, const struct kern_cont *c, const struct net_attach *a)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const struct kern_port *mesh = kern_mesh_port(c);
    const uint32_t named = host_name_address(&c->result);
    const uint32_t own = named != 0 ? named : c->egress_addr;
    const size_t n_ports = named != 0 && c->egress_addr != 0 ? a->n_ports : 0;
    struct sw_err err;

    if (!c->is_task || c->https_proxy || own == 0 || (mesh == NULL && n_ports == 0))
        return;
    rules_host_name_table(&b);
    if (mesh != NULL)
        rules_host_name(&b, mesh->addr, 0, own);
    for (size_t i = 0; i < n_ports; i++) {
        if (a->ports[i].proto == NET_TCP)
            rules_host_name(&b, c->egress_addr, a->ports[i].target, own);
    }
    if (kern_nft_here(k, &b, &err) < 0)
        log_warn("a server that listens only on the address of its host name will not be reached "
                 "container=%.12s error=%s",
                 c->id, err.msg);
}

int inside_rules(struct kern *k, struct kern_cont *c, struct sw_err *err)
{
    const struct kern_port *mesh = kern_mesh_port(c);
    int r = inside_apply(k, c, mesh, true, err);

    if (mesh != NULL && sw_in_user_ns())
        r = r < 0 ? r : return_routes_install(k, mesh, err);
    else if (r < 0 && r != -ENOMEM && mesh != NULL && inside_apply(k, c, mesh, false, err) == 0)
        r = return_bpf_attach(mesh->inner, err);
    c->dirty = r < 0;
    return r < 0 ? sw_err_wrap(err, "rules of container %.12s", c->id) : 0;
}

int inside_repair(struct kern *k, struct sw_err *err)
{
    struct kern_cont *c;
    struct sw_err one;
    int first = 0;

    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;) {
        int r = c->dirty ? ns_enter(c->ns, &one) : 0;

        if (r == 0 && c->dirty) {
            r = inside_rules(k, c, &one);
            ns_leave(k->home);
        }
        if (r < 0 && first == 0) {
            first = r;
            *err = one;
        }
    }
    return first;
}

const struct inside_delta *inside_delta_of(const struct inside_delta *d, size_t n,
                                           const struct kern_net *net)
{
    for (size_t i = 0; i < n; i++)
        if (d[i].net == net)
            return &d[i];
    return NULL;
}

/* ----------------------------------------------------------------------------------- resolver */

static int resolver_socket(int type, uint16_t *port, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct sockaddr_in sa = { .sin_family = AF_INET };
    socklen_t len = sizeof(sa);

    sa.sin_addr.s_addr = inet_addr(NET_RESOLVER_ADDR);
    fd = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&sa, sizeof(sa)) < 0 ||
        getsockname(fd, (struct sockaddr *)&sa, &len) < 0)
        return sw_err_errno(err, errno, "resolver socket");
    if (type == SOCK_STREAM && listen(fd, 64) < 0)
        return sw_err_errno(err, errno, "resolver socket");
    *port = ntohs(sa.sin_port);
    return sw_steal_fd(&fd);
}

/* Not port 53 itself: a name server in the container could not bind it any more. */
int inside_resolver(struct kern *k, int fds[NETD_DNS_FDS], struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int udp = -1;
    SW_CLEANUP(sw_close_ptr) int tcp = -1;
    SW_CLEANUP(sw_close_ptr) int own = -1;
    SW_CLEANUP(sw_close_ptr) int own_tcp = -1;
    uint16_t udp_port = 0;
    uint16_t tcp_port = 0;

    udp = resolver_socket(SOCK_DGRAM, &udp_port, err);
    if (udp < 0)
        return udp;
    tcp = resolver_socket(SOCK_STREAM, &tcp_port, err);
    if (tcp < 0)
        return tcp;
    own = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    own_tcp = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (own < 0 || own_tcp < 0)
        return sw_err_errno(err, errno, "resolver socket");
    rules_resolver(&b, udp_port, tcp_port);
    if (kern_nft_here(k, &b, err) < 0)
        return sw_err_wrap(err, "resolver rules");
    fds[0] = sw_steal_fd(&udp);
    fds[1] = sw_steal_fd(&tcp);
    fds[2] = sw_steal_fd(&own);
    fds[3] = sw_steal_fd(&own_tcp);
    return 0;
}
