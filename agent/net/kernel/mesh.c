/* SPDX-License-Identifier: Apache-2.0
 * mesh.c - the routing mesh on this node: a leg into the ingress network and the rules before it.
 *
 * The leg is a veth pair: KERN_LEG_NAME with the node's own ingress address in the node's
 * namespace, the other end a port of the ingress bridge. Its MAC says to the tasks which node it
 * is. */
#include <string.h>

#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/routing/ingress_route.h"
#include "common/log/log.h"

static bool mesh_has_ip6(const struct kern *k)
{
    return k->mesh != NULL && k->ip6_on_node && k->mesh->has_ip6;
}

static int leg_routes(struct kern *k, const struct table *t, struct sw_err *err)
{
    struct link_info l;
    int r = link_find(&k->node, KERN_LEG_NAME, &l, err);

    if (r < 0)
        return r;
    if (!(l.flags & IFF_UP))
        link_up(&k->node, l.index);
    ingress_route_add(&k->node, l.index, t, overlay_ingress_mtu4(k, t));
    kern_replication_route(k, l.index, t);
    r = nlk_commit(&k->node, err);
    if (r == 0)
        r = ingress_rules_update(&k->node, KERN_LEG_NAME, true, err);
    return r < 0 ? r : ingress_route_withdraw(&k->node, l.index, t, err);
}

int kern_routing_check(struct kern *k, struct sw_err *err)
{
    struct link_info l;
    int r;

    if (k->mesh != NULL && k->mesh->has_leg) {
        r = leg_routes(k, k->mesh->t, err);
        k->mesh->has_leg = r == 0;
        return r;
    }
    r = link_get(&k->node, KERN_LEG_NAME, &l, err);
    return r == LINK_ABSENT ? ingress_rules_update(&k->node, KERN_LEG_NAME, false, err) : r;
}

static int leg_make(struct kern *k, struct kern_net *n, const struct table *t, const char *port,
                    struct sw_err *err)
{
    struct link_info l;
    int r = leg_add(k, n, t, port, &l, err);

    if (r < 0)
        return r;
    ip6_disable(KERN_LEG_NAME); /* until leg_ip6() has turned off duplicate address detection */
    link_up(&k->node, l.index);
    r = nlk_commit(&k->node, err);
    link_settle(&k->node, KERN_LEG_NAME);
    link_settle(&k->over, port);
    return r;
}

static int leg_sysctls(struct sw_err *err)
{
    int r = ns_sysctl("net/ipv4/conf/" KERN_LEG_NAME "/route_localnet", "1", err);

    if (r == 0)
        r = ns_sysctl("net/ipv4/conf/" KERN_LEG_NAME "/rp_filter", "2", err);
    if (r == 0)
        r = ns_sysctl("net/ipv4/conf/" KERN_LEG_NAME "/src_valid_mark", "1", err);
    if (r == 0)
        r = ns_sysctl("net/ipv4/conf/" KERN_LEG_NAME "/forwarding", "1", err);
    return r;
}

/* A reply to a client on ::1 has that destination again when it is routed, and the kernel then looks
 * only for routes through the input interface. It drops packets that arrive with ::1 before NAT. */
static void leg_loopback_route(struct kern *k, int index)
{
    long disabled = 1;

    if (ns_sysctl_get("net/ipv6/conf/lo/disable_ipv6", &disabled) == 0 && disabled == 0)
        link_local_route_add(&k->node, index, (struct sw_ip){ 16, { [15] = 1 } }, NULL);
}

static int leg_ip6(struct kern *k, const struct table *t, struct sw_err *err)
{
    const struct sw_ip addr = table_ip6(t, t->own_addr);
    struct link_info l;

    if (!mesh_has_ip6(k)) {
        ip6_disable(KERN_LEG_NAME);
        return 0;
    }
    if (ip6_enable(KERN_LEG_NAME, err) < 0 || link_find(&k->node, KERN_LEG_NAME, &l, err) < 0)
        return err->code;
    link_addr6_add(&k->node, l.index, &addr, t->subnet6.bits);
    leg_loopback_route(k, l.index);
    return nlk_commit(&k->node, err);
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
        r = nlk_commit(&k->node, err);
        if (r == 0)
            r = nlk_commit(&k->over, err);
    } else if (r >= 0) {
        if (r == 0)
            mesh_leg_delete(k, n);
        r = t->own_addr != 0 ? leg_make(k, n, t, port, err) : 0;
    }
    if (r == 0 && t->own_addr != 0)
        r = leg_sysctls(err);
    if (r == 0 && t->own_addr != 0)
        r = leg_routes(k, t, err);
    if (r == 0 && t->own_addr != 0)
        r = leg_ip6(k, t, err);
    n->has_leg = r == 0 && t->own_addr != 0;
    return r < 0 ? sw_err_wrap(err, "ingress leg") : 0;
}

void mesh_leg_delete(struct kern *k, struct kern_net *n)
{
    struct sw_err err;

    if (link_remove(&k->node, KERN_LEG_NAME, &err) < 0 ||
        ingress_rules_update(&k->node, KERN_LEG_NAME, false, &err) < 0)
        log_warn("ingress leg not removed error=%s", err.msg);
    n->has_leg = false;
}

