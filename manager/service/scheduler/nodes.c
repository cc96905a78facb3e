/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/nodes.h"

#include <stdckdint.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/rules/device.h"
#include "common/rules/host_ip.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "proto/pb.h"

static void rare_clear(struct node_rare *r)
{
    for (size_t i = 0; i < r->n_claims; i++) {
        sw_free(r->claims[i].kind);
        sw_free(r->claims[i].value);
    }
    sw_free(r->claims);
    sw_free(r->ports);
    memset(r, 0, sizeof(*r));
}

void nodes_fini(struct nodes *t)
{
    for (size_t i = 0; i < t->n; i++)
        rare_clear(&t->rare[i]);
    sw_free(t->total_cpu);
    sw_free(t->total_mem);
    sw_free(t->used_cpu);
    sw_free(t->used_mem);
    sw_free(t->active);
    sw_free(t->ready);
    sw_free(t->rare);
    sw_free(t->changed);
    sw_map_fini(&t->index);
    plugin_volume_index_fini(&t->plugin_volumes);
    memset(t, 0, sizeof(*t));
}

uint32_t nodes_find(const struct nodes *t, uint64_t key)
{
    uintptr_t i = (uintptr_t)sw_map_get(&t->index, key);

    return i != 0 ? (uint32_t)(i - 1) : NODES_NONE;
}

static void grow(struct nodes *t)
{
    t->cap = t->cap != 0 ? t->cap * 2 : 16;
    sw_array_grow(t->total_cpu, t->cap, 0);
    sw_array_grow(t->total_mem, t->cap, 0);
    sw_array_grow(t->used_cpu, t->cap, 0);
    sw_array_grow(t->used_mem, t->cap, 0);
    sw_array_grow(t->active, t->cap, 0);
    sw_array_grow(t->ready, t->cap, 0);
    sw_array_grow(t->rare, t->cap, 0);
    sw_array_grow(t->changed, NODES_CHANGES_KEPT, 0);
}

static void note_change(struct nodes *t, uint32_t i)
{
    t->changed[t->n_changes++ % NODES_CHANGES_KEPT] = i;
}

bool nodes_is_ready(const Swarm__V1__Node *n)
{
    return node_is_ready(n) && !node_reboot_is_planned(n) && node_is_active(n);
}

/* A new or vanished name may change what the filters say about any node, so nobody can catch up. */
static void index_plugin_volumes(struct nodes *t, uint64_t key, const Swarm__V1__NodeDescription *d)
{
    if (plugin_volume_index_put(&t->plugin_volumes, key, d))
        t->n_changes += NODES_CHANGES_KEPT + 1;
}

/* The enforcer does not subtract the system's memory, so raising it stops no task. */
static int64_t reservable_memory(const Swarm__V1__NodeDescription *d)
{
    const int64_t total = d->resources->memory_bytes;
    const int64_t system = SW_MAX(d->system_memory_bytes, (int64_t)0);

    return total > system ? total - system : 0;
}

void nodes_put(struct nodes *t, const Swarm__V1__Node *n)
{
    uint32_t i = nodes_find(t, n->meta->key);
    const Swarm__V1__Resources *r = n->description != NULL ? n->description->resources : NULL;

    if (i == NODES_NONE) {
        if (t->n == t->cap)
            grow(t);
        i = (uint32_t)t->n;
        sw_map_set(&t->index, n->meta->key, (void *)(uintptr_t)(i + 1));
        t->used_cpu[i] = 0;
        t->used_mem[i] = 0;
        t->active[i] = 0;
        t->rare[i] = (struct node_rare){ .key = n->meta->key };
        t->n++;
    }
    note_change(t, i);
    index_plugin_volumes(t, n->meta->key, n->description);
    t->rare[i].msg = n;
    t->rare[i].prevents = 0;
    for (size_t k = 0; node_problem_at(n, k) != NULL; k++)
        t->rare[i].prevents |= node_problem_at(n, k)->prevents;
    t->ready[i] = nodes_is_ready(n);
    t->total_cpu[i] = r != NULL ? r->nano_cpus : 0;
    t->total_mem[i] = r != NULL ? reservable_memory(n->description) : 0;
}

void nodes_del(struct nodes *t, uint64_t key)
{
    uint32_t i = nodes_find(t, key);

    if (i == NODES_NONE)
        return;
    note_change(t, i);
    index_plugin_volumes(t, key, NULL);
    (void)sw_map_del(&t->index, key);
    rare_clear(&t->rare[i]);
    t->ready[i] = false;
}

/* ---- use ------------------------------------------------------------------------------------ */

