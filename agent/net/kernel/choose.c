/* SPDX-License-Identifier: Apache-2.0
 * choose.c - chooses a container's interface names, addresses and default gateway. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/local.h"

static bool precedes(int64_t priority, const char *name, const struct kern_port *other)
{
    if (priority != other->endpoint.gw_priority)
        return priority > other->endpoint.gw_priority;
    return strcmp(name, other->net->t->local->name) < 0;
}

static bool has_gateway(const struct table *t)
{
    return t->local != NULL && !t->internal;
}

struct kern_port *kern_gateway_port(const struct kern_cont *c)
{
    struct kern_port *best = NULL;

    for (size_t i = 0; i < c->n_ports; i++) {
        struct kern_port *p = &c->ports[i];
        const struct table *t = p->net->t;

        if (has_gateway(t) && !t->local->no_ip4 &&
            (best == NULL || precedes(p->endpoint.gw_priority, t->local->name, best)))
            best = p;
    }
    if (best != NULL && c->bridge && precedes(c->egress_endpoint.gw_priority, "bridge", best))
        return NULL;
    return best;
}

struct kern_port *kern_gateway_port6(const struct kern_cont *c)
{
    const struct kern_port *way4 = kern_gateway_port(c);
    struct kern_port *best = NULL;

    for (size_t i = 0; i < c->n_ports; i++) {
        struct kern_port *p = &c->ports[i];
        const struct table *t = p->net->t;

        if (!has_gateway(t) || t->subnet6.ip.len == 0 ||
            (p->ip6 == NET_IP6_DISABLED && p->addr6.len == 0))
            continue;
        if (best != NULL && p->endpoint.gw_priority == best->endpoint.gw_priority &&
            (p == way4 || best == way4))
            best = p == way4 ? p : best;
        else if (best == NULL || precedes(p->endpoint.gw_priority, t->local->name, best))
            best = p;
    }
    return best;
}

const struct kern_port *kern_mesh_port(const struct kern_cont *c)
{
    for (size_t i = 0; i < c->n_ports; i++)
        if (c->ports[i].net->t->ingress)
            return &c->ports[i];
    return NULL;
}

uint32_t kern_cont_addr(const struct kern_cont *c)
{
    const struct kern_port *best = kern_gateway_port(c);

    if (best == NULL)
        return c->egress_addr;
    /* a macvlan address is not reached through the node */
    return net_is_macvlan(best->net) ? 0 : best->addr;
}

/* A container gets an egress link if it asks for one, if it has no other gateway and is not
 * confined to internal or IPv6-only networks, or if it is on an overlay network and publishes
 * host-mode ports. The ingress network does not count if only routes need it, unless there is no
 * other network. */
bool choose_egress(const struct kern_cont *c, const struct net_attach *a)
{
    bool overlay = false;

    if (a->egress == NET_EGRESS_NEVER)
        return false;
    if (a->egress == NET_EGRESS_ALWAYS || c->n_ports == 0)
        return true;
    if (kern_gateway_port(c) != NULL)
        return false;
    for (size_t i = 0; i < c->n_ports; i++) {
        if (c->ports[i].net->t->ingress && a->unpublished && c->n_ports > 1)
            continue;
        overlay = overlay || c->ports[i].net->t->local == NULL;
        if (c->ports[i].net->t->local == NULL && !c->ports[i].net->t->internal)
            return true;
    }
    return overlay && a->n_ports > 0;
}

bool choose_name_is_used(const struct kern_cont *c, const char *name)
{
    for (size_t i = 0; i < c->n_ports; i++)
        if (strcmp(c->ports[i].inner_name, name) == 0)
            return true;
    return strcmp(c->egress_name, name) == 0;
}

/* Give an interface without a @name the one that its endpoint asks for, if any. */
static int take_requested_name(const struct kern_cont *c, const struct net_endpoint *e,
                               char name[NET_IFNAME_MAX], struct sw_err *err)
{
    if (name[0] != '\0' || e->ifname[0] == '\0')
        return 0;
    if (choose_name_is_used(c, e->ifname))
        return sw_err_set(err, SW_E_INVALID, "the container already has an interface %s",
                          e->ifname);
    memcpy(name, e->ifname, NET_IFNAME_MAX);
    return 0;
}

/* Give an interface without a @name the lowest unused one of the form <prefix>N. */
static void take_free_name(const struct kern_cont *c, const char *prefix, char name[NET_IFNAME_MAX])
{
    char candidate[NET_IFNAME_MAX];

    for (unsigned n = 0; name[0] == '\0' && n <= NET_IFACE_MAX; n++) {
        (void)snprintf(candidate, sizeof(candidate), "%.13s%u", prefix, n);
        if (!choose_name_is_used(c, candidate))
            memcpy(name, candidate, sizeof(candidate));
    }
}

int choose_names(struct kern_cont *c, struct sw_err *err)
{
    bool egress = c->egress_addr != 0;

    if (egress && take_requested_name(c, &c->egress_endpoint, c->egress_name, err) < 0)
        return err->code;
    for (size_t i = 0; i < c->n_ports; i++)
        if (take_requested_name(c, &c->ports[i].endpoint, c->ports[i].inner_name, err) < 0)
            return err->code;
    if (egress && c->bridge)
        take_free_name(c, "eth", c->egress_name);
    for (size_t i = 0; i < c->n_ports; i++) {
        const struct table_local *l = c->ports[i].net->t->local;

        take_free_name(c, l != NULL ? l->options.iface_prefix : "eth", c->ports[i].inner_name);
    }
    if (egress)
        take_free_name(c, "eth", c->egress_name);
    return 0;
}

