/* SPDX-License-Identifier: Apache-2.0
 * attach.c - a container's interfaces: made, found again, taken away.
 *
 * Every step can be repeated: adopting a container after a restart is attaching it again, with what
 * is already there left alone. Names of links are a function of container and network.
 *
 * A detached container's links are set down first and deleted later, because a deletion waits
 * for RCU grace periods. A link that is down and out of its bridge has no routes, neighbors or
 * FDB entries, so its address can be reused at once. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/hosts.h"
#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

void kern_cont_free(struct kern_cont *c)
{
    sw_close_ptr(&c->ns);
    sw_free(c->id);
    sw_free(c->ports);
    sw_free(c->result.ports);
    sw_free(c->result.resolv_conf);
    sw_free(c->result.hosts);
    sw_free(c);
}

struct kern_cont *kern_cont_find(const struct kern *k, const char *id)
{
    return sw_strmap_get(&k->conts, id);
}

/* ------------------------------------------------------------------------------------ deciding */

int attach_port(const struct kern *k, struct kern_port *p, const struct net_attachment *a,
                struct sw_err *err)
{
    struct kern_net *net = kern_net_find(k, a->network);

    if (net == NULL || net->gone)
        return sw_err_set(err, SW_E_NOT_FOUND, "network %llu is not known on this node",
                          (unsigned long long)a->network);
    if (net->bridge == 0 && !net_is_macvlan(net))
        return sw_err_set(err, SW_E_UNAVAILABLE, "network %llu could not be set up",
                          (unsigned long long)net->key);
    if (ip6_check(k, net, err) < 0)
        return err->code;
    *p = (struct kern_port){ .net = net, .endpoint = a->endpoint, .addr = a->addr };
    if (net->t->local != NULL && net->t->subnet6.ip.len != 0)
        p->addr6 = a->addr6;
    memcpy(p->mac, a->mac, sizeof(p->mac));
    net->users++;
    return 0;
}

static int cont_new(struct kern *k, const struct kern_spec *s, struct kern_cont **out,
                    struct sw_err *err)
{
    const struct net_attach *a = s->a;
    struct kern_cont *c = sw_calloc(1, sizeof(*c));
    int r = 0;

    c->ns = -1;
    c->dirty = true;
    c->bridge = a->bridge;
    c->router = a->router;
    c->single_use = a->single_use;
    c->https_proxy = a->https_proxy;
    c->egress_held = a->egress_held;
    c->is_task = a->task != 0;
    c->egress_endpoint = a->egress_endpoint;
    memcpy(c->mac, a->mac, sizeof(c->mac));
    c->id = sw_strdup(a->container_id);
    c->result.ports = sw_memdup(a->ports, a->n_ports * sizeof(*a->ports));
    c->result.n_ports = a->n_ports;
    c->ports = sw_calloc(a->n_attachments + 1, sizeof(*c->ports));
    for (size_t i = 0; i < a->n_attachments && r == 0; i++) {
        r = attach_port(k, &c->ports[i], &a->attachments[i], err);
        c->n_ports += r == 0;
    }
    if (r == 0)
        sw_strmap_set(&k->conts, c->id, c);
    *out = c; /* also after these failures: the caller undoes them */
    return r;
}

static void cont_remove(struct kern *k, struct kern_cont *c, bool links);

/* -------------------------------------------------------------------------------------- links */

/* A veth pair whose outer end is @v->name. Left-overs of the name are replaced, living ones kept.
 */
static int cont_veth(struct nlk *nl, const struct link_veth *v, bool adopt, int *index,
                     struct sw_err *err)
{
    struct link_info l;
    int r = link_get(nl, v->name, &l, err);

    if (r == 0 && (!adopt || l.master != v->master)) {
        link_del(nl, l.index);
        r = nlk_commit(nl, err);
        if (r == 0)
            r = LINK_ABSENT;
    }
    if (r == LINK_ABSENT) {
        link_add_veth(nl, v);
        r = link_commit_new(nl, v->name, &l, err);
    }
    if (r < 0)
        return sw_err_wrap(err, "%s", v->peer_name);
    *index = l.index;
    return 0;
}

/* All services with published ports share the ingress network, so its tasks must not reach each
 * other. mesh_isolate() does the same for tasks of different nodes. */
static bool is_isolated(const struct table *t)
{
    return t->ingress || (t->local != NULL && t->local->isolated);
}

