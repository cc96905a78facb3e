/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/allocator/free_subnet.h"

#include <stdlib.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/compare.h"
#include "common/base/macro.h"
#include "manager/view/each.h"
#include "manager/view/network/subnets.h"
#include "proto/network_subnets.h"

#define DEFAULT_POOL       0x0a000000u /* 10.0.0.0/8 in /24s: Docker's --default-addr-pool */
#define DEFAULT_POOL_LEN   8
#define DEFAULT_SUBNET_LEN 24
#define NO_ROUTES          33 /* a minimum prefix length that no route has */

struct range {
    uint64_t first, end; /* the addresses from @first up to, but excluding, @end */
};

struct used {
    struct sw_buf memory;
    struct range *v; /* sorted and not adjacent */
    size_t n;
};

/* One pass of a search avoids the nodes' subnets whose prefix has at least this many bits. */
struct min_len {
    uint32_t site, nearby; /* see NodeDescription */
};

struct pools {
    struct subnet v[SW_DEFAULT_POOLS_MAX];
    size_t n;
    uint32_t subnet_len;
};

static void used_fini(struct used *u)
{
    sw_buf_fini(&u->memory);
}

static void used_add(struct used *u, uint32_t addr, uint32_t len)
{
    struct range r = { addr, addr };

    if (len < 1 || len > 32)
        return;
    r.end += subnet_size((struct subnet){ addr, len });
    sw_buf_add(&u->memory, &r, sizeof(r));
}

static void used_add_all(struct used *u, Swarm__V1__SiteSubnet *const *v, size_t n,
                         uint32_t min_len)
{
    for (size_t i = 0; i < n; i++) {
        if (v[i]->subnet_len >= min_len)
            used_add(u, v[i]->subnet, v[i]->subnet_len);
    }
}

/* Collects the subnets of all networks and nodes. This is done once for all candidates, because
 * there may be thousands of each. */
static void used_read(const struct view *v, const struct txn *x, struct min_len min_len,
                      struct used *out)
{
    size_t count;

    view_each(o, v, VIEW_NETWORK)
    {
        const Swarm__V1__Network *n = txn_current(x, o);

        for (size_t i = 0; i < network_subnet_count(n); i++)
            used_add(out, sw_ip4_number(network_subnet(n, i).ip), network_subnet(n, i).bits);
    }
    view_each_node(n, v)
    {
        const Swarm__V1__NodeDescription *d = n->n->description;

        if (d == NULL)
            continue;
        used_add_all(out, d->site_subnets, d->n_site_subnets, min_len.site);
        used_add_all(out, d->nearby_subnets, d->n_nearby_subnets, min_len.nearby);
    }
    if (sw_buf_failed(&out->memory))
        sw_out_of_memory();
    count = out->memory.len / sizeof(*out->v);
    out->v = (struct range *)(void *)out->memory.data;
    if (count > 1)
        qsort(out->v, count, sizeof(*out->v), sw_compare_u64);
    for (size_t i = 0; i < count; i++) {
        if (out->n > 0 && out->v[i].first <= out->v[out->n - 1].end)
            out->v[out->n - 1].end = SW_MAX(out->v[out->n - 1].end, out->v[i].end);
        else
            out->v[out->n++] = out->v[i];
    }
}

/* Searches the gaps between the used ranges, from the bottom of @pool or from its top. */
static bool find_gap(const struct used *u, struct subnet pool, uint32_t len, bool highest,
                     struct subnet *out)
{
    uint64_t size = subnet_size((struct subnet){ 0, len });
    uint64_t pool_end = (uint64_t)pool.base + subnet_size(pool);

