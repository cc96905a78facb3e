/* SPDX-License-Identifier: Apache-2.0
 * mesh.c - the routing mesh on this node: a leg into the ingress network and the rules before it.
 *
 * The leg is a veth pair: KERN_LEG_NAME with the node's own ingress address in the node's
 * namespace, the other end a port of the ingress bridge. Its MAC says to the tasks which node it
 * is. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "common/log/log.h"

/* Gives the leg its address, and a route to each subnet that does not contain that address. The leg
 * must be up. A route that the host already has to such a subnet stays in use. */
static void leg_address(struct kern *k, int index, const struct table *t)
{
    struct table_subnet own = table_subnet_of(t, t->own_addr);

    link_addr_add(&k->node, index, t->own_addr, own.len);
    for (size_t i = 0; i <= t->n_more; i++) {
        struct table_subnet s = i < t->n_more ? t->more[i] : table_subnet_of(t, t->subnet);
        struct link_route route = { .dst = s.base, .dst_len = s.len, .oif = index, .append = true };

        if (s.base != own.base)
            link_route_add(&k->node, &route);
    }
}

static int leg_make(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err)
{
    char port[NET_IFNAME_MAX];
    struct link_info l;
    uint8_t mac[6];
    struct link_veth v = { .name = port,
                           .master = n->bridge,
                           .mtu = n->mtu,
                           .peer_name = KERN_LEG_NAME,
                           .peer_mac = mac,
                           .peer_ns = k->home };
    int r;

    name_of_net(port, 'L', n->key);
    link_mac_of(t->own_addr, mac);
    link_add_veth(&k->over, &v);
    r = nlk_commit(&k->over, err);
    if (r == 0)
        r = link_get(&k->over, port, &l, err);
    if (r != 0)
        return r < 0 ? r : sw_err_set(err, -EIO, "%s vanished", port);
    link_set_port(&k->over, l.index, LINK_PORT_CONTAINER);
    link_fdb_put(&k->over, l.index, t->own_addr, NULL);
    r = nlk_commit(&k->over, err);
    if (r == 0)
        r = link_get(&k->node, KERN_LEG_NAME, &l, err);
    if (r != 0)
        return r < 0 ? r : sw_err_set(err, -EIO, KERN_LEG_NAME " vanished");
    failclosed_link(k, l.index, FAILCLOSED_FROM);
    link_up(&k->node, l.index);
    leg_address(k, l.index, t);
    r = nlk_commit(&k->node, err);
    link_settle(&k->node, KERN_LEG_NAME);
    link_settle(&k->over, port);
    return r;
}

static int leg_sysctls(struct sw_err *err)
{
    struct sw_err ignored;
    int r = ns_sysctl("net/ipv4/conf/" KERN_LEG_NAME "/route_localnet", "1", err);

    if (r == 0)
        r = ns_sysctl("net/ipv4/conf/" KERN_LEG_NAME "/rp_filter", "2", err);
    if (r == 0)
        r = ns_sysctl("net/ipv4/conf/" KERN_LEG_NAME "/forwarding", "1", err);
    (void)ns_sysctl("net/ipv6/conf/" KERN_LEG_NAME "/disable_ipv6", "1", &ignored);
    return r;
}

int mesh_leg(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err)
{
    char port[NET_IFNAME_MAX];
    struct link_info inner;
    struct link_info outer;
    uint8_t mac[6];
    int r;

    name_of_net(port, 'L', n->key);
    link_mac_of(t->own_addr, mac);
    r = link_get(&k->node, KERN_LEG_NAME, &inner, err);
    if (r == 0 && link_get(&k->over, port, &outer, err) == 0 && outer.master == n->bridge &&
        memcmp(inner.mac, mac, sizeof(mac)) == 0) {
        if (inner.mtu != n->mtu)
            link_set_mtu(&k->node, inner.index, n->mtu);
        if (outer.mtu != n->mtu)
            link_set_mtu(&k->over, outer.index, n->mtu);
        leg_address(k, inner.index, t);
        r = nlk_commit(&k->node, err);
        if (r == 0)
            r = nlk_commit(&k->over, err);
    } else if (r >= 0) {
        if (r == 0)
            mesh_leg_delete(k, n);
        r = t->own_addr != 0 ? leg_make(k, n, t, err) : 0;
    }
    if (r == 0 && t->own_addr != 0)
        r = leg_sysctls(err);
    n->has_leg = r == 0 && t->own_addr != 0;
    return r < 0 ? sw_err_wrap(err, "ingress leg") : 0;
}

void mesh_leg_delete(struct kern *k, struct kern_net *n)
{
    struct link_info l;
    struct sw_err err;
    int r = link_get(&k->node, KERN_LEG_NAME, &l, &err);

    if (r == 0) {
        link_del(&k->node, l.index);
        r = nlk_commit(&k->node, &err);
    }
    if (r < 0)
        log_warn("ingress leg not removed error=%s", err.msg);
    n->has_leg = false;
}

static void mesh_everything(struct kern *k, struct sw_buf *b)
{
    SW_CLEANUP(table_free_ptr) struct table *mesh = NULL;
    struct rules_node base = { .egress = KERN_EGRESS_PREFIX,
                               .leg = KERN_LEG_NAME,
                               .bridge_subnet = k->bridge_subnet,
                               .bridge_len = k->bridge_len,
                               .default_bridge = egress_default_bridge_range(k),
                               .drop_link_local = k->drop_link_local,
                               .forward_drop = forwarding_is_restricted(k, FORWARDING_IP4) };
    struct kern_cont *c;
    const struct kern_net *n;
    size_t it = 0;

    rules_node_base(b, &base, false);
    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        egress_ports_text(b, c, true);
    if (k->mesh != NULL && (mesh = table_index_view(k->mesh->index, TABLE_SERVICES)) == NULL)
        b->failed = true;
    rules_mesh(b, NULL, mesh);
    for (it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (n->t != NULL && n->t->local != NULL && !n->gone)
            local_text(b, n->t, true);
}

int mesh_rules(struct kern *k, const struct table *old, const struct table *new, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool anew = k->node_dirty;
    int r = 0;

    if (anew)
        mesh_everything(k, &b);
    else
        rules_mesh(&b, old, new);
    if (b.len > 0 || sw_buf_failed(&b))
        r = kern_nft(k, k->nft, &b, err);
    if (r == 0 && anew)
        r = forwarding_enable(k, FORWARDING_IP4, err);
    k->node_dirty = r < 0;
    if (r == 0 && anew)
        ruleset_check_note(k, KERN_RULES_NODE, true);
    k->ip6_dirty = k->ip6_dirty || anew;
    if (r == 0 && k->closed)
        egress_open(k, true);
    else if (r < 0 && ruleset_check_is_missing(k, KERN_RULES_NODE))
        egress_open(k, false);
    return r < 0 ? sw_err_wrap(err, "rules of published ports") : 0;
}
