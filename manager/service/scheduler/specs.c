/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/specs.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/rules/host_ip.h"
#include "manager/service/scheduler/policy/policy.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define MAX_FAILURES_KEPT 1024
#define FREES_PER_STEP    500 /* services */

static void spec_free(struct spec *p)
{
    sw_list_del(&p->dirty);
    sw_list_del(&p->blocked);
    constraint_fini(&p->constraints);
    sw_free(p->host_ports);
    keys_fini(&p->pending);
    keys_fini(&p->waiting);
    pb_free(p->task);
    sw_free(p);
}

static void take_host_ports(struct spec *p, const Swarm__V1__EndpointSpec *e)
{
    p->ingress = endpoint_needs_ingress(e);
    if (e == NULL || e->n_ports == 0)
        return;
    p->host_ports = sw_calloc(e->n_ports, sizeof(*p->host_ports));
    for (size_t i = 0; i < e->n_ports; i++) {
        const Swarm__V1__PortConfig *c = e->ports[i];

        if (c->mode == SWARM__V1__PORT_CONFIG__MODE__HOST && c->published != 0)
            p->host_ports[p->n_host_ports++] =
                (struct host_port){ (uint32_t)c->protocol << 16 | c->published,
                                    sw_host_ip_of(c->host_ip) };
    }
}

static void take_placement(struct spec *p)
{
    const Swarm__V1__Placement *pl = p->task->placement;
    struct sw_err err;

    if (pl == NULL)
        return;
    p->max_replicas = pl->max_replicas;
    p->unsatisfiable =
        constraint_parse(pl->constraints, pl->n_constraints, &p->constraints, &err) < 0;
}

static struct spec *spec_new(uint64_t version, const Swarm__V1__TaskSpec *task,
                             const Swarm__V1__EndpointSpec *endpoint)
{
    static const Swarm__V1__TaskSpec empty = SWARM__V1__TASK_SPEC__INIT;
    struct spec *p = sw_calloc(1, sizeof(*p));

    p->version = version;
    sw_list_init(&p->dirty);
    sw_list_init(&p->blocked);
    p->task = pb_clone(task != NULL ? task : &empty);
    take_placement(p);
    take_host_ports(p, endpoint);
    if (p->task->resources != NULL && p->task->resources->reservations != NULL) {
        const Swarm__V1__Resources *r = p->task->resources->reservations;

        p->cpu = r->nano_cpus;
        p->mem = r->memory_bytes;
        p->generic = r->generic;
        p->n_generic = r->n_generic;
    }
    return p;
}

static void service_free(struct service_specs *svc)
{
    for (size_t i = 0; i < svc->n_specs; i++)
        spec_free(svc->specs[i]);
    policy_free(svc->policy);
    sw_free(svc->specs);
    sw_free(svc->counts);
    sw_free(svc->failures);
    sw_free(svc);
}

void specs_fini(struct specs *s)
{
    struct service_specs *svc;
    size_t it = 0;

    while ((svc = sw_map_next(&s->services, &it)) != NULL)
        service_free(svc);
    sw_map_fini(&s->services);
}

bool specs_clear_some(struct specs *s)
{
    struct service_specs *svc;
    size_t it = 0;

    for (size_t n = FREES_PER_STEP; n > 0 && (svc = sw_map_next(&s->services, &it)) != NULL; n--) {
        (void)sw_map_del(&s->services, svc->key);
        service_free(svc);
    }
    return s->services.len == 0;
}

struct service_specs *specs_service(const struct specs *s, uint64_t key)
{
    return sw_map_get(&s->services, key);
}

static struct spec *exact(const struct service_specs *svc, uint64_t version)
{
    for (size_t i = svc->n_specs; i-- > 0;) {
        if (svc->specs[i]->version == version)
            return svc->specs[i];
    }
    return NULL;
}

struct spec *specs_find(const struct service_specs *svc, uint64_t version)
{
    struct spec *p = exact(svc, version);

    if (p != NULL || svc->msg == NULL)
        return p;
    return exact(svc, svc->msg->spec_version);
}

struct spec *specs_lookup(const struct specs *s, uint64_t service, uint64_t version)
{
    const struct service_specs *svc = specs_service(s, service);

    return svc != NULL ? specs_find(svc, version) : NULL;
}

static struct spec *add_version(struct service_specs *svc, uint64_t version,
                                const Swarm__V1__TaskSpec *task,
                                const Swarm__V1__EndpointSpec *endpoint)
{
    struct spec *p = exact(svc, version);

    if (p == NULL) {
        p = spec_new(version, task, endpoint);
        p->svc = svc;
        pb_add(&svc->n_specs, &svc->specs, p);
    }
    return p;
}

static struct service_specs *service_made(struct specs *s, uint64_t key)
{
    struct service_specs *svc = specs_service(s, key);

