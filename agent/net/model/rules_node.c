/* SPDX-License-Identifier: Apache-2.0
 * rules_node.c - rules in the node's namespace: filters, host-mode ports, egress.
 *
 * Nothing here changes the source of a client from outside: the task sees it, and answers go back
 * through this node by rules_return(). Masqueraded is only what could not come back
 * otherwise: loopback, the bridge's and the ingress network's own addresses. */
#include <netinet/in.h>
#include <stdio.h>

#include "agent/net/model/rules.h"
#include "agent/net/net.h"
#include "common/base/macro.h"
#include "common/rules/node/metadata.h"

#define T  "ip swarm "
#define L4 "meta l4proto { tcp, udp, sctp } "

const char *rules_proto_name(uint8_t proto)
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
                   "add map " T "host_ports { type inet_proto . inet_service : ipv4_addr . "
                   "inet_service ; }\n"
                   "add map " T "host_addr_ports { type ipv4_addr . inet_proto . inet_service : "
                   "ipv4_addr . inet_service ; }\n"
                   "add set " T "legs { type ifname ; }\n"
                   "add set " T "inner_legs { type ifname ; }\n"
                   "add set " T "hidden { type ipv4_addr ; flags interval ; }\n"
                   "add map " T "snat_addrs { type ipv4_addr : ipv4_addr ; flags interval ; }\n"
                   "add set " T "routed_legs { type ifname ; }\n"
                   "add set " T "unprotected_legs { type ifname ; }\n"
                   "add set " T "trusted_pairs { type ifname . ifname ; }\n"
                   "add set " T "direct_ports { type ipv4_addr . inet_proto . inet_service ; }\n"
                   "add set " T "firewalled_host { type inet_proto . inet_service ; }\n"
                   "add chain " T "firewall\n"
                   "add chain " T "direct\n"
                   "add chain " T "ports\n"
                   "add chain " T "guard { type filter hook prerouting priority -300 ; }\n"
                   "add chain " T "nat_pre { type nat hook prerouting priority -101 ; }\n"
                   "add chain " T "nat_out { type nat hook output priority -101 ; }\n"
                   "add chain " T "nat_post { type nat hook postrouting priority 99 ; }\n"
                   "add chain " T "forward { type filter hook forward priority 0 ; }\n"
                   "add chain " T "input { type filter hook input priority 0 ; }\n");
}

/* The SDKs of clouds try the metadata service for credentials, and would wait for a dropped packet.
 * Some clouds run their name server on the same address. */
void rules_metadata_reject(struct sw_buf *b, const char *table)
{
    sw_buf_printf(b,
                  "add rule %s metadata meta l4proto { tcp, udp } th dport 53 return\n"
                  "add rule %s metadata meta l4proto tcp counter reject with tcp reset\n"
                  "add rule %s metadata counter reject\n",
                  table, table, table);
}

/* Oracle Cloud attaches disks by iSCSI without authentication. Its images restrict that port to root
 * in the OUTPUT chain, which forwarded packets do not pass. */
