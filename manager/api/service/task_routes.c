/* SPDX-License-Identifier: Apache-2.0
 * task_routes.c - GET /tasks and GET /tasks/{id}.
 *
 * How it works. A list first resolves the values of the "service" and "node" filters, and then
 * reads its candidates from the narrowest source:
 *
 *   "id"                 the ID index
 *   "service", "node"    the tasks of those services or nodes, whichever are fewer
 *   "label", "name"      the tasks of the services that can match. A second pass over all tasks
 *                        follows only if there are tasks whose service has been removed.
 *   anything else        all tasks
 *
 * Source: moby daemon/cluster/tasks.go and filters.go; SwarmKit manager/controlapi/task.go. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/compare.h"
#include "manager/api/api_priv.h"
#include "manager/api/service/runtime_filter.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/each.h"
#include "manager/view/names.h"
#include "manager/view/spec_compare.h"
#include "manager/view/status.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

#define CURRENT_SLOTS 16

enum phase { PHASE_RESOLVE, PHASE_ALL, PHASE_OWNERS, PHASE_SERVICES, PHASE_REMOVED };

/* The services or nodes that a filter names. */
struct owners {
    uint64_t *keys; /* ascending once all are resolved; NULL if the filter is absent */
    size_t n;
    size_t n_tasks;
};

/* In PHASE_SERVICES, the tasks of @service up to key @task have been examined. */
struct progress {
    uint64_t service;
    uint64_t task;
};

/* A cached result of is_current(). */
struct current {
    uint64_t service;
    uint64_t version;
    uint64_t spec_version;
    bool is;
    bool is_but_placement;
};

struct task_list {
    struct api_list list;
    enum phase phase;
    struct owners services;
    struct owners nodes;
    const struct owners *source; /* in PHASE_OWNERS */
    size_t next_owner;
    struct view_cursor service_cursor;
    struct view_cursor tasks; /* closed between two owners */
    struct sw_buf progress;   /* struct progress, ascending by service */
    uint32_t states;          /* state_bit() of the desired states; 0 for any */
    bool check_current;
    bool want_current;
    struct current current[CURRENT_SLOTS];
};

/* ---- filters --------------------------------------------------------------------------------- */

/* The numbers of task states are multiples of 32. */
static uint32_t state_bit(int state)
{
    return 1u << ((unsigned)state / 32 % 32);
}

static int parse_states(struct task_list *l, struct sw_err *err)
{
    const ProtobufCEnumDescriptor *d = &swarm__v1__task_state__descriptor;
    size_t n;
    const char *const *values = docker_filters_get(l->list.filters, "desired-state", &n);

    for (size_t i = 0; i < n; i++) {
        unsigned k = 0;

        while (k < d->n_values &&
               strcasecmp(values[i], task_state_name((Swarm__V1__TaskState)d->values[k].value)) !=
                   0)
            k++;
        if (k < d->n_values)
            l->states |= state_bit(d->values[k].value);
        else if (values[i][0] != '\0')
            return sw_err_set(err, SW_E_INVALID, "Invalid desired-state filter: '%s'", values[i]);
    }
    return 0;
}

static bool owners_have(const struct owners *o, uint64_t key)
{
    return o->keys == NULL || bsearch(&key, o->keys, o->n, sizeof(key), sw_compare_u64) != NULL;
}

/* Resolves one more value of the filter for @kind. Return: 1 if there was one; 0; < 0. */
static int resolve_next(struct task_list *l, enum view_kind kind, struct owners *o,
                        struct sw_err *err)
{
    const struct view *v = l->list.a->view;
    size_t n;
    const char *const *values = docker_filters_get(l->list.filters, view_kind_name(kind), &n);
    struct view_object *found;
    int r;