static bool has_https_proxy(const struct kern *k)
{
    const struct kern_cont *c;

    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;)
        if (c->https_proxy)
            return true;
    return false;
}

static void container_rules(struct sw_buf *b, const struct kern_cont *c)
{
    char link[NET_IFNAME_MAX];

    egress_ports_text(b, c, true);
    if (!c->https_proxy)
        return;
    name_of_port(link, c->id, 0);
    rules_https_link(b, link, KERN_LEG_NAME);
}

static void mesh_everything(struct kern *k, struct sw_buf *b)
{
    static const char *const links[] = { KERN_EGRESS_PREFIX, KERN_LOCAL_PREFIX, KERN_LEG_NAME,
                                         NULL };
    SW_CLEANUP(table_free_ptr) struct table *mesh = NULL;
    struct rules_node base = { .egress = KERN_EGRESS_PREFIX,
                               .leg = KERN_LEG_NAME,
                               .bridge_subnet = k->bridge_subnet,
                               .bridge_len = k->bridge_len,
                               .default_bridge = egress_default_bridge_range(k),
                               .drop_link_local = k->drop_link_local,
                               .drop_iscsi = k->defaults.iscsi != NET_ISCSI_ALLOW,
                               .leg_input =
                                   k->replication.n > 0 ? KERN_REPLICATION_LISTENERS : NULL,
                               .https_proxy = has_https_proxy(k),
                               .forward_drop = forwarding_is_restricted(k, FORWARDING_IP4) };
    struct kern_cont *c;
    const struct kern_net *n;
    size_t it = 0;

    rules_node_base(b, &base);
    if (k->ip6_in_kernel)
        sw_buf_puts(b, "add table ip6 swarm\ndelete table ip6 swarm\n");
    rules_mesh_base(b, &k->mesh_rules.balancers, KERN_LEG_NAME, mesh_has_ip6(k),
                    (uint32_t)k->node_key);
    for (size_t family = 0; family < k->mesh_rules.balancers.n; family++)
        if (k->firewall[family] != NULL && k->firewall[family][0] != '\0')
            rules_firewall(b, family, links);
    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        container_rules(b, c);
    if (k->mesh != NULL)
        mesh = table_index_view(k->mesh->index, TABLE_SERVICES);
    rules_mesh(b, &k->mesh_rules.balancers, NULL, mesh);
    for (it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        if (n->t != NULL && n->t->local != NULL && !n->gone)
            local_text(b, n->t, true);
}

int mesh_forward_ip6(struct kern *k, struct sw_err *err)
{
    const struct rules_balancers *lb = &k->mesh_rules.balancers;

    if (lb->n < RULES_FAMILIES || balancer_is_empty(&lb->of[RULES_IP6]))
        return 0;
    return ip6_forwarding_start(k, err);
}

int mesh_rules(struct kern *k, const struct table *old, const struct table *new, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool ip6 = mesh_has_ip6(k);
    bool anew = k->node_dirty || ip6 != (k->mesh_rules.balancers.n == RULES_FAMILIES);
    int r = 0;

    if (anew)
        mesh_everything(k, &b);
    else
        rules_mesh(&b, &k->mesh_rules.balancers, old, new);
    listeners_rules(k, anew, &b);
    kern_replication_rules(k, anew, &b);
    r = kern_nft(k, k->nft, &b, err);
    if (r == 0 && anew)
        r = forwarding_enable(k, FORWARDING_IP4, err);
    k->node_dirty = r < 0;
    if (r == 0 && anew) {
        ruleset_check_note(k, KERN_RULES_NODE, true);
        ruleset_check_note(k, KERN_RULES_MESH6, ip6);
    }
    k->ip6_dirty = k->ip6_dirty || anew;
    if (r == 0 && k->closed)
        egress_open(k, true);
    else if (r < 0 && ruleset_check_is_missing(k, KERN_RULES_NODE))
        egress_open(k, false);
    return r < 0 ? sw_err_wrap(err, "rules of published ports") : 0;
}

int mesh_isolate(struct kern *k, const struct inside_delta *d, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(table_free_ptr) struct table *all = NULL;
    struct kern_mesh_rules *m = &k->mesh_rules;
    char uplink[NET_IFNAME_MAX];
    int r;

    if (k->mesh == NULL) {
        m->isolation_installed = false;
        return 0;
    }
    name_of_net(uplink, k->mesh->t->encrypted ? 'T' : 'X', k->mesh->key);
    if (!m->isolation_installed || strcmp(m->uplink, uplink) != 0 ||
        m->own_addr != k->mesh->t->own_addr) {
        memcpy(m->uplink, uplink, sizeof(uplink));
        m->own_addr = k->mesh->t->own_addr;
        rules_isolation_base(&b, uplink, m->own_addr);
        all = table_index_view(k->mesh->index, TABLE_NODES);
        rules_isolation(&b, NULL, all);
    } else if (d != NULL) {
        rules_isolation(&b, d->old, d->new);
    }
    r = overlay_nft(k, &b, err);
    m->isolation_installed = r == 0;
    k->mesh->dirty = k->mesh->dirty || r < 0; /* which is reported as a problem of the node */
    return r < 0 ? sw_err_wrap(err, "isolate the ingress network") : 0;
}
