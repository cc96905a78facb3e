/* SPDX-License-Identifier: Apache-2.0
 * choose.c - chooses a container's interface names, addresses and default gateway. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"

struct kern_port *kern_gateway_port(const struct kern_cont *c)
{
    struct kern_port *best = NULL;

    for (size_t i = 0; i < c->n_ports; i++) {
        const struct table *t = c->ports[i].net->t;

        if (t->local != NULL && !t->internal &&
            (best == NULL || strcmp(t->local->name, best->net->t->local->name) < 0))
            best = &c->ports[i];
    }
    return best == NULL || (c->bridge && strcmp(best->net->t->local->name, "bridge") > 0) ? NULL
                                                                                          : best;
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
 * confined to internal networks, or if it is on an overlay network and publishes host-mode
 * ports. */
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
        overlay = overlay || c->ports[i].net->t->local == NULL;
        if (!c->ports[i].net->t->internal)
            return true;
    }
    return overlay && a->n_ports > 0;
}

/* Find the lowest unused name ethN. */
static void first_free_name(const struct kern_cont *c, char out[NET_IFNAME_MAX])
{
    char name[NET_IFNAME_MAX];
    bool used = true;

    for (unsigned n = 0; used; n++) {
        (void)snprintf(name, sizeof(name), "eth%u", n);
        used = strcmp(c->egress_name, name) == 0;
        for (size_t i = 0; i < c->n_ports; i++)
            used = used || strcmp(c->ports[i].inner_name, name) == 0;
    }
    memcpy(out, name, sizeof(name));
}

void choose_names(struct kern_cont *c)
{
    if (c->bridge && c->egress_addr != 0 && c->egress_name[0] == '\0')
        first_free_name(c, c->egress_name);
    for (size_t i = 0; i < c->n_ports; i++)
        if (c->ports[i].inner_name[0] == '\0')
            first_free_name(c, c->ports[i].inner_name);
    if (c->egress_addr != 0 && c->egress_name[0] == '\0')
        first_free_name(c, c->egress_name);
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

/* The managers assign addresses on overlay networks. On a local network, check the requested
 * address or pick the lowest free one. */
int choose_addr(const struct kern *k, struct kern_port *p, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf used = SW_BUF_INIT;
    struct kern_cont *c;
    size_t it = 0;

    if (p->net->t->local == NULL || p->addr != 0)
        return p->net->t->local == NULL || addr_is_free(k, p)
                   ? 0
                   : sw_err_set(err, SW_E_FORBIDDEN, "Address already in use");
    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        for (size_t i = 0; i < c->n_ports; i++)
            if (c->ports[i].net == p->net && c->ports[i].addr != 0)
                sw_buf_add(&used, &c->ports[i].addr, sizeof(p->addr));
    if (sw_buf_failed(&used))
        return sw_err_set(err, -ENOMEM, "attach");
    p->addr =
        table_local_pick(p->net->t, (uint32_t *)(void *)used.data, used.len / sizeof(p->addr));
    return p->addr != 0 ? 0
                        : sw_err_set(err, SW_E_EXHAUSTED,
                                     "no available IPv4 addresses on this "
                                     "network's address pools: %s",
                                     p->net->t->local->name);
}

void choose_host_addr(struct kern_cont *c)
{
    const struct kern_port *best = kern_gateway_port(c);

    for (size_t i = 0; best != NULL && i < c->result.n_ports; i++)
        if (c->result.ports[i].family == NET_BOTH && best->net->t->local->host_addr != 0) {
            c->result.ports[i].host_addr = best->net->t->local->host_addr;
            c->result.ports[i].family = NET_IP4;
        }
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
    *i = (struct net_iface){ .addr = addr, .prefix_len = len };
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
        else if (p->net->t->local != NULL)
            r->ifaces[i].dead_end = p->net->t->gateway;
    }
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
