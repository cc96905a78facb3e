/* SPDX-License-Identifier: Apache-2.0
 * macvlan.c - macvlan and ipvlan networks, which put containers directly on a parent interface's
 * LAN. */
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

/* The only way to find out whether the kernel has the driver is to create a link, so a new network
 * creates one and deletes it again. */
int macvlan_apply(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err)
{
    struct link_macvlan v = {
        .name = PROBE, .ipvlan = t->local->ipvlan, .mode = t->local->macvlan_mode, .ns = -1
    };
    struct link_info l;
    int r = find_parent(k, t, &l, err);

    if (r < 0)
        return r;
    n->mtu = t->mtu != 0 ? t->mtu : l.mtu;
    if (n->t != NULL)
        return 0;
    v.parent = l.index;
    link_add_macvlan(&k->node, &v);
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

/* Rename the link inside the container. Kernels before 6.14 require the name of a new link to be
 * unused in the node's namespace too, where eth0 is usually taken, so the link is created under a
 * temporary name. */
static int rename_link(const char *name, const char *wanted, struct sw_err *err)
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
    struct link_macvlan v = { .name = name,
                              .ipvlan = t->ipvlan,
                              .mode = t->macvlan_mode,
                              .mtu = p->net->mtu,
                              .mac = mac,
                              .ns = c->ns };
    struct link_info l;
    int r;

    if (p->inner != 0 && !t->ipvlan)
        return 0; /* the link exists already */
    r = find_parent(k, p->net->t, &l, err);
    if (r < 0)
        return r;
    if (t->ipvlan)
        memcpy(mac, l.mac, sizeof(l.mac));
    if (p->inner != 0)
        return 0;
    v.parent = l.index;
    name_of_port(name, c->id, p->net->key);
    link_add_macvlan(&k->node, &v);
    r = nlk_commit(&k->node, err);
    return r == 0 ? rename_link(name, p->inner_name, err) : r;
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
