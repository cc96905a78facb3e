/* SPDX-License-Identifier: Apache-2.0
 * rules_node.c - rules in the node's namespace: routing mesh, host-mode ports, egress.
 *
 * Nothing here changes the source of a client from outside: the task sees it, and answers go back
 * through this node by the mark of rules_return(). Masqueraded is only what could not come back
 * otherwise: loopback, the bridge's and the ingress network's own addresses. */
#include <netinet/in.h>
#include <stdio.h>

#include "agent/net/model/rules.h"
#include "agent/net/net.h"
#include "common/base/macro.h"

#define T  "ip swarm "
#define L4 "meta l4proto { tcp, udp, sctp } "

static const char *proto_name(uint8_t proto)
{
    switch (proto) {
    case IPPROTO_UDP:
        return "udp";
    case IPPROTO_SCTP:
        return "sctp";
    default:
        return "tcp";
    }
}

static void node_objects(struct sw_buf *b)
{
    sw_buf_puts(b, "add table ip swarm\n"
                   "add map " T "ingress { type inet_proto . inet_service : verdict ; }\n"
                   "add map " T "ingress_single { type inet_proto . inet_service : ipv4_addr . "
                   "inet_service ; }\n"
                   "add set " T "refused { type inet_proto . inet_service ; }\n"
                   "add map " T "host_ports { type inet_proto . inet_service : ipv4_addr . "
                   "inet_service ; }\n"
                   "add map " T "host_addr_ports { type ipv4_addr . inet_proto . inet_service : "
                   "ipv4_addr . inet_service ; }\n"
                   "add set " T "legs { type ifname ; }\n"
                   "add set " T "inner_legs { type ifname ; }\n"
                   "add set " T "hidden { type ipv4_addr ; flags interval ; }\n"
                   "add chain " T "ports\n"
                   "add chain " T "guard { type filter hook prerouting priority -300 ; }\n"
                   "add chain " T "nat_pre { type nat hook prerouting priority -101 ; }\n"
                   "add chain " T "nat_out { type nat hook output priority -101 ; }\n"
                   "add chain " T "nat_post { type nat hook postrouting priority 99 ; }\n"
                   "add chain " T "forward { type filter hook forward priority 0 ; }\n"
                   "add chain " T "input { type filter hook input priority 0 ; }\n");
}

/* Block access to link-local addresses, and thus to cloud metadata services. DNS is exempt because
 * some clouds run their name server on the metadata address. */
static void node_link_local(struct sw_buf *b, const struct rules_node *n)
{
    static const char rest[] =
        "ip daddr 169.254.0.0/16 meta l4proto . th dport != { tcp . 53, udp . 53 } counter drop";

    sw_buf_printf(b,
                  "add rule " T "forward iifname \"%s*\" %s\n"
                  "add rule " T "forward iifname @legs %s\n",
                  n->egress, rest, rest);
}

/* With br_netfilter, bridged frames traverse the forward hook with the bridge as both input and
 * output interface. nftables cannot compare two interfaces, so the pair (input, input) is added to
 * a set and the pair (input, output) is looked up in it. Traffic routed between two bridges does
 * not match. */
void rules_forward_drop(struct sw_buf *b, const char *table)
{
    sw_buf_printf(
        b,
        "add set %s bridged { type ifname . ifname ; flags dynamic,timeout ; "
        "timeout 1m ; size 65535 ; }\n"
        "add rule %s forward meta iifkind \"bridge\" update @bridged { iifname . iifname }\n"
        "add rule %s forward iifname . oifname @bridged accept\n"
        "add rule %s forward counter drop\n",
        table, table, table, table);
}

static void node_forward_drop(struct sw_buf *b, const struct rules_node *n)
{
    sw_buf_printf(b,
                  "add rule " T "forward iifname \"%s*\" accept\n"
                  "add rule " T "forward iifname @legs accept\n",
                  n->egress);
    rules_forward_drop(b, "ip swarm");
}