static void node_metadata(struct sw_buf *b, const struct rules_node *n)
{
    static const char to[] = "ip daddr { " SW_METADATA_IP4 " }";

    sw_buf_printf(b,
                  "add chain " T "metadata\n"
                  "add rule " T "forward iifname \"%s*\" %s jump metadata\n"
                  "add rule " T "forward iifname @legs %s jump metadata\n"
                  "add rule " T "metadata tcp dport 3260 %s\n",
                  n->egress, to, to, n->drop_iscsi ? "counter reject with tcp reset" : "return");
    if (n->drop_link_local)
        rules_metadata_reject(b, "ip swarm");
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

/* New connections to the addresses of containers on local networks, as far as the gateway modes and
 * trusted interfaces allow them. "nat-unprotected" does not open a network to other containers. */
static void node_direct(struct sw_buf *b, const struct rules_node *n)
{
    static const char published[] = L4 "ip daddr . meta l4proto . th dport @direct_ports accept";

    sw_buf_printf(b,
                  "add rule " T "direct iifname @inner_legs return\n"
                  "add rule " T "direct oifname @routed_legs meta l4proto icmp accept\n"
                  "add rule " T "direct oifname @routed_legs %s\n"
                  "add rule " T "direct iifname . oifname @trusted_pairs %s\n"
                  "add rule " T "direct oifname @unprotected_legs iifname != @legs "
                  "iifname != \"%s*\" accept\n",
                  published, published, n->egress);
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
    /* The node has no route for the alternate address of a container that has ended. */
    sw_buf_printf(b, "add rule " T "forward ip daddr %s/%u oifname != \"%s*\" drop\n",
                  sw_ip4_text(rules_alternate_addr(n->bridge_subnet)).s, n->bridge_len, n->egress);
    sw_buf_puts(b, "add rule " T "forward ct state established,related accept\n"
                   "add rule " T "forward ct status dnat accept\n");
    if (n->https_proxy)
        sw_buf_puts(b, "add chain " T "https\n"
                       "add rule " T "forward jump https\n");
    node_metadata(b, n);
    sw_buf_printf(b,
                  "add rule " T "forward oifname \"%s*\" ip saddr %s ip daddr %s accept\n"
                  "add rule " T "forward oifname \"%s*\" drop\n"
                  "add rule " T "forward oifname \"%s\" drop\n"
                  "add rule " T "forward iifname \"%s\" drop\n"
                  "add rule " T "forward oifname @legs jump direct\n"
                  "add rule " T "forward oifname @legs drop\n"
                  "add rule " T "forward iifname @inner_legs drop\n",
                  n->egress, sw_prefix_text(n->default_bridge).s,
                  sw_prefix_text(n->default_bridge).s, n->egress, n->leg, n->leg);
    if (n->leg_input != NULL)
        sw_buf_printf(b, "add rule " T "input ip daddr %s ct status dnat accept\n", n->leg_input);
    sw_buf_printf(b,
                  "add rule " T "input ct state established,related accept\n"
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

uint32_t rules_alternate_addr(uint32_t addr)
{
    return 247u << 24 | (addr & 0xffffff);
}

static void node_sources(struct sw_buf *b, const struct rules_node *n)
{
    struct sw_ip_text net = sw_ip4_text(n->bridge_subnet);
    struct sw_ip_text alternate = sw_ip4_text(rules_alternate_addr(n->bridge_subnet));
    struct sw_ip_text default_bridge = sw_prefix_text(n->default_bridge);
    char leg[NET_IFNAME_MAX + 2], egress[NET_IFNAME_MAX + 3], snat[64];

    (void)snprintf(leg, sizeof(leg), "\"%s\"", n->leg);
    (void)snprintf(egress, sizeof(egress), "\"%s*\"", n->egress);
    (void)snprintf(snat, sizeof(snat), "snat to %s", sw_ip4_text(n->bridge_subnet + 1).s);
    for (size_t i = 0; i < SW_ARRAY_LEN(own_sets); i++)
        sw_buf_printf(b, "add set " T "%s { type ipv4_addr ; flags interval ; }\n", own_sets[i]);
    sw_buf_printf(b, "add element " T "own { 127.0.0.0/8, %s/%u }\n", net.s, n->bridge_len);
    sw_buf_printf(b, "add element " T "own { %s/%u }\n", alternate.s, n->bridge_len);
    rules_route_base(b, n->leg);
    snat_own_sources(b, leg, "", "masquerade");
    snat_own_sources(b, egress, "ct status dnat ", snat);
    sw_buf_printf(b, "add rule " T "nat_post oifname %s ip saddr %s ip daddr %s accept\n", egress,
                  default_bridge.s, default_bridge.s);
    snat_own_sources(b, egress, "", snat);
    snat_own_sources(b, "@legs", "", "masquerade");
    sw_buf_printf(b,
                  "add rule " T "nat_post snat to ip saddr map @snat_addrs\n"
                  "add rule " T "nat_post ip saddr @hidden masquerade\n"
                  "add rule " T "nat_post ip saddr %s/%u oifname != %s masquerade\n"
                  "add rule " T "nat_post ip saddr %s/%u oifname != %s masquerade\n",
                  net.s, n->bridge_len, egress, alternate.s, n->bridge_len, egress);
}

void rules_node_base(struct sw_buf *b, const struct rules_node *n)
{
    sw_buf_puts(b, "add table ip swarm\ndelete table ip swarm\n");
    node_objects(b);
    node_direct(b, n);
    node_filters(b, n);
    if (n->forward_drop)
        node_forward_drop(b, n);
    /* The kernel discards a packet for 127.0.0.1 from another host only when it routes it, which is
     * after DNAT. Such packets must therefore be excluded here. */
    sw_buf_puts(b,
                "add rule " T "nat_pre fib daddr type local jump firewall\n"
                "add rule " T "nat_pre ip daddr != 127.0.0.0/8 fib daddr type local jump ports\n"
                "add rule " T "nat_out fib daddr type local jump ports\n"
                "add rule " T "ports " L4
                "dnat ip to ip daddr . meta l4proto . th dport map @host_addr_ports\n"
                "add rule " T "ports " L4 "dnat ip to meta l4proto . th dport map @host_ports\n");
    node_sources(b, n);
}

static void local_direct(struct sw_buf *b, const struct rules_local *l, const char *verb)
{
    const struct local_options *o = l->options;

    if (o->ip4.mode == LOCAL_ROUTED)
        sw_buf_printf(b, "%s element " T "routed_legs { \"%s\" }\n", verb, l->link);
    if (o->ip4.mode == LOCAL_NAT_UNPROTECTED)
        sw_buf_printf(b, "%s element " T "unprotected_legs { \"%s\" }\n", verb, l->link);
    for (size_t i = 0; i < o->n_trusted; i++)
        sw_buf_printf(b, "%s element " T "trusted_pairs { \"%s\" . \"%s\" }\n", verb, o->trusted[i],
                      l->link);
}

static void local_nat(struct sw_buf *b, const struct rules_local *l, bool add)
{
    const struct local_family *f = &l->options->ip4;
    struct sw_ip_text net = sw_prefix_text(sw_prefix4(l->subnet, l->subnet_len));

    if (l->no_masquerade || f->mode == LOCAL_ROUTED)
        return;
    if (f->snat.len == 0)
        sw_buf_printf(b, "%s element " T "hidden { %s }\n", add ? "add" : "delete", net.s);
    else if (add)
        sw_buf_printf(b, "add element " T "snat_addrs { %s : %s }\n", net.s, sw_ip_text(f->snat).s);
    else
        sw_buf_printf(b, "delete element " T "snat_addrs { %s }\n", net.s);
}

void rules_local(struct sw_buf *b, const struct rules_local *l, bool add)
{
    const char *verb = add ? "add" : "delete";

    sw_buf_printf(b, "%s element " T "legs { \"%s\" }\n", verb, l->link);
    if (l->subnet != 0)
        sw_buf_printf(b, "%s element " T "own_local { %s/%u }\n", verb, sw_ip4_text(l->subnet).s,
                      l->subnet_len);
    if (l->internal || l->subnet == 0) {
        sw_buf_printf(b, "%s element " T "inner_legs { \"%s\" }\n", verb, l->link);
        return;
    }
    local_nat(b, l, add);
    local_direct(b, l, verb);
}

/* -------------------------------------------------------------------------------- host ports */

void rules_host_port(struct sw_buf *b, const struct rules_host_port *p, bool add)
{
    const char *verb = add ? "add" : "delete";

    if (p->follows_firewall)
        sw_buf_printf(b, "%s element " T "firewalled_host { %s . %u }\n", verb,
                      rules_proto_name(p->proto), p->published);
    if (p->host_addr != 0)
        sw_buf_printf(b, "%s element " T "host_addr_ports { %s . %s . %u", verb,
                      sw_ip4_text(p->host_addr).s, rules_proto_name(p->proto), p->published);
    else
        sw_buf_printf(b, "%s element " T "host_ports { %s . %u", verb, rules_proto_name(p->proto),
                      p->published);
    if (add)
        sw_buf_printf(b, " : %s . %u", sw_ip4_text(p->addr).s, p->target);
    sw_buf_puts(b, " }\n");
}

void rules_direct_port(struct sw_buf *b, const struct rules_host_port *p, bool add)
{
    sw_buf_printf(b, "%s element " T "direct_ports { %s . %s . %u }\n", add ? "add" : "delete",
                  sw_ip4_text(p->addr).s, rules_proto_name(p->proto), p->target);
}
