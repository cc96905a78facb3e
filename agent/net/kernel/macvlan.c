/* SPDX-License-Identifier: Apache-2.0
 * macvlan.c - macvlan and ipvlan: containers as machines of their own on a wire of the node. */
#include <errno.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"

#define PROBE "swm0"

static int find_parent(struct kern *k, const struct table *t, struct link_info *out,
                       struct sw_err *err)
{
    int r = link_get(&k->node, t->local->link, out, err);

    return r == LINK_ABSENT
               ? sw_err_set(err, SW_E_INVALID, "-o parent interface was not found on the host: %s",
                            t->local->link)
               : r;
}

/* Whether the kernel has such links is only known when there is one. */
int macvlan_apply(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err)
{
    struct link_wire v = {
        .name = PROBE, .ipvlan = t->local->ipvlan, .mode = t->local->wire_mode, .ns = -1
    };
    struct link_info l;
    int r = find_parent(k, t, &l, err);

    if (r < 0)
        return r;
    n->mtu = t->mtu != 0 ? t->mtu : l.mtu;
    if (n->t != NULL)
        return 0;
    v.parent = l.index;
    link_add_wire(&k->node, &v);
    r = nlk_commit(&k->node, err);
    if (r == -EOPNOTSUPP)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "the driver %s is not supported by this node's kernel",
                          t->local->ipvlan ? "ipvlan" : "macvlan");
    if (r == 0 && link_get(&k->node, PROBE, &l, err) == 0) {
        link_del(&k->node, l.index);
        r = nlk_commit(&k->node, err);
    }
    n->dirty = r < 0;
    return r < 0 ? sw_err_wrap(err, "network %s", t->local->name) : 0;
}

/* Kernels before 6.14 want a new link's name to be free in the node's namespace, too, where eth0 is
 * taken: hence it begins with another one. */
static int name_it(const char *name, const char *wanted, struct sw_err *err)
{
    struct link_info l;
    struct nlk nl;
    int r = nlk_open(&nl, NETLINK_ROUTE, err);

    if (r < 0)
        return r;
    r = link_get(&nl, name, &l, err);
    if (r == 0) {
        link_rename(&nl, l.index, wanted);
        r = nlk_commit(&nl, err);
    }
    nlk_close(&nl);
    return r == LINK_ABSENT ? sw_err_set(err, -ENODEV, "%s vanished", name) : r;
}

int macvlan_link(struct kern *k, const struct kern_cont *c, const struct kern_port *p,
                 uint8_t mac[6], struct sw_err *err)
{
    const struct table_local *t = p->net->t->local;
    char name[NET_IFNAME_MAX];
    struct link_wire v = { .name = name,
                           .ipvlan = t->ipvlan,
                           .mode = t->wire_mode,
                           .mtu = p->net->mtu,
                           .mac = mac,
                           .ns = c->ns };
    struct link_info l;
    int r;

    if (p->inner != 0 && !t->ipvlan)
        return 0; /* it has it */
    r = find_parent(k, p->net->t, &l, err);
    if (r < 0)
        return r;
    if (t->ipvlan)
        memcpy(mac, l.mac, sizeof(l.mac));
    if (p->inner != 0)
        return 0;
    v.parent = l.index;
    name_of_port(name, c->id, p->net->key);
    link_add_wire(&k->node, &v);
    r = nlk_commit(&k->node, err);
    return r == 0 ? name_it(name, p->inner_name, err) : r;
}

int macvlan_unlink(const struct kern_port *p, struct sw_err *err)
{
    struct nlk nl;
    int r = nlk_open(&nl, NETLINK_ROUTE, err);

    if (r < 0)
        return r;
    link_del(&nl, p->inner);
    r = nlk_commit(&nl, err);
    nlk_close(&nl);
    return r;
}