static int cont_veths(struct kern *k, struct kern_cont *c, bool adopt, struct sw_err *err)
{
    char name[NET_IFNAME_MAX];
    uint8_t gateway[6];
    int index = 0;
    int r = 0;

    for (size_t i = 0; i < c->n_ports && r == 0; i++) {
        struct kern_port *p = &c->ports[i];
        struct link_veth v = { .name = name,
                               .master = p->net->bridge,
                               .mtu = p->net->mtu,
                               .peer_name = p->inner_name,
                               .peer_mac = c->result.ifaces[i].mac,
                               .peer_ns = c->ns,
                               .gso_max = KERN_GSO_MAX };

        if (net_is_macvlan(p->net)) {
            r = macvlan_link(k, c, p, c->result.ifaces[i].mac, err);
            continue;
        }
        name_of_port(name, c->id, p->net->key);
        r = cont_veth(&k->over, &v, adopt, &index, err);
        if (r < 0)
            return r;
        p->outer = index;
        link_set_port(&k->over, index,
                      is_isolated(p->net->t) ? LINK_PORT_ISOLATED : LINK_PORT_CONTAINER);
        link_fdb_mac(&k->over, index, c->result.ifaces[i].mac);
        overlay_own_mac(k, p);
    }
    if (r == 0 && c->n_ports > 0 && k->overlay >= 0)
        r = nlk_commit(&k->over, err);
    if (r == 0 && c->egress_addr != 0) {
        const struct net_iface *e = &c->result.ifaces[c->n_ports];
        struct link_veth v = { .name = name,
                               .mtu = e->mtu,
                               .mac = gateway,
                               .peer_name = e->name,
                               .peer_mac = e->mac,
                               .peer_ns = c->ns };

        link_mac_of(e->gateway, gateway);
        name_of_port(name, c->id, 0);
        r = cont_veth(&k->node, &v, adopt, &index, err);
        if (r < 0)
            return r;
        failclosed_link(k, index, c->egress_addr6.len != 0 ? FAILCLOSED_FROM6 : FAILCLOSED_FROM);
        r = egress_link(k, c, name, index, err);
    }
    return r;
}

static void cont_settle(struct kern *k, const struct kern_cont *c)
{
    char name[NET_IFNAME_MAX];

    for (size_t i = 0; i < c->result.n_ifaces; i++) {
        if (i < c->n_ports && net_is_macvlan(c->ports[i].net))
            continue;
        name_of_port(name, c->id, c->result.ifaces[i].network);
        link_settle(c->result.ifaces[i].network != 0 ? &k->over : &k->node, name);
    }
}

/* Behind 1:1 NAT, an unencrypted overlay has a bridge but no VXLAN device. */
static int check_uplink(const struct kern *k, const struct kern_net *net, struct sw_err *err)
{
    if (net->t->local != NULL || net->t->encrypted || k->data_addr_here)
        return 0;
    return sw_err_set(
        err, SW_E_PRECONDITION,
        "an unencrypted overlay network does not work behind NAT: no interface of this "
        "node has its data path address %s; use an encrypted network",
        sw_ip_text(k->data_addr).s);
}

int attach_inside(struct kern *k, struct kern_cont *c, const struct net_attach *a, bool adopt,
                  struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < c->n_ports; i++) {
        if (c->ports[i].inner_name[0] != '\0') /* already created */
            continue;
        r = check_uplink(k, c->ports[i].net, err);
        if (r == 0)
            r = choose_addr(k, &c->ports[i], a, err);
    }
    if (r == 0 && choose_egress(c, a))
        r = egress_addr_choose(k, c, err);
    if (r == 0)
        r = choose_names(c, err);
    if (r == 0 && !adopt)
        r = sysctls_check_links(c, a, err);
    if (r == 0)
        r = ip6_choose(k, c, a, err);
    if (r < 0)
        return r;
    choose_fill_result(k, c);
    r = cont_veths(k, c, adopt, err);
    if (r == 0)
        r = antispoof_admit(k, c, err);
    if (r == 0)
        r = inside_links(k, c, a, err);
    if (r < 0)
        return r;
    cont_settle(k, c);
    mesh_redirect_add_task(k, c);
    /* An adopted container has its rules, and stays dirty: kern_release() replaces them. */
    return adopt && k->node_hold ? 0 : inside_rules(k, c, err);
}

static bool lacks_local_address(const struct kern_cont *c, const struct net_attach *a)
{
    for (size_t i = 0; i < c->n_ports; i++) {
        if (c->ports[i].net->t->local != NULL && c->ports[i].inner_name[0] == '\0')
            return true;
    }
    return c->egress_addr == 0 && choose_egress(c, a);
}

/* Everything for which the thread has to be in the container's namespace. */
static int cont_inside(struct kern *k, struct kern_cont *c, const struct kern_spec *s,
                       struct sw_err *err)
{
    int r = inside_sysctls(s->a, kern_mesh_port(c) != NULL, err);

    if (r == 0 && s->adopt)
        r = readopt_links(k, c, err);
    /* An address that looks free may belong to a container that is adopted later. */
    if (r == 0 && s->adopt && lacks_local_address(c, s->a))
        r = sw_err_set(err, SW_E_UNAVAILABLE, "an interface is missing, so it is attached again");
    c->has_table = s->adopt || s->a->again;
    if (r == 0)
        r = attach_inside(k, c, s->a, s->adopt, err);
    if (r == 0 && !s->adopt) {
        inside_zones(k, c, s->a);
        inside_host_name(k, c, s->a);
    }
    return r;
}