static void node_filters(struct sw_buf *b, const struct rules_node *n)
{
    /* route_localnet is on for both, so that 127.0.0.1:port works here. Nobody behind them may use
     * it: answers arrive under the node's own address and become 127.0.0.1 only after this. */
    sw_buf_printf(b,
                  "add rule " T "guard ip daddr 127.0.0.0/8 iifname \"%s*\" drop\n"
                  "add rule " T "guard ip daddr 127.0.0.0/8 iifname \"%s\" drop\n"
                  "add rule " T "guard ip daddr 127.0.0.0/8 iifname @legs drop\n",
                  n->egress, n->leg);
    /* rp_filter on these interfaces is not enough: the kernel uses the larger of it and
     * "all.rp_filter", which many hosts set to 2 (loose). */
    sw_buf_printf(b,
                  "add rule " T "guard iifname \"%s*\" fib saddr . iif oif missing drop\n"
                  "add rule " T "guard iifname @legs fib saddr . iif oif missing drop\n",
                  n->egress);
    sw_buf_puts(b, "add rule " T "forward ct state established,related accept\n"
                   "add rule " T "forward ct status dnat accept\n");
    if (n->drop_link_local)
        node_link_local(b, n);
    sw_buf_printf(b,
                  "add rule " T "forward oifname \"%s*\" ip saddr %s ip daddr %s accept\n"
                  "add rule " T "forward oifname \"%s*\" drop\n"
                  "add rule " T "forward oifname \"%s\" drop\n"
                  "add rule " T "forward iifname \"%s\" drop\n"
                  "add rule " T "forward oifname @legs drop\n"
                  "add rule " T "forward iifname @inner_legs drop\n",
                  n->egress, sw_prefix_text(n->default_bridge).s,
                  sw_prefix_text(n->default_bridge).s, n->egress, n->leg, n->leg);
    sw_buf_printf(b,
                  "add rule " T "input ct state established,related accept\n"
                  "add rule " T "input ct state new meta l4proto . th dport @refused meta l4proto "
                  "tcp reject with tcp reset\n"
                  "add rule " T "input ct state new meta l4proto . th dport @refused reject\n"
                  "add rule " T "input iifname \"%s\" drop\n",
                  n->leg);
}

/* The sets of source addresses that need SNAT on their way to a container, because its reply would
 * be unroutable or would bypass the node: those of the node, of the ingress network and of local
 * networks. They are separate because they may overlap after the node joins a swarm, and an
 * nftables set rejects overlapping intervals. */
static const char *const own_sets[] = { "own", "own_mesh", "own_local" };

static void snat_own_sources(struct sw_buf *b, const char *out, const char *also, const char *then)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(own_sets); i++)
        sw_buf_printf(b, "add rule " T "nat_post oifname %s %sip saddr @%s %s\n", out, also,
                      own_sets[i], then);
}

static void node_sources(struct sw_buf *b, const struct rules_node *n)
{
    struct sw_ip_text net = sw_ip4_text(n->bridge_subnet);
    struct sw_ip_text default_bridge = sw_prefix_text(n->default_bridge);
    char leg[NET_IFNAME_MAX + 2], egress[NET_IFNAME_MAX + 3], snat[64];

    (void)snprintf(leg, sizeof(leg), "\"%s\"", n->leg);
    (void)snprintf(egress, sizeof(egress), "\"%s*\"", n->egress);
    (void)snprintf(snat, sizeof(snat), "snat to %s", sw_ip4_text(n->bridge_subnet + 1).s);
    for (size_t i = 0; i < SW_ARRAY_LEN(own_sets); i++)
        sw_buf_printf(b, "add set " T "%s { type ipv4_addr ; flags interval ; }\n", own_sets[i]);
    sw_buf_printf(b, "add element " T "own { 127.0.0.0/8, %s/%u }\n", net.s, n->bridge_len);
    snat_own_sources(b, leg, "", "masquerade");
    snat_own_sources(b, egress, "ct status dnat ", snat);
    sw_buf_printf(b, "add rule " T "nat_post oifname %s ip saddr %s ip daddr %s accept\n", egress,
                  default_bridge.s, default_bridge.s);
    snat_own_sources(b, egress, "", snat);
    snat_own_sources(b, "@legs", "", "masquerade");
    sw_buf_printf(b,
                  "add rule " T "nat_post ip saddr @hidden masquerade\n"
                  "add rule " T "nat_post ip saddr %s/%u oifname != %s masquerade\n",
                  net.s, n->bridge_len, egress);
}

