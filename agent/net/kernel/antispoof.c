/* SPDX-License-Identifier: Apache-2.0
 * antispoof.c - anti-spoofing: a container may send only from its own MAC and IP addresses.
 *
 * An nftables table of the bridge family checks the source MAC, the source IP address, ARP and IPv6
 * neighbor advertisements on every bridge port. It is in the overlay namespace, where neither
 * containers nor the host's firewall can change it. The rules identify a port by its link group,
 * which is one of these classes combined with the interface index:
 *
 *   0              not checked: uplinks, gateway links, and routers on local networks
 *   ANTISPOOF_MAC  only the MAC is checked: routers on overlay networks, where the MAC
 *                  identifies a node's gateway
 *   ANTISPOOF_ALL  MAC and IP addresses are checked: all other containers
 *
 * A restarted swarmd can therefore read the class from the interface. The kernel does not reuse
 * interface indexes, so the set elements of deleted ports are harmless. They are removed in bulk,
 * by rebuilding the table, because each deletion waits for an RCU grace period.
 *
 * A router is a container that may route, such as one with NET_ADMIN. It must masquerade what it
 * forwards to a VIP. */
#include <errno.h>
#include <stdio.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/nft.h"
#include "common/log/log.h"

#define ANTISPOOF_MAC   0x20000000u
#define ANTISPOOF_ALL   0x40000000u
#define ANTISPOOF_SPARE 256 /* spare additions before the table is rebuilt */

#define T "bridge swarm_ports "

static const char antispoof_empty[] =
    "add table " T "\ndelete table " T "\nadd table " T "\n"
    "add chain " T "from { type filter hook prerouting priority -200 ; }\n";

/* IPv4 packets with the correct source are accepted by the second rule.
 *
 * VLAN tags are dropped because a tag hides the headers behind it from these rules, while receivers
 * ignore a tag with ID 0. @th,64,128 is the target address of a neighbor advertisement (RFC 4861,
 * section 4.4). It has its own chain because nft 1.1 would otherwise list it as "icmpv6 taddr",
 * which does not have the type of the set and cannot be loaded again.
 *
 * On the ingress network, tasks have no use for protocols other than IP and ARP. */
static const char antispoof_rules[] =
    "add set " T "macs { type devgroup . ether_addr ; }\n"
    "add set " T "own { type devgroup . ether_addr . ipv4_addr ; }\n"
    "add set " T "own6 { type devgroup . ipv6_addr ; }\n"
    "add set " T "targets { typeof iifgroup . @th,64,128 ; }\n"
    "add set " T "ingress { type devgroup ; }\n"
    "add chain " T "advert\n"
    "add rule " T "advert @th,64,16 != 0xfe80 iifgroup . @th,64,128 != @targets counter drop\n"
    "add rule " T "from iifgroup 0 accept\n"
    "add rule " T "from iifgroup . ether saddr . ip saddr @own accept\n"
    "add rule " T "from iifgroup . ether saddr != @macs counter drop\n"
    "add rule " T "from iifgroup @ingress meta protocol != { ip, ip6, arp } counter drop\n"
    "add rule " T "from iifgroup & 0x40000000 == 0 accept\n"
    "add rule " T "from ether type { 8021q, 8021ad } counter drop\n"
    "add rule " T "from iifgroup . arp saddr ether . arp saddr ip @own accept\n"
    "add rule " T "from icmpv6 type { nd-router-advert, nd-redirect } counter drop\n"
    "add rule " T "from icmpv6 type nd-neighbor-advert jump advert\n"
    "add rule " T "from iifgroup . ip6 saddr @own6 accept\n"
    "add rule " T "from ip6 saddr { ::, fe80::/64 } accept\n"
    "add rule " T "from meta protocol { ip, ip6, arp } counter drop\n";

/* A router may bridge frames from any address, but not send them to a VIP. They could not be answered,
 * and each new address would take an element of the sets that all networks share (rules_vip.c). */
static const char antispoof_vip_rules[] =
    "add chain " T "input { type filter hook input priority -200 ; }\n"
    "add rule " T "input iifgroup & 0x20000000 == 0 accept\n"
    "add rule " T "input iifgroup . ether saddr . ip saddr @own accept\n"
    "add rule " T "input iifgroup . ip6 saddr @own6 accept\n"
    "add rule " T "input meta protocol arp accept\n"
    "add rule " T "input icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } "
    "ip6 saddr fe80::/64 accept\n"
    "add rule " T "input counter drop\n";

bool antispoof_is_fixed(const struct link_info *l)
{
    return l->group == (ANTISPOOF_ALL | (uint32_t)l->index);
}

