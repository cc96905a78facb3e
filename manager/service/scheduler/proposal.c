/* SPDX-License-Identifier: Apache-2.0
 * The specifications have a table of their own, so the scheduler's services and their policies stay as they are. */
#include "manager/service/scheduler/proposal.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/policy/affinity_names.h"
#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/view/service_labels.h"

struct member {
    Swarm__V1__Meta meta;
    Swarm__V1__Service msg;
    struct filter_run run;
    struct policy policy;
    struct policy named[2 * SW_AFFINITY_MAX]; /* the filters read only their svc */
    size_t n_named;
};

struct proposal {
    struct scheduler *s;
    struct specs specs;
    size_t n;
    struct member members[];
};

/* Return: NULL unless another service that exists has this @name. */
static struct policy *resolve(const struct proposal *p, struct member *m, const char *name)
{
    const struct view_object *o = affinity_names_find(m->run.view, &m->policy.labels, name);
    struct service_specs *svc = o != NULL ? specs_service(&p->s->specs, o->key) : NULL;

    if (svc == NULL || strcmp(o->name, m->msg.spec->annotations->name) == 0)
        return NULL;
    m->named[m->n_named].svc = svc;
    return &m->named[m->n_named++];
}

static void link_affinities(const struct proposal *p, struct member *m)
{
    const struct sw_labels labels = service_labels(m->msg.spec);
    struct policy *policy = &m->policy;
    struct sw_label_err ignored;
    size_t n = 0;

    (void)sw_placement_parse(&labels, &policy->labels, &ignored);
    for (size_t i = 0; i < policy->labels.affinity.n; i++) {
        policy->affinity[n] = resolve(p, m, policy->labels.affinity.v[i]);
        n += policy->affinity[n] != NULL;
    }
    policy->labels.affinity.n = n;
    for (size_t i = 0; i < policy->labels.anti_affinity.n; i++)
        policy->anti_affinity[i] = resolve(p, m, policy->labels.anti_affinity.v[i]);
}

struct proposal *proposal_new(struct scheduler *s, const struct view *v,
                              const Swarm__V1__ServiceSpec *const *specs, size_t n)
{
    struct proposal *p = sw_calloc(1, sizeof(*p) + n * sizeof(*p->members));

    p->s = s;
    p->n = n;
    for (size_t i = 0; i < n; i++) {
        struct member *m = &p->members[i];
        struct service_specs *svc;

        m->meta.key = i + 1;
        m->msg.meta = &m->meta;
        m->msg.spec = (Swarm__V1__ServiceSpec *)(uintptr_t)specs[i];
        specs_put(&p->specs, &m->msg);
        svc = specs_service(&p->specs, m->meta.key);
        svc->policy = &m->policy;
        m->run = (struct filter_run){
            .view = v, .nodes = &s->nodes, .svc = svc, .spec = specs_find(svc, 0)
        };
        link_affinities(p, m);
    }
    return p;
}

void proposal_free(struct proposal *p)
{
    if (p == NULL)
        return;
    for (size_t i = 0; i < p->n; i++)
        specs_service(&p->specs, p->members[i].meta.key)->policy = NULL; /* it is part of @p */
    specs_fini(&p->specs);
    sw_free(p);
}

/* A negative reservation is invalid, and its charge could overflow. */
static bool passes(const struct filter_run *f, uint32_t node)
{
    for (enum filter filter = 0; filter < FILTERS; filter++) {
        if (filter != FILTER_NODE_GROUP && !filter_types[filter].passes(f, node))
            return false;
    }
    return f->spec->cpu >= 0 && f->spec->mem >= 0;
}

bool proposal_fits(const struct proposal *p, uint64_t node)
{
    struct nodes *nodes = &p->s->nodes;
    const uint32_t at = nodes_find(nodes, node);
    size_t n = 0;

    for (; at != NODES_NONE && n < p->n && passes(&p->members[n].run, at); n++)
        nodes_charge(nodes, at, &(struct node_load){ .spec = p->members[n].run.spec });
    for (size_t i = 0; i < n; i++)
        nodes_release(nodes, at, &(struct node_load){ .spec = p->members[i].run.spec });
    return n == p->n;
}
