/* SPDX-License-Identifier: Apache-2.0
 * readopt.c - discovers the links and addresses of a container that an earlier swarmd attached. */
#include <stdio.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "common/base/alloc.h"

struct found {
    const struct kern *k;
    struct kern_cont *c;
    int egress;
};

static bool port_matches(const struct kern_port *p, uint32_t addr, uint8_t len)
{
    const struct table *t = p->net->t;

    if (p->addr != 0 || t->local == NULL)
        return p->addr == addr;
    return len == t->subnet_len && (addr & table_mask(len)) == t->subnet;
}

/* The kernel lists the IPv4 addresses first. The container may have further IPv6 addresses, for
 * example from the router of a macvlan network, so the derived one takes precedence. */
static void found_addr6(struct found *f, int index, struct sw_ip ip, uint8_t len)
{
    for (size_t i = 0; i < f->c->n_ports; i++) {
        struct kern_port *p = &f->c->ports[i];
        const struct table *t = p->net->t;

        if (t->local == NULL || len != t->subnet6.bits || !sw_prefix_has(t->subnet6, ip) ||
            (p->inner != index && (p->inner != 0 || !t->local->no_ip4)))
            continue;
        p->inner = index;
        if (p->addr6.len == 0 || sw_ip_equal(ip, table_ip6(t, p->addr)))
            p->addr6 = ip;
    }
}

static void found_addr(void *arg, int index, const struct sw_ip *ip, uint8_t len)
{
    struct found *f = arg;
    uint32_t a = sw_ip4_number(*ip);
    uint32_t bridge = f->k->bridge_subnet, subnet = a & table_mask(f->k->bridge_len);

    if (ip->len != 4) {
        found_addr6(f, index, *ip, len);
        return;
    }
    /* The ports come first, because an overlay may have the subnet of the node's bridge. */
    for (size_t i = 0; i < f->c->n_ports; i++) {
        struct kern_port *p = &f->c->ports[i];

        if (p->inner != 0 || !port_matches(p, a, len))
            continue;
        p->addr = a;
        p->inner = index;
        return;
    }
    if (len == f->k->bridge_len && (subnet == bridge || subnet == rules_alternate_addr(bridge))) {
        f->c->egress_addr = a;
        f->egress = index;
    }
}

static void found_link(void *arg, const struct link_info *l)
{
    struct found *f = arg;

    if (l->index == f->egress)
        (void)snprintf(f->c->egress_name, sizeof(f->c->egress_name), "%s", l->name);
    for (size_t i = 0; i < f->c->n_ports; i++) {
        struct kern_port *p = &f->c->ports[i];

        if (p->inner == l->index)
            (void)snprintf(p->inner_name, sizeof(p->inner_name), "%s", l->name);
    }
}

/* Whether the container is exempt from the anti-spoofing check of IP addresses. */
static bool was_router(struct kern *k, const struct kern_cont *c)
{
    char name[NET_IFNAME_MAX];
    struct link_info l;
    struct sw_err err;

    for (size_t i = 0; k->overlay >= 0 && i < c->n_ports; i++) {
        name_of_port(name, c->id, c->ports[i].net->key);
        if (link_get(&k->over, name, &l, &err) == 0 && !antispoof_is_fixed(&l))
            return true;
    }
    return false;
}

int readopt_links(struct kern *k, struct kern_cont *c, struct sw_err *err)
{
    struct found f = { k, c, 0 };
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };
    int r = nlk_open(&nl, NETLINK_ROUTE, err);

    if (r < 0)
        return r;
    c->router = c->router || was_router(k, c);
    r = link_addr_list(&nl, found_addr, &f, err);
    return r == 0 ? link_list(&nl, found_link, &f, err) : r;
}
