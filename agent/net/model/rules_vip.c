/* SPDX-License-Identifier: Apache-2.0
 * rules_vip.c - the rules in the overlay namespace that implement service VIPs.
 *
 * How it works. A bridge passes two kinds of frames up to the IP stack, which tracks them, applies
 * NAT and routes them back into the same bridge:
 *
 *   - frames for a VIP, whose MAC is a local address of the bridge;
 *   - frames between a client and a backend that a VIP has connected. They include the replies,
 *     whose NAT must be reversed. Direct connections of such a pair are included, so that conntrack
 *     can keep their ports distinct from those of the translated connections.
 *
 * All other frames are only bridged. The kernel learns the pairs from the packets themselves.
 *
 * Subnets of different networks may overlap. Each network therefore has a conntrack zone, and a
 * packet mark that is part of its VIPs' keys and selects its routing table. The sets of pairs are
 * shared: a pair that another network has added only causes a needless pass through the IP stack.
 *
 * A frame that is only bridged costs two set lookups. A pair stays in the set for five days
 * after its last use of a VIP, and its direct traffic has one more hop during that time.
 *
 * Rejected alternatives:
 *
 * - DNAT in each container. Every change must visit every container, and
 *   a new container needs all services.
 * - br_netfilter. It tracks all bridged traffic, and loading the module changes the filtering on
 *   the host's own bridges.
 * - IPVS, or conntrack in the bridge family. Not every kernel has them, and IPVS needs SNAT to
 *   get the replies back.
 * - A tc BPF program. It would need its own connection tracking, reassembly and ICMP
 *   translation. */
#include <stdio.h>

#include "agent/net/model/rules.h"

#define B "bridge swarm_vips "

/* The forward chain tells the bridge by the priority that a packet was translated. */
#define TAG_REQUEST "5357:100"
#define TAG_REPLY   "5357:200"
/* See bridge_promiscuous(). */
#define TAG_PASS_UP "5357:300"

/* An idle TCP connection stays in conntrack for five days. */
#define LEARNED "flags dynamic,timeout ; timeout 5d ; size 1048576 ;"
/* The kernel's default is to scan a set for expired elements every second. */
#define LARGE "gc-interval 10m ;"
/* For elements that any later packet can add again. */
#define SCRATCH "flags dynamic,timeout ; timeout 1m ; size 65535 ;"

#define RECENT_KEY "oif . meta mark . ip saddr . ip daddr"

struct family {
    const char *name; /* also the name of its header in expressions */
    const char *addr_type;
    const char *nowhere; /* a reserved address (RFC 7600, RFC 6666) that stands for "refuse" */
    struct balancer_spec balancer;
};

static const struct family families[RULES_FAMILIES] = {
    [RULES_IP4] = { "ip",
                    "ipv4_addr",
                    "192.0.0.8",
                    { "ip swarm_vips",
                      "mark . ipv4_addr",
                      { "meta mark . ip daddr" },
                      "ipv4_addr",
                      "dnat to" } },
    [RULES_IP6] = { "ip6",
                    "ipv6_addr",
                    "100::2",
                    { "ip6 swarm_vips",
                      "mark . ipv6_addr",
                      { "meta mark . ip6 daddr" },
                      "ipv6_addr",
                      "dnat to" } },
};

/* The table is never deleted, because established connections need the learned sets. */
static void bridge_base(struct sw_buf *b)
{
    sw_buf_puts(b, "add table " B "\n"
                   "add set " B "pairs { type ipv4_addr . ipv4_addr ; " LEARNED LARGE " }\n"
                   "add set " B "pairs6 { type ipv6_addr . ipv6_addr ; " LEARNED LARGE " }\n"
                   "add chain " B "prerouting { type filter hook prerouting priority -100 ; }\n"
                   "add chain " B "input { type filter hook input priority 0 ; }\n"
                   "add chain " B "output { type filter hook output priority 0 ; }\n"
                   "add chain " B "pass_up\n"
                   "flush chain " B "prerouting\n"
                   "flush chain " B "input\n"
                   "flush chain " B "output\n"
                   "flush chain " B "pass_up\n");
    /* The IP stack accepts only the type "host", and only this hook may set it. A frame that is
     * bridged gets its type anew from the interface that receives it. */
    sw_buf_puts(b, "add rule " B "prerouting meta pkttype other meta pkttype set host\n"
                   "add rule " B "prerouting ip daddr . ip saddr @pairs goto pass_up\n"
                   "add rule " B "prerouting ip saddr . ip daddr @pairs goto pass_up\n"
                   "add rule " B "prerouting meta protocol ip accept\n"
                   "add rule " B "prerouting ip6 daddr . ip6 saddr @pairs6 goto pass_up\n"
                   "add rule " B "prerouting ip6 saddr . ip6 daddr @pairs6 goto pass_up\n");
    /* Neighbor discovery must not be routed (RFC 4861, section 7.1). */
    sw_buf_puts(b, "add rule " B "pass_up icmpv6 type 133-137 accept\n"
                   "add rule " B "input meta pkttype != host drop\n");
}

