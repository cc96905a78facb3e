/* SPDX-License-Identifier: Apache-2.0
 * network.c - subnet, gateway and VNI of a network. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/macro.h"
#include "manager/allocator/alloc_private.h"

#define DEFAULT_POOL       0x0a000000u /* 10.0.0.0/8 in /24s: Docker's --default-addr-pool */
#define DEFAULT_POOL_LEN   8
#define DEFAULT_SUBNET_LEN 24

static const char vxlan_ids[] = "com.docker.network.driver.overlay.vxlanid_list";

bool alloc_is_addressed(const Swarm__V1__Network *n)
{
    const char *driver = n->spec != NULL ? n->spec->driver : "";

    return driver[0] == '\0' || strcmp(driver, "overlay") == 0;
}

/* The network that overlaps with @net, NULL: none. Sees what this round gave out. */
static const struct view_object *overlapping(const struct alloc_step *s, struct subnet net,
                                             uint64_t self, struct subnet *with)
{
    sw_list_each(l, view_list(s->view, VIEW_NETWORK))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);
        const Swarm__V1__Network *n = alloc_current(s, o);
        struct subnet other = { n->subnet, n->subnet_len };

        if (o->key != self && n->subnet != 0 && n->subnet_len >= 1 && n->subnet_len <= 32 &&
            subnet_overlaps(net, other)) {
            *with = other;
            return o;
        }
    }
    return NULL;
}

/* ---- subnets that the nodes' own routes use ("site" subnets) --------------------------------- */

struct range {
    uint64_t first, end; /* the addresses from @first up to, but excluding, @end */
};

struct site {
    struct range *v; /* sorted and not adjacent */
    size_t n;
};

static void site_fini(struct site *s)
{
    sw_free(s->v);
}

static int by_first(const void *a, const void *b)
{
    const struct range *x = a;
    const struct range *y = b;

    return (x->first > y->first) - (x->first < y->first);
}

static void merge(struct site *s)
{
    size_t n = 0;

    for (size_t i = 0; i < s->n; i++) {
        if (n > 0 && s->v[i].first <= s->v[n - 1].end)
            s->v[n - 1].end = SW_MAX(s->v[n - 1].end, s->v[i].end);
        else
            s->v[n++] = s->v[i];
    }
    s->n = n;
}

/* Collects and merges the site subnets whose prefix has at least @min_len bits. This is done once
 * for all candidate subnets, because each of thousands of nodes may have different ones. */
static int site_read(const struct alloc_step *s, uint32_t min_len, struct site *out)
{
    size_t most = 0;

    sw_list_each(l, view_list(s->view, VIEW_NODE))
    {
        const struct view_node *vn = view_as_node(sw_list_entry(l, struct view_object, link));

        most += vn->n->description != NULL ? vn->n->description->n_site_subnets : 0;
    }
    out->v = sw_calloc(most + 1, sizeof(*out->v));
    if (out->v == NULL)
        return -ENOMEM;
    sw_list_each(l, view_list(s->view, VIEW_NODE))
    {
        const struct view_node *vn = view_as_node(sw_list_entry(l, struct view_object, link));
        const Swarm__V1__NodeDescription *d = vn->n->description;

        for (size_t i = 0; d != NULL && i < d->n_site_subnets; i++) {
            struct subnet net = { d->site_subnets[i]->subnet, d->site_subnets[i]->subnet_len };

            if (net.len >= min_len && net.len >= 1 && net.len <= 32)
                out->v[out->n++] =
                    (struct range){ net.base, (uint64_t)net.base + subnet_size(net) };
        }
    }
    qsort(out->v, out->n, sizeof(*out->v), by_first);
    merge(out);
    return 0;
}

/* Return: the end of the site range that overlaps @net; 0 if none does. */
static uint64_t at_site(const struct site *s, struct subnet net)
{
    size_t low = 0;
    size_t high = s->n;

    while (low < high) { /* find the first range that ends after net.base */
        size_t mid = low + (high - low) / 2;

        if (s->v[mid].end > net.base)
            high = mid;
        else
            low = mid + 1;
    }
    return low < s->n && s->v[low].first < (uint64_t)net.base + subnet_size(net) ? s->v[low].end
                                                                                 : 0;
}

static bool from_pool(const struct alloc_step *s, uint64_t self, struct subnet pool, uint32_t len,
                      const struct site *site, struct subnet *out)
{
    struct subnet with;

    out->len = SW_MAX(len, pool.len);
    for (uint64_t at = pool.base; at < (uint64_t)pool.base + subnet_size(pool);) {
        uint64_t size = subnet_size(*out);
        uint64_t end;

        out->base = (uint32_t)at;
        if (overlapping(s, *out, self, &with) != NULL)
            end = (uint64_t)with.base + subnet_size(with);
        else
            end = at_site(site, *out);
        if (end == 0)
            return true;
        at = SW_MAX(at + size, (end + size - 1) / size * size); /* skip past whichever ends later */
    }
    return false;
}

/* Picks a subnet that shadows none of the nodes' routes. That is impossible if whole private ranges
 * are routed, so the second pass avoids only routes of /17 or longer, and the third takes any free
 * subnet. */
