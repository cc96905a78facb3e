/* SPDX-License-Identifier: Apache-2.0
 * table_local.c - the settings of a local network and the allocation of its addresses (IPAM). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/local.h"
#include "agent/net/model/table.h"
#include "common/base/array.h"
#include "common/base/compare.h"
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

static void add_reserved(struct table_local *l, const Swarm__V1__LocalSubnet *s)
{
    sw_array_grow(l->reserved, l->n_reserved, s->n_reserved);
    for (size_t i = 0; i < s->n_reserved; i++)
        l->n_reserved += sw_ip_parse(s->reserved[i]->value, &l->reserved[l->n_reserved]);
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
    if (sw_ip_equal(ip, t->local->gateway6) || addr == t->subnet)
        ip = ip6_at(t->subnet6, (uint32_t)1 << 31 | (addr - t->subnet));
    return ip;
}

struct sw_ip table_local_range6_at(const struct table *t, uint32_t n)
{
    unsigned host_bits = 128u - t->local->range6.bits;

    return host_bits < 32 && n >> host_bits != 0 ? (struct sw_ip){ 0 }
                                                 : ip6_at(t->local->range6, n);
}

static void fill_ip6(struct table_local *l, struct sw_prefix p, const Swarm__V1__LocalSubnet *s)
{
    if (!sw_ip_parse(s->gateway, &l->gateway6))
        l->gateway6 = ip6_at(p, 1);
    if (!sw_prefix_parse(s->range, &l->range6) || l->range6.ip.len != 16)
        l->range6 = p;
}

static void fill_ip4(struct table_local *l, struct sw_prefix p, const Swarm__V1__LocalSubnet *s)
{
    uint32_t unusable = p.bits < 31; /* a /31 has no network or broadcast address (RFC 3021) */

    l->first = sw_ip4_number(p.ip) + unusable;
    l->last = (sw_ip4_number(p.ip) | ~table_mask(p.bits)) - unusable;
    if (!sw_prefix_parse(s->range, &p) || p.ip.len != 4)
        return;
    l->first = SW_MAX(l->first, sw_ip4_number(p.ip));
    l->last = SW_MIN(l->last, sw_ip4_number(p.ip) | ~table_mask(p.bits));
}

static void fill_options(struct table_local *l, const Swarm__V1__NetworkTable *t)
{
    struct sw_err ignored; /* an earlier version stored options without checking them */
    struct sw_ip host = { 0 };

    (void)local_options_read(t, &l->options, &ignored);
    l->isolated = !net_local_option_enabled(t->local, NET_LOCAL_ICC);
    l->no_masquerade = !net_local_option_enabled(t->local, NET_LOCAL_MASQUERADE);
    l->no_ip4 = t->local->ipv4_disabled;
    if (!sw_ip_parse(net_local_option(t->local, NET_LOCAL_HOST_ADDR), &host))
        return;
    if (host.len == 4)
        l->host_addr = sw_ip4_number(host);
    else
        l->host_ip6 = host;
}

void table_local_fill(struct table *out, const Swarm__V1__NetworkTable *t)
{
    static const Swarm__V1__LocalSubnet no_range = SWARM__V1__LOCAL_SUBNET__INIT;
    struct table_local *l = sw_calloc(1, sizeof(*l));
    const Swarm__V1__LocalSubnet *subnet4 = &no_range;
    struct sw_prefix p;

    for (size_t i = 0; i < t->local->n_subnets; i++) {
        const Swarm__V1__LocalSubnet *s = t->local->subnets[i];

        if (!sw_prefix_parse(s->subnet, &p))
            continue;
        add_reserved(l, s);
        if (p.ip.len == 4) {
            subnet4 = s;
        } else if (t->local->ipv6) {
            out->subnet6 = p;
            fill_ip6(l, p, s);
        }
    }
    fill_links(l, t);
    fill_options(l, t);
    fill_ip4(l, sw_prefix4(t->subnet, t->subnet_len), subnet4);
    out->internal = out->internal || (l->macvlan && l->link[0] == '\0'); /* it leads nowhere */
    out->local = l;
}

void table_local_free(struct table_local *l)
{
    if (l == NULL)
        return;
    sw_free(l->reserved);
    sw_free(l);
}

static bool is_reserved(const struct table_local *l, struct sw_ip ip)
{
    for (size_t i = 0; i < l->n_reserved; i++)
        if (sw_ip_equal(l->reserved[i], ip))
            return true;
    return false;
}

bool table_local_is_assignable(const struct table *t, uint32_t addr)
{
    uint32_t host = addr & ~table_mask(t->subnet_len);

    if ((addr & table_mask(t->subnet_len)) != t->subnet || addr == t->gateway)
        return false;
    if (t->subnet_len < 31 && (host == 0 || host == ~table_mask(t->subnet_len)))
        return false;
    return !is_reserved(t->local, sw_ip4(addr));
}

/* The first address of a subnet is the anycast address of its routers (RFC 4291, section 2.6.1). */
bool table_local_is_assignable6(const struct table *t, struct sw_ip ip)
{
    return sw_prefix_has(t->subnet6, ip) && !sw_ip_equal(ip, t->subnet6.ip) &&
           !sw_ip_equal(ip, t->local->gateway6) && !is_reserved(t->local, ip);
}

uint32_t table_local_pick(const struct table *t, uint32_t *used, size_t n)
{
    size_t i = 0;

    if (n > 1)
        qsort(used, n, sizeof(*used), sw_compare_u32);
    /* a wraps to 0 after 255.255.255.255 */
    for (uint32_t a = t->local->first; a != 0 && a <= t->local->last; a++) {
        while (i < n && used[i] < a)
            i++;
        if ((i == n || used[i] != a) && table_local_is_assignable(t, a))
            return a;
    }
    return 0;
}