/* "ports" has the bridge ports that translated packets have used, with the MAC of their bridge. It
 * keeps a pair from matching on a network without VIPs. "refusing_ports" has those that send
 * resets in the name of dead backends. "senders" lets a routed frame keep its
 * source MAC, which swarm-netd on the receiving node checks.
 *
 * "recent" caches that MAC for the IPv4 packets that have refreshed "pairs" and "ports" within the
 * last minute. Further ones need one lookup, and do not write to those sets. */
static void bridge_rewriting(struct sw_buf *b)
{
    sw_buf_puts(b, "add map " B "ports { type iface_index : ether_addr ; " LEARNED " }\n"
                   "add map " B "refusing_ports { type ifname : ether_addr ; }\n"
                   "flush map " B "refusing_ports\n"
                   "add map " B "senders { type mark : ether_addr ; " SCRATCH " }\n"
                   "add map " B "recent { type iface_index . mark . ipv4_addr . ipv4_addr : "
                   "ether_addr ; " SCRATCH " }\n"
                   "add rule " B "pass_up ether daddr set iif map @ports accept\n"
                   "add rule " B "pass_up ether daddr set iifname map @refusing_ports\n"
                   "add rule " B "input meta mark set @ll,64,32 "
                   "update @senders { meta mark : ether saddr } meta mark set 0\n");
    sw_buf_puts(b, "add rule " B "output ether saddr set " RECENT_KEY " map @recent "
                   "meta mark set 0 meta priority set 0:0 accept\n"
                   "add rule " B "output meta priority " TAG_REQUEST
                   " update @pairs { ip saddr . ip daddr }\n"
                   "add rule " B "output meta priority " TAG_REQUEST
                   " update @pairs6 { ip6 saddr . ip6 daddr }\n"
                   "add rule " B "output meta priority { " TAG_REQUEST ", " TAG_REPLY " } "
                   "update @ports { oif : ether saddr }\n"
                   "add rule " B "output ether saddr set meta mark map @senders "
                   "meta priority { " TAG_REQUEST ", " TAG_REPLY " } "
                   "update @recent { " RECENT_KEY " : ether saddr }\n"
                   "add rule " B "output meta mark set 0 meta priority set 0:0\n");
}

/* Recent kernels do not let nftables write a MAC in a user namespace. A bridge in promiscuous mode
 * passes up a copy of every frame instead. If the frame is tagged, the bridged original is dropped;
 * otherwise ip_drop_copies() drops the copy. A routed frame has the bridge's source MAC, which the
 * sending swarm-netd replaces. The sets correspond to the maps "ports" and "refusing_ports". */
static void bridge_promiscuous(struct sw_buf *b)
{
    sw_buf_puts(b, "add set " B "used_ports { type iface_index ; " LEARNED " }\n"
                   "add set " B "refusing { type ifname ; }\n"
                   "flush set " B "refusing\n"
                   "add chain " B "forward { type filter hook forward priority -100 ; }\n"
                   "flush chain " B "forward\n"
                   "add rule " B "pass_up iif @used_ports meta priority set " TAG_PASS_UP "\n"
                   "add rule " B "pass_up iifname @refusing meta priority set " TAG_PASS_UP "\n"
                   "add rule " B "forward meta priority " TAG_PASS_UP " drop\n");
    sw_buf_puts(b, "add rule " B "output meta priority " TAG_REQUEST
                   " update @pairs { ip saddr . ip daddr }\n"
                   "add rule " B "output meta priority " TAG_REQUEST
                   " update @pairs6 { ip6 saddr . ip6 daddr }\n"
                   "add rule " B "output meta priority { " TAG_REQUEST ", " TAG_REPLY " } "
                   "update @used_ports { oif }\n"
                   "add rule " B "output meta mark set 0 meta priority set 0:0\n");
}

