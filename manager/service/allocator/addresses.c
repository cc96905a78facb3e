/* SPDX-License-Identifier: Apache-2.0
 * addresses.c - allocates addresses across the subnets of a network. When none is free, the ingress
 * network gets another subnet; for other networks, the error says what uses the addresses. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "manager/service/allocator/alloc_private.h"
#include "manager/service/allocator/ingress.h"
#include "manager/view/network/subnets.h"

static struct pool *pool_at(struct net *n, size_t i)
{
    return i == 0 ? &n->pool : &n->more[i - 1];
}

static size_t pool_index(const struct net *n, uint32_t addr)
{
    for (size_t i = 0; i < n->n_more; i++) {
        if (subnet_has(n->more[i].net, addr))
            return i + 1;
    }
    return 0;
}

struct pool *alloc_pool_of(struct net *n, uint32_t addr)
{
    return pool_at(n, pool_index(n, addr));
}

uint32_t alloc_room(const struct net *n)
{
    uint32_t room = n->pool.room;

    for (size_t i = 0; i < n->n_more; i++)
        room += n->more[i].room;
    return room;
}

static uint32_t next_free(struct net *n)
{
    size_t at = pool_index(n, n->next_addr);
    uint32_t addr = pool_next(pool_at(n, at), n->next_addr);

    if (addr != 0 && addr >= n->next_addr)
        return addr;
    for (size_t i = 1; i <= n->n_more; i++) {
        uint32_t other = pool_next(pool_at(n, (at + i) % (n->n_more + 1)), 0);

        if (other != 0)
            return other;
    }
    return addr;
}

/* Return: the half of the first subnet that has fewer static VIPs; all of the range if there are none, or the user
 * has chosen one. Files usually number their services in sequence, so the next address must stay free. */
static struct subnet dynamic_range(const struct allocator *a, const struct pool *p)
{
    struct subnet half = { p->net.base, p->net.len + 1 };
    size_t n = 0, n_lower = 0;
    uint64_t addr;

    for (size_t it = 0; sw_map_next_key(&a->static_vips, &it, &addr) != NULL;) {
        n += subnet_has(p->net, (uint32_t)addr);
        n_lower += subnet_has(half, (uint32_t)addr);
    }
    if (n == 0 || p->range.len != p->net.len)
        return p->range;
    half.base += 2 * n_lower >= n ? subnet_size(half) : 0;
    return half;
}

uint32_t alloc_next_free(const struct allocator *a, struct net *n)
{
    const struct subnet range = dynamic_range(a, &n->pool);
    uint32_t addr = next_free(n);

    if (range.len != n->pool.range.len && !subnet_has(range, addr) &&
        subnet_has(range, pool_next(&n->pool, range.base)))
        addr = pool_next(&n->pool, range.base);
    for (size_t i = 0; i < a->static_vips.len && sw_map_get(&a->static_vips, addr) != NULL; i++) {
        n->next_addr = addr + 1;
        addr = next_free(n);
    }
    return addr;
}

static void reserve(struct pool *p, const Swarm__V1__Network *network,
                    const Swarm__V1__IpamConfig *config)
{
    struct sw_ip ip;

    for (size_t i = 0; config != NULL && i < config->n_reserved; i++) {
        if (sw_ip_parse(config->reserved[i]->value, &ip))
            pool_take(p, network_addr4(network, ip));
    }
}

/* Create the pool of subnet number @i. An IPv4 address is also reserved if its IPv6 address is. */
static int add_pool(struct net *n, const Swarm__V1__Network *network, size_t i)
{
    const Swarm__V1__IpamConfig *config = network_config4(network->spec, i);
    struct sw_prefix prefix = network_subnet(network, i);
    struct subnet net = { sw_ip4_number(prefix.ip), prefix.bits };
    struct pool *p = pool_at(n, i);
    struct subnet range;

    if (config == NULL || !subnet_parse(config->range, &range) || !subnet_has(net, range.base) ||
        range.len < net.len)
        range = net;
    if (pool_init(p, net, range) < 0)
        return -ENOMEM;
    pool_take(p, network_gateway(network, i));
    pool_take(p, network_addr4(network, network_gateway6(network)));
    reserve(p, network, config);
    reserve(p, network, network_config6(network->spec));
    n->capacity += p->room;
    return 0;
}