static bool addr_is_free(const struct kern *k, const struct kern_port *p)
{
    struct kern_cont *c;
    size_t it = 0;

    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        for (size_t i = 0; i < c->n_ports; i++)
            if (&c->ports[i] != p && c->ports[i].net == p->net && c->ports[i].addr == p->addr)
                return false;
    return table_local_is_assignable(p->net->t, p->addr);
}

static int check_addr(const struct kern *k, const struct kern_port *p, struct sw_err *err)
{
    const struct table *t = p->net->t;

    if ((p->addr & table_mask(t->subnet_len)) != t->subnet)
        return sw_err_set(err, SW_E_INVALID, NET_LOCAL_OUTSIDE, sw_ip4_text(p->addr).s);
    return addr_is_free(k, p) ? 0 : sw_err_set(err, SW_E_FORBIDDEN, "Address already in use");
}

/* Return: 0, with p->addr still 0 if no address is free; -ENOMEM. */
static int pick_addr(const struct kern *k, struct kern_port *p, const struct sw_ip *avoid,
                     size_t n_avoid)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf used = SW_BUF_INIT;
    struct kern_cont *c;

    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;)
        for (size_t i = 0; i < c->n_ports; i++)
            if (c->ports[i].net == p->net && c->ports[i].addr != 0)
                sw_buf_add(&used, &c->ports[i].addr, sizeof(p->addr));
    for (size_t i = 0; i < n_avoid; i++) {
        uint32_t addr = avoid[i].len == 4 ? sw_ip4_number(avoid[i]) : 0;

        sw_buf_add(&used, &addr, sizeof(addr));
    }
    if (sw_buf_failed(&used))
        return -ENOMEM;
    p->addr =
        table_local_pick(p->net->t, (uint32_t *)(void *)used.data, used.len / sizeof(p->addr));
    return 0;
}

/* The managers assign addresses on overlay networks. On a local network, check the requested
 * address or pick the lowest free one. */
int choose_addr(const struct kern *k, struct kern_port *p, const struct net_attach *a,
                struct sw_err *err)
{
    const struct table_local *l = p->net->t->local;

    if (l == NULL)
        return 0;
    if (local_ip6_check(k, p, err) < 0)
        return err->code;
    if (p->addr != 0)
        return check_addr(k, p, err);
    if (l->no_ip4)
        return 0;
    if (pick_addr(k, p, a->avoid, a->n_avoid) < 0 || (p->addr == 0 && pick_addr(k, p, NULL, 0) < 0))
        return sw_err_set(err, -ENOMEM, "attach");
    return p->addr != 0 ? 0
                        : sw_err_set(err, SW_E_EXHAUSTED,
                                     "no available IPv4 addresses on this "
                                     "network's address pools: %s",
                                     l->name);
}

void choose_mac(const uint8_t asked[6], uint32_t addr, uint8_t out[6])
{
    if (asked[0] + asked[1] + asked[2] + asked[3] + asked[4] + asked[5] != 0)
        memcpy(out, asked, 6);
    else
        link_mac_of(addr, out);
}

static void put_iface(struct net_iface *i, const char *name, uint32_t addr, uint8_t len,
                      const uint8_t mac[6])
{
    *i = (struct net_iface){ .addr = addr, .prefix_len = addr != 0 ? len : 0 };
    memcpy(i->name, name, sizeof(i->name));
    choose_mac(mac, addr, i->mac);
}

void choose_fill_result(struct kern *k, struct kern_cont *c)
{
    struct net_result *r = &c->result;

    for (size_t i = 0; i < c->n_ports; i++) {
        const struct kern_port *p = &c->ports[i];

        put_iface(&r->ifaces[i], p->inner_name, p->addr, table_subnet_of(p->net->t, p->addr).len,
                  p->mac);
        r->ifaces[i].network = p->net->key;
        r->ifaces[i].ingress = p->net->t->ingress;
        r->ifaces[i].mtu = p->net->mtu;
        r->ifaces[i].ip6.ip = p->addr6;
        if (p->addr6.len != 0) {
            r->ifaces[i].ip6.bits = p->net->t->subnet6.bits;
            if (p->net->t->local != NULL && !p->net->t->internal)
                r->ifaces[i].gateway6 = p->net->t->local->gateway6;
        }
        if (p->net->t->local != NULL && !p->net->t->internal)
            r->ifaces[i].gateway = p->net->t->gateway;
        else if (p->net->t->local != NULL && !p->net->t->local->options.ip4.no_address)
            r->ifaces[i].dead_end = p->net->t->gateway;
        r->ifaces[i].internal = p->net->t->local != NULL && p->net->t->internal;
    }
    r->port_addr = kern_cont_addr(c);
    r->n_ifaces = c->n_ports;
    if (c->egress_addr == 0)
        return;
    put_iface(&r->ifaces[r->n_ifaces], c->egress_name, c->egress_addr, k->bridge_len, c->mac);
    r->ifaces[r->n_ifaces].gateway = k->bridge_subnet + 1;
    r->ifaces[r->n_ifaces].mtu = k->underlay_mtu != 0 ? k->underlay_mtu : 1500;
    if (k->defaults.bridge_mtu != 0)
        r->ifaces[r->n_ifaces].mtu = k->defaults.bridge_mtu;
    r->n_ifaces++;
}
