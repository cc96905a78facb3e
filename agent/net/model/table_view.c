/* SPDX-License-Identifier: Apache-2.0
 * table_view.c - makes a sorted struct table from selected entries of an index. */
#include <stdlib.h>

#include "agent/net/model/table_index_priv.h"
#include "common/base/compare.h"
#include "common/base/macro.h"
#include "common/rules/service/update.h"

/* The arrays of a struct table while they grow. */
struct lists {
    struct sw_buf remotes, owners, residents, nodes, addrs, services, backends, ports, silent;
};

/* Sort the addresses in @b from byte @start on. */
static void sort_addrs(struct sw_buf *b, size_t start)
{
    if (b->len > start)
        qsort(b->data + start, (b->len - start) / sizeof(uint32_t), sizeof(uint32_t),
              sw_compare_u32);
}

/* Sort the keys in @b and remove duplicates. Return: their number. */
static size_t sort_keys(struct sw_buf *b)
{
    uint64_t *keys = (void *)b->data;
    size_t n = b->len / sizeof(*keys);
    size_t kept = 0;

    if (n > 1)
        qsort(keys, n, sizeof(*keys), sw_compare_u64);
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

static bool wins_vip(const struct table_index *x, const struct index_service *s)
{
    const struct index_claim *c = sw_map_get(&x->claims, claim_of_vip(s->vip));

    for (size_t i = 0; c != NULL && i < c->n; i++) {
        const struct index_service *other = sw_map_get(&x->services, c->services[i]);

        if (other->listed != s->listed ? other->listed : other->key > s->key)
            return false;
    }
    return true;
}

/* The ingress network has no VIP rules, so its bridge routes nothing. */
static void add_resident(const struct table_index *x, uint32_t addr, bool vip, struct lists *out)
{
    const struct index_claim *c = vip ? sw_map_get(&x->claims, claim_of_vip(addr)) : NULL;
    struct table_resident r = { .addr = addr, .vip = vip };

    for (size_t i = 0; c != NULL && i < c->n; i++) {
        const struct index_service *s = sw_map_get(&x->services, c->services[i]);

        if (wins_vip(x, s))
            r.vip6 = s->vip6;
    }
    if (!x->settings->ingress)
        sw_buf_add(&out->residents, &r, sizeof(r));
}

static void add_addr(const struct table_index *x, const struct index_addr *a, struct lists *out)
{
    const struct index_node *remote = NULL;
    bool balanced = false;
    bool here = false;

    sw_list_each(l, &a->nodes)
    {
        remote = better_remote(x, remote, sw_list_entry(l, struct index_node, of_addr));
    }
    sw_list_each(l, &a->endpoints)
    {
        const struct index_endpoint *e = sw_list_entry(l, struct index_endpoint, of_addr);

        remote = better_remote(x, remote, e->node);
        balanced = balanced || e->service->was_balanced;
        here = here || e->node->key == x->node_key;
    }
    if (remote != NULL) {
        struct table_remote r = { a->addr, remote->dst };

        sw_buf_add(&out->remotes, &r, sizeof(r));
    } else if (here) {
        add_resident(x, a->addr, false, out);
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

/* The address families in which the service @key has the protocol, port and host address of @p. With
 * @overlap, a port on all addresses matches every host address. */
static unsigned families_in_use(const struct table_index *x, uint64_t key,
                                const struct table_port *p, bool overlap)
{
    const struct index_service *s = sw_map_get(&x->services, key);
    unsigned families = 0;

    for (size_t i = 0; i < s->n_ports; i++) {
        const struct table_port *q = &s->ports[i];

        if (q->proto == p->proto && q->published == p->published &&
            (sw_ip_equal(q->host, p->host) || (overlap && (q->host.len == 0 || p->host.len == 0))))
            families |= q->families;
    }
    return families & p->families;
}

/* Add @port, without the families in which a service with a higher key has it. Return: false if none
 * is left. */
static bool add_port(const struct table_index *x, uint64_t service, struct table_port port,
                     struct lists *out)
{
    const struct index_claim *c = sw_map_get(&x->claims, claim_of_port(port.proto, port.published));

    for (size_t i = 0; c != NULL && i < c->n; i++)
        if (c->services[i] > service)
            port.families &= (uint8_t)~families_in_use(x, c->services[i], &port, false);
    if (port.families != 0)
        sw_buf_add(&out->ports, &port, sizeof(port));
    return port.families != 0;
}

/* New connections go to the endpoints of the highest rank that the service has. */
enum rank { RANK_UNUSABLE, RANK_STARTING, RANK_SILENT, RANK_REACHABLE, RANK_PREFERRED };

static enum rank rank_of(const struct table_index *x, const struct index_endpoint *e, bool ip6)
{
    if (e->fallback && !ip6 && !e->node->silent && (e->listens || !e->service->replacing))
        return RANK_STARTING;
    if (!e->serving || (ip6 && !e->node->ip6))
        return RANK_UNUSABLE;
    if (e->service->prefer_local && e->node->key == x->node_key)
        return RANK_PREFERRED;
    return e->node->silent ? RANK_SILENT : RANK_REACHABLE;
}

/* Return: the number of backends. */
static size_t add_backends(const struct table_index *x, const struct index_service *s, bool ip6,
                           struct lists *out)
{
    size_t start = out->backends.len;
    enum rank best = RANK_STARTING;

    sw_list_each(l, &s->endpoints)
    {
        enum rank rank = rank_of(x, sw_list_entry(l, struct index_endpoint, of_service), ip6);

        best = SW_MAX(best, rank);
    }
    sw_list_each(l, &s->endpoints)
    {
        const struct index_endpoint *e = sw_list_entry(l, struct index_endpoint, of_service);
        enum rank rank = rank_of(x, e, ip6);

        /* The managers may declare a node down before it is silent, so an endpoint that no longer
         * serves is listed as silent too: unanswered connections to it must choose again. */
        if (rank == best)
            sw_buf_add(&out->backends, &e->at->addr, sizeof(e->at->addr));
        else if (e->node->silent && !ip6)
            sw_buf_add(&out->silent, &e->at->addr, sizeof(e->at->addr));
    }
    sort_addrs(&out->backends, start);
    return (out->backends.len - start) / sizeof(uint32_t);
}

static uint32_t wait_s(const struct index_service *s)
{
    uint32_t stop_s = 0;

    sw_list_each(l, &s->endpoints)
    {
        stop_s = SW_MAX(stop_s, sw_list_entry(l, struct index_endpoint, of_service)->stop_s);
    }
    return SW_UPDATE_WAIT_S + SW_MIN(stop_s, SW_UPDATE_STOP_MAX_S);
}

static void add_service(const struct table_index *x, const struct index_service *s,
                        struct lists *out)
{
    struct table_service service = { .key = s->key, .removed = !s->listed };

    if (wins_vip(x, s)) {
        service.vip = s->vip;
        service.vip6 = s->vip6;
    }
    for (size_t i = 0; i < s->n_ports; i++)
        service.n_ports += add_port(x, s->key, s->ports[i], out);
    if (s->listed && index_service_is_balanced(s))
        service.n_backends = add_backends(x, s, false, out);
    if (s->n_ports > 0)
        service.n_backends6 = add_backends(x, s, true, out);
    if (s->listed && s->replacing && service.n_backends == 0)
        service.wait_s = wait_s(s);
    sw_buf_add(&out->services, &service, sizeof(service));
}

/* Take the array out of @b. It is allocated even if empty. */
static void *take_array(struct sw_buf *b, size_t size, size_t *n)
{
    *n = b->len / size;
    return sw_allocated(sw_buf_steal(b));
}

static void take_lists(struct table *t, struct lists *l)
{
    size_t backends;
    size_t ports;

    t->remotes = take_array(&l->remotes, sizeof(*t->remotes), &t->n_remotes);
    t->owners = take_array(&l->owners, sizeof(*t->owners), &t->n_owners);
    t->residents = take_array(&l->residents, sizeof(*t->residents), &t->n_residents);
    t->nodes = take_array(&l->nodes, sizeof(*t->nodes), &t->n_nodes);
    t->addrs = take_array(&l->addrs, sizeof(*t->addrs), &t->n_addrs);
    t->silent = take_array(&l->silent, sizeof(*t->silent), &t->n_silent);
    t->services = take_array(&l->services, sizeof(*t->services), &t->n_services);
    t->backend_pool = take_array(&l->backends, sizeof(*t->backend_pool), &backends);
    t->port_pool = take_array(&l->ports, sizeof(*t->port_pool), &ports);
    backends = ports = 0;
    for (size_t i = 0; i < t->n_services; i++) {
        t->services[i].backends = t->backend_pool + backends;
        t->services[i].backends6 = t->services[i].backends + t->services[i].n_backends;
        t->services[i].ports = t->port_pool + ports;
        backends += t->services[i].n_backends + t->services[i].n_backends6;
        ports += t->services[i].n_ports;
    }
}

struct table *index_view(const struct table_index *x, struct index_selection *s)
{
    struct table *t = NULL;
    const struct index_node *self = sw_map_get(&x->nodes, x->node_key);
    size_t n_addrs = sort_keys(&s->addrs);
    size_t n_services = sort_keys(&s->services);
    const uint64_t *addrs = (const void *)s->addrs.data;
    const uint64_t *services = (const void *)s->services.data;
    struct lists lists = { 0 };
    struct sw_err err;

    if (sw_buf_failed(&s->addrs) || sw_buf_failed(&s->services))
        sw_out_of_memory();
    (void)table_new(&t, x->settings, &err); /* table_index_new() has checked them */
    t->own_addr = self != NULL && self->at != NULL ? self->at->addr : 0;
    for (size_t i = 0; i < n_addrs; i++) {
        const struct index_addr *a = sw_map_get(&x->addrs, addrs[i]);

        if (a != NULL) {
            add_addr(x, a, &lists);
            add_owner(a, &lists);
        } else if (sw_map_get(&x->claims, claim_of_vip((uint32_t)addrs[i])) != NULL) {
            add_resident(x, (uint32_t)addrs[i], true, &lists);
        }
    }
    for (size_t i = 0; i < n_services; i++) {
        const struct index_service *service = sw_map_get(&x->services, services[i]);

        if (service != NULL && (service->listed || service->vip != 0))
            add_service(x, service, &lists);
    }
    sort_addrs(&lists.silent, 0);
    take_lists(t, &lists);
    return t;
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
    for (it = 0;
         (lists & TABLE_REMOTES) != 0 && (service = sw_map_next(&x->services, &it)) != NULL;)
        index_select(&s.addrs, service->vip);
    for (it = 0; (lists & TABLE_NODES) != 0 && (node = sw_map_next(&x->nodes, &it)) != NULL;)
        if (node->at != NULL)
            index_select(&s.addrs, node->at->addr);
    for (it = 0;
         (lists & TABLE_SERVICES) != 0 && (service = sw_map_next(&x->services, &it)) != NULL;)
        index_select(&s.services, service->key);
    return index_view(x, &s);
}

uint64_t table_index_publishes(const struct table_index *x, uint8_t proto, uint16_t port,
                               const struct sw_ip *host)
{
    const struct index_claim *c = sw_map_get(&x->claims, claim_of_port(proto, port));
    struct table_port p = { .proto = proto, .published = port, .families = TABLE_IP4 | TABLE_IP6 };

    if (host != NULL) {
        p.families = host->len == 16 ? TABLE_IP6 : TABLE_IP4;
        if (!sw_ip_equal(*host, (struct sw_ip){ .len = host->len }))
            p.host = *host;
    }
    for (size_t i = 0; c != NULL && i < c->n; i++)
        if (families_in_use(x, c->services[i], &p, true) != 0)
            return c->services[i];
    return 0;
}