    if (svc == NULL) {
        svc = sw_calloc(1, sizeof(*svc));
        svc->key = key;
        sw_map_set(&s->services, key, svc);
    }
    return svc;
}

struct spec *specs_put_unknown(struct specs *s, const Swarm__V1__Task *t)
{
    Swarm__V1__EndpointSpec e = SWARM__V1__ENDPOINT_SPEC__INIT;

    e.n_ports = t->n_ports;
    e.ports = t->ports;
    return add_version(service_made(s, t->service), t->spec_version,
                       t->origin != NULL ? t->origin->spec : NULL, &e);
}

void specs_put(struct specs *s, const Swarm__V1__Service *msg)
{
    struct service_specs *svc = service_made(s, msg->meta->key);

    svc->msg = msg;
    for (size_t i = 0; i < msg->n_history; i++)
        (void)add_version(svc, msg->history[i]->spec_version, msg->history[i]->task,
                          msg->history[i]->endpoint);
    if (msg->spec != NULL)
        (void)add_version(svc, msg->spec_version, msg->spec->task, msg->spec->endpoint);
    specs_tidy(s, svc);
}

static bool in_history(const struct service_specs *svc, uint64_t version)
{
    if (svc->msg == NULL)
        return false;
    if (svc->msg->spec_version == version)
        return true;
    for (size_t i = 0; i < svc->msg->n_history; i++) {
        if (svc->msg->history[i]->spec_version == version)
            return true;
    }
    return false;
}

void specs_tidy(struct specs *s, struct service_specs *svc)
{
    size_t n = 0;

    for (size_t i = 0; i < svc->n_specs; i++) {
        struct spec *p = svc->specs[i];

        if (p->refs == 0 && p->pending.n == 0 && p->waiting.n == 0 && !in_history(svc, p->version))
            spec_free(p);
        else
            svc->specs[n++] = p;
    }
    svc->n_specs = n;
    if (n == 0 && svc->msg == NULL) {
        (void)sw_map_del(&s->services, svc->key);
        service_free(svc);
    }
}

void specs_del(struct specs *s, uint64_t key)
{
    struct service_specs *svc = specs_service(s, key);

    if (svc == NULL)
        return;
    svc->msg = NULL;
    specs_tidy(s, svc);
}

void specs_unref(struct specs *s, struct spec *spec)
{
    if (--spec->refs == 0)
        specs_tidy(s, spec->svc);
}

/* ---- tasks per node ------------------------------------------------------------------------- */

static size_t probe(const struct service_specs *svc, uint32_t node)
{
    size_t mask = svc->cap_counts - 1;
    size_t i = sw_hash_u64(node) & mask;

    while (svc->counts[i].node != 0 && svc->counts[i].node != node + 1)
        i = (i + 1) & mask;
    return i;
}

uint32_t specs_count(const struct service_specs *svc, uint32_t node)
{
    return svc->cap_counts != 0 ? svc->counts[probe(svc, node)].n : 0;
}

static void grow_counts(struct service_specs *svc)
{
    struct service_specs next = *svc;

    next.cap_counts = 8;
    while (next.cap_counts < svc->n_counts * 2 + 2)
        next.cap_counts *= 2;
    next.counts = sw_calloc(next.cap_counts, sizeof(*next.counts));
    next.n_counts = 0;
    for (size_t i = 0; i < svc->cap_counts; i++) {
        if (svc->counts[i].n != 0) { /* entries that fell to zero are dropped */
            next.counts[probe(&next, svc->counts[i].node - 1)] = svc->counts[i];
            next.n_counts++;
        }
    }
    sw_free(svc->counts);
    *svc = next;
}

void specs_count_add(struct service_specs *svc, uint32_t node, int delta)
{
    struct spec_count *c;

    if ((svc->n_counts + 1) * 4 > svc->cap_counts * 3)
        grow_counts(svc);
    c = &svc->counts[probe(svc, node)];
    if (c->node == 0) {
        c->node = node + 1;
        svc->n_counts++;
    }
    if (delta > 0)
        c->n++;
    else if (c->n > 0)
        c->n--;
}

/* ---- recent failures ------------------------------------------------------------------------ */

void specs_failed(struct service_specs *svc, struct spec_failure failure)
{
    if (svc->n_failures == MAX_FAILURES_KEPT)
        memmove(svc->failures, svc->failures + 1, --svc->n_failures * sizeof(failure));
    sw_array_grow(svc->failures, svc->n_failures, 1);
    svc->failures[svc->n_failures++] = failure;
}

unsigned specs_failures(const struct service_specs *svc, uint64_t version, uint32_t node,
                        int64_t since_ns)
{
    unsigned n = 0;

    for (size_t i = 0; i < svc->n_failures; i++)
        n += svc->failures[i].version == version && svc->failures[i].node == node &&
             svc->failures[i].at_ns > since_ns;
    return n;
}