void rules_node_base(struct sw_buf *b, const struct rules_node *n, bool fresh)
{
    if (!fresh)
        sw_buf_puts(b, "add table ip swarm\ndelete table ip swarm\n");
    node_objects(b);
    node_filters(b, n);
    if (n->forward_drop)
        node_forward_drop(b, n);
    /* The kernel discards a packet for 127.0.0.1 from another host only when it routes it, which is
     * after DNAT. Such packets must therefore be excluded here. */
    sw_buf_puts(b,
                "add rule " T "nat_pre ip daddr != 127.0.0.0/8 fib daddr type local jump ports\n"
                "add rule " T "nat_out fib daddr type local jump ports\n"
                "add rule " T "ports " L4
                "dnat ip to ip daddr . meta l4proto . th dport map @host_addr_ports\n"
                "add rule " T "ports " L4 "dnat ip to meta l4proto . th dport map @host_ports\n"
                "add rule " T "ports " L4 "dnat ip to meta l4proto . th dport map @ingress_single\n"
                "add rule " T "ports " L4 "meta l4proto . th dport vmap @ingress\n");
    node_sources(b, n);
}

void rules_local(struct sw_buf *b, const struct rules_local *l, bool add)
{
    const char *verb = add ? "add" : "delete";
    struct sw_ip_text net = sw_ip4_text(l->subnet);

    sw_buf_printf(b, "%s element " T "legs { \"%s\" }\n", verb, l->link);
    sw_buf_printf(b, "%s element " T "own_local { %s/%u }\n", verb, net.s, l->subnet_len);
    if (l->internal)
        sw_buf_printf(b, "%s element " T "inner_legs { \"%s\" }\n", verb, l->link);
    else if (!l->no_masquerade)
        sw_buf_printf(b, "%s element " T "hidden { %s/%u }\n", verb, net.s, l->subnet_len);
}

/* --------------------------------------------------------------------------------------- mesh */

/* Every chain and every set makes each later transaction slower, and the kernel needs quadratic time
 * to create many sets. A port with one backend is therefore only a map element, and a chain gets a
 * map of its own only above this number of backends. */
#define MESH_RULES_MAX 16

/* Round robin with one rule for each backend: the first takes every nth connection, the second
 * every (n-1)th of the rest, and so on. */
static void mesh_backend_rules(struct sw_buf *b, const struct table_service *s,
                               const struct table_port *p)
{
    const char *proto = proto_name(p->proto);

    for (size_t i = 0; i < s->n_backends; i++) {
        sw_buf_printf(b, "add rule " T "p_%s_%u meta l4proto %s ", proto, p->published, proto);
        if (i + 1 < s->n_backends)
            sw_buf_printf(b, "numgen inc mod %zu == 0 ", s->n_backends - i);
        sw_buf_printf(b, "dnat to %s:%u\n", sw_ip4_text(s->backends[i]).s, p->target);
    }
}

static void mesh_backend_map(struct sw_buf *b, const struct table_service *s,
                             const struct table_port *p)
{
    const char *proto = proto_name(p->proto);

    sw_buf_printf(b, "add rule " T "p_%s_%u meta l4proto %s dnat to numgen inc mod %zu map {",
                  proto, p->published, proto, s->n_backends);
    for (size_t i = 0; i < s->n_backends; i++)
        sw_buf_printf(b, "%s %zu : %s", i == 0 ? "" : ",", i, sw_ip4_text(s->backends[i]).s);
    sw_buf_printf(b, " } : %u\n", p->target);
}