    if (o->n == n)
        return 0;
    if (o->keys == NULL)
        o->keys = sw_calloc(n, sizeof(*o->keys));
    r = kind == VIEW_NODE ? api_find_node(v, values[o->n], true, &found, err)
                          : view_find(v, kind, values[o->n], &found, err);
    if (r < 0)
        return r;
    if (kind == VIEW_NODE && strcmp(values[o->n], found->id) != 0) /* hostnames have no index */
        l->list.work += view_count(v, kind) * API_WORK_OBJECT / 4;
    o->n_tasks +=
        kind == VIEW_NODE ? view_as_node(found)->n_tasks : view_as_service(found)->n_tasks;
    o->keys[o->n++] = found->key;
    if (o->n == n)
        qsort(o->keys, n, sizeof(*o->keys), sw_compare_u64);
    return 1;
}

/* True if the task has the service's present specification, or an older one that asks for the same
 * task: a change of replicas or labels leaves tasks as they are, and so does a change of the placement
 * that allows their nodes. */
static bool is_current(struct task_list *l, const struct view_task *t)
{
    const Swarm__V1__Service *s = t->service != NULL ? t->service->s : NULL;
    struct current *c = &l->current[t->t->spec_version % CURRENT_SLOTS];

    if (s == NULL || s->spec == NULL)
        return false;
    if (t->t->spec_version == s->spec_version)
        return true;
    if (c->service != s->meta->key || c->version != s->meta->version ||
        c->spec_version != t->t->spec_version) {
        const Swarm__V1__EndpointSpec *endpoint = NULL;
        const Swarm__V1__TaskSpec *spec = view_task_spec(t, &endpoint);

        *c = (struct current){ s->meta->key, s->meta->version, t->t->spec_version, false, false };
        if (spec_same_endpoint(endpoint, s->spec->endpoint)) {
            c->is = spec_is_current(spec, s->spec);
            c->is_but_placement = spec_is_current_but_placement(spec, s->spec);
        }
        l->list.work += (size_t)8 * API_WORK_OBJECT;
    }
    return c->is || (c->is_but_placement && status_wanted(t->t) && t->node != NULL &&
                     volume_drain_allows(s->spec->task, t->node->n));
}

/* An extension: Docker has this filter only for containers. */
static bool volume_matches(struct task_list *l, const struct view_task *t)
{
    size_t n;
    const char *const *names = docker_filters_get(l->list.filters, "volume", &n);

    l->list.work += n * API_WORK_OBJECT;
    for (size_t i = 0; i < n; i++) {
        if (local_volume_is_mounted_by(l->list.a->view, t, names[i]) ||
            replicated_task_mount(t, names[i]) != NULL)
            return true;
    }
    return n == 0;
}

static bool name_matches(const struct task_list *l, const struct view_task *t)
{
    char name[API_TASK_NAME_MAX];

    if (!api_list_has_filter(&l->list, "name"))
        return true;
    task_name(t, name, sizeof(name));
    return docker_filters_prefix(l->list.filters, "name", name);
}

static bool matches(struct task_list *l, const struct view_task *t)
{
    const struct docker_filters *f = l->list.filters;

    return docker_filters_prefix(f, "id", t->o->id) && owners_have(&l->services, t->t->service) &&
           owners_have(&l->nodes, t->t->node) &&
           (l->states == 0 || (l->states & state_bit((int)api_task_desired(t))) != 0) &&
           docker_filters_labels(f, "label", api_label, view_task_service(t)) &&
           name_matches(l, t) && volume_matches(l, t) && runtime_filter_task(&l->list, t) &&
           (!l->check_current || is_current(l, t) == l->want_current);
}

/* False if no task of the service can match "label" and "name". */
static bool service_may_match(const struct task_list *l, const struct view_service *s)
{
    const Swarm__V1__Annotations *a = s->s->spec->annotations;
    size_t len = strlen(a->name);
    size_t n;
    const char *const *names = docker_filters_get(l->list.filters, "name", &n);
    bool named = n == 0;

    for (size_t i = 0; i < n && !named; i++) {
        size_t given = strlen(names[i]);

        named = strncmp(names[i], a->name, SW_MIN(given, len)) == 0 &&
                (given <= len || names[i][len] == '.');
    }
    return named && docker_filters_labels(l->list.filters, "label", api_label, a);
}

