/* SPDX-License-Identifier: Apache-2.0
 * removal.c - remove the services that a stack's target revision lacks. */
#include <string.h>

#include "common/base/array.h"
#include "common/rules/service/depends_on.h"
#include "manager/stack/steps.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/stack/migration.h"
#include "manager/view/stack/port_handover.h"
#include "manager/volume/place/handover.h"
#include "manager/volume/rename.h"
#include "manager/volume/shared_mount.h"
#include "proto/pb.h"

/* Beyond its grace period, a task that has not ended is taken for stuck. */
#define STOP_MARGIN_NS (60 * SW_NS_PER_S)

/* They keep the stack's record small. Further ports refuse connections until the new service runs. */
constexpr size_t HANDOVERS_MAX = 64;
constexpr size_t HANDOVER_PORTS_MAX = 32;

static const Swarm__V1__ServiceSpec *spec_at(const struct view *v,
                                             const Swarm__V1__StackManifest *m, size_t i)
{
    const Swarm__V1__StackService *item = stack_service_at(v, m, i);

    return item != NULL ? item->spec : NULL;
}

/* A service that somebody has created since the request is no concern of it. A name with another mode is another service. */
static void find_others(const struct stack_step *x, struct keys *out)
{
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->target);
    SW_CLEANUP(sw_map_fini) struct sw_map wanted = { 0 };
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__ServiceSpec *spec = spec_at(x->view, m, i);

        if (spec == NULL) /* it is not known which services are wanted */
            return;
        sw_strmap_set(&wanted, spec->annotations->name, (void *)(uintptr_t)spec);
    }
    stack_list_services(x->view, x->name, &all);
    for (size_t i = 0; i < all.n; i++) {
        const Swarm__V1__Service *s = view_service(x->view, all.v[i])->s;
        const Swarm__V1__ServiceSpec *spec = sw_strmap_get(&wanted, s->spec->annotations->name);

        if ((spec == NULL || spec->mode_case != s->spec->mode_case) &&
            (all.v[i] < x->stack->first_new_key || stack_member(x->view, s) != NULL))
            keys_push(out, all.v[i]);
    }
}

bool stack_will_remove(const struct view *v, const Swarm__V1__Stack *stack,
                       const Swarm__V1__Service *s)
{
    const Swarm__V1__StackManifest *m = stack_manifest(v, stack, stack->target);

    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__ServiceSpec *spec = spec_at(v, m, i);

        if (spec == NULL || strcmp(spec->annotations->name, s->spec->annotations->name) == 0)
            return false;
    }
    return s->meta->key < stack->first_new_key || stack_member(v, s) != NULL;
}

/* Ending a migration could damage the data. Only the removal of the whole stack does. */
static bool is_running_step(const struct stack_step *x, uint64_t key)
{
    const struct view_service *s = view_service(x->view, key);

    return x->stack->attempt->kind != STACK_KIND(REMOVAL) && stack_is_step(x->view, s->s) &&
           stack_service_has_started(s);
}

static void remove_service(struct stack_step *x, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *stored = stack_member(x->view, s);
    Swarm__V1__OptionalInt64 replicas = SWARM__V1__OPTIONAL_INT64__INIT;
    Swarm__V1__StackMember m;

    txn_delete(x->txn, VIEW_SERVICE, s);
    if (stored == NULL || !mode_is_replicated(s->spec))
        return;
    m = *stored;
    m.replicas = &replicas;
    replicas.value = (int64_t)mode_replicas(s->spec);
    resource_put(x->txn, x->view, RESOURCE_STACK_MEMBER, s->spec->annotations->name, &m);
}

/* ---- before the services are written --------------------------------------------------------- */

