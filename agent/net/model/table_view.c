/* SPDX-License-Identifier: Apache-2.0
 * table_view.c - makes a sorted struct table from selected entries of an index. */
#include <stdlib.h>

#include "agent/net/model/table_index_priv.h"

/* The arrays of a struct table while they grow. */
struct lists {
    struct sw_buf owners;
    struct sw_buf remotes, nodes, addrs, services, backends, ports, silent;
};

static int compare_u64(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static int compare_u32(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

/* Sort the addresses in @b from byte @start on. */
static void sort_addrs(struct sw_buf *b, size_t start)
{
    if (b->len > start)
        qsort(b->data + start, (b->len - start) / sizeof(uint32_t), sizeof(uint32_t), compare_u32);
}

/* Sort the keys in @b and remove duplicates. Return: their number. */
static size_t sort_keys(struct sw_buf *b)
{
    uint64_t *keys = (void *)b->data;
    size_t n = b->len / sizeof(*keys);
    size_t kept = 0;

    if (n > 1)
        qsort(keys, n, sizeof(*keys), compare_u64);
    for (size_t i = 0; i < n; i++)
        if (kept == 0 || keys[kept - 1] != keys[i])
            keys[kept++] = keys[i];
    b->len = kept * sizeof(*keys);
    return kept;
}

static const struct index_node *better_remote(const struct table_index *x,
                                              const struct index_node *best,
                                              const struct index_node *node)
{
    if (node->key == x->node_key || node->dst.len == 0)
        return best;
    return best == NULL || node->key > best->key ? node : best;
}

static void add_addr(const struct table_index *x, const struct index_addr *a, struct lists *out)
{
    const struct index_node *remote = NULL;
    bool balanced = false;

    sw_list_each(l, &a->nodes)
    {
        remote = better_remote(x, remote, sw_list_entry(l, struct index_node, of_addr));
    }
    sw_list_each(l, &a->endpoints)
    {
        const struct index_endpoint *e = sw_list_entry(l, struct index_endpoint, of_addr);

        remote = better_remote(x, remote, e->node);
        balanced = balanced || e->service->was_balanced;
    }
    if (remote != NULL) {
        struct table_remote r = { a->addr, remote->dst };

        sw_buf_add(&out->remotes, &r, sizeof(r));
    }
    if (!sw_list_empty(&a->nodes))
        sw_buf_add(&out->nodes, &a->addr, sizeof(a->addr));
    if (balanced)
        sw_buf_add(&out->addrs, &a->addr, sizeof(a->addr));
}

/* If the address is briefly in use on several nodes, one that is not down is preferred. */
static void add_owner(const struct index_addr *a, struct lists *out)
{
    const struct index_node *node = NULL;
    struct table_owner owner;

    if (!sw_list_empty(&a->nodes))
        node = sw_list_entry(a->nodes.next, struct index_node, of_addr);
    sw_list_each(l, &a->endpoints)
    {
        if (node == NULL || node->down)
            node = sw_list_entry(l, struct index_endpoint, of_addr)->node;
    }
    if (node == NULL)
        return;
    owner = (struct table_owner){ a->addr, node->down, node->key };
    sw_buf_add(&out->owners, &owner, sizeof(owner));
}

static bool wins_claim(const struct table_index *x, uint64_t claim, uint64_t service)
{
    const struct index_claim *c = sw_map_get(&x->claims, claim);

    for (size_t i = 0; c != NULL && i < c->n; i++)
        if (c->services[i] > service)
            return false;
    return true;
}

static bool has_reachable_backend(const struct index_service *s)
{
    sw_list_each(l, &s->endpoints)
    {
        const struct index_endpoint *e = sw_list_entry(l, struct index_endpoint, of_service);

        if (e->serving && !e->node->silent)
            return true;
    }
    return false;
}

/* Backends on unreachable nodes are left out, unless the service has no others. Return: the number
 * of backends. */
static size_t add_backends(const struct index_service *s, struct lists *out)
{
    bool skip_silent = has_reachable_backend(s);
    size_t start = out->backends.len;

    sw_list_each(l, &s->endpoints)
    {
        const struct index_endpoint *e = sw_list_entry(l, struct index_endpoint, of_service);

        if (e->serving)
            sw_buf_add(skip_silent && e->node->silent ? &out->silent : &out->backends, &e->at->addr,
                       sizeof(e->at->addr));
    }
    sort_addrs(&out->backends, start);
    return (out->backends.len - start) / sizeof(uint32_t);
}

static void add_service(const struct table_index *x, const struct index_service *s,
                        struct lists *out)
{
    struct table_service service = { .key = s->key };

    if (wins_claim(x, claim_of_vip(s->vip), s->key))
        service.vip = s->vip;
    for (size_t i = 0; i < s->n_ports; i++) {
        if (!wins_claim(x, claim_of_port(s->ports[i].proto, s->ports[i].published), s->key))
            continue;
        sw_buf_add(&out->ports, &s->ports[i], sizeof(s->ports[i]));
        service.n_ports++;
    }
    if (index_service_is_balanced(s))
        service.n_backends = add_backends(s, out);
    sw_buf_add(&out->services, &service, sizeof(service));
}

/* Take the array out of @b. It is allocated even if empty, and NULL if memory ran out. */
static void *take_array(struct sw_buf *b, size_t size, size_t *n)
{
    void *array;

    *n = b->len / size;
    array = sw_buf_steal(b);
    sw_buf_fini(b);
    return array;
}

static bool take_lists(struct table *t, struct lists *l)
{
    size_t backends;
    size_t ports;

    t->remotes = take_array(&l->remotes, sizeof(*t->remotes), &t->n_remotes);
    t->owners = take_array(&l->owners, sizeof(*t->owners), &t->n_owners);
    t->nodes = take_array(&l->nodes, sizeof(*t->nodes), &t->n_nodes);
    t->addrs = take_array(&l->addrs, sizeof(*t->addrs), &t->n_addrs);
    t->silent = take_array(&l->silent, sizeof(*t->silent), &t->n_silent);
    t->services = take_array(&l->services, sizeof(*t->services), &t->n_services);
    t->backend_pool = take_array(&l->backends, sizeof(*t->backend_pool), &backends);
    t->port_pool = take_array(&l->ports, sizeof(*t->port_pool), &ports);
    if (t->remotes == NULL || t->nodes == NULL || t->addrs == NULL || t->silent == NULL ||
        t->services == NULL || t->backend_pool == NULL || t->port_pool == NULL)
        return false;
    if (t->owners == NULL)
        return false;
    backends = ports = 0;
    for (size_t i = 0; i < t->n_services; i++) {
        t->services[i].backends = t->backend_pool + backends;
        t->services[i].ports = t->port_pool + ports;
        backends += t->services[i].n_backends;
        ports += t->services[i].n_ports;
    }
    return true;
}

struct table *index_view(const struct table_index *x, struct index_selection *s)
{
    SW_CLEANUP(table_free_ptr) struct table *t = NULL;
    const struct index_node *self = sw_map_get(&x->nodes, x->node_key);
    size_t n_addrs = sort_keys(&s->addrs);
    size_t n_services = sort_keys(&s->services);
    const uint64_t *addrs = (const void *)s->addrs.data;
    const uint64_t *services = (const void *)s->services.data;
    struct lists lists = { 0 };
    struct sw_err err;

    if (sw_buf_failed(&s->addrs) || sw_buf_failed(&s->services) ||
        table_new(&t, x->settings, &err) < 0)
        return NULL;
    t->own_addr = self != NULL && self->at != NULL ? self->at->addr : 0;
    for (size_t i = 0; i < n_addrs; i++) {
        const struct index_addr *a = sw_map_get(&x->addrs, addrs[i]);

        if (a == NULL)
            continue;
        add_addr(x, a, &lists);
        add_owner(a, &lists);
    }
    for (size_t i = 0; i < n_services; i++) {
        const struct index_service *service = sw_map_get(&x->services, services[i]);

        if (service != NULL && service->listed)
            add_service(x, service, &lists);
    }
    sort_addrs(&lists.silent, 0);
    return take_lists(t, &lists) ? sw_steal(t) : NULL;
}

void index_selection_fini(struct index_selection *s)
{
    sw_buf_fini(&s->addrs);
    sw_buf_fini(&s->services);
}

struct table *table_index_view(const struct table_index *x, unsigned lists)
{
    SW_CLEANUP(index_selection_fini) struct index_selection s = { 0 };
    const struct index_service *service;
    const struct index_node *node;
    const struct index_addr *a;
    size_t it;

    for (it = 0; (lists & TABLE_REMOTES) != 0 && (a = sw_map_next(&x->addrs, &it)) != NULL;)
        index_select(&s.addrs, a->addr);
    for (it = 0; (lists & TABLE_NODES) != 0 && (node = sw_map_next(&x->nodes, &it)) != NULL;)
        if (node->at != NULL)
            index_select(&s.addrs, node->at->addr);
    for (it = 0;
         (lists & TABLE_SERVICES) != 0 && (service = sw_map_next(&x->services, &it)) != NULL;)
        index_select(&s.services, service->key);
    return index_view(x, &s);
}

bool table_index_publishes(const struct table_index *x, uint8_t proto, uint16_t port)
{
    return sw_map_get(&x->claims, claim_of_port(proto, port)) != NULL;
}
