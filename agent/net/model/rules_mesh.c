/* SPDX-License-Identifier: Apache-2.0
 * rules_mesh.c - the routing mesh: published ports in the node's namespace, and the isolation of
 * the ingress network in the overlay namespace. rules_task.c has the return path.
 *
 * The IPv6 backends are the tasks on the nodes that have announced IPv6. The chain "https_drain"
 * precedes the balancer, and is empty unless the node drains (agent/https/health). */
#include <netinet/in.h>
#include <stdio.h>

#include "agent/net/model/rules.h"

#define T6 "ip6 swarm "
#define B  "bridge swarm_mesh "

/* A port that is published on all addresses has the unspecified address in its key. */
static const struct balancer_spec specs[RULES_FAMILIES] = {
    [RULES_IP4] = { "ip swarm",
                    "ipv4_addr . inet_proto . inet_service",
                    { "ip daddr . meta l4proto . th dport",
                      "ip daddr & 0.0.0.0 . meta l4proto . th dport" },
                    "ipv4_addr . inet_service",
                    "meta l4proto { tcp, udp, sctp } dnat ip to" },
    [RULES_IP6] = { "ip6 swarm",
                    "ipv6_addr . inet_proto . inet_service",
                    { "ip6 daddr . meta l4proto . th dport",
                      "ip6 daddr & :: . meta l4proto . th dport" },
                    "ipv6_addr . inet_service",
                    "meta l4proto { tcp, udp, sctp } dnat ip6 to" },
};

/* Connections to the host's own listeners are neither balanced nor refused. */
static void host_listeners(struct sw_buf *b, const struct balancer_spec *spec)
{
    const char *t = spec->table;

    sw_buf_printf(b, "add set %s listeners { type %s ; }\n", t, spec->key_type);
    for (size_t i = 0; i < SW_ARRAY_LEN(spec->keys); i++) {
        sw_buf_printf(b, "add rule %s ports %s @listeners return\n", t, spec->keys[i]);
        sw_buf_printf(b, "add rule %s input %s @listeners accept\n", t, spec->keys[i]);
    }
}

void rules_listener_add(struct sw_buf *b, struct sw_ip addr, uint8_t proto, uint16_t port)
{
    sw_buf_printf(b, "add element %s listeners { %s . %s . %u }\n",
                  specs[addr.len == 16 ? RULES_IP6 : RULES_IP4].table, sw_ip_text(addr).s,
                  rules_proto_name(proto), port);
}

void rules_listeners_flush(struct sw_buf *b, const struct rules_balancers *lb)
{
    for (size_t i = 0; i < lb->n; i++)
        sw_buf_printf(b, "flush set %s listeners\n", specs[i].table);
}

/* The chains "ports" and "input" of the family's table exist. */
static void published_ports(struct sw_buf *b, struct balancer *lb, const struct balancer_spec *spec,
                            uint32_t seed)
{
    const char *t = spec->table;

    balancer_start(lb, spec, seed, b);
    host_listeners(b, spec);
    sw_buf_printf(b, "add set %s firewalled { type inet_proto . inet_service ; }\n", t);
    sw_buf_printf(b, "add chain %s https_drain\nadd rule %s ports jump https_drain\n", t, t);
    if (spec == &specs[RULES_IP4])
        rules_route_balance(b);
    else
        sw_buf_printf(b, "add rule %s ports jump balance\n", t);
    for (size_t i = 0; i < SW_ARRAY_LEN(spec->keys); i++) {
        sw_buf_printf(b,
                      "add rule %s input ct state new %s @refused meta l4proto tcp "
                      "reject with tcp reset\n",
                      t, spec->keys[i]);
        sw_buf_printf(b, "add rule %s input ct state new %s @refused reject\n", t, spec->keys[i]);
    }
}

