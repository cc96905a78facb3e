/* SPDX-License-Identifier: Apache-2.0
 * ip6.c - the IPv6 addresses and routes of a container's interfaces.
 *
 * Tables list only IPv4 addresses; table_ip6() derives the IPv6 ones. Addresses are added
 * without duplicate address detection. Egress links get theirs from a unique local /64, and
 * their gateway is fe80::1. Local networks have an allocator (local_ip6.c), and adoption reads
 * their addresses from the interfaces. */
#include "agent/net/kernel/ip6.h"

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"

/* The node's end of every egress link has this address. */
static const struct sw_ip egress_gateway = { 16, { 0xfe, 0x80, [15] = 1 } };

static int set_sysctl(const char *link, const char *name, const char *value, struct sw_err *err)
{
    return ns_sysctl(ns_conf("ipv6", link, name).s, value, err);
}

/* Link-local addresses are derived from unique MACs, so they need no duplicate address detection.
 * Router advertisements could only come from a container (CVE-2020-13401). */
int ip6_enable(const char *link, struct sw_err *err)
{
    int r = set_sysctl(link, "accept_dad", "0", err);

    if (r == 0)
        r = set_sysctl(link, "accept_ra", "0", err);
    return r == 0 ? set_sysctl(link, "disable_ipv6", "0", err) : r;
}

void ip6_disable(const char *link)
{
    struct sw_err ignored; /* the sysctl is missing if the kernel has no IPv6 */

    (void)set_sysctl(link, "disable_ipv6", "1", &ignored);
}

/* An interface that is in use keeps the sysctls that its endpoint or its container has set. */
static bool is_configured(const struct link_info *l)
{
    long disabled = 1;

    if (l->flags & IFF_UP)
        (void)ns_sysctl_get(ns_conf("ipv6", l->name, "disable_ipv6").s, &disabled);
    return disabled == 0;
}

void ip6_init(struct kern *k)
{
    long disabled = 0;

    k->ip6_in_kernel = ns_sysctl_get("net/ipv6/conf/all/disable_ipv6", &disabled) == 0;
    k->ip6_on_node = k->ip6_in_kernel && disabled == 0;
}

bool ip6_is_usable(const struct kern *k, const struct table *t, uint32_t mtu)
{
    if (t->local != NULL)
        return t->subnet6.ip.len != 0;
    return t->subnet6.ip.len != 0 && k->ip6_in_kernel && mtu >= IP6_MTU_MIN;
}

int ip6_check(const struct kern *k, const struct kern_net *n, struct sw_err *err)
{
    struct sw_ip_text subnet = sw_prefix_text(n->t->subnet6);

    if (n->t->subnet6.ip.len == 0 || n->t->ingress)
        return 0;
    if (!k->ip6_in_kernel)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "subnet %s needs IPv6, which is disabled in this node's kernel",
                          subnet.s);
    if (!n->has_ip6)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "subnet %s needs an MTU of %u, but this node's data path leaves an "
                          "unencrypted network only %u: use an encrypted one",
                          subnet.s, IP6_MTU_MIN, n->mtu);
    return 0;
}

struct sw_prefix ip6_egress_subnet(void)
{
    return sw_prefix_unique_local("egress");
}

static bool has_egress(const struct kern *k, const struct kern_cont *c)
{
    uint32_t mtu = k->defaults.bridge_mtu != 0 ? k->defaults.bridge_mtu : k->underlay_mtu;

    if (!k->ip6_on_node || mtu < IP6_MTU_MIN || kern_gateway_port(c) != NULL)
        return false;
    if (c->egress_ip6 == NET_IP6_DISABLED)
        return false;
    for (size_t i = 0; i < c->n_ports; i++) {
        const struct table *t = c->ports[i].net->t;

        if (c->ports[i].addr6.len != 0 && t->local == NULL && !t->ingress && !t->internal)
            return true;
    }
    return false;
}

static int choose_port(const struct kern *k, struct kern_port *p, const struct net_attach *a,
                       struct sw_err *err)
{
    const struct table *t = p->net->t;

    if (!p->net->has_ip6)
        return 0;
    if (p->ip6 == NET_IP6_DISABLED) {
        p->addr6 = (struct sw_ip){ 0 };
        return p->addr != 0 ? 0
                            : sw_err_set(err, SW_E_INVALID,
                                         "network %s has only IPv6, which a sysctl disables",
                                         t->local->name);
    }
    if (t->local != NULL)
        return local_ip6_choose(k, p, a, err);
    if (p->addr6.len == 0)
        p->addr6 = table_ip6(t, p->addr);
    return 0;
}

int ip6_choose(const struct kern *k, struct kern_cont *c, const struct net_attach *a,
               struct sw_err *err)
{
    bool had_egress = c->egress_addr6.len != 0;

    for (size_t i = 0; i < c->n_ports; i++) {
        struct kern_port *p = &c->ports[i];

        /* The routing mesh sends IPv6 clients to every task of a node with IPv6. Without an address
         * they would get no answer. */
        if (!p->net->t->ingress && i < a->n_attachments)
            p->ip6 = sysctls_ip6(sysctls_of(c, a, i), p->inner_name, a->ip6);
        if (choose_port(k, p, a, err) < 0)
            return err->code;
    }
    c->egress_ip6 = sysctls_ip6(sysctls_of(c, a, c->n_ports), c->egress_name, a->ip6);
    c->egress_addr6 = sw_ip6_embed(ip6_egress_subnet(), has_egress(k, c) ? c->egress_addr : 0);
    if (had_egress && c->egress_addr6.len == 0 && c->egress_name[0] != '\0')
        ip6_disable(c->egress_name); /* removes the address and the default route */
    return 0;
}

int ip6_inside_port(struct nlk *nl, const struct kern_port *p, const struct link_info *l,
                    struct sw_err *err)
{
    bool local = p->net->t->local != NULL;
    int r = 0;

    /* An adopted interface keeps the MTU that it was created with. */
    if (p->addr6.len == 0 || (!local && l->mtu < IP6_MTU_MIN))
        return 0;
    /* A macvlan network may have a router that advertises itself. */
    if (!is_configured(l))
        r = local ? set_sysctl(l->name, "disable_ipv6", "0", err) : ip6_enable(l->name, err);
    if (r == 0)
        link_addr6_add(nl, l->index, &p->addr6, p->net->t->subnet6.bits);
    return r;
}

int ip6_inside_egress(struct nlk *nl, const struct kern_cont *c, const struct link_info *l,
                      struct sw_err *err)
{
    if (c->egress_addr6.len == 0)
        return 0;
    if (!is_configured(l) && ip6_enable(l->name, err) < 0)
        return err->code;
    link_addr6_add(nl, l->index, &c->egress_addr6, 128);
    link_route_add(nl, &(struct link_route){ .gateway = egress_gateway, .oif = l->index },
                   "IPv6 route");
    return 0;
}

int ip6_egress_link(struct kern *k, const struct kern_cont *c, const char *name, int index,
                    struct sw_err *err)
{
    if (c->egress_addr6.len == 0) {
        ip6_disable(name);
        return 0;
    }
    if (ip6_forwarding_start(k, err) < 0 || ip6_enable(name, err) < 0)
        return err->code;
    link_addr6_add(&k->node, index, &egress_gateway, 64);
    link_route_add(&k->node, &(struct link_route){ .dst = { c->egress_addr6, 128 }, .oif = index },
                   "IPv6 host route");
    return nlk_commit(&k->node, err);
}
