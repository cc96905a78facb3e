/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/routing/return_routes.h"

#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/netlink/policy.h"
#include "common/base/alloc.h"

#define RULE_PREF  997 /* before the rules of inside.c, which lead to the placeholder gateway */
#define TABLE_BASE 0x55000000u

static void queue_route(struct nlk *nl, const struct kern_port *p, uint32_t node, uint32_t mtu4)
{
    const struct sw_ip gateway = sw_ip4(node);
    struct sw_ip gateway6 = { 16, { 0xfe, 0x80 } };
    struct policy_rule rule = { .family = AF_INET,
                                .pref = RULE_PREF,
                                .mark = rules_mark(node),
                                .mask = UINT32_MAX,
                                .table = TABLE_BASE | (node & ~RULES_RETURN_MASK),
                                .route_mtu = mtu4 };
    uint8_t mac[6];

    link_neigh_put(nl, p->inner, node);
    policy_add(nl, &rule, p->inner, &gateway);
    if (p->addr6.len == 0)
        return;
    rule.family = AF_INET6;
    rule.route_mtu = 0;
    memcpy(gateway6.b + 12, gateway.b, 4);
    link_mac_of(node, mac);
    link_neigh_set(nl, p->inner, gateway6, mac);
    policy_add(nl, &rule, p->inner, &gateway6);
}

static int add_routes(const struct kern *k, const struct kern_port *p, const struct table *t,
                      struct sw_err *err)
{
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };
    int r = nlk_open(&nl, NETLINK_ROUTE, err);

    if (r < 0)
        return r;
    /* A stale table may still list the task's address as that of a node. */
    for (size_t i = 0; i < t->n_nodes; i++)
        if (t->nodes[i] != p->addr)
            queue_route(&nl, p, t->nodes[i], overlay_ingress_mtu4(k, p->net->t));
    return nlk_commit(&nl, err);
}

int return_routes_install(const struct kern *k, const struct kern_port *p, struct sw_err *err)
{
    SW_CLEANUP(table_free_ptr) struct table *all = table_index_view(p->net->index, TABLE_NODES);

    return add_routes(k, p, all, err);
}

static bool has_new_node(const struct table *old, const struct table *new)
{
    size_t known = 0;

    for (size_t i = 0; old != NULL && i < old->n_nodes && known < new->n_nodes; i++)
        if (old->nodes[i] == new->nodes[known])
            known++;
    return known < new->n_nodes;
}

static int update_container(const struct kern *k, const struct kern_cont *c,
                            const struct inside_delta *mesh, struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; i < c->n_ports && r == 0; i++) {
        if (c->ports[i].net != mesh->net)
            continue;
        if (ns_enter(c->ns, err) < 0)
            return err->code;
        r = add_routes(k, &c->ports[i], mesh->new, err);
        ns_leave(k->home);
    }
    return r;
}

int return_routes_update(struct kern *k, const struct inside_delta *mesh, struct sw_err *err)
{
    struct kern_cont *c;
    int r = 0;

    if (!has_new_node(mesh->old, mesh->new))
        return 0;
    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;) {
        if (c->dirty || update_container(k, c, mesh, err) == 0)
            continue;
        c->dirty = true;
        r = sw_err_wrap(err, "return routes of container %.12s", c->id);
    }
    return r;
}
