/* SPDX-License-Identifier: Apache-2.0
 * local_link.c - creates the bridge and the gateway link of a local network.
 *
 * local.h has a drawing. The gateway link ("leg") is the veth pair between the bridge and the
 * node's namespace. */
#include <string.h>

#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netlink/ns.h"
#include "common/log/log.h"

#define LOCAL_MTU 1500

/* The address that the MAC of the gateway link is derived from. */
static uint32_t leg_mac_addr(const struct table *t)
{
    if (t->local == NULL)
        return t->own_addr;
    return t->local->no_ip4 ? 1 : t->gateway;
}

static int leg_sysctls(const char *link, bool ip6, struct sw_err *err)
{
    int r = egress_link_sysctls(link, err);

    if (!ip6) {
        ip6_disable(link);
        return r;
    }
    /* Ignore router advertisements from containers (CVE-2020-13401). */
    if (r == 0)
        r = ns_sysctl(ns_conf("ipv6", link, "accept_ra").s, "0", err);
    return r == 0 ? ns_sysctl(ns_conf("ipv6", link, "disable_ipv6").s, "0", err) : r;
}

int leg_add(struct kern *k, const struct kern_net *n, const struct table *t, const char *port,
            struct link_info *out, struct sw_err *err)
{
    struct link_info l;
    uint8_t mac[6];
    struct link_veth v = { .name = port,
                           .master = n->bridge,
                           .mtu = n->mtu,
                           .peer_name = t->local != NULL ? t->local->link : KERN_LEG_NAME,
                           .peer_mac = mac,
                           .peer_ns = k->home };

    link_mac_of(leg_mac_addr(t), mac);
    link_add_veth(&k->over, &v);
    if (link_commit_new(&k->over, port, &l, err) < 0 ||
        link_find(&k->node, v.peer_name, out, err) < 0)
        return err->code;
    failclosed_link(k, out->index, failclosed_gateway_program(t));
    link_set_port(&k->over, l.index, LINK_PORT_CONTAINER);
    link_fdb_put(&k->over, l.index, leg_mac_addr(t), NULL);
    return nlk_commit(&k->over, err);
}

static int leg_replace(struct kern *k, const struct kern_net *n, const struct table *t,
                       const char *port, struct sw_err *err)
{
    struct link_info l;
    int r = link_remove(&k->over, port, err);

    if (r == 0)
        r = link_get(&k->node, t->local->link, &l, err);
    if (r == 0)
        return sw_err_set(err, SW_E_CONFLICT, "interface %s already exists", t->local->link);
    return r < 0 ? r : leg_add(k, n, t, port, &l, err);
}

static int leg_up(struct kern *k, const struct kern_net *n, const struct table *t,
                  struct sw_err *err)
{
    bool ip6 = t->subnet6.ip.len != 0 && !t->local->options.ip6.no_address;
    struct link_info l;
    int r = link_find(&k->node, t->local->link, &l, err);

    if (r < 0)
        return r;
    if (l.mtu != n->mtu)
        link_set_mtu(&k->node, l.index, n->mtu);
    if (t->local->alt_name[0] != '\0')
        link_add_name(&k->node, l.index, t->local->alt_name);
    if (!t->local->no_ip4 && !t->local->options.ip4.no_address)
        link_addr_add(&k->node, l.index, t->gateway, t->subnet_len);
    if (!(l.flags & IFF_UP))
        link_up(&k->node, l.index);
    r = nlk_commit(&k->node, err);
    if (r == 0)
        r = leg_sysctls(t->local->link, ip6, err);
    if (r < 0 || !ip6)
        return r;
    link_addr6_add(&k->node, l.index, &t->local->gateway6, t->subnet6.bits);
    r = nlk_commit(&k->node, err);
    if (r == 0)
        r = forwarding_prepare(k, FORWARDING_IP6, err);
    if (k->forwarding.pending & FORWARDING_IP6)
        k->ip6_dirty = true; /* local_rules6() enables it */
    return r;
}

/* Whether both ends of the gateway link exist and one is a port of the network's bridge. */
static bool leg_exists(struct kern *k, const struct kern_net *n, const struct table *t,
                       const char *port)
{
    struct link_info inner;
    struct link_info outer;
    struct sw_err err;
    uint8_t mac[6];

    link_mac_of(leg_mac_addr(t), mac);
    return link_get(&k->over, port, &outer, &err) == 0 && outer.master == n->bridge &&
           link_get(&k->node, t->local->link, &inner, &err) == 0 &&
           memcmp(inner.mac, mac, sizeof(mac)) == 0;
}

int local_apply(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err)
{
    char port[NET_IFNAME_MAX];
    int r;

    if (t->local->macvlan)
        return macvlan_apply(k, n, t, err);
    r = overlay_ns(k, err);

    name_of_net(port, 'l', n->key);
    n->dirty = true;
    n->mtu = t->mtu != 0 ? t->mtu : LOCAL_MTU;
    if (r == 0)
        r = overlay_bridge(k, n, t, err);
    if (r == 0 && !leg_exists(k, n, t, port))
        r = leg_replace(k, n, t, port, err);
    if (r == 0)
        r = leg_up(k, n, t, err);
    n->has_leg = r == 0;
    n->dirty = r < 0;
    if (r < 0)
        return sw_err_wrap(err, "network %s", t->local->name);
    link_settle(&k->node, t->local->link);
    link_settle(&k->over, port);
    return 0;
}

void local_text(struct sw_buf *b, const struct table *t, bool add)
{
    const struct rules_local l = { t->local->link,          t->subnet,
                                   t->subnet_len,           t->internal,
                                   t->local->no_masquerade, &t->local->options };

    if (!t->local->macvlan)
        rules_local(b, &l, add);
}

void local_admit(struct kern *k, const struct table *t, bool add)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err;

    k->ip6_dirty = k->ip6_dirty || t->subnet6.ip.len != 0;
    if (k->node_dirty || k->node_hold)
        return; /* all rules are about to be rebuilt */
    local_text(&b, t, add);
    if (kern_nft(k, k->nft, &b, &err) == 0)
        return;
    log_warn("cannot change the rules of a network network=%s error=%s", t->local->name, err.msg);
    k->node_dirty = true;
}