/* ---- the phases ------------------------------------------------------------------------------ */

static void consider(struct task_list *l, const struct view_object *o)
{
    const struct view_task *t = view_as_task(o);

    /* A task that ended before its service was removed has no origin, and is about to be deleted. */
    if ((t->service == NULL && t->t->origin == NULL && status_ended(t->t)) || !matches(l, t))
        return;
    api_list_item(&l->list);
    l->list.work += task_json_write(l->list.a->task_json, t, &l->list.out);
}

/* Return: false at the end of the current owner's tasks. */
static bool consider_next_of_owner(struct task_list *l)
{
    const struct view_object *o = api_list_advance(&l->list, &l->tasks);

    if (o != NULL)
        consider(l, o);
    else
        view_cursor_close(&l->tasks);
    return o != NULL;
}

static int step_resolve(struct task_list *l, struct sw_err *err)
{
    int r = resolve_next(l, VIEW_SERVICE, &l->services, err);

    if (r == 0)
        r = resolve_next(l, VIEW_NODE, &l->nodes, err);
    if (r != 0)
        return r < 0 ? r : API_LIST_MORE;
    if (l->services.n > 0)
        l->source = &l->services;
    if (l->nodes.n > 0 && (l->source == NULL || l->nodes.n_tasks < l->services.n_tasks))
        l->source = &l->nodes;
    if (l->source != NULL) {
        l->phase = PHASE_OWNERS;
    } else if (!api_list_has_filter(&l->list, "id") &&
               (api_list_has_filter(&l->list, "label") || api_list_has_filter(&l->list, "name"))) {
        l->phase = PHASE_SERVICES;
        view_cursor_open(&l->service_cursor, l->list.a->view, VIEW_SERVICE);
    } else {
        l->phase = PHASE_ALL;
    }
    return API_LIST_MORE;
}

static int step_all(struct task_list *l)
{
    const struct view_object *o = api_list_next(&l->list, VIEW_TASK);

    if (o == NULL)
        return API_LIST_END;
    consider(l, o);
    return API_LIST_MORE;
}

static int step_owners(struct task_list *l)
{
    size_t i = l->next_owner;

    if (l->tasks.view != NULL && consider_next_of_owner(l))
        return API_LIST_MORE;
    if (i == l->source->n)
        return API_LIST_END;
    l->next_owner++;
    if (i == 0 || l->source->keys[i] != l->source->keys[i - 1])
        view_cursor_open_tasks(&l->tasks, l->list.a->view, l->source->keys[i]);
    return API_LIST_MORE;
}

static bool has_tasks_without_service(struct task_list *l)
{
    const struct view *v = l->list.a->view;
    size_t n = 0;

    view_each_service(s, v)
    {
        n += !s->detaching ? s->n_tasks : 0;
        l->list.work += API_WORK_OBJECT / 8;
    }
    return n != view_count(v, VIEW_TASK);
}

static int step_services(struct task_list *l, struct sw_err *err)
{
    const struct view_object *o;

    if (l->tasks.view != NULL) {
        const struct progress p = { l->tasks.owner, l->tasks.key };
        const struct view_service *s = view_service(l->list.a->view, p.service);

        if (s != NULL && s->detaching) /* the cursor would pass over the tasks that have left */
            view_cursor_close(&l->tasks);
        if (l->tasks.view == NULL || !consider_next_of_owner(l))
            sw_buf_add(&l->progress, &p, sizeof(p));
        return sw_buf_failed(&l->progress) ? sw_err_set(err, -ENOMEM, "out of memory")
                                           : API_LIST_MORE;
    }
    o = api_list_advance(&l->list, &l->service_cursor);
    if (o == NULL) {
        l->phase = PHASE_REMOVED;
        return has_tasks_without_service(l) ? API_LIST_MORE : API_LIST_END;
    }
    if (service_may_match(l, view_as_service(o)))
        view_cursor_open_tasks(&l->tasks, l->list.a->view, o->key);
    return API_LIST_MORE;
}

