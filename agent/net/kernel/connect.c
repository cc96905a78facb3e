/* SPDX-License-Identifier: Apache-2.0
 * connect.c - connects a running container to networks and disconnects it from others.
 *
 * The requested networks are compared with the current ones. Links to networks that are no longer
 * listed are deleted, missing links are created, and the rest are not touched. If the default
 * gateway changes, published ports are redirected to the container's address on that network. */
#include <string.h>

#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

struct change {
    struct kern *k;
    struct kern_cont *c;
    const struct net_attach *a;
    struct kern_cont
        old;      /* a shallow copy of @c before; @c has copies of the ports that are kept */
    bool started; /* links or routes may have changed */
};

static const struct kern_port *port_on(const struct kern_port *list, size_t n,
                                       const struct kern_net *net)
{
    for (size_t i = 0; i < n; i++)
        if (list[i].net == net)
            return &list[i];
    return NULL;
}

/* Replace c->ports with the ports that h->a requests. Existing ports keep their state; new ones
 * get an address, so that a conflict is found before any link is deleted, but no interface. */
static int take_ports(struct change *h, struct sw_err *err)
{
    struct kern_cont *c = h->c;
    int r = 0;

    c->ports = sw_calloc(h->a->n_attachments + 1, sizeof(*c->ports));
    c->n_ports = 0;
    for (size_t i = 0; i < h->a->n_attachments && r == 0; i++) {
        struct kern_port *p = &c->ports[c->n_ports];
        const struct kern_port *was;

        r = attach_port(h->k, p, &h->a->attachments[i], err);
        if (r < 0)
            continue;
        c->n_ports++;
        was = port_on(h->old.ports, h->old.n_ports, p->net);
        if (was != NULL)
            *p = *was;
        else
            r = choose_addr(h->k, p, h->a, err);
    }
    return r;
}

/* Mark for deletion the links of the ports in @list whose network is not in @other. */
static void doom_removed(struct change *h, struct kern_port *list, size_t n,
                         const struct kern_port *other, size_t n_other)
{
    char name[NET_IFNAME_MAX];

    for (size_t i = 0; i < n; i++) {
        if (port_on(other, n_other, list[i].net) != NULL)
            continue;
        if (net_is_macvlan(list[i].net)) {
            macvlan_unlink(h->k, h->c, &list[i]);
            continue;
        }
        /* On a local network, connections survive if the container is connected again. */
        if (list[i].net->t->local == NULL)
            reset_container(h->k, h->c, &list[i]);
        name_of_port(name, h->c->id, list[i].net->key);
        mesh_redirect_remove_task(&list[i]);
        link_doom(&h->k->over, name);
    }
}

static void release(struct kern *k, struct kern_port *list, size_t n)
{
    for (size_t i = 0; i < n; i++)
        kern_net_release(k, list[i].net);
    sw_free(list);
}

static void doom_egress(struct change *h)
{
    char name[NET_IFNAME_MAX];

    name_of_port(name, h->c->id, 0);
    link_doom(&h->k->node, name);
}

/* Recreate the links, routes and rules that a failed change deleted or replaced. */
static void restore(struct kern *k, struct kern_cont *c, const struct net_attach *failed)
{
    const struct net_attach a = { .egress =
                                      c->egress_addr != 0 ? NET_EGRESS_ALWAYS : NET_EGRESS_NEVER,
                                  .link_sysctls = failed->link_sysctls,
                                  .ip6 = failed->ip6 };
    struct sw_err err;
    int r = ns_enter(c->ns, &err);

    if (r == 0) {
        r = attach_inside(k, c, &a, true, &err);
        ns_leave(k->home);
    }
    if (r < 0)
        log_warn("cannot restore the previous networks container=%.12s error=%s", c->id, err.msg);
}

static void undo(struct change *h)
{
    struct kern_cont *c = h->c;

    doom_removed(h, c->ports, c->n_ports, h->old.ports, h->old.n_ports);
    if (h->old.egress_addr == 0 && c->egress_addr != 0)
        doom_egress(h);
    kern_delete_links(h->k);
    release(h->k, c->ports, c->n_ports);
    c->ports = h->old.ports;
    c->n_ports = h->old.n_ports;
    c->bridge = h->old.bridge;
    c->egress_endpoint = h->old.egress_endpoint;
    c->egress_addr = h->old.egress_addr;
    memcpy(c->egress_name, h->old.egress_name, sizeof(c->egress_name));
    choose_fill_result(h->k, c);
    if (h->started)
        restore(h->k, c, h->a);
}

/* Old links are deleted before new ones are created, which may reuse their names and routes. */
static void leave(struct change *h)
{
    struct kern_cont *c = h->c;

    h->started = true;
    doom_removed(h, h->old.ports, h->old.n_ports, c->ports, c->n_ports);
    if (c->egress_addr != 0 && !choose_egress(c, h->a)) {
        doom_egress(h);
        c->egress_addr = 0;
        c->egress_name[0] = '\0';
    }
    kern_delete_links(h->k);
}

static int join(struct change *h, struct sw_err *err)
{
    int r = ns_enter(h->c->ns, err);

    if (r < 0)
        return r;
    r = attach_inside(h->k, h->c, h->a, true, err);
    ns_leave(h->k->home);
    return r == 0 ? attach_texts(h->c, h->a, err) : r;
}

/* Redirect the published ports to the container's new address. @old has the commands that delete
 * the previous rules. */
static void republish(struct kern *k, const struct kern_cont *c, const struct sw_buf *old)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err;

    if (k->node_dirty || k->node_hold)
        return;
    b.failed = sw_buf_failed(old);
    sw_buf_add(&b, old->data, old->len);
    egress_ports_text(&b, c, true);
    if (kern_nft(k, k->nft, &b, &err) == 0)
        return;
    log_warn("cannot redirect published ports container=%.12s error=%s", c->id, err.msg);
    k->node_dirty = true;
}

int kern_change(struct kern *k, const struct net_attach *a, struct kern_cont **out,
                struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf ports = SW_BUF_INIT;
    struct kern_cont *c = kern_cont_find(k, a->container_id);
    struct change h = { .k = k, .c = c, .a = a };
    struct sw_err six;
    bool had_ip6_rules;
    uint32_t addr;
    int r;

    if (c == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "container %s is not attached", a->container_id);
    addr = kern_cont_addr(c);
    had_ip6_rules = ip6_has_port_rules(c);
    egress_ports_text(&ports, c, false);
    h.old = *c;
    c->bridge = a->bridge;
    c->egress_endpoint = a->egress_endpoint;
    c->router = c->router || a->router;
    c->egress_held = a->egress_held;
    r = take_ports(&h, err);
    if (r == 0) {
        leave(&h);
        r = join(&h, err);
    }
    if (r < 0) {
        undo(&h);
        return sw_err_wrap(err, "network of container %.12s", c->id);
    }
    release(k, h.old.ports, h.old.n_ports);
    if (kern_cont_addr(c) != addr) {
        republish(k, c, &ports);
        flush_host_ports_moved(k, c, addr);
    }
    if ((had_ip6_rules || ip6_has_port_rules(c)) && ip6_ports_changed(k, &six) < 0)
        log_warn("cannot redirect published ports container=%.12s error=%s", c->id, six.msg);
    *out = c;
    return 0;
}