static void mesh_add(struct sw_buf *b, const struct table_service *s, const struct table_port *p)
{
    const char *proto = proto_name(p->proto);

    if (s->n_backends == 0) {
        sw_buf_printf(b, "add element " T "refused { %s . %u }\n", proto, p->published);
        return;
    }
    if (s->n_backends == 1) {
        sw_buf_printf(b, "add element " T "ingress_single { %s . %u : %s . %u }\n", proto,
                      p->published, sw_ip4_text(s->backends[0]).s, p->target);
        return;
    }
    sw_buf_printf(b, "add chain " T "p_%s_%u\n", proto, p->published);
    if (s->n_backends <= MESH_RULES_MAX)
        mesh_backend_rules(b, s, p);
    else
        mesh_backend_map(b, s, p);
    sw_buf_printf(b, "add element " T "ingress { %s . %u : goto p_%s_%u }\n", proto, p->published,
                  proto, p->published);
}

static void mesh_del(struct sw_buf *b, const struct table_service *s, const struct table_port *p)
{
    const char *proto = proto_name(p->proto);

    if (s->n_backends <= 1) {
        sw_buf_printf(b, "delete element " T "%s { %s . %u }\n",
                      s->n_backends == 0 ? "refused" : "ingress_single", proto, p->published);
        return;
    }
    sw_buf_printf(b,
                  "delete element " T "ingress { %s . %u }\n"
                  "flush chain " T "p_%s_%u\n"
                  "delete chain " T "p_%s_%u\n",
                  proto, p->published, proto, p->published, proto, p->published);
}

/* Removals of all services come first: a port may move from one service to another. */
static void mesh_each(struct sw_buf *b, const struct table *from, const struct table *other,
                      void (*fn)(struct sw_buf *b, const struct table_service *s,
                                 const struct table_port *p))
{
    for (size_t i = 0; from != NULL && i < from->n_services; i++) {
        const struct table_service *s = &from->services[i];
        const struct table_service *o = table_service_find(other, s->key);

        if (o != NULL && table_service_same(s, o))
            continue;
        for (size_t j = 0; j < s->n_ports; j++)
            fn(b, s, &s->ports[j]);
    }
}

static void mesh_own(struct sw_buf *b, const char *verb, const struct table *t)
{
    sw_buf_printf(b, "%s element " T "own_mesh { %s/%u }\n", verb, sw_ip4_text(t->subnet).s,
                  t->subnet_len);
}

static void mesh_own_more(struct sw_buf *b, const char *verb, const struct table_subnet *s)
{
    sw_buf_printf(b, "%s element " T "own_mesh { %s/%u }\n", verb, sw_ip4_text(s->base).s, s->len);
}

void rules_mesh(struct sw_buf *b, const struct table *old, const struct table *new)
{
    if (old == NULL && new != NULL)
        mesh_own(b, "add", new);
    else if (new == NULL && old != NULL)
        mesh_own(b, "delete", old);
    for (size_t i = old != NULL ? old->n_more : 0; new != NULL &&i < new->n_more; i++)
        mesh_own_more(b, "add", &new->more[i]);
    for (size_t i = new != NULL ? new->n_more : 0; old != NULL &&i < old->n_more; i++)
        mesh_own_more(b, "delete", &old->more[i]);
    mesh_each(b, old, new, mesh_del);
    mesh_each(b, new, old, mesh_add);
}

/* -------------------------------------------------------------------------------- host ports */

static void host_port(struct sw_buf *b, const char *verb, const struct rules_host_port *p,
                      bool value)
{
    if (p->host_addr != 0)
        sw_buf_printf(b, "%s element " T "host_addr_ports { %s . %s . %u", verb,
                      sw_ip4_text(p->host_addr).s, proto_name(p->proto), p->published);
    else
        sw_buf_printf(b, "%s element " T "host_ports { %s . %u", verb, proto_name(p->proto),
                      p->published);
    if (value)
        sw_buf_printf(b, " : %s . %u", sw_ip4_text(p->addr).s, p->target);
    sw_buf_puts(b, " }\n");
}

void rules_host_port_add(struct sw_buf *b, const struct rules_host_port *p)
{
    host_port(b, "add", p, true);
}

void rules_host_port_del(struct sw_buf *b, const struct rules_host_port *p)
{
    host_port(b, "delete", p, false);
}