/* Without DNAT, a packet goes to the input chains, in which the firewall drops it. */
void rules_firewall(struct sw_buf *b, size_t family, const char *const *links)
{
    const char *t = specs[family].table;

    for (; *links != NULL; links++)
        sw_buf_printf(b, "add rule %s firewall iifname \"%s*\" return\n", t, *links);
    if (family == RULES_IP4)
        sw_buf_puts(b, "add rule ip swarm firewall iifname @legs return\n"
                       "add rule ip swarm firewall meta l4proto . th dport @firewalled_host "
                       "accept\n");
    sw_buf_printf(b, "add rule %s firewall meta l4proto . th dport @firewalled accept\n", t);
}

/* The kernel does not route a link-local address to another interface. Only ::1 needs SNAT
 * here: the table swarm_local masquerades this node's containers. */
static void ip6_base(struct sw_buf *b, const char *leg)
{
    sw_buf_puts(b, "add table " T6 "\n"
                   "add chain " T6 "ports\n"
                   "add chain " T6 "nat_pre { type nat hook prerouting priority -101 ; }\n"
                   "add chain " T6 "nat_out { type nat hook output priority -101 ; }\n"
                   "add chain " T6 "nat_post { type nat hook postrouting priority 99 ; }\n"
                   "add chain " T6 "forward { type filter hook forward priority 0 ; }\n"
                   "add chain " T6 "input { type filter hook input priority 0 ; }\n"
                   "add chain " T6 "firewall\n"
                   "add rule " T6 "nat_pre fib daddr type local jump firewall\n"
                   "add rule " T6 "nat_pre fib daddr type local jump ports\n"
                   "add rule " T6 "nat_out fib daddr type local jump ports\n"
                   "add rule " T6 "ports ip6 daddr fe80::/10 return\n"
                   "add rule " T6 "forward ct state established,related accept\n"
                   "add rule " T6 "forward ct status dnat accept\n"
                   "add rule " T6 "input ct state established,related accept\n"
                   "add rule " T6 "input icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } "
                   "accept\n");
    sw_buf_printf(b,
                  "add rule " T6 "forward oifname \"%s\" drop\n"
                  "add rule " T6 "forward iifname \"%s\" drop\n"
                  "add rule " T6 "input iifname \"%s\" drop\n",
                  leg, leg, leg);
    sw_buf_printf(b, "add rule " T6 "nat_post oifname \"%s\" ip6 saddr ::1 masquerade\n", leg);
}

void rules_mesh_base(struct sw_buf *b, struct rules_balancers *lb, const char *leg, bool ip6,
                     uint32_t seed)
{
    rules_balancers_fini(lb);
    lb->n = ip6 ? RULES_FAMILIES : 1;
    if (ip6)
        ip6_base(b, leg);
    for (size_t i = 0; i < lb->n; i++)
        published_ports(b, &lb->of[i], &specs[i], seed);
}

/* ---------------------------------------------------------------------------- published ports */

struct port_key {
    char s[80];
};

static struct port_key port_key(const struct table_port *p, size_t family)
{
    struct sw_ip any = { .len = family == RULES_IP6 ? 16 : 4 };
    struct port_key key;

    (void)snprintf(key.s, sizeof(key.s), "%s . %s . %u",
                   sw_ip_text(p->host.len != 0 ? p->host : any).s, rules_proto_name(p->proto),
                   p->published);
    return key;
}

static bool port_has_family(const struct table_port *p, size_t family)
{
    return (p->families & (family == RULES_IP6 ? TABLE_IP6 : TABLE_IP4)) != 0;
}

static void firewalled(struct sw_buf *b, const char *verb, const struct table_port *p,
                       size_t family)
{
    if (p->follows_firewall)
        sw_buf_printf(b, "%s element %s firewalled { %s . %u }\n", verb, specs[family].table,
                      rules_proto_name(p->proto), p->published);
}

static void ports_retire(struct sw_buf *b, struct balancer *lb, size_t family,
                         const struct table_service *s)
{
    for (size_t i = 0; i < s->n_ports; i++) {
        if (!port_has_family(&s->ports[i], family))
            continue;
        balancer_retire(lb, port_key(&s->ports[i], family).s);
        firewalled(b, "add", &s->ports[i], family); /* deleting a missing element would fail */
        firewalled(b, "delete", &s->ports[i], family);
    }
}

