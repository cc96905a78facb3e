/* SPDX-License-Identifier: Apache-2.0
 * table_local.c - the settings of a local network and the allocation of its addresses (IPAM). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/local.h"
#include "agent/net/model/table.h"
#include "common/base/macro.h"

static void fill_links(struct table_local *l, const Swarm__V1__NetworkTable *t)
{
    (void)snprintf(l->name, sizeof(l->name), "%s", t->name);
    (void)snprintf(l->link, sizeof(l->link), "%s", t->local->link);
    l->macvlan = net_local_is_macvlan(t->local);
    l->ipvlan = net_local_is_ipvlan(t->local);
    (void)net_local_macvlan_mode(t->local, &l->macvlan_mode);
    if (net_local_option(t->local, NET_LOCAL_LINK) == NULL && !l->macvlan)
        (void)snprintf(l->alt_name, sizeof(l->alt_name), "br-%.12s", t->id);
}

static int fill_reserved(struct table_local *l, const Swarm__V1__LocalSubnet *s)
{
    l->reserved = sw_calloc(s->n_reserved + 1, sizeof(*l->reserved));
    if (l->reserved == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < s->n_reserved; i++) {
        struct sw_ip ip;

        if (sw_ip_parse(s->reserved[i]->value, &ip) && ip.len == 4)
            l->reserved[l->n_reserved++] = sw_ip4_number(ip);
    }
    return 0;
}

/* The address at offset @n in subnet @p. */
static struct sw_ip ip6_at(struct sw_prefix p, uint32_t n)
{
    for (int i = 15; i >= 12; i--, n >>= 8)
        p.ip.b[i] = (uint8_t)(p.ip.b[i] + (n & 0xff)); /* no carry: the host bits are zero */
    return p.ip;
}

struct sw_ip table_local_ip6(const struct table *t, uint32_t addr)
{
    struct sw_ip ip = { 0 };

    if (t->subnet6.ip.len == 0 || addr == 0)
        return ip;
    ip = ip6_at(t->subnet6, addr - t->subnet);
    /* the IPv4 and IPv6 gateways may have different offsets */
    if (sw_ip_equal(ip, t->local->gateway6))
        ip = ip6_at(t->subnet6, (uint32_t)1 << 31 | (addr - t->subnet));
    return ip;
}

static void fill_gateway6(struct table_local *l, const struct sw_prefix *p,
                          const Swarm__V1__LocalSubnet *s)
{
    if (!sw_ip_parse(s->gateway, &l->gateway6))
        l->gateway6 = ip6_at(*p, 1);
}

int table_local_fill(struct table *out, const Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    const char *host = net_local_option(t->local, NET_LOCAL_HOST_ADDR);
    struct table_local *l = sw_calloc(1, sizeof(*l));
    struct sw_prefix p;
    struct sw_ip ip;
    int r = l != NULL ? 0 : -ENOMEM;

    if (r == 0) {
        fill_links(l, t);
        l->isolated = !net_local_option_enabled(t->local, NET_LOCAL_ICC);
        l->no_masquerade = !net_local_option_enabled(t->local, NET_LOCAL_MASQUERADE);
        if (host != NULL && sw_ip_parse(host, &ip) && ip.len == 4)
            l->host_addr = sw_ip4_number(ip);
        l->first = t->subnet + 1;
        l->last = (t->subnet | ~table_mask((uint8_t)t->subnet_len)) - 1;
    }
    for (size_t i = 0; r == 0 && i < t->local->n_subnets; i++) {
        const Swarm__V1__LocalSubnet *s = t->local->subnets[i];

        if (!sw_prefix_parse(s->subnet, &p))
            continue;
        if (p.ip.len == 16) {
            if (t->local->ipv6) {
                out->subnet6 = p;
                fill_gateway6(l, &p, s);
            }
            continue;
        }
        r = fill_reserved(l, s);
        if (!sw_prefix_parse(s->range, &p) || p.ip.len != 4)
            continue;
        l->first = SW_MAX(l->first, sw_ip4_number(p.ip));
        l->last = SW_MIN(l->last, sw_ip4_number(p.ip) | ~table_mask(p.bits));
    }
    if (r < 0) {
        table_local_free(l);
        return sw_err_set(err, r, "network %s", t->name);
    }
    out->local = l;
    return 0;
}

void table_local_free(struct table_local *l)
{
    if (l == NULL)
        return;
    sw_free(l->reserved);
    sw_free(l);
}

bool table_local_is_assignable(const struct table *t, uint32_t addr)
{
    uint32_t host = addr & ~table_mask(t->subnet_len);

    if ((addr & table_mask(t->subnet_len)) != t->subnet || host == 0 || addr == t->gateway ||
        host == ~table_mask(t->subnet_len))
        return false;
    for (size_t i = 0; i < t->local->n_reserved; i++)
        if (t->local->reserved[i] == addr)
            return false;
    return true;
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

uint32_t table_local_pick(const struct table *t, uint32_t *used, size_t n)
{
    size_t i = 0;

    if (n > 1)
        qsort(used, n, sizeof(*used), by_number);
    for (uint32_t a = t->local->first; a <= t->local->last; a++) {
        while (i < n && used[i] < a)
            i++;
        if ((i == n || used[i] != a) && table_local_is_assignable(t, a))
            return a;
    }
    return 0;
}