static int cont_publish(struct kern *k, struct kern_cont *c, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    int r;

    if (ip6_has_port_rules(c) && ip6_ports_changed(k, err) < 0)
        return err->code;
    if (c->result.n_ports == 0 || k->node_dirty)
        return 0; /* when dirty, everything is written soon, these included */
    egress_ports_text(&b, c, true);
    r = kern_nft(k, k->nft, &b, err);
    if (r < 0)
        return sw_err_wrap(err, "publish ports");
    flush_host_ports(k, c, false);
    return 0;
}

int attach_texts(struct kern_cont *c, const struct net_attach *a, struct sw_err *err)
{
    sw_free(c->result.resolv_conf);
    sw_free(c->result.hosts);
    c->result.resolv_conf = hosts_needs_resolver(a, HOSTS_NODE_RESOLV)
                                ? hosts_resolv_conf(&a->dns, HOSTS_NODE_RESOLV)
                                : hosts_own_resolv_conf(&a->dns, HOSTS_NODE_RESOLV);
    c->result.hosts = hosts_file(a, &c->result);
    if (c->result.resolv_conf == NULL || c->result.hosts == NULL)
        return sw_err_set(err, -ENOMEM, "resolver configuration");
    return 0;
}

/* The base rules of the node must be there before the first container that needs them. */
static int cont_node_rules(struct kern *k, struct sw_err *err)
{
    struct sw_err six;
    int r;

    if (!k->node_dirty || k->node_hold)
        return 0;
    r = mesh_rules(k, NULL, NULL, err);
    if (r == 0 && local_rules6(k, &six) < 0) /* a failure of IPv6 must not hold up IPv4 */
        log_warn("network not repaired error=%s", six.msg);
    return r == 0 ? failclosed_update(k, err) : r;
}

/* Whether links from before a detach may still exist. They would occupy the interface names if the
 * namespace is reused, and adoption would take them for working ones. */
static bool may_have_detached_links(const struct kern *k, const struct kern_spec *s)
{
    return s->adopt || sw_strs_has(&k->detached, s->a->container_id);
}

int kern_attach(struct kern *k, struct kern_spec *s, struct kern_cont **out, struct sw_err *err)
{
    struct kern_cont *c = NULL;
    int r =
        kern_cont_find(k, s->a->container_id) != NULL
            ? sw_err_set(err, SW_E_CONFLICT, "container %s is attached already", s->a->container_id)
            : cont_new(k, s, &c, err);

    if (c == NULL) {
        sw_close_ptr(&s->ns);
        return r;
    }
    c->ns = s->ns;
    s->ns = -1;
    if (may_have_detached_links(k, s))
        kern_delete_links(k);
    if (r == 0)
        r = port_modes_choose(c, s->a, err);
    if (r == 0)
        r = egress_ports_choose(k, c, s->adopt, err);
    if (r == 0 && c->https_proxy) /* its rules are written only with all others */
        k->node_dirty = true;
    if (r == 0 && !s->adopt)
        r = cont_node_rules(k, err);
    if (r == 0)
        r = ns_enter(c->ns, err);
    if (r == 0) {
        r = cont_inside(k, c, s, err);
        ns_leave(k->home);
    }
    if (r == 0)
        r = attach_texts(c, s->a, err);
    if (r == 0)
        r = cont_publish(k, c, err);
    if (r < 0) {
        cont_remove(k, c, !s->adopt);
        if (!s->adopt)
            kern_delete_links(k);
        return r == SW_E_CONFLICT || r == SW_E_UNSUPPORTED /* these have Docker's exact message */
                   ? r
                   : sw_err_wrap(err, "network of container %.12s", s->a->container_id);
    }
    c->attached = true;
    *out = c;
    return 0;
}

/* ------------------------------------------------------------------------------------- removal */

static void cont_unpublish(struct kern *k, const struct kern_cont *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err;

    if (ip6_has_port_rules(c) && ip6_ports_changed(k, &err) < 0)
        log_warn("published ports not removed container=%.12s error=%s", c->id, err.msg);
    if (!c->attached)
        return; /* it may have failed because another container has these ports */
    egress_ports_text(&b, c, false);
    if (!k->node_dirty && kern_nft(k, k->nft, &b, &err) < 0) {
        log_warn("published ports not removed container=%.12s error=%s", c->id, err.msg);
        k->node_dirty = true;
    }
    flush_host_ports(k, c, true);
}