static bool shares_port(const Swarm__V1__EndpointSpec *a, const Swarm__V1__EndpointSpec *b)
{
    for (size_t i = 0; a != NULL && b != NULL && i < a->n_ports; i++) {
        for (size_t k = 0; k < b->n_ports; k++) {
            const Swarm__V1__PortConfig *p = a->ports[i], *q = b->ports[k];

            /* Two host ports do not clash as such, but there may be no other node. */
            if (stack_ports_clash(p, q) ||
                (p->published != 0 && p->published == q->published && p->protocol == q->protocol &&
                 p->mode == SWARM__V1__PORT_CONFIG__MODE__HOST && p->mode == q->mode))
                return true;
        }
    }
    return false;
}

/* What two services already share, they can go on sharing, unless one only waits for the removal of the other. */
static bool takes_from(const struct view *v, const Swarm__V1__ServiceSpec *next,
                       const Swarm__V1__Service *removed)
{
    const Swarm__V1__ServiceSpec *old = removed->spec;
    const struct view_service *s;

    if (next == NULL || strcmp(next->annotations->name, old->annotations->name) == 0)
        return next != NULL;
    if (!shares_port(next->endpoint, old->endpoint) && shared_mount_find(old, next) == NULL)
        return false;
    s = view_service_by_name(v, next->annotations->name);
    return s == NULL || rename_waits_for(s->s, removed->meta->key) ||
           (shares_port(next->endpoint, old->endpoint) &&
            !shares_port(s->s->spec->endpoint, old->endpoint)) ||
           (shared_mount_find(old, next) != NULL && shared_mount_find(old, s->s->spec) == NULL);
}

/* Ties each new service of @m to the folders that it takes over from @old, unless it also takes over from one of the
 * @others. Those of an earlier batch no longer count. */
static void pass_folders(struct volume_batch *b, const Swarm__V1__StackManifest *m,
                         const struct keys *others, const struct view_service *old)
{
    for (size_t i = 0; i < m->n_services; i++) {
        const Swarm__V1__ServiceSpec *next = spec_at(b->view, m, i);
        size_t n_old = 0;

        if (!handover_is_successor(b->view, next, old->s))
            continue;
        for (size_t k = 0; k < others->n; k++)
            n_old += handover_is_successor(b->view, next, view_service(b->view, others->v[k])->s);
        if (n_old == 1)
            handover_folders(b, old, next);
    }
}

/* A service that exists may be older than the removed one, and would then not get the port (port_handover.h). */
static bool new_service_takes(const struct view *v, const Swarm__V1__StackManifest *m,
                              const struct view_service *old, const Swarm__V1__PortConfig *port)
{
    for (size_t i = 0; i < m->n_services; i++) {
        const Swarm__V1__ServiceSpec *next = spec_at(v, m, i);

        for (size_t k = 0; next->endpoint != nullptr && k < next->endpoint->n_ports; k++) {
            if (stack_ports_clash(port, next->endpoint->ports[k])) {
                const struct view_service *s = view_service_by_name(v, next->annotations->name);

                return s == nullptr || s == old;
            }
        }
    }
    return false;
}

static void note_listening(const struct view_service *old, Swarm__V1__StackHandover *h)
{
    for (struct sw_list *l = old->tasks.prev; l != &old->tasks && h->n_listening == 0;
         l = l->prev) {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;
        const bool has_run = t->status != nullptr && t->status->running_ns != 0;
        const uint32_t *ports = has_run ? t->status->listening : t->awaited_ports;

        for (size_t i = 0; i < (has_run ? t->status->n_listening : t->n_awaited_ports); i++) {
            sw_array_grow(h->listening, h->n_listening, 1);
            h->listening[h->n_listening++] = ports[i];
        }
    }
}

static void hand_over_ports(struct stack_step *x, const Swarm__V1__StackManifest *m,
                            const struct view_service *old)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__StackHandover *h = pb_new(&swarm__v1__stack_handover__descriptor);
    const Swarm__V1__Endpoint *endpoint = old->s->endpoint;
    Swarm__V1__StackAttempt *a = x->stack->attempt;

    for (size_t i = 0; endpoint != nullptr && i < endpoint->n_ports; i++) {
        if (a->n_handovers < HANDOVERS_MAX && h->n_ports < HANDOVER_PORTS_MAX &&
            new_service_takes(x->view, m, old, endpoint->ports[i]))
            pb_add(&h->n_ports, &h->ports, pb_clone(endpoint->ports[i]));
    }
    if (h->n_ports == 0 && (old->s->n_routes == 0 || a->n_handovers >= HANDOVERS_MAX))
        return;
    h->service = old->o->key;
    pb_set_string(&h->name, old->s->spec->annotations->name);
    note_listening(old, h);
    pb_add(&a->n_handovers, &a->handovers, sw_steal(h));
}