/* The chain runs after "classify" and before conntrack. */
static void ip_drop_copies(struct sw_buf *b, const struct balancer_spec *spec)
{
    const char *t = spec->table;

    sw_buf_printf(b, "add set %s vips { type %s ; }\n", t, spec->key_type);
    sw_buf_printf(b, "add chain %s copies { type filter hook prerouting priority -290 ; }\n", t);
    sw_buf_printf(b, "add rule %s copies meta priority != " TAG_PASS_UP " %s != @vips drop\n", t,
                  spec->keys[0]);
}

/* A packet from an interface without VIPs is dropped. It may still have the mark that the bridge
 * derived from its source MAC, which must not select a network's routing table. */
static void ip_chains(struct sw_buf *b, const char *t)
{
    sw_buf_printf(b, "add map %s marks { type ifname : mark ; }\n", t);
    sw_buf_printf(b, "add map %s zones { typeof meta mark : ct zone ; }\n", t);
    sw_buf_printf(b,
                  "add chain %s classify { type filter hook prerouting priority -300 ; "
                  "policy drop ; }\n",
                  t);
    sw_buf_printf(b, "add chain %s nat_pre { type nat hook prerouting priority -100 ; }\n", t);
    sw_buf_printf(b, "add chain %s forward { type filter hook forward priority 0 ; }\n", t);
    sw_buf_printf(b, "add chain %s nat_post { type nat hook postrouting priority 100 ; }\n", t);
    sw_buf_printf(b, "add chain %s input { type filter hook input priority 0 ; policy drop ; }\n",
                  t);
    sw_buf_printf(b,
                  "add rule %s classify meta mark set iifname map @marks "
                  "ct zone set meta mark map @zones accept\n",
                  t);
}

/* A refusal is sent from the forward chain, where the packet has a route. NAT gives the reset or the
 * ICMP error the VIP as its source, which passes the client's reverse path filter. */
static void ip_rules(struct sw_buf *b, const struct family *f)
{
    const char *t = f->balancer.table;

    sw_buf_printf(b, "add rule %s nat_pre jump balance\n", t);
    sw_buf_printf(b, "add rule %s nat_pre %s @refused dnat to %s\n", t, f->balancer.keys[0],
                  f->nowhere);
    sw_buf_printf(b, "add rule %s forward %s daddr %s meta l4proto tcp reject with tcp reset\n", t,
                  f->name, f->nowhere);
    sw_buf_printf(b, "add rule %s forward %s daddr %s reject\n", t, f->name, f->nowhere);
    sw_buf_printf(b, "add rule %s forward meta mark set @ll,64,32\n", t);
    sw_buf_printf(b,
                  "add rule %s forward ct status dnat meta priority set ct direction map "
                  "{ original : " TAG_REQUEST ", reply : " TAG_REPLY " }\n",
                  t);
}

/* A task that is its own backend would reply over loopback, so it sees the VIP as the client.
 * nftables cannot compare two fields: (source, source) is added to a set, and (source, destination)
 * is looked up in it. */
static void ip_hairpin(struct sw_buf *b, const struct family *f)
{
    const char *t = f->balancer.table;

    sw_buf_printf(b, "add set %s clients { type %s . %s ; " SCRATCH " }\n", t, f->addr_type,
                  f->addr_type);
    sw_buf_printf(b,
                  "add rule %s nat_post ct status dnat update @clients { %s saddr . %s saddr } "
                  "%s saddr . %s daddr @clients snat to ct original %s daddr\n",
                  t, f->name, f->name, f->name, f->name, f->name);
}

void rules_vip_base(struct sw_buf *b, struct rules_balancers *lb, bool ip6, uint32_t seed)
{
    rules_balancers_fini(lb);
    lb->n = ip6 ? RULES_FAMILIES : 1;
    bridge_base(b);
    if (lb->promiscuous)
        bridge_promiscuous(b);
    else
        bridge_rewriting(b);
    for (size_t i = 0; i < lb->n; i++) {
        const char *t = families[i].balancer.table;

        sw_buf_printf(b, "add table %s\ndelete table %s\nadd table %s\n", t, t, t);
        balancer_start(&lb->of[i], &families[i].balancer, seed, b);
        ip_chains(b, t);
        ip_rules(b, &families[i]);
        ip_hairpin(b, &families[i]);
        if (lb->promiscuous)
            ip_drop_copies(b, &families[i].balancer);
    }
}