/* A service may have been removed after some or all of its tasks were listed. */
static int step_removed(struct task_list *l)
{
    const struct view_task *t = view_as_task(api_list_next(&l->list, VIEW_TASK));
    const struct progress *p = NULL;

    if (t == NULL)
        return API_LIST_END;
    if (t->service != NULL && !t->service->detaching)
        return API_LIST_MORE;
    if (l->progress.len > 0)
        p = bsearch(&t->t->service, l->progress.data, l->progress.len / sizeof(*p), sizeof(*p),
                    sw_compare_u64);
    if (p == NULL || t->o->key > p->task)
        consider(l, t->o);
    return API_LIST_MORE;
}

static int step(struct api_list *list, struct sw_err *err)
{
    struct task_list *l = sw_container_of(list, struct task_list, list);

    switch (l->phase) {
    case PHASE_RESOLVE:
        return step_resolve(l, err);
    case PHASE_OWNERS:
        return step_owners(l);
    case PHASE_SERVICES:
        return step_services(l, err);
    case PHASE_REMOVED:
        return step_removed(l);
    case PHASE_ALL:
        break;
    }
    return step_all(l);
}

static void fini(struct api_list *list)
{
    struct task_list *l = sw_container_of(list, struct task_list, list);

    view_cursor_close(&l->service_cursor);
    view_cursor_close(&l->tasks);
    sw_buf_fini(&l->progress);
    sw_free(l->services.keys);
    sw_free(l->nodes.keys);
}

/* ---- the handlers ---------------------------------------------------------------------------- */

/* Estimates the number of tasks to examine, using the indexes only. */
static size_t estimate(const struct task_list *l)
{
    const struct view *v = l->list.a->view;
    size_t n_tasks = 0;
    size_t n;
    const char *const *values = docker_filters_get(l->list.filters, "service", &n);

    if (n == 0)
        return api_list_has_filter(&l->list, "node") || api_list_has_filter(&l->list, "label")
                   ? 0
                   : view_count(v, VIEW_TASK);
    for (size_t i = 0; i < n; i++) {
        const struct view_object *o = view_by_id(v, VIEW_SERVICE, values[i]);

        if (o == NULL)
            o = view_by_name(v, VIEW_SERVICE, values[i]);
        if (o != NULL)
            n_tasks += view_as_service(o)->n_tasks;
    }
    return n_tasks;
}

static void list(struct http_request *req, void *arg)
{
    static const char *const keys[] = { "id",      "name",          "service",
                                        "node",    "desired-state", "label",
                                        "runtime", "_up-to-date",   "volume",
                                        NULL };
    static const struct api_list_ops ops = { sizeof(struct task_list), keys, step, fini };
    struct task_list *l = api_enter(arg, req) ? api_list_new(arg, req, &ops) : NULL;
    struct sw_err err;

    if (l == NULL)
        return;
    l->check_current = api_list_has_filter(&l->list, "_up-to-date");
    if (docker_filters_bool(l->list.filters, "_up-to-date", false, &l->want_current, &err) < 0 ||
        parse_states(l, &err) < 0)
        api_list_fail(&l->list, &err);
    else
        api_list_start(&l->list, estimate(l));
}

static void inspect(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct api *a = arg;
    const struct view_object *o = api_enter(a, req) ? api_find(a, req, VIEW_TASK) : NULL;

    if (o == NULL)
        return;
    (void)task_json_write(a->task_json, view_as_task(o), &out);
    sw_buf_putc(&out, '\n');
    if (sw_buf_failed(&out))
        http_reply_error(req, 500, "out of memory");
    else
        http_reply(req, 200, "application/json", out.data, out.len);
}

const struct http_route api_task_routes[] = {
    { "GET", "/tasks", list, HTTP_BODY_WHOLE, 0 },
    { "GET", "/tasks/{id}", inspect, HTTP_BODY_WHOLE, 0 },
    {},
};