static bool from_pools(const struct alloc_step *s, uint64_t self, struct subnet *out)
{
    static const uint32_t min_len[] = { 1, 17, 33 };
    struct subnet pools[] = { { DEFAULT_POOL, DEFAULT_POOL_LEN },
                              { 0xac100000u, 12 }, /* 172.16.0.0/12 */
                              { 0xc0a80000u, 16 } /* 192.168.0.0/16 */ };
    const Swarm__V1__Cluster *c = view_cluster(s->view);
    size_t n = SW_ARRAY_LEN(pools);
    uint32_t len = DEFAULT_SUBNET_LEN;

    if (c != NULL && c->default_pool != 0 && c->default_pool_len > 0 && c->default_pool_len <= 30 &&
        (c->default_pool != DEFAULT_POOL || c->default_pool_len != DEFAULT_POOL_LEN)) {
        pools[0] = (struct subnet){ c->default_pool, c->default_pool_len };
        n = 1; /* the user chose this pool, so use no other */
    }
    if (c != NULL && c->subnet_len >= POOL_LEN_MIN && c->subnet_len <= POOL_LEN_MAX)
        len = c->subnet_len;
    for (size_t i = 0; i < SW_ARRAY_LEN(min_len); i++) {
        SW_CLEANUP(site_fini) struct site site = { 0 };

        if (site_read(s, min_len[i], &site) < 0) {
            s->a->stale = true; /* retry later */
            return false;
        }
        for (size_t k = 0; k < n; k++) {
            if (from_pool(s, self, pools[k], len, &site, out))
                return true;
        }
    }
    return false;
}

static bool choose_subnet(const struct alloc_step *s, const Swarm__V1__Network *n,
                          struct subnet *out, char *why, size_t why_len)
{
    const Swarm__V1__IpamOptions *ipam = n->spec != NULL ? n->spec->ipam : NULL;
    const char *wanted = ipam != NULL && ipam->n_configs > 0 ? ipam->configs[0]->subnet : "";
    const struct view_object *o;
    struct subnet with;

    if (wanted[0] == '\0') {
        if (from_pools(s, n->meta->key, out))
            return true;
        (void)snprintf(why, why_len, "no free subnet in the default address pool");
        return false;
    }
    if (!subnet_parse(wanted, out) || out->len < POOL_LEN_MIN || out->len > POOL_LEN_MAX) {
        (void)snprintf(why, why_len, "subnet %.40s is not usable", wanted);
        return false;
    }
    o = overlapping(s, *out, n->meta->key, &with);
    if (o == NULL)
        return true;
    (void)snprintf(why, why_len, "subnet %.40s overlaps with network %.40s", wanted, o->name);
    return false;
}

static uint32_t choose_gateway(const Swarm__V1__Network *n, struct subnet net)
{
    const Swarm__V1__IpamOptions *ipam = n->spec != NULL ? n->spec->ipam : NULL;
    struct sw_ip ip;

    if (ipam != NULL && ipam->n_configs > 0 && sw_ip_parse(ipam->configs[0]->gateway, &ip) &&
        ip.len == 4 && subnet_has(net, sw_ip4_number(ip)))
        return sw_ip4_number(ip);
    return net.base + 1;
}

static uint32_t choose_vni(const struct alloc_step *s, const Swarm__V1__Network *n)
{
    for (size_t i = 0; n->spec != NULL && i < n->spec->n_driver_opts; i++) {
        const Swarm__V1__Label *l = n->spec->driver_opts[i];

        if (strcmp(l->key, vxlan_ids) == 0) {
            unsigned long v = strtoul(l->value, NULL, 10);

            if (v > 0 && v < ALLOC_VNI_LIMIT && sw_map_get(&s->a->vnis, v) == NULL)
                return (uint32_t)v;
        }
    }
    for (uint32_t v = ALLOC_VNI_FIRST; v < ALLOC_VNI_LIMIT; v++) {
        if (sw_map_get(&s->a->vnis, v) == NULL)
            return v;
    }
    return 0;
}

void alloc_network(struct alloc_step *s, const struct view_object *o)
{
    const Swarm__V1__Network *n = alloc_current(s, o);
    struct net *net = alloc_net(s->a, o->key);
    struct subnet subnet = { n->subnet, n->subnet_len };
    Swarm__V1__Network *edit;

    if (net == NULL)
        return;
    if (n->pending_delete && net->users == 0) {
        txn_delete(s->txn, VIEW_NETWORK, n);
        txn_mark(s->txn);
        return;
    }
    if (!alloc_is_addressed(n) || (n->subnet != 0 && n->vni != 0))
        return;
    if (n->subnet == 0 && !choose_subnet(s, n, &subnet, net->why, sizeof(net->why)))
        return;
    edit = txn_edit(s->txn, o);
    if (edit == NULL)
        return;
    edit->subnet = subnet.base;
    edit->subnet_len = subnet.len;
    if (edit->gateway == 0)
        edit->gateway = choose_gateway(n, subnet);
    if (edit->vni == 0) {
        edit->vni = choose_vni(s, n);
        alloc_claim(s->a, (struct claim){ CLAIM_VNI, edit->vni, o->key, 0 });
        if (sw_map_put(&s->a->vnis, edit->vni, s->a) < 0)
            s->a->stale = true;
    }
    net->why[0] = '\0';
    txn_mark(s->txn);
}