void rules_balancers_fini(struct rules_balancers *lb)
{
    for (size_t i = 0; i < RULES_FAMILIES; i++)
        balancer_fini(&lb->of[i]);
    lb->n = 0;
}

static size_t families_of(const struct rules_balancers *lb, const struct rules_vip_net *net)
{
    return net->ip6 ? lb->n : SW_MIN(lb->n, 1u);
}

void rules_vip_network(struct sw_buf *b, const struct rules_balancers *lb,
                       const struct rules_vip_net *net, bool add)
{
    if (lb->promiscuous)
        sw_buf_printf(b, "%s element " B "refusing { \"%s\" }\n", add ? "add" : "delete",
                      net->refusing_port);
    else if (add)
        sw_buf_printf(b, "add element " B "refusing_ports { \"%s\" : %s }\n", net->refusing_port,
                      rules_mac_text(net->bridge_addr).s);
    else
        sw_buf_printf(b, "delete element " B "refusing_ports { \"%s\" }\n", net->refusing_port);
    for (size_t i = 0; i < families_of(lb, net); i++) {
        const char *t = families[i].balancer.table;

        if (add) {
            sw_buf_printf(b, "add element %s marks { \"%s\" : %u }\n", t, net->bridge, net->mark);
            sw_buf_printf(b, "add element %s zones { %u : %u }\n", t, net->mark, net->zone);
        } else {
            sw_buf_printf(b, "delete element %s marks { \"%s\" }\n", t, net->bridge);
            sw_buf_printf(b, "delete element %s zones { %u }\n", t, net->mark);
        }
    }
}

struct vip_keys {
    size_t n;
    char v[2][80];
};

/* The frontends of @s in one family. */
static struct vip_keys vip_keys(const struct rules_vip_net *net, const struct table *t,
                                const struct table_service *s, size_t family)
{
    const struct sw_ip ips[] = { family == RULES_IP6 ? table_ip6(t, s->vip) : sw_ip4(s->vip),
                                 s->vip6 };
    struct vip_keys keys = { .n = s->vip == 0                               ? 0
                                  : family == RULES_IP6 && s->vip6.len != 0 ? 2
                                                                            : 1 };

    for (size_t i = 0; i < keys.n; i++)
        (void)snprintf(keys.v[i], sizeof(keys.v[i]), "%u . %s", net->mark, sw_ip_text(ips[i]).s);
    return keys;
}

/* Add or delete the VIPs of @t, which may be NULL, in the set of ip_drop_copies(). */
static void vip_elements(struct sw_buf *b, const char *verb, const struct rules_vip_net *net,
                         const struct table *t, size_t family)
{
    for (size_t i = 0; t != NULL && i < t->n_services; i++) {
        const struct vip_keys keys = vip_keys(net, t, &t->services[i], family);

        for (size_t k = 0; k < keys.n; k++)
            sw_buf_printf(b, "%s element %s vips { %s }\n", verb, families[family].balancer.table,
                          keys.v[k]);
    }
}

void rules_vip(struct sw_buf *b, struct rules_balancers *lb, const struct rules_vip_net *net,
               const struct table *old, const struct table *new)
{
    for (size_t family = 0; family < families_of(lb, net); family++) {
        for (size_t i = 0; old != NULL && i < old->n_services; i++) {
            const struct vip_keys keys = vip_keys(net, old, &old->services[i], family);

            for (size_t k = 0; k < keys.n; k++)
                balancer_retire(&lb->of[family], keys.v[k]);
        }
        for (size_t i = 0; new != NULL &&i < new->n_services; i++) {
            const struct table_service *s = &new->services[i];
            const struct vip_keys keys = vip_keys(net, new, s, family);
            struct balancer_backends backends = { .addrs = s->backends,
                                                  .n = s->n_backends,
                                                  .wait_s = s->wait_s };

            if (family == RULES_IP6)
                backends.subnet6 = new->subnet6;
            for (size_t k = 0; k < keys.n; k++)
                balancer_set(&lb->of[family], keys.v[k], &backends, b);
        }
        balancer_sweep(&lb->of[family], b);
        if (lb->promiscuous) {
            vip_elements(b, "delete", net, old, family);
            vip_elements(b, "add", net, new, family);
        }
    }
}
