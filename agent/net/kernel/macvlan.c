/* SPDX-License-Identifier: Apache-2.0
 * macvlan.c - macvlan and ipvlan networks, which put containers directly on a parent interface's
 * LAN. */
#include <errno.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define PROBE "swm0"

static bool has_own_parent(const struct table *t)
{
    return t->local->link[0] == '\0';
}

/* The socket of the namespace that has the parent. */
static struct nlk *parent_socket(struct kern *k, const struct table *t)
{
    return has_own_parent(t) ? &k->over : &k->node;
}

static int find_parent(struct kern *k, const struct table *t, struct link_info *out,
                       struct sw_err *err)
{
    char own[NET_IFNAME_MAX];
    const char *name = has_own_parent(t) ? own : t->local->link;
    int r;

    name_of_net(own, 'l', t->key);
    r = link_get(parent_socket(k, t), name, out, err);
    return r == LINK_ABSENT ? sw_err_set(err, SW_E_INVALID,
                                         "-o parent interface was not found on the host: %s", name)
                            : r;
}

/* Docker uses a dummy interface as the parent if the user names none. Not every kernel has that
 * driver, so this is a veth pair, with the two names that a bridge network would use. */
static int make_own_parent(struct kern *k, const struct table *t, struct sw_err *err)
{
    char name[NET_IFNAME_MAX];
    char peer[NET_IFNAME_MAX];
    const struct link_veth v = {
        .name = name, .peer_name = peer, .mtu = t->mtu != 0 ? t->mtu : 1500, .peer_ns = -1
    };
    struct link_info l;
    int r = overlay_ns(k, err);

    name_of_net(name, 'l', t->key);
    name_of_net(peer, 'b', t->key);
    if (r == 0)
        r = link_get(&k->over, peer, &l, err);
    if (r == LINK_ABSENT) {
        link_add_veth(&k->over, &v);
        r = link_commit_new(&k->over, peer, &l, err);
    }
    if (r != 0)
        return r;
    link_up(&k->over, l.index); /* the parent has no carrier without it */
    r = nlk_commit(&k->over, err);
    link_settle(&k->over, name);
    return r;
}

/* The only way to find out whether the kernel has the driver is to create a link, so a new network
 * creates one and deletes it again. */
int macvlan_apply(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err)
{
    struct link_macvlan v = {
        .name = PROBE, .ipvlan = t->local->ipvlan, .mode = t->local->macvlan_mode, .ns = -1
    };
    struct nlk *nl = parent_socket(k, t);
    struct link_info l = { 0 };
    int r = has_own_parent(t) ? make_own_parent(k, t, err) : 0;

    if (r == 0)
        r = find_parent(k, t, &l, err);
    if (r < 0)
        return r;
    n->mtu = t->mtu != 0 ? t->mtu : l.mtu;
    if (n->t != NULL)
        return 0;
    v.parent = l.index;
    link_add_macvlan(nl, &v);
    r = nlk_commit(nl, err);
    if (r == -EOPNOTSUPP)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "the driver %s is not supported by this node's kernel",
                          t->local->ipvlan ? "ipvlan" : "macvlan");
    if (r == 0)
        r = link_remove(nl, PROBE, err);
    n->dirty = r < 0;
    return r < 0 ? sw_err_wrap(err, "network %s", t->local->name) : 0;
}

/* Rename the link inside the container. Kernels before 6.14 require the name of a new link to be
 * unused in the node's namespace too, where eth0 is usually taken, so the link is created under a
 * temporary name. */
static int rename_link(const char *name, const char *wanted, struct sw_err *err)
{
    struct link_info l;
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };

    if (nlk_open(&nl, NETLINK_ROUTE, err) < 0 || link_find(&nl, name, &l, err) < 0)
        return err->code;
    link_rename(&nl, l.index, wanted);
    return nlk_commit(&nl, err);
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
    link_add_macvlan(parent_socket(k, p->net->t), &v);
    r = nlk_commit(parent_socket(k, p->net->t), err);
    return r == 0 ? rename_link(name, p->inner_name, err) : r;
}

static int delete_link(const struct kern_port *p, struct sw_err *err)
{
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };

    if (nlk_open(&nl, NETLINK_ROUTE, err) < 0)
        return err->code;
    link_del(&nl, p->inner);
    return nlk_commit(&nl, err);
}

/* The link exists only inside the container, whose namespace another container may keep alive. */
void macvlan_unlink(const struct kern *k, const struct kern_cont *c, struct kern_port *p)
{
    struct sw_err err;

    if (p->inner == 0 || ns_enter(c->ns, &err) < 0)
        return;
    if (delete_link(p, &err) < 0)
        log_warn("link not removed container=%.12s error=%s", c->id, err.msg);
    else
        p->inner = 0;
    ns_leave(k->home);
}