static struct node_claim *find_claim(const struct node_rare *r, const char *kind, const char *value)
{
    for (size_t i = 0; i < r->n_claims; i++) {
        if (strcmp(r->claims[i].kind, kind) == 0 && strcmp(r->claims[i].value, value) == 0)
            return &r->claims[i];
    }
    return NULL;
}

static void claim(struct node_rare *r, const Swarm__V1__GenericResource *g)
{
    struct node_claim *c = find_claim(r, g->kind, g->value);

    if (c == NULL) {
        sw_array_grow(r->claims, r->n_claims, 1);
        c = &r->claims[r->n_claims++];
        *c = (struct node_claim){ sw_strdup(g->kind), sw_strdup(g->value), 0 };
    }
    c->count += g->value[0] != '\0' ? 1 : g->count;
}

static void unclaim(struct node_rare *r, const Swarm__V1__GenericResource *g)
{
    struct node_claim *c = find_claim(r, g->kind, g->value);

    if (c == NULL)
        return;
    c->count -= g->value[0] != '\0' ? 1 : g->count;
    if (c->count > 0)
        return;
    sw_free(c->kind);
    sw_free(c->value);
    *c = r->claims[--r->n_claims];
}

void nodes_charge(struct nodes *t, uint32_t i, const struct node_load *load)
{
    struct node_rare *r = &t->rare[i];
    const struct spec *p = load->spec;

    note_change(t, i);
    if (p->n_host_ports > 0)
        sw_array_grow(r->ports, r->n_ports, p->n_host_ports);
    for (size_t k = 0; k < p->n_host_ports; k++)
        r->ports[r->n_ports++] = p->host_ports[k];
    for (size_t k = 0; k < load->n_generic; k++)
        claim(r, load->generic[k]);
    t->used_cpu[i] += p->cpu;
    t->used_mem[i] += p->mem;
    t->active[i] += load->active;
}

void nodes_release(struct nodes *t, uint32_t i, const struct node_load *load)
{
    struct node_rare *r = &t->rare[i];
    const struct spec *p = load->spec;

    note_change(t, i);
    for (size_t k = 0; k < p->n_host_ports; k++) {
        for (size_t j = 0; j < r->n_ports; j++) {
            if (r->ports[j].id == p->host_ports[k].id &&
                sw_ip_equal(r->ports[j].ip, p->host_ports[k].ip)) {
                r->ports[j] = r->ports[--r->n_ports];
                break;
            }
        }
    }
    for (size_t k = 0; k < load->n_generic; k++)
        unclaim(r, load->generic[k]);
    t->used_cpu[i] -= p->cpu;
    t->used_mem[i] -= p->mem;
    if (load->active && t->active[i] > 0)
        t->active[i]--;
}

/* ---- questions ------------------------------------------------------------------------------ */

static size_t offered(const struct nodes *t, uint32_t i, Swarm__V1__GenericResource ***out)
{
    const Swarm__V1__Node *n = t->rare[i].msg;

    *out = NULL;
    if (n == NULL || n->description == NULL || n->description->resources == NULL)
        return 0;
    *out = n->description->resources->generic;
    return n->description->resources->n_generic;
}

static bool is_named(const Swarm__V1__GenericResource *g)
{
    return g->value[0] != '\0';
}

static bool satisfies(const Swarm__V1__GenericResource *g, const Swarm__V1__GenericResource *want)
{
    return strcmp(g->kind, want->kind) == 0 &&
           (!is_named(want) || strcmp(g->value, want->value) == 0);
}

int64_t nodes_generic_free(const struct nodes *t, uint32_t i,
                           const Swarm__V1__GenericResource *want)
{
    Swarm__V1__GenericResource **g;
    size_t n = offered(t, i, &g);
    int64_t room = 0;

    for (size_t k = 0; k < n; k++) {
        const struct node_claim *c;

        if (!satisfies(g[k], want))
            continue;
        c = find_claim(&t->rare[i], g[k]->kind, g[k]->value);
        if (is_named(g[k]))
            room += c == NULL;
        else
            room += g[k]->count - (c != NULL ? c->count : 0);
    }
    return room;
}

static int64_t count_matching(size_t n, Swarm__V1__GenericResource *const *all,
                              const Swarm__V1__GenericResource *want)
{
    int64_t count = 0;

    for (size_t k = 0; k < n; k++) {
        if (satisfies(all[k], want))
            count += is_named(all[k]) ? 1 : all[k]->count;
    }
    return count;
}