static uint32_t antispoof_group(const struct kern_cont *c, const struct kern_port *p)
{
    if (p->outer == 0 || (c->router && p->net->t->local != NULL))
        return 0;
    return (c->router ? ANTISPOOF_MAC : ANTISPOOF_ALL) | (uint32_t)p->outer;
}

static void antispoof_ip6(struct sw_buf *b, uint32_t group, struct sw_ip ip)
{
    sw_buf_printf(b, "add element " T "own6 { %u . %s }\nadd element " T "targets { %u . 0x", group,
                  sw_ip_text(ip).s, group);
    for (size_t i = 0; i < ip.len; i++)
        sw_buf_printf(b, "%02x", ip.b[i]);
    sw_buf_puts(b, " }\n");
}

static void antispoof_elements(struct sw_buf *b, const struct kern_cont *c)
{
    for (size_t i = 0; i < c->n_ports; i++) {
        const struct kern_port *p = &c->ports[i];
        uint32_t group = antispoof_group(c, p);
        uint8_t m[6];
        char key[40];

        if (group == 0)
            continue;
        choose_mac(p->mac, p->addr, m);
        (void)snprintf(key, sizeof(key), "%u . %.17s", group, sw_mac_text(m).s);
        /* The source 0.0.0.0 is used by DHCP and by ARP probes (RFC 5227). */
        sw_buf_printf(b, "add element " T "macs { %s }\n", key);
        sw_buf_printf(b, "add element " T "own { %s . %s, %s . 0.0.0.0 }\n", key,
                      sw_ip4_text(p->addr).s, key);
        if (p->net->t->ingress)
            sw_buf_printf(b, "add element " T "ingress { %u }\n", group);
        if (p->addr6.len != 0)
            antispoof_ip6(b, group, p->addr6);
        for (size_t j = 0; j < p->endpoint.n_link_local; j++) {
            struct sw_ip ip = p->endpoint.link_local[j];

            if (ip.len == 4)
                sw_buf_printf(b, "add element " T "own { %s . %s }\n", key, sw_ip_text(ip).s);
            else
                antispoof_ip6(b, group, ip);
        }
    }
}

static void antispoof_mark(struct kern *k, const struct kern_cont *c)
{
    for (size_t i = 0; i < c->n_ports; i++)
        if (c->ports[i].outer != 0)
            link_set_group(&k->over, c->ports[i].outer, antispoof_group(c, &c->ports[i]));
}

static bool antispoof_has_ports(const struct kern_cont *c)
{
    for (size_t i = 0; i < c->n_ports; i++)
        if (c->ports[i].outer != 0)
            return true;
    return false;
}

/* Called after the kernel rejected the rules. If it also rejects an empty chain, it has no support
 * for the bridge family. */
static bool antispoof_is_unsupported(struct kern *k)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err;

    sw_buf_puts(&b, antispoof_empty);
    if (nft_check(k->overlay_nft, &b, &err) != -EINVAL)
        return false;
    log_warn("containers of this node can use each other's addresses: the kernel lacks "
             "CONFIG_NF_TABLES_BRIDGE error=%s",
             err.msg);
    return true;
}

int antispoof_build(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const struct kern_cont *c;
    size_t n = 0;
    int r;

    if (k->node_hold || k->antispoof.unsupported || k->antispoof.spare > 0)
        return 0;
    sw_buf_puts(&b, antispoof_empty);
    sw_buf_puts(&b, antispoof_rules);
    sw_buf_puts(&b, antispoof_vip_rules);
    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;) {
        n += antispoof_has_ports(c);
        antispoof_elements(&b, c);
    }
    if (n == 0 && !(k->container_rules_failed && k->overlay >= 0))
        return 0;
    r = overlay_nft(k, &b, err);
    k->antispoof.unsupported = r == -EINVAL && antispoof_is_unsupported(k);
    if (r < 0)
        return k->antispoof.unsupported ? 0 : sw_err_wrap(err, "install the anti-spoofing rules");
    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;)
        antispoof_mark(k, c);
    r = nlk_commit(&k->over, err);
    if (r == 0)
        k->antispoof.spare = n + ANTISPOOF_SPARE;
    return r;
}

int antispoof_admit(struct kern *k, const struct kern_cont *c, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err ignored;

    if (!antispoof_has_ports(c))
        return 0;
    antispoof_elements(&b, c);
    if (k->antispoof.spare == 0 || overlay_nft(k, &b, &ignored) < 0) {
        k->antispoof.spare = 0;
        return antispoof_build(k, err);
    }
    k->antispoof.spare--;
    antispoof_mark(k, c);
    return nlk_commit(&k->over, err);
}

int kern_let_route(struct kern *k, const char *id, struct sw_err *err)
{
    struct kern_cont *c = kern_cont_find(k, id);

    if (c == NULL || c->router)
        return 0;
    c->router = true;
    return antispoof_admit(k, c, err);
}