static void ports_set(struct sw_buf *b, struct balancer *lb, size_t family, const struct table *t,
                      const struct table_service *s)
{
    struct balancer_backends backends = { .addrs = s->backends, .n = s->n_backends };

    if (family == RULES_IP6)
        backends = (struct balancer_backends){ s->backends6, s->n_backends6, t->subnet6, 0, 0 };
    for (size_t i = 0; i < s->n_ports; i++) {
        backends.port = s->ports[i].target;
        backends.wait_s = s->ports[i].proto == IPPROTO_TCP ? s->wait_s : 0;
        if (!port_has_family(&s->ports[i], family))
            continue;
        balancer_set(lb, port_key(&s->ports[i], family).s, &backends, b);
        firewalled(b, "add", &s->ports[i], family);
    }
}

static void own_subnet(struct sw_buf *b, const char *verb, uint32_t base, uint8_t len)
{
    sw_buf_printf(b, "%s element ip swarm own_mesh { %s/%u }\n", verb, sw_ip4_text(base).s, len);
}

static void own_subnets(struct sw_buf *b, const struct table *old, const struct table *new)
{
    if (old == NULL && new != NULL)
        own_subnet(b, "add", new->subnet, new->subnet_len);
    else if (new == NULL && old != NULL)
        own_subnet(b, "delete", old->subnet, old->subnet_len);
    for (size_t i = old != NULL ? old->n_more : 0; new != NULL &&i < new->n_more; i++)
        own_subnet(b, "add", new->more[i].base, new->more[i].len);
    for (size_t i = new != NULL ? new->n_more : 0; old != NULL &&i < old->n_more; i++)
        own_subnet(b, "delete", old->more[i].base, old->more[i].len);
}

void rules_mesh(struct sw_buf *b, struct rules_balancers *lb, const struct table *old,
                const struct table *new)
{
    own_subnets(b, old, new);
    for (size_t family = 0; family < lb->n; family++) {
        for (size_t i = 0; old != NULL && i < old->n_services; i++)
            ports_retire(b, &lb->of[family], family, &old->services[i]);
        for (size_t i = 0; new != NULL &&i < new->n_services; i++)
            ports_set(b, &lb->of[family], family, new, &new->services[i]);
        balancer_sweep(&lb->of[family], b);
    }
}

/* ---------------------------------------------------------------------------------- isolation */

struct sw_ip_text rules_mac_text(uint32_t addr)
{
    uint8_t m[6];

    link_mac_of(addr, m);
    return sw_mac_text(m);
}

void rules_isolation_base(struct sw_buf *b, const char *uplink, uint32_t own_addr)
{
    sw_buf_puts(b, "add table " B "\ndelete table " B "\n");
    sw_buf_printf(b,
                  "add table " B "\n"
                  "add set " B "gateways { type ether_addr ; }\n"
                  "add chain " B "from { type filter hook prerouting priority -150 ; }\n"
                  "add rule " B "from iifname \"%s\" ether daddr != %s ether saddr != @gateways "
                  "counter drop\n",
                  uplink, rules_mac_text(own_addr).s);
}

void rules_isolation(struct sw_buf *b, const struct table *old, const struct table *new)
{
    size_t n_old = old != NULL ? old->n_nodes : 0;
    size_t i = 0;
    size_t j = 0;

    while (i < n_old || j < new->n_nodes) {
        if (j == new->n_nodes || (i < n_old && old->nodes[i] < new->nodes[j])) {
            sw_buf_printf(b, "delete element " B "gateways { %s }\n",
                          rules_mac_text(old->nodes[i++]).s);
        } else if (i == n_old || new->nodes[j] < old->nodes[i]) {
            sw_buf_printf(b, "add element " B "gateways { %s }\n",
                          rules_mac_text(new->nodes[j++]).s);
        } else {
            i++;
            j++;
        }
    }
}