int64_t nodes_generic_total(const struct nodes *t, uint32_t i,
                            const Swarm__V1__GenericResource *want)
{
    Swarm__V1__GenericResource **g;
    size_t n = offered(t, i, &g);

    return count_matching(n, g, want);
}

/* Return: how many resources of the kind of @any, which has no name, a task takes on node @i. A
 * specification may list a kind more than once. */
static int64_t needed(const struct nodes *t, uint32_t i, const struct spec *spec,
                      const Swarm__V1__GenericResource *any)
{
    int64_t sum = 0;
    int64_t all = 0;

    for (size_t k = 0; k < spec->n_generic; k++) {
        const Swarm__V1__GenericResource *g = spec->generic[k];

        if (!satisfies(g, any))
            continue;
        if (g->count == SW_GENERIC_ALL)
            all = SW_MAX(nodes_generic_total(t, i, any), 1);
        else if (ckd_add(&sum, sum, is_named(g) ? 1 : SW_MAX(g->count, 0)))
            return INT64_MAX;
    }
    return SW_MAX(sum, all);
}

static Swarm__V1__GenericResource any_of_kind(const Swarm__V1__GenericResource *g)
{
    Swarm__V1__GenericResource any = SWARM__V1__GENERIC_RESOURCE__INIT;

    any.kind = g->kind;
    return any;
}

bool nodes_generic_fits(const struct nodes *t, uint32_t i, const struct spec *spec)
{
    for (size_t k = 0; k < spec->n_generic; k++) {
        const Swarm__V1__GenericResource *g = spec->generic[k];
        const Swarm__V1__GenericResource any = any_of_kind(g);

        if (nodes_generic_free(t, i, &any) < needed(t, i, spec, &any) ||
            (is_named(g) && nodes_generic_free(t, i, g) == 0))
            return false;
    }
    return true;
}

static void add_generic(size_t *n_out, Swarm__V1__GenericResource ***out,
                        const Swarm__V1__GenericResource *offer, int64_t count)
{
    Swarm__V1__GenericResource *g = pb_new(&swarm__v1__generic_resource__descriptor);

    pb_set_string(&g->kind, offer->kind);
    pb_set_string(&g->value, offer->value);
    g->count = is_named(offer) ? 0 : count;
    pb_add(n_out, out, g);
}

/* Picks free resources until @count of those in @out satisfy @want. */
static void pick(const struct nodes *t, uint32_t i, const Swarm__V1__GenericResource *want,
                 int64_t count, size_t *n_out, Swarm__V1__GenericResource ***out)
{
    Swarm__V1__GenericResource **g;
    size_t n = offered(t, i, &g);

    count -= count_matching(*n_out, *out, want);
    for (size_t j = 0; j < n && count > 0; j++) {
        if (!satisfies(g[j], want) ||
            (is_named(g[j]) && (find_claim(&t->rare[i], g[j]->kind, g[j]->value) != NULL ||
                                count_matching(*n_out, *out, g[j]) > 0)))
            continue;
        add_generic(n_out, out, g[j], count);
        count = is_named(g[j]) ? count - 1 : 0;
    }
}

void nodes_generic_pick(const struct nodes *t, uint32_t i, const struct spec *spec, size_t *n_out,
                        Swarm__V1__GenericResource ***out)
{
    /* Names come first, so that a count does not take what a name asks for. */
    for (size_t k = 0; k < spec->n_generic; k++) {
        if (is_named(spec->generic[k]))
            pick(t, i, spec->generic[k], 1, n_out, out);
    }
    for (size_t k = 0; k < spec->n_generic; k++) {
        const Swarm__V1__GenericResource any = any_of_kind(spec->generic[k]);

        pick(t, i, &any, needed(t, i, spec, &any), n_out, out);
    }
}

bool nodes_port_free(const struct nodes *t, uint32_t i, const struct host_port *port)
{
    const struct node_rare *r = &t->rare[i];

    for (size_t j = 0; j < r->n_ports; j++) {
        if (r->ports[j].id == port->id && sw_host_ip_overlap(r->ports[j].ip, port->ip))
            return false;
    }
    return true;
}

uint32_t nodes_load_permille(const struct nodes *t, uint32_t i)
{
    double cpu = t->total_cpu[i] > 0 ? (double)t->used_cpu[i] / (double)t->total_cpu[i] : 0;
    double mem = t->total_mem[i] > 0 ? (double)t->used_mem[i] / (double)t->total_mem[i] : 0;
    double most = SW_MAX(cpu, mem);

    if (most < 0)
        return 0;
    return most > 4 ? 4000 : (uint32_t)(most * 1000);
}