int alloc_add_pools(struct net *n, const Swarm__V1__Network *network)
{
    if (network->subnet == 0 || network->subnet_len < POOL_LEN_MIN || network->subnet_len > 32)
        return 0;
    if (n->pool.bits == NULL && add_pool(n, network, 0) < 0)
        return -ENOMEM;
    for (; n->n_more < network->n_more_subnets; n->n_more++) {
        sw_array_grow(n->more, n->n_more, 1);
        if (add_pool(n, network, n->n_more + 1) < 0)
            return -ENOMEM;
    }
    return 0;
}

void alloc_net_free(struct net *n)
{
    keys_fini(&n->waiting.keys);
    for (size_t i = 0; i <= n->n_more; i++)
        pool_fini(pool_at(n, i));
    sw_free(n->more);
    sw_free(n);
}

/* ---- a full network -------------------------------------------------------------------------- */

/* An ingress network that was created with --subnet grows only by "swarm network enlarge". */
static bool grows_by_itself(const Swarm__V1__Network *n)
{
    const Swarm__V1__IpamConfig *first = network_config4(n->spec, 0);

    return n->spec != NULL && n->spec->ingress && (first == NULL || first->subnet[0] == '\0');
}

bool alloc_will_grow(const struct alloc_step *s, uint64_t network)
{
    const Swarm__V1__Network *n = view_network(s->view, network);

    return n != NULL && grows_by_itself(n) && s->a->growth_refusal.code == 0;
}

static bool is_ingress_full(const struct allocator *a)
{
    const struct net *n = alloc_net(a, a->ingress);

    return n != NULL && n->pool.bits != NULL && n->waiting.keys.n > 0 && alloc_room(n) == 0;
}

void alloc_plan_growth(struct allocator *a)
{
    if (a->growth_tried || !is_ingress_full(a))
        return;
    a->growth_tried = true;
    keys_push(&a->dirty_nets, a->ingress);
}

void alloc_grow(struct alloc_step *s, const struct view_object *o)
{
    const Swarm__V1__Network *stored = o->msg;
    const Swarm__V1__Network *n = txn_current(s->txn, o);
    struct allocator *a = s->a;
    struct net *net = alloc_net(a, o->key);
    struct sw_err err = { 0 };
    uint64_t key;

    if (o->key != a->ingress || !grows_by_itself(n) || n->n_more_subnets != stored->n_more_subnets)
        return;
    if (!is_ingress_full(a)) {
        a->growth_tried = false; /* an address was released meanwhile, but it may not suffice */
        return;
    }
    if (ingress_enlarge(s->view, s->txn, o, "", &err) == 0) {
        a->growth_refusal.code = 0;
        txn_mark(s->txn);
        return;
    }
    /* The waiting objects show "waiting for an additional subnet". Evaluate them again, so that
     * they show why none can be added. */
    if (a->growth_refusal.code == 0) {
        while (alloc_next_waiter(a, &net->waiting, &key))
            (void)alloc_wait(a, &a->waiting, key);
        a->networks_changed = true;
    }
    a->growth_refusal = err;
}

void alloc_explain_full(struct alloc_step *s, const struct view_object *o, struct sw_buf *why)
{
    const Swarm__V1__Network *network = o->msg;
    struct net *n = alloc_net(s->a, o->key);

    /* Check at once whether it can grow, so that a new leader repeats the reason of the last. */
    if (grows_by_itself(network) && !s->a->growth_checked) {
        s->a->growth_checked = true;
        if (ingress_check_growth(s->view, s->txn, o, &s->a->growth_refusal) == 0)
            s->a->growth_refusal.code = 0;
    }
    if (alloc_will_grow(s, o->key)) {
        sw_buf_printf(why, "network %s: waiting for an additional subnet", o->name);
        return;
    }
    sw_buf_printf(why, "network %s: no free address in %s", o->name,
                  sw_prefix_text(network_subnet(network, 0)).s);
    if (n->n_more > 0)
        sw_buf_printf(why, " and %zu more %s", n->n_more, n->n_more == 1 ? "subnet" : "subnets");
    /* Their shares would change while the network stays full, and each waiting task would be written again. */
    sw_buf_printf(why, " (%u in use by nodes, services and containers)", n->capacity);
    if (grows_by_itself(network))
        sw_buf_printf(why, "; %s", s->a->growth_refusal.msg);
    else if (o->key == s->a->ingress)
        sw_buf_printf(why, "; add a subnet with \"swarm network enlarge %s\"", o->name);
    else
        sw_buf_puts(why, "; use a network with a larger --subnet");
}