static void commit_removal(struct kern *k)
{
    struct sw_err err;

    if (nlk_commit(&k->node, &err) < 0)
        log_warn("links of containers not removed error=%s", err.msg);
    if (k->overlay >= 0 && nlk_commit(&k->over, &err) < 0)
        log_warn("links of containers not removed error=%s", err.msg);
}

void kern_delete_links(struct kern *k)
{
    link_del_doomed(&k->node);
    if (k->overlay >= 0)
        link_del_doomed(&k->over);
    commit_removal(k);
    sw_strs_fini(&k->detached);
}

/* Everything but the links themselves, which are doomed. @links: false leaves what is in the kernel
 * of an adopted container as it was. */
static void cont_remove(struct kern *k, struct kern_cont *c, bool links)
{
    char name[NET_IFNAME_MAX];

    if (sw_strmap_get(&k->conts, c->id) == c)
        sw_strmap_del(&k->conts, c->id);
    if (links)
        cont_unpublish(k, c);
    for (size_t i = 0; i < c->n_ports; i++) {
        name_of_port(name, c->id, c->ports[i].net->key);
        if (links && net_is_macvlan(c->ports[i].net))
            macvlan_unlink(k, c, &c->ports[i]);
        else if (links && k->overlay >= 0)
            link_doom(&k->over, name);
        mesh_redirect_remove_task(&c->ports[i]);
        kern_net_release(k, c->ports[i].net);
    }
    if (links && c->egress_addr != 0) {
        name_of_port(name, c->id, 0);
        link_doom(&k->node, name);
    }
    kern_cont_free(c);
}

/* Whether the container's links need no work at all, because its namespace is about to be destroyed
 * and nothing else refers to them. This is the case for a build step. */
static bool links_die_with_namespace(const struct kern_cont *c)
{
    return c->single_use && c->n_ports == 0 && c->result.n_ports == 0;
}

void kern_detach(struct kern *k, const char *const *ids, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct kern_cont *c = kern_cont_find(k, ids[i]);
        const bool links = c != NULL && !links_die_with_namespace(c);

        if (links && (c->n_ports > 0 || c->egress_addr != 0))
            reset_container(k, c, NULL);
        if (links)
            sw_strs_add(&k->detached, c->id);
        if (c != NULL)
            cont_remove(k, c, links);
    }
    commit_removal(k);
}

/* Drop the containers' references to what kern_purge() is about to remove. Their other interfaces
 * are kept. */
void kern_cont_forget(struct kern *k, bool egress_too)
{
    struct kern_cont *c;
    size_t it = 0;

    while ((c = sw_map_next(&k->conts, &it)) != NULL) {
        size_t n = 0;

        for (size_t i = 0; i < c->n_ports && !egress_too; i++)
            if (c->ports[i].net->t->local != NULL)
                c->ports[n++] = c->ports[i];
        c->n_ports = n;
        if (egress_too)
            c->egress_addr = 0;
    }
}

/* ---------------------------------------------------------------------------------- afterwards */

int kern_resolver(struct kern *k, const char *id, int fds[NETD_DNS_FDS], struct sw_err *err)
{
    struct kern_cont *c = kern_cont_find(k, id);
    int r;

    if (c == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "container %s is not attached", id);
    r = ns_enter(c->ns, err);
    if (r < 0)
        return r;
    r = inside_resolver(k, fds, err);
    ns_leave(k->home);
    return r < 0 ? sw_err_wrap(err, "container %.12s", id) : 0;
}

static bool cont_counter(struct nlk *nl, const char *outer, const char *inner,
                         struct net_counters *o)
{
    struct link_info l;
    struct sw_err err;

    if (link_get(nl, outer, &l, &err) != 0)
        return false;
    /* Seen from the other end of the pair: what we received it sent. */
    *o = (struct net_counters){ .rx_bytes = l.stats.tx_bytes,
                                .rx_packets = l.stats.tx_packets,
                                .rx_errors = l.stats.tx_errors,
                                .rx_dropped = l.stats.tx_dropped,
                                .tx_bytes = l.stats.rx_bytes,
                                .tx_packets = l.stats.rx_packets,
                                .tx_errors = l.stats.rx_errors,
                                .tx_dropped = l.stats.rx_dropped };
    snprintf(o->name, sizeof(o->name), "%s", inner);
    return true;
}

size_t kern_counters(struct kern *k, const char *id, struct net_counters *out, size_t max)
{
    const struct kern_cont *c = kern_cont_find(k, id);
    char name[NET_IFNAME_MAX];
    size_t n = 0;

    for (size_t i = 0; c != NULL && i < c->result.n_ifaces && n < max; i++) {
        const struct net_iface *f = &c->result.ifaces[i];

        if (f->network != 0 && k->overlay < 0)
            continue;
        name_of_port(name, c->id, f->network);
        n += cont_counter(f->network != 0 ? &k->over : &k->node, name, f->name, &out[n]);
    }
    return n;
}