bool stack_make_room(struct stack_step *x)
{
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->target);
    const Swarm__V1__StackAttempt *a = x->stack->attempt;
    const bool restores = a->is_withdrawn || a->kind == STACK_KIND(ROLLBACK);
    SW_CLEANUP(keys_fini) struct keys others = { 0 };
    struct volume_batch folders = { .view = x->view, .now_ns = x->now_ns, .txn = x->txn };
    size_t n = 0;

    find_others(x, &others);
    for (size_t i = 0; i < others.n && n < x->batch; i++) {
        const struct view_service *s = view_service(x->view, others.v[i]);
        const Swarm__V1__Service *old = s->s;
        size_t k = 0;

        while (k < m->n_services + m->n_kept && !takes_from(x->view, spec_at(x->view, m, k), old))
            k++;
        if (k < m->n_services + m->n_kept && !is_running_step(x, others.v[i])) {
            pass_folders(&folders, m, &others, s);
            hand_over_ports(x, m, s);
            remove_service(x, old);
        } else if (restores && stack_is_step(x->view, old) &&
                   old->skipped_version != old->spec_version) {
            txn_edit_service(x->txn, s)->skipped_version = old->spec_version;
        } else {
            continue;
        }
        n++;
    }
    volume_batch_write(&folders, false);
    return n > 0;
}

/* ---- once the others work -------------------------------------------------------------------- */

static void add_dependencies(const struct view *v, const Swarm__V1__Annotations *a,
                             struct sw_map *needed)
{
    struct sw_labels labels = service_labels_only(a);
    struct sw_dependencies all;
    struct sw_label_err ignored;

    labels.service = a->name;
    (void)sw_dependencies_parse(&labels, &all, &ignored);
    for (size_t i = 0; i < all.n; i++) {
        struct view_object *o = view_by_name(v, VIEW_SERVICE, all.v[i].service);

        if (o != NULL)
            sw_map_set(needed, o->key, o);
    }
}

static bool is_stopping(const struct stack_step *x, const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec;

    if (t->service != NULL || status_ended(t->t) || t->node == NULL || view_task_is_away(t))
        return false;
    spec = view_task_spec(t, NULL);
    return stack_owns(x->name, view_task_service(t)) && spec != NULL &&
           x->now_ns - (int64_t)t->t->meta->updated_ns <
               status_longest_stop_ns(view_task_service(t), spec->container) + STOP_MARGIN_NS;
}

bool stack_remove_others(struct stack_step *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map needed = { 0 };
    SW_CLEANUP(keys_fini) struct keys others = { 0 };
    bool any_stops = false;
    size_t n = 0;

    find_others(x, &others);
    if (others.n == 0)
        return true;
    for (size_t i = 0; i < others.n; i++) {
        add_dependencies(x->view, view_service(x->view, others.v[i])->s->spec->annotations,
                         &needed);
        if (is_running_step(x, others.v[i])) {
            sw_map_set(&needed, others.v[i], x);
            any_stops = true;
        }
    }
    view_each_task(t, x->view)
    {
        if (!is_stopping(x, t))
            continue;
        add_dependencies(x->view, view_task_service(t), &needed);
        any_stops = true;
    }
    for (size_t i = 0; i < others.n && n < x->batch; i++) {
        /* Labels that an earlier release has stored can form a cycle. */
        if (sw_map_get(&needed, others.v[i]) != NULL && (any_stops || n > 0 || i + 1 < others.n))
            continue;
        remove_service(x, view_service(x->view, others.v[i])->s);
        n++;
    }
    return false;
}
