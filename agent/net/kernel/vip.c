/* SPDX-License-Identifier: Apache-2.0
 * vip.c - keeps the routes and rules of the service VIPs in the overlay namespace up to date.
 *
 * model/rules_vip.c explains the data path, and overlay.c gives the VIPs their neighbor and FDB
 * entries. The index of a network's bridge is its packet mark and determines its routing table and
 * its conntrack zone, so a restarted swarmd arrives at the same values. */
#include <sys/socket.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/netlink/policy.h"
#include "common/base/user_ns.h"
#include "common/log/log.h"

#define VIP_RULE_PREF  1000
#define VIP_TABLE_BASE 0x10000000u

/* ICMPv6 errors need a source address before NAT replaces it. This one is reserved (RFC 6666). A
 * link-local address would make the kernel send redirects. */
static const struct sw_ip icmp6_source = { 16, { 0x01, [15] = 1 } };

/* Two networks get the same zone only if 65535 interfaces were created between their bridges. Their
 * packets are still kept apart by the mark. */
uint16_t vip_zone(const struct kern_net *n)
{
    return (uint16_t)(n->vip_bridge % UINT16_MAX + 1);
}

static bool has_vips(const struct kern_net *n)
{
    return n->t != NULL && n->t->local == NULL && !n->t->ingress && n->bridge != 0;
}

static struct rules_vip_net describe(const struct kern_net *n)
{
    struct rules_vip_net net = { .bridge_addr = overlay_bridge_addr(n->t),
                                 .mark = (uint32_t)n->vip_bridge,
                                 .zone = vip_zone(n),
                                 .ip6 = n->vip_ip6 };

    name_of_net(net.bridge, 'B', n->key);
    name_of_net(net.refusing_port, 'R', n->key);
    return net;
}

/* ------------------------------------------------------------------------------------ routing */

struct sysctl {
    const char *path;
    const char *value;
    bool of_bridge; /* @path is the name of one of the bridge's IPv4 sysctls */
};

/* A new namespace inherits the host's IPv4 settings, so the defaults cannot be relied on. Without
 * tcp_be_liberal, a segment outside the window would reach the client untranslated and make it reset
 * the connection. The namespace has no IPv4 addresses and no IP sockets, so accept_local and
 * ip_early_demux only save each packet a route lookup and a socket lookup. */
static const struct sysctl sysctls4[] = {
    { "net/netfilter/nf_conntrack_tcp_be_liberal", "1", false },
    { "net/ipv4/fwmark_reflect", "1", false },
    { "net/ipv4/icmp_ratemask", "0", false },
    { "net/ipv4/ip_early_demux", "0", false },
    { "net/ipv4/conf/all/accept_local", "1", false },
    { "net/ipv4/conf/all/rp_filter", "0", false },
    { "net/ipv4/conf/all/send_redirects", "0", false },
    { "rp_filter", "0", true },
    { "send_redirects", "0", true },
    { "forwarding", "1", true },
    { 0 },
};

static const struct sysctl sysctls6[] = {
    { "net/ipv6/fwmark_reflect", "1", false },
    { "net/ipv6/icmp/ratelimit", "0", false },
    { "net/ipv6/conf/all/forwarding", "1", false },
    { 0 },
};

static int write_sysctls(const struct sysctl *s, const char *bridge, struct sw_err *err)
{
    int r = 0;

    for (; s->path != NULL && r == 0; s++)
        r = ns_sysctl(s->of_bridge ? ns_conf("ipv4", bridge, s->path).s : s->path, s->value, err);
    return r;
}

static struct policy_rule routing_rule(int bridge, uint8_t family)
{
    return (struct policy_rule){ .family = family,
                                 .pref = VIP_RULE_PREF,
                                 .mark = (uint32_t)bridge,
                                 .mask = UINT32_MAX,
                                 .table = VIP_TABLE_BASE + (uint32_t)bridge };
}

static void route_family(struct kern *k, const struct kern_net *n, uint8_t family)
{
    struct policy_rule rule = routing_rule(n->vip_bridge, family);

    policy_add(&k->over, &rule, n->vip_bridge, NULL);
}

/* Let the bridge of @n route packets back into itself. */
static int route(struct kern *k, const struct kern_net *n, struct sw_err *err)
{
    const struct rules_vip_net net = describe(n);
    int r = ns_enter(k->overlay, err);

    if (r < 0)
        return r;
    r = write_sysctls(sysctls4, net.bridge, err);
    if (r == 0 && n->vip_ip6)
        r = write_sysctls(sysctls6, net.bridge, err);
    ns_leave(k->home);
    if (r < 0)
        return r;
    if (k->vips.balancers.promiscuous)
        link_set_promiscuous(&k->over, n->vip_bridge);
    route_family(k, n, AF_INET);
    if (n->vip_ip6) {
        link_addr6_add(&k->over, n->vip_bridge, &icmp6_source, 128);
        route_family(k, n, AF_INET6);
    }
    return nlk_commit(&k->over, err);
}

