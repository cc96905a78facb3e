/* SPDX-License-Identifier: Apache-2.0
 * spec_compare.c - two messages that are not identical are copied, normalized and compared again. */
#include "manager/view/spec_compare.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/rules/service/exclusive.h"
#include "manager/view/exclusive.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/compose.h"
#include "proto/pb.h"

/* ---- sorting --------------------------------------------------------------------------------- */

typedef void sort_key(const void *item, struct sw_buf *out);

struct sorted_item {
    void *item;
    size_t index;
    struct sw_buf key;
};

static void key_of_string(const void *item, struct sw_buf *out)
{
    sw_buf_puts(out, item);
}

/* Only the name, because the last of several assignments to it takes effect. */
static void key_of_variable(const void *item, struct sw_buf *out)
{
    sw_buf_add(out, item, strcspn(item, "="));
}

static void key_of_ulimit(const void *item, struct sw_buf *out)
{
    sw_buf_puts(out, ((const Swarm__V1__Ulimit *)item)->name);
}

static void key_of_message(const void *item, struct sw_buf *out)
{
    if (pb_pack(item, out) < 0)
        sw_out_of_memory();
}

static int by_key(const void *x, const void *y)
{
    const struct sorted_item *a = x;
    const struct sorted_item *b = y;
    int r;

    if (a->key.len != b->key.len)
        return a->key.len < b->key.len ? -1 : 1;
    r = memcmp(sw_buf_str(&a->key), sw_buf_str(&b->key), a->key.len);
    return r != 0 ? r : (a->index > b->index) - (a->index < b->index);
}

/* A stable sort of a repeated field. */
static void sort(void *field, size_t n, sort_key *key)
{
    SW_CLEANUP(sw_free_ptr) struct sorted_item *v = n > 1 ? sw_calloc(n, sizeof(*v)) : NULL;
    void **items = field;

    if (v == NULL)
        return;
    for (size_t i = 0; i < n; i++) {
        v[i].item = items[i];
        v[i].index = i;
        key(items[i], &v[i].key);
        if (sw_buf_failed(&v[i].key))
            sw_out_of_memory();
    }
    qsort(v, n, sizeof(*v), by_key);
    for (size_t i = 0; i < n; i++) {
        items[i] = v[i].item;
        sw_buf_fini(&v[i].key);
    }
}

/* ---- normal forms ---------------------------------------------------------------------------- */

/* @field points to a message field. */
static void drop_if_empty(void *field)
{
    void **msg = field;

    if (*msg != NULL && protobuf_c_message_get_packed_size(*msg) == 0)
        pb_free(sw_steal(*msg));
}

static void normalize_mount(Swarm__V1__Mount *m)
{
    sort(m->volume_labels, m->n_volume_labels, key_of_message);
    sort(m->volume_driver_opts, m->n_volume_driver_opts, key_of_message);
    m->has_bind_options = false;
    m->has_volume_options = false;
    m->has_tmpfs_options = false;
}

static void normalize_container(Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++)
        normalize_mount(c->mounts[i]);
    sort(c->mounts, c->n_mounts, key_of_message); /* the node mounts parents before children */
    sort(c->labels, c->n_labels, key_of_message);
    sort(c->env, c->n_env, key_of_variable);
    sort(c->groups, c->n_groups, key_of_string);
    sort(c->secrets, c->n_secrets, key_of_message);
    sort(c->configs, c->n_configs, key_of_message);
    sort(c->sysctls, c->n_sysctls, key_of_message);
    sort(c->cap_add, c->n_cap_add, key_of_string);
    sort(c->cap_drop, c->n_cap_drop, key_of_string);
    sort(c->ulimits, c->n_ulimits, key_of_ulimit);
    drop_if_empty(&c->dns);
    drop_if_empty(&c->health);
    drop_if_empty(&c->privileges);
}

static void normalize_task(void *msg)
{
    Swarm__V1__TaskSpec *t = msg;

    if (t->container != NULL)
        normalize_container(t->container);
    if (t->resources != NULL) {
        drop_if_empty(&t->resources->limits);
        drop_if_empty(&t->resources->reservations);
    }
    if (t->restart != NULL) {
        t->restart->condition_set = false;
        t->restart->max_attempts_set = false;
        t->restart->window_set = false;
    }
    if (t->placement != NULL) {
        sort(t->placement->constraints, t->placement->n_constraints, key_of_string);
        sort(t->placement->platforms, t->placement->n_platforms, key_of_message);
    }
    for (size_t i = 0; i < t->n_networks; i++) {
        sort(t->networks[i]->aliases, t->networks[i]->n_aliases, key_of_string);
        sort(t->networks[i]->driver_opts, t->networks[i]->n_driver_opts, key_of_message);
    }
    if (t->log_driver != NULL)
        sort(t->log_driver->options, t->log_driver->n_options, key_of_message);
    drop_if_empty(&t->resources);
    drop_if_empty(&t->restart);
    drop_if_empty(&t->placement);
    drop_if_empty(&t->log_driver);
}

