/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/agent/net/random_table.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/map.h"
#include "proto/pb.h"

#define ENDPOINTS 100

unsigned random_below(struct random_table *r, unsigned n)
{
    return (unsigned)(sw_hash_u64(++r->state) % n);
}

void random_table_init(struct random_table *r, uint64_t seed, bool unique_addrs)
{
    *r = (struct random_table){ seed << 32, unique_addrs,
                                pb_new(&swarm__v1__network_table__descriptor) };
    r->whole->key = RANDOM_KEY;
    r->whole->name = sw_strdup("net");
    r->whole->version = 1;
    r->whole->subnet = RANDOM_SUBNET;
    r->whole->subnet_len = 24;
    r->whole->vni = 4097;
}

void random_table_fini(struct random_table *r)
{
    pb_free(r->whole);
}

static void append(size_t *n, void *array, void *item)
{
    if (pb_add(n, array, item) < 0)
        abort();
}

static void append_key(size_t *n, uint64_t **array, uint64_t key)
{
    *array = sw_realloc(*array, (*n + 1) * sizeof(key));
    (*array)[(*n)++] = key;
}

/* @unique is the host number that only this entry may use. */
static uint32_t some_addr(struct random_table *r, unsigned unique)
{
    return RANDOM_SUBNET + (r->unique_addrs ? unique : 1 + random_below(r, 40));
}

static char *some_name(struct random_table *r)
{
    return sw_asprintf("name%u", random_below(r, RANDOM_NAMES));
}

static void change_node(struct random_table *r, Swarm__V1__NetworkTableDiff *d)
{
    Swarm__V1__NetworkTable *t = r->whole;
    unsigned key = 1 + random_below(r, RANDOM_NODES);
    Swarm__V1__NetworkNode *n;

    for (size_t i = t->n_nodes; i-- > 0;) {
        if (t->nodes[i]->key == key) {
            pb_free(t->nodes[i]);
            t->nodes[i] = t->nodes[--t->n_nodes];
        }
    }
    if (random_below(r, 4) == 0) {
        append_key(&d->n_removed_nodes, &d->removed_nodes, key);
        return;
    }
    n = pb_new(&swarm__v1__network_node__descriptor);
    n->key = key;
    n->addr = random_below(r, 4) == 0 ? 0 : some_addr(r, key);
    n->data_addr = sw_asprintf("192.0.2.%u", 250 + random_below(r, 7)); /* 256 is invalid */
    append(&t->n_nodes, &t->nodes, n);
    append(&d->n_nodes, &d->nodes, pb_clone(n));
}

static void change_service(struct random_table *r, Swarm__V1__NetworkTableDiff *d)
{
    Swarm__V1__NetworkTable *t = r->whole;
    unsigned key = 1 + random_below(r, RANDOM_SERVICES);
    Swarm__V1__NetworkService *s;

    for (size_t i = t->n_services; i-- > 0;) {
        if (t->services[i]->key == key) {
            pb_free(t->services[i]);
            t->services[i] = t->services[--t->n_services];
        }
    }
    if (random_below(r, 4) == 0) {
        append_key(&d->n_removed_services, &d->removed_services, key);
        return;
    }
    s = pb_new(&swarm__v1__network_service__descriptor);
    s->key = key;
    s->name = some_name(r);
    s->vip = random_below(r, 3) == 0 ? 0 : some_addr(r, 10 + key);
    if (random_below(r, 2) == 0)
        append(&s->n_aliases, &s->aliases, some_name(r));
    for (unsigned i = random_below(r, 3); i > 0; i--) {
        Swarm__V1__PortConfig *p = pb_new(&swarm__v1__port_config__descriptor);

        p->published = 8000 + 10 * i + random_below(r, 5);
        p->target = 80 + random_below(r, 2);
        append(&s->n_ports, &s->ports, p);
    }
    append(&t->n_services, &t->services, s);
    append(&d->n_services, &d->services, pb_clone(s));
}

static void change_endpoint(struct random_table *r, Swarm__V1__NetworkTableDiff *d, unsigned task)
{
    Swarm__V1__NetworkTable *t = r->whole;
    char *id = sw_asprintf("task%u", task);
    Swarm__V1__NetworkEndpoint *e;

    for (size_t i = t->n_endpoints; i-- > 0;) {
        if (strcmp(t->endpoints[i]->task_id, id) == 0) {
            pb_free(t->endpoints[i]);
            t->endpoints[i] = t->endpoints[--t->n_endpoints];
        }
    }
    if (random_below(r, 4) == 0) {
        append(&d->n_removed_endpoints, &d->removed_endpoints, id);
        return;
    }
    e = pb_new(&swarm__v1__network_endpoint__descriptor);
    e->task_id = id;
    e->container_name = sw_strdup(id);
    e->service = random_below(r, 3) != 0 ? 1 : random_below(r, RANDOM_SERVICES + 1);
    e->node = 1 + random_below(r, RANDOM_NODES);
    e->addr = some_addr(r, 20 + 2 * task + random_below(r, 2));
    e->serving = random_below(r, 5) != 0;
    if (random_below(r, 8) == 0)
        e->hostname = some_name(r);
    if (random_below(r, 16) == 0)
        append(&e->n_aliases, &e->aliases, some_name(r));
    append(&t->n_endpoints, &t->endpoints, e);
    append(&d->n_endpoints, &d->endpoints, pb_clone(e));
}

Swarm__V1__NetworkTableDiff *random_table_change(struct random_table *r)
{
    Swarm__V1__NetworkTableDiff *d = pb_new(&swarm__v1__network_table_diff__descriptor);
    unsigned first = random_below(r, ENDPOINTS);

    d->key = RANDOM_KEY;
    d->base_version = r->whole->version;
    d->version = ++r->whole->version;
    if (random_below(r, 4) == 0)
        change_node(r, d);
    if (random_below(r, 3) == 0)
        change_service(r, d);
    for (unsigned i = random_below(r, 4); i > 0; i--)
        change_endpoint(r, d, (first + i) % ENDPOINTS);
    return d;
}

static bool same_entries(const void *array_a, size_t n_a, const void *array_b, size_t n_b)
{
    const void *const *a = array_a;
    const void *const *b = array_b;

    for (size_t i = 0; i < n_a; i++) {
        size_t j = 0;

        while (j < n_b && !pb_equal(a[i], b[j]))
            j++;
        if (j == n_b)
            return false;
    }
    return n_a == n_b;
}

bool random_table_equal(const Swarm__V1__NetworkTable *a, const Swarm__V1__NetworkTable *b)
{
    return a->key == b->key && a->mtu == b->mtu && strcmp(a->name, b->name) == 0 &&
           same_entries(a->nodes, a->n_nodes, b->nodes, b->n_nodes) &&
           same_entries(a->services, a->n_services, b->services, b->n_services) &&
           same_entries(a->endpoints, a->n_endpoints, b->endpoints, b->n_endpoints);
}
