/* SPDX-License-Identifier: Apache-2.0
 * ip6_rules.c - the table "ip6 swarm_local": source validation, isolation and masquerading for the
 * IPv6 traffic that the node routes for local networks and egress links. */
#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "common/rules/node/metadata.h"

#define T      "ip6 swarm_local "
#define EGRESS KERN_EGRESS_PREFIX "*"
#define L4     "meta l4proto { tcp, udp, sctp } "

static bool has_gateway_link(const struct kern_net *n)
{
    return !n->gone && n->t != NULL && n->t->local != NULL && !n->t->local->macvlan &&
           n->t->subnet6.ip.len != 0;
}

static void text_base(struct sw_buf *b)
{
    sw_buf_puts(b, "add table " T "\n"
                   "add set " T "legs { type ifname ; }\n"
                   "add set " T "direct_ports { type ipv6_addr . inet_proto . inet_service ; }\n"
                   "add chain " T "guard { type filter hook prerouting priority -300 ; }\n"
                   "add chain " T "forward { type filter hook forward priority 0 ; }\n"
                   "add chain " T "metadata\n"
                   "add chain " T "post { type nat hook postrouting priority 99 ; }\n"
                   "add rule " T "forward ct state established,related accept\n");
    rules_metadata_reject(b, "ip6 swarm_local");
}

/* The rules for the containers behind @link, which may be a wildcard. */
static void text_filters(struct sw_buf *b, const struct kern *k, const char *link)
{
    sw_buf_printf(b,
                  "add rule " T "guard iifname \"%s\" ip6 saddr != { ::, fe80::/10 } "
                  "fib saddr . iif oif missing drop\n"
                  "add rule " T "forward oifname \"%s\" drop\n",
                  link, link);
    if (k->drop_link_local)
        sw_buf_printf(b,
                      "add rule " T "forward iifname \"%s\" ip6 daddr { " SW_METADATA_IP6
                      " } jump metadata\n",
                      link);
}

static void text_masquerade(struct sw_buf *b, struct sw_prefix subnet, const char *link)
{
    sw_buf_printf(b, "add rule " T "post ip6 saddr %s oifname != \"%s\" masquerade\n",
                  sw_prefix_text(subnet).s, link);
}

/* New connections to the containers' own addresses; see node_direct() in rules_node.c. */
static void text_direct(struct sw_buf *b, const struct table_local *l)
{
    static const char published[] = L4 "ip6 daddr . meta l4proto . th dport @direct_ports accept";
    const struct local_options *o = &l->options;

    if (o->ip6.mode == LOCAL_ROUTED)
        sw_buf_printf(b,
                      "add rule " T "forward oifname \"%s\" meta l4proto icmpv6 accept\n"
                      "add rule " T "forward oifname \"%s\" %s\n",
                      l->link, l->link, published);
    for (size_t i = 0; i < o->n_trusted; i++)
        sw_buf_printf(b, "add rule " T "forward iifname \"%s\" oifname \"%s\" %s\n", o->trusted[i],
                      l->link, published);
    if (o->ip6.mode == LOCAL_NAT_UNPROTECTED)
        sw_buf_printf(b,
                      "add rule " T "forward oifname \"%s\" iifname != @legs "
                      "iifname != \"" EGRESS "\" accept\n",
                      l->link);
}

/* A client on the same network is masqueraded, because the reply would bypass the node. */
static void text_dnat(struct sw_buf *b, const struct table *t)
{
    sw_buf_printf(b,
                  "add rule " T "forward oifname \"%s\" ct status dnat accept\n"
                  "add rule " T "post oifname \"%s\" ct status dnat ip6 saddr %s masquerade\n",
                  t->local->link, t->local->link, sw_prefix_text(t->subnet6).s);
}

static void text_nat(struct sw_buf *b, const struct table *t)
{
    const struct local_family *f = &t->local->options.ip6;

    if (t->local->no_masquerade || f->mode == LOCAL_ROUTED)
        return;
    if (f->snat.len == 0)
        text_masquerade(b, t->subnet6, t->local->link);
    else
        sw_buf_printf(b, "add rule " T "post ip6 saddr %s oifname != \"%s\" snat to %s\n",
                      sw_prefix_text(t->subnet6).s, t->local->link, sw_ip_text(f->snat).s);
}

static void text_local(struct sw_buf *b, const struct kern *k, const struct table *t)
{
    sw_buf_printf(b, "add element " T "legs { \"%s\" }\n", t->local->link);
    if (!t->internal) {
        if (t->local->no_ip4)
            text_dnat(b, t);
        text_direct(b, t->local);
        text_nat(b, t);
    }
    text_filters(b, k, t->local->link);
}

/* ---- published ports ------------------------------------------------------------------------- */

static void text_host_port_rules(struct sw_buf *b)
{
    sw_buf_puts(
        b,
        "add map " T "host_ports { type inet_proto . inet_service : ipv6_addr . inet_service ; }\n"
        "add map " T "host_addr_ports { type ipv6_addr . inet_proto . inet_service : "
        "ipv6_addr . inet_service ; }\n"
        "add chain " T "host\n"
        "add chain " T "nat_pre { type nat hook prerouting priority -100 ; }\n"
        "add chain " T "nat_out { type nat hook output priority -100 ; }\n"
        "add rule " T "nat_pre ip6 daddr != { ::1, fe80::/10 } fib daddr type local jump host\n"
        "add rule " T "nat_out ip6 daddr != { ::1, fe80::/10 } fib daddr type local jump host\n"
        "add rule " T "host " L4
        "dnat ip6 to ip6 daddr . meta l4proto . th dport map @host_addr_ports\n"
        "add rule " T "host " L4 "dnat ip6 to meta l4proto . th dport map @host_ports\n");
}

