/* SPDX-License-Identifier: Apache-2.0
 * dependencies.c - services with swarm.depends-on, and the oracle that no task of theirs is told to
 * start before its conditions are met.
 *
 * A condition can end between the leader's decision and its commit. So the oracle requires that it
 * was met at some time since the task was created. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "manager/view/status.h"
#include "tests/sim/oracle_dependency.h"
#include "tests/sim/system/cluster.h"

#define DEPENDENTS_MAX   2 /* in a run */
#define DEPENDENCIES_MAX 2 /* of each */

struct period {
    bool now;
    uint64_t until; /* the last change after which it was true, if it is not now */
};

struct edge {
    struct sw_dependency on;
    struct period met, missing;
};

struct dependent {
    char name[32];
    struct edge edges[DEPENDENCIES_MAX];
    unsigned n_edges;
    bool unlabeled;               /* another action has replaced its labels */
    struct sw_map started_slots;  /* a set of slots, plus 1, in which a container was started */
    struct sw_map started_images; /* a set of image_hash() of those containers */
};

static struct dependent dependents[DEPENDENTS_MAX];
static unsigned n_dependents;
static uint64_t changes;      /* seen so far */
static struct sw_map created; /* the key of a dependent task -> @changes at its creation */
static struct view_observer observer;

static void record(struct period *p, bool value)
{
    if (p->now && !value)
        p->until = changes - 1;
    p->now = value;
}

static bool was_true_since(const struct period *p, uint64_t since)
{
    return p->now || p->until >= since;
}

static void judge_edge(struct edge *e)
{
    record(&e->met, oracle_condition_is_met(cluster.committed, &e->on, false));
    record(&e->missing, view_by_name(cluster.committed, VIEW_SERVICE, e->on.service) == NULL);
}

static uint64_t image_hash(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    const char *image = spec != NULL ? spec->container->image : "";

    return sw_hash_bytes(image, strlen(image)) | 1;
}

static void check_start(const struct dependent *d, const struct view_task *t)
{
    uint64_t since = (uintptr_t)sw_map_get(&created, t->o->key);
    bool has_run = sw_map_get(&d->started_images, image_hash(t)) != NULL;
    bool restart =
        has_run && sw_map_get(&d->started_slots, oracle_slot_of(t->service, t->t) + 1) != NULL;

    for (const struct edge *e = d->edges; e < d->edges + d->n_edges; e++) {
        if (has_run && e->on.condition == SW_CONDITION_COMPLETED)
            continue; /* a new slot may get the version that runs */
        if (restart &&
            (e->on.condition != SW_CONDITION_HEALTHY || was_true_since(&e->missing, since)))
            continue;
        if (!was_true_since(&e->met, since))
            sim_fail("dependencies: task %lu of %s is started before %s is %s",
                     (unsigned long)t->o->key, d->name, e->on.service,
                     sw_condition_name(e->on.condition));
    }
    sim_note("dependencies: task %lu of %s may start", (unsigned long)t->o->key, d->name);
}

static bool is_released(const Swarm__V1__Task *t)
{
    return t != NULL && t->desired > SWARM__V1__TASK_STATE__TASK_READY && status_wanted(t);
}

static void note_dependent_task(struct dependent *d, const struct view_task *t,
                                const Swarm__V1__Task *before)
{
    if (before == NULL)
        (void)sw_map_put(&created, t->o->key, (void *)(uintptr_t)changes);
    d->unlabeled |= view_label(t->service->s->spec->annotations, SW_LABEL_DEPENDS_ON) == NULL;
    if (is_released(t->t) && !is_released(before) && !d->unlabeled)
        check_start(d, t);
    if (oracle_has_started(t->t)) {
        (void)sw_map_put(&d->started_slots, oracle_slot_of(t->service, t->t) + 1, d);
        (void)sw_map_put(&d->started_images, image_hash(t), d);
    }
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const struct view_task *t =
        c->kind == VIEW_TASK && c->after != NULL ? view_task(v, c->key) : NULL;
    const char *service = t != NULL && t->service != NULL ? t->service->o->name : NULL;

    (void)arg;
    if (c->kind != VIEW_TASK && c->kind != VIEW_SERVICE && c->kind != VIEW_NODE)
        return;
    changes++;
    for (struct dependent *d = dependents; d < dependents + n_dependents; d++) {
        for (struct edge *e = d->edges; e < d->edges + d->n_edges; e++) {
            if (service == NULL || strcasecmp(service, e->on.service) == 0)
                judge_edge(e);
        }
        if (service != NULL && strcmp(service, d->name) == 0)
            note_dependent_task(d, t, c->before);
    }
}

static void choose_condition(struct edge *e, const char *service, bool job)
{
    (void)snprintf(e->on.service, sizeof(e->on.service), "%s", service);
    e->on.condition = sim_chance(job ? 80 : 5) ? SW_CONDITION_COMPLETED
                      : sim_chance(75)         ? SW_CONDITION_HEALTHY
                                               : SW_CONDITION_STARTED;
    judge_edge(e);
}

static void create(void *spec)
{
    client_call(client_any_manager(), spec, NULL, NULL, "POST", "/services/create");
}

/* A service like @spec that is created a little later, so that the dependent has to wait. */
static void depend_on_new_service(struct edge *e, const json_t *spec)
{
    json_t *copy = json_deep_copy(spec);
    char name[32];

    (void)snprintf(name, sizeof(name), "dependency%u", n_dependents);
    (void)json_object_set_new(copy, "Name", json_string(name));
    choose_condition(e, name,
                     json_object_get(json_object_get(spec, "Mode"), "ReplicatedJob") != NULL);
    (void)sim_post(NULL, sim_between(0, SIM_S(3)), create, copy);
}

static void depend_on_existing_service(struct edge *e)
{
    const struct view_object *o = workload_pick(VIEW_SERVICE);

    choose_condition(e, o->name, view_as_service(o)->s->job_status != NULL);
}

void dependencies_add(json_t *spec)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf label = SW_BUF_INIT;
    struct dependent *d = &dependents[n_dependents];

    if (n_dependents == DEPENDENTS_MAX || view_count(cluster.committed, VIEW_SERVICE) == 0)
        return;
    if (n_dependents == 0) {
        observer.on_change = on_change;
        view_observe(cluster.committed, &observer);
    }
    (void)snprintf(d->name, sizeof(d->name), "dependent%u", n_dependents++);
    depend_on_new_service(&d->edges[d->n_edges++], spec);
    if (sim_chance(40))
        depend_on_existing_service(&d->edges[d->n_edges++]);
    for (struct edge *e = d->edges; e < d->edges + d->n_edges; e++) {
        sw_buf_printf(&label, "%s%s:%s", label.len > 0 ? "," : "", e->on.service,
                      sw_condition_name(e->on.condition));
    }
    (void)json_object_set_new(spec, "Name", json_string(d->name));
    (void)json_object_set_new(spec, "Labels",
                              json_pack("{s:s}", SW_LABEL_DEPENDS_ON, sw_buf_str(&label)));
}
