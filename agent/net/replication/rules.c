/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/replication/rules.h"

#include <linux/rtnetlink.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "common/base/alloc.h"

#define T       "ip swarm "
#define GATEWAY "\"" KERN_LEG_NAME "\""

/* These chains precede those of published ports. The chain "nat_post" masquerades the source. */
static void add_chains(struct sw_buf *b)
{
    sw_buf_printf(b,
                  "add chain " T "drbd_pre { type nat hook prerouting priority -102 ; }\n"
                  "add chain " T "drbd_in { type nat hook input priority 99 ; }\n"
                  "add chain " T "drbd_out { type nat hook output priority -102 ; }\n"
                  "add chain " T "drbd_guard { type filter hook output priority -111 ; }\n"
                  "add chain " T "drbd_peers\n"
                  "add rule " T "drbd_guard ip daddr 127.82.0.0/15 meta skuid >= 0 counter drop\n"
                  "add rule " T "drbd_guard ip daddr 127.83.0.0/16 meta mark set meta mark | 0x%x\n"
                  "add rule " T "drbd_guard oifname " GATEWAY " meta skuid >= 0 jump drbd_peers\n",
                  RULES_ROUTE_MARK);
}

/* The SNAT is needed because the kernel routes a reply before any rule can mark it, and has no route
 * from a loopback address to the peer. */
static void add_link(struct sw_buf *b, const struct net_replication_link *l)
{
    const struct sw_ip_text local = sw_ip4_text(NET_REPLICATION_LOCAL + l->port);
    const struct sw_ip_text remote = sw_ip4_text(NET_REPLICATION_REMOTE + l->port);
    const struct sw_ip_text peer = sw_ip4_text(l->peer);

    sw_buf_printf(b, "add rule " T "drbd_out ip daddr %s tcp dport %u dnat to %s:%u\n", remote.s,
                  NET_REPLICATION_PORT, peer.s, l->port);
    sw_buf_printf(b,
                  "add rule " T "drbd_pre iifname " GATEWAY " ether saddr %s ip saddr %s "
                  "tcp dport %u dnat to %s:%u\n",
                  rules_mac_text(l->peer).s, peer.s, l->port, local.s, NET_REPLICATION_PORT);
    sw_buf_printf(b, "add rule " T "drbd_in ip daddr %s snat to %s\n", local.s, remote.s);
    sw_buf_printf(b, "add rule " T "drbd_peers ip daddr %s tcp dport %u counter drop\n", peer.s,
                  l->port);
}

void kern_replication_rules(struct kern *k, bool anew, struct sw_buf *b)
{
    struct kern_replication *r = &k->replication;
    const bool encrypted = k->mesh != NULL && k->mesh->t->encrypted;

    if (r->n == 0 || (!anew && !r->changed && encrypted == r->encrypted))
        return;
    r->changed = false;
    r->encrypted = encrypted;
    if (anew)
        add_chains(b);
    else
        sw_buf_puts(b, "flush chain " T "drbd_pre\nflush chain " T "drbd_in\n"
                       "flush chain " T "drbd_out\nflush chain " T "drbd_peers\n");
    for (size_t i = 0; encrypted && i < r->n; i++) {
        if (r->links[i].peer != 0)
            add_link(b, &r->links[i]);
    }
}

void kern_replication_route(struct kern *k, int index, const struct table *t)
{
    struct link_route route = { .dst = sw_prefix4(NET_REPLICATION_REMOTE, 16),
                                .oif = index,
                                .table = RT_TABLE_LOCAL,
                                .mtu = overlay_ingress_mtu4(k, t),
                                .local = true };

    if (k->replication.n == 0)
        return;
    if (route.mtu == 0)
        route.mtu = k->mesh->mtu;
    link_route_add(&k->node, &route, "route of replicated volumes");
}

int kern_replication_set(struct kern *k, const struct net_replication_link *links, size_t n,
                         struct sw_err *err)
{
    struct kern_replication *r = &k->replication;
    const bool first_or_last = (r->n == 0) != (n == 0);

    if (n == r->n && (n == 0 || memcmp(links, r->links, n * sizeof(*links)) == 0))
        return 0;
    sw_free(r->links);
    r->links = n > 0 ? sw_memdup(links, n * sizeof(*links)) : NULL;
    r->n = n;
    r->changed = true;
    k->node_dirty = k->node_dirty || first_or_last;
    /* Before the adoption of the containers, a rebuild would unpublish their ports. */
    if (k->node_hold || !k->built[KERN_RULES_NODE].wanted) {
        k->node_dirty = true;
        return 0;
    }
    if (!k->node_dirty)
        return mesh_rules(k, NULL, NULL, err);
    kern_firewall(k, true);
    return kern_routing_check(k, err) < 0 ? err->code : kern_repair(k, err);
}