static void text_host_port(struct sw_buf *b, const struct net_port *p, struct sw_ip to)
{
    static const struct sw_ip any = { .len = 16 };
    struct sw_ip host = net_port_host(p);

    if (p->family == NET_IP4 || p->no_host_port)
        return;
    if (host.len == 0 || sw_ip_equal(host, any))
        sw_buf_puts(b, "add element " T "host_ports { ");
    else
        sw_buf_printf(b, "add element " T "host_addr_ports { %s . ", sw_ip_text(host).s);
    sw_buf_printf(b, "%s . %u : %s . %u }\n", rules_proto_name((uint8_t)p->proto), p->published,
                  sw_ip_text(to).s, p->target);
}

static void text_ports(struct sw_buf *b, const struct kern *k)
{
    const struct kern_cont *c;
    bool has_maps = false;

    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;) {
        const struct kern_port *direct = port_modes_direct(c, NET_IP6);
        const struct kern_port *dnat = port_modes_dnat6(c);

        if (dnat != NULL && !has_maps)
            text_host_port_rules(b);
        has_maps = has_maps || dnat != NULL;
        for (size_t i = 0; i < c->result.n_ports; i++) {
            const struct net_port *p = &c->result.ports[i];

            if (dnat != NULL)
                text_host_port(b, p, dnat->addr6);
            if (direct != NULL && port_modes_is_direct(c, i, NET_IP6))
                sw_buf_printf(b, "add element " T "direct_ports { %s . %s . %u }\n",
                              sw_ip_text(direct->addr6).s, rules_proto_name((uint8_t)p->proto),
                              p->target);
        }
    }
}

bool ip6_has_port_rules(const struct kern_cont *c)
{
    return port_modes_direct(c, NET_IP6) != NULL || port_modes_dnat6(c) != NULL;
}

int ip6_ports_changed(struct kern *k, struct sw_err *err)
{
    k->ip6_dirty = true;
    return local_rules6(k, err);
}

/* ---- the whole table ------------------------------------------------------------------------- */

static void text_egress(struct sw_buf *b, const struct kern *k)
{
    text_filters(b, k, EGRESS);
    text_masquerade(b, ip6_egress_subnet(), EGRESS);
}

/* These rules follow those of all networks, which drop traffic from one network to another. */
static void text_forward_drop(struct sw_buf *b, const struct kern *k)
{
    const struct kern_net *n;

    sw_buf_puts(b, "add rule " T "forward ct status dnat accept\n"
                   "add rule " T "forward iifname \"" EGRESS "\" accept\n");
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (has_gateway_link(n))
            sw_buf_printf(b, "add rule " T "forward iifname \"%s\" accept\n", n->t->local->link);
    rules_forward_drop(b, "ip6 swarm_local");
}

/* Forwarding stays enabled after its last user is gone, and so must the rule that restricts it. */
static bool is_needed(const struct kern *k)
{
    const struct kern_net *n;

    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (has_gateway_link(n))
            return true;
    return k->ip6_routed || forwarding_is_restricted(k, FORWARDING_IP6);
}

static void text_all(struct sw_buf *b, const struct kern *k)
{
    const struct kern_net *n;

    text_base(b);
    text_egress(b, k);
    /* These come first, because the rules of a routed network accept traffic from any other. */
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (has_gateway_link(n) && n->t->internal)
            sw_buf_printf(b, "add rule " T "forward iifname \"%s\" drop\n", n->t->local->link);
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (has_gateway_link(n))
            text_local(b, k, n->t);
    if (forwarding_is_restricted(k, FORWARDING_IP6))
        text_forward_drop(b, k);
    text_ports(b, k);
}

int local_rules6(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool needed;
    int r = 0;

    if (!k->ip6_dirty || k->node_hold)
        return 0;
    needed = is_needed(k);
    sw_buf_puts(&b, "add table " T "\ndelete table " T "\n");
    if (needed)
        text_all(&b, k);
    /* If swarmd enabled forwarding, the table of an earlier run may exist without any network. */
    if (needed || k->has_ip6_table || (k->forwarding.record & FORWARDING_IP6))
        r = kern_nft(k, k->nft, &b, err);
    ruleset_check_note(k, KERN_RULES_IP6, needed && r == 0);
    if (r == 0)
        r = forwarding_enable(k, FORWARDING_IP6, err);
    k->has_ip6_table = needed;
    k->ip6_dirty = r < 0;
    return r < 0 ? sw_err_wrap(err, "rules for IPv6") : 0;
}

int ip6_forwarding_start(struct kern *k, struct sw_err *err)
{
    if (k->ip6_routed && !k->ip6_dirty)
        return 0;
    if (forwarding_prepare(k, FORWARDING_IP6, err) < 0)
        return err->code;
    k->ip6_routed = k->ip6_dirty = true;
    return local_rules6(k, err) < 0 ? err->code : failclosed_update(k, err);
}