void vip_delete_routing(struct kern *k, int bridge)
{
    struct policy_rule rule4 = routing_rule(bridge, AF_INET);
    struct policy_rule rule6 = routing_rule(bridge, AF_INET6);
    struct sw_err err;

    policy_rule_del(&k->over, &rule4);
    if (k->ip6_in_kernel)
        policy_rule_del(&k->over, &rule6);
    if (nlk_commit(&k->over, &err) < 0)
        log_warn("cannot remove the routing rule of a network error=%s", err.msg);
}

/* -------------------------------------------------------------------------------------- rules */

/* Append the commands that add or delete the network @n with all its VIPs. */
static void network_text(struct sw_buf *b, struct kern *k, const struct kern_net *n, bool add)
{
    SW_CLEANUP(table_free_ptr) struct table *all = table_index_view(n->index, TABLE_SERVICES);
    const struct rules_vip_net net = describe(n);

    rules_vip_network(b, &k->vips.balancers, &net, add);
    rules_vip(b, &k->vips.balancers, &net, add ? NULL : all, add ? all : NULL);
}

/* Append new base rules if the installed ones are unknown or do not fit the networks. Return: false
 * if no network needs any. */
static bool base_text(struct sw_buf *b, struct kern *k)
{
    bool any = false;
    bool ip6 = false;
    struct kern_net *n;

    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;) {
        if (!has_vips(n))
            continue;
        any = true;
        ip6 = ip6 || n->has_ip6;
        if (n->vip_bridge != 0 && (n->vip_bridge != n->bridge || n->vip_ip6 != n->has_ip6))
            k->vips.installed = false;
    }
    if (!any || (k->vips.installed && (!ip6 || k->vips.balancers.n == RULES_FAMILIES)))
        return any;
    k->vips.balancers.promiscuous = sw_in_user_ns();
    rules_vip_base(b, &k->vips.balancers, ip6, (uint32_t)k->node_key);
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        n->vip_bridge = 0;
    return true;
}

static void changes_text(struct sw_buf *b, struct kern *k, const struct inside_delta *d, size_t n_d)
{
    struct kern_net *n;

    for (size_t i = 0; i < n_d; i++) {
        const struct rules_vip_net net = describe(d[i].net);

        if (d[i].net->vip_bridge != 0)
            rules_vip(b, &k->vips.balancers, &net, d[i].old, d[i].new);
    }
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;) {
        if (!has_vips(n) || n->vip_bridge != 0)
            continue;
        n->vip_bridge = n->bridge;
        n->vip_ip6 = n->has_ip6;
        n->vip_routed = false;
        network_text(b, k, n, true);
    }
}

int vip_update(struct kern *k, const struct inside_delta *d, size_t n_d, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct kern_net *n;
    int r;

    if (k->node_hold) {
        k->vips.installed = false;
        return 0;
    }
    if (!base_text(&b, k))
        return 0;
    changes_text(&b, k, d, n_d);
    r = overlay_nft(k, &b, err);
    /* Routes come last: the rules have loaded conntrack, whose sysctl route() writes. */
    for (size_t it = 0; r == 0 && (n = sw_map_next(&k->nets, &it)) != NULL;) {
        if (n->vip_bridge != 0 && !n->vip_routed)
            r = route(k, n, err);
        n->vip_routed = r == 0;
    }
    k->vips.installed = r == 0;
    for (size_t it = 0; r < 0 && (n = sw_map_next(&k->nets, &it)) != NULL;)
        n->dirty = n->dirty || has_vips(n); /* which is reported as a problem of the node */
    return r < 0 ? sw_err_wrap(err, "rules of service VIPs") : 0;
}

void vip_remove_network(struct kern *k, struct kern_net *n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err;

    if (n->vip_bridge == 0) {
        if (has_vips(n)) /* an earlier swarmd may have added them */
            vip_delete_routing(k, n->bridge);
        return;
    }
    vip_delete_routing(k, n->vip_bridge);
    k->vips.installed = k->vips.installed && !n->needs_copy;
    if (k->vips.installed) {
        network_text(&b, k, n, false);
        k->vips.installed = overlay_nft(k, &b, &err) == 0;
    }
    n->vip_bridge = 0;
}