    for (size_t k = 0; k <= u->n; k++) {
        size_t i = highest ? u->n - k : k;
        uint64_t first = SW_MAX(i > 0 ? u->v[i - 1].end : 0, (uint64_t)pool.base);
        uint64_t end = SW_MIN(i < u->n ? u->v[i].first : pool_end, pool_end);

        first = (first + size - 1) / size * size;
        end = end / size * size;
        if (first < end) {
            *out = (struct subnet){ (uint32_t)(highest ? end - size : first), len };
            return true;
        }
    }
    return false;
}

static struct pools pools_of(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);
    struct pools p = { .v = { { DEFAULT_POOL, DEFAULT_POOL_LEN },
                              { 0xac100000u, 12 }, /* 172.16.0.0/12 */
                              { 0xc0a80000u, 16 } /* 192.168.0.0/16 */ },
                       .n = 3,
                       .subnet_len = DEFAULT_SUBNET_LEN };

    if (c != NULL && c->default_pool != 0 && c->default_pool_len > 0 && c->default_pool_len <= 30 &&
        (c->default_pool != DEFAULT_POOL || c->default_pool_len != DEFAULT_POOL_LEN ||
         c->n_more_pools > 0)) {
        p.v[0] = (struct subnet){ c->default_pool, c->default_pool_len };
        /* The user chose the pools, so use no others. */
        for (p.n = 1; p.n <= c->n_more_pools && p.n < SW_ARRAY_LEN(p.v); p.n++)
            p.v[p.n] = (struct subnet){ c->more_pools[p.n - 1]->addr, c->more_pools[p.n - 1]->len };
    }
    if (c != NULL && c->subnet_len >= POOL_LEN_MIN && c->subnet_len <= POOL_LEN_MAX)
        p.subnet_len = c->subnet_len;
    return p;
}

/* Picks a subnet that overlaps none of the nodes' subnets. That is impossible if whole private ranges
 * are routed or the pool is small, so later passes ignore the wider ones, and the last takes any
 * free subnet. */
int free_subnet_first(const struct view *v, const struct txn *x, struct subnet *out)
{
    static const struct min_len min_len[] = { { 1, 1 },
                                              { 1, 16 },
                                              { 1, 17 },
                                              { 17, 16 },
                                              { 17, 17 },
                                              { 17, NO_ROUTES },
                                              { NO_ROUTES, NO_ROUTES } };
    struct pools p = pools_of(v);

    for (size_t i = 0; i < SW_ARRAY_LEN(min_len); i++) {
        SW_CLEANUP(used_fini) struct used used = { .memory = SW_BUF_INIT };

        used_read(v, x, min_len[i], &used);
        for (size_t k = 0; k < p.n; k++) {
            if (find_gap(&used, p.v[k], SW_MAX(p.subnet_len, p.v[k].len), false, out))
                return 0;
        }
    }
    return FREE_SUBNET_NONE;
}

/* The top of the pool is far from the subnets that machines and overlays usually have. A node with a
 * route inside an ingress subnet could not join again, so no pass ignores such routes. */
int free_subnet_more(const struct view *v, const struct txn *x, uint32_t len, struct subnet *out)
{
    const uint32_t inside = SW_MIN(len, 17u);
    const struct min_len min_len[] = { { 1, 1 },       { 1, 16 },      { 1, 17 },
                                       { inside, 16 }, { inside, 17 }, { inside, NO_ROUTES } };
    struct pools p = pools_of(v);
    uint32_t longest = SW_MAX(p.subnet_len, (uint32_t)DEFAULT_SUBNET_LEN);

    for (size_t i = 0; i < SW_ARRAY_LEN(min_len); i++) {
        SW_CLEANUP(used_fini) struct used used = { .memory = SW_BUF_INIT };

        used_read(v, x, min_len[i], &used);
        for (size_t k = 0; k < p.n; k++) {
            for (uint32_t bits = SW_MAX(len, SW_MIN(p.v[k].len + 2, longest)); bits <= longest;
                 bits++) {
                if (find_gap(&used, p.v[k], bits, true, out))
                    return 0;
            }
        }
    }
    return FREE_SUBNET_NONE;
}