/* Nodes apply the source of an ingress port without its tasks. */
static void normalize_endpoint(void *msg)
{
    Swarm__V1__EndpointSpec *e = msg;

    for (size_t i = 0; i < e->n_ports; i++) {
        Swarm__V1__PortConfig *p = e->ports[i];

        if (p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS ||
            p->source == SWARM__V1__PORT_CONFIG__SOURCE__ALL)
            p->source = SWARM__V1__PORT_CONFIG__SOURCE__GIVEN;
    }
    sort(e->ports, e->n_ports, key_of_message);
}

static void normalize_update(Swarm__V1__UpdateConfig *c)
{
    if (c == NULL)
        return;
    (void)pb_set_string(&c->failure_action_sent, "");
    (void)pb_set_string(&c->order_sent, "");
}

static void normalize_service(void *msg)
{
    Swarm__V1__ServiceSpec *s = msg;
    /* It keeps the tasks, but with it they are restarted after status 0 too. */
    const bool needs_policy = s->task != NULL && s->task->restart != NULL && compose_applies(s);

    if (s->annotations != NULL)
        sort(s->annotations->labels, s->annotations->n_labels, key_of_message);
    if (s->task != NULL)
        normalize_task(s->task);
    if (needs_policy && s->task->restart == NULL)
        s->task->restart = pb_new(&swarm__v1__restart_policy__descriptor);
    if (exclusive_lease_ns(s->task) != 0 && view_label(s->annotations, SW_LABEL_EXCLUSIVE) == NULL)
        s->task->container->exclusive_lease_ns = 0; /* the default depends on the replicas */
    for (size_t i = 0; s->endpoint != NULL && i < s->endpoint->n_ports; i++) {
        Swarm__V1__PortConfig *p = s->endpoint->ports[i];

        /* The leader gives the default to a port of an earlier version without being asked. */
        if (p->source == SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT && p->host_ip[0] == '\0')
            p->source = SWARM__V1__PORT_CONFIG__SOURCE__GIVEN;
    }
    if (s->endpoint != NULL)
        sort(s->endpoint->ports, s->endpoint->n_ports, key_of_message);
    drop_if_empty(&s->endpoint);
    normalize_update(s->update);
    normalize_update(s->rollback);
    if (mode_is_replicated(s))
        s->replicated->replicas = 0;
    (void)pb_set_string(&s->registry_auth, "");
    pb_free(sw_steal(s->time_zone));
}

/* ---- comparisons ----------------------------------------------------------------------------- */

static bool same(const void *a, const void *b, const ProtobufCMessageDescriptor *type,
                 void (*normalize)(void *msg))
{
    SW_CLEANUP(pb_free_ptr) void *x = NULL;
    SW_CLEANUP(pb_free_ptr) void *y = NULL;

    if (a == b || pb_equal(a, b))
        return true;
    x = a != NULL ? pb_clone(a) : pb_new(type);
    y = b != NULL ? pb_clone(b) : pb_new(type);
    normalize(x);
    normalize(y);
    return pb_equal(x, y);
}

bool spec_same_task(const Swarm__V1__TaskSpec *a, const Swarm__V1__TaskSpec *b)
{
    return same(a, b, &swarm__v1__task_spec__descriptor, normalize_task);
}

bool spec_same_but_placement(const Swarm__V1__TaskSpec *a, const Swarm__V1__TaskSpec *b)
{
    static const Swarm__V1__TaskSpec empty = SWARM__V1__TASK_SPEC__INIT;
    Swarm__V1__TaskSpec x = a != NULL ? *a : empty;
    Swarm__V1__TaskSpec y = b != NULL ? *b : empty;

    x.placement = y.placement = NULL;
    return spec_same_task(&x, &y);
}

static bool is_current(const Swarm__V1__TaskSpec *task, const Swarm__V1__ServiceSpec *spec,
                       bool (*compare)(const Swarm__V1__TaskSpec *, const Swarm__V1__TaskSpec *))
{
    Swarm__V1__ContainerSpec container;
    Swarm__V1__TaskSpec copy;

    if (task == NULL || task->container == NULL || !exclusive_tolerates(spec, task))
        return compare(task, spec->task);
    container = *task->container;
    container.exclusive_lease_ns = exclusive_lease_ns(spec->task);
    copy = *task;
    copy.container = &container;
    return compare(&copy, spec->task);
}

bool spec_is_current(const Swarm__V1__TaskSpec *task, const Swarm__V1__ServiceSpec *spec)
{
    return is_current(task, spec, spec_same_task);
}

bool spec_is_current_but_placement(const Swarm__V1__TaskSpec *task,
                                   const Swarm__V1__ServiceSpec *spec)
{
    return is_current(task, spec, spec_same_but_placement);
}

bool spec_same_endpoint(const Swarm__V1__EndpointSpec *a, const Swarm__V1__EndpointSpec *b)
{
    return same(a, b, &swarm__v1__endpoint_spec__descriptor, normalize_endpoint);
}

bool spec_same_tasks(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b)
{
    return a != NULL && b != NULL && spec_is_current(a->task, b) &&
           spec_same_endpoint(a->endpoint, b->endpoint);
}

bool spec_same_but_replicas(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b)
{
    return same(a, b, &swarm__v1__service_spec__descriptor, normalize_service);
}
