/* SPDX-License-Identifier: Apache-2.0
 * choose.c - which nodes can hold a copy, and which is the best. */
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/each.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"

#define REASONS_MAX 3

/* The bits of a node's rank, least important first. */
enum preference {
    HAS_OLD_COPY = 1,
    SUITS_JOBS = 2,
    IN_OTHER_ZONE = 4,
    HAS_ROOM_TO_GROW = 8,
    HAS_ROOM_FOR_TASKS = 16,
    KEEPS_RESERVE = 32,
    HAS_LOCAL_VOLUME = 64,
    HOLDS_GROUP = 128,
    HAS_NOT_FAILED = 256,
};

bool choose_is_ready(const struct view *v, uint64_t node)
{
    return node_is_ready(view_node_msg(view_node(v, node)));
}

static bool all_allow(const struct review *w, const struct key_set *services, uint64_t node)
{
    for (size_t i = 0; i < services->n; i++) {
        if (!inspect_allows(w->r->scheduler, w->r->view, services->v[i], node))
            return false;
    }
    return true;
}

bool choose_allows(const struct review *w, uint64_t node)
{
    return all_allow(w, &w->group.services, node);
}

static uint64_t unallocated_bytes(const struct replicator *r,
                                  const Swarm__V1__ReplicatedVolume *record, uint64_t node)
{
    const Swarm__V1__ReplicaReport *copy = replicator_copy(r, node, record->id);
    const uint64_t bytes = growth_least_bytes(record);

    return bytes - SW_MIN(bytes, copy != NULL ? copy->image_bytes : 0);
}

uint64_t choose_needed_bytes(const struct review *w, uint64_t node)
{
    uint64_t bytes = unallocated_bytes(w->r, w->record, node);

    replicated_volume_each(stored, w->r->view)
    {
        const Swarm__V1__ReplicatedVolume *other = replicated_volume_of(w->r->view, stored);

        if (strcmp(stored->name, w->volume->name) != 0 &&
            (replicated_volume_is_member(other, node) ||
             sw_strs_has(&w->group.names, stored->name)))
            bytes += unallocated_bytes(w->r, other, node);
    }
    return bytes;
}

/* Return: a text that follows the hostname, or NULL. */
static const char *refusal(const struct review *w, const struct view_node *n)
{
    if (!node_is_ready(n->n))
        return "is down";
    if (!node_is_active(n->n))
        return "is drained or paused";
    if (node_reboot_is_planned(n->n))
        return "is being rebooted";
    if (!choose_allows(w, n->o->key))
        return "is ruled out by the placement of a service";
    if (n->n->ingress_addr == 0)
        return "has no address on the ingress network";
    return NULL;
}

int choose_check_disk(const struct review *w, uint64_t node, struct sw_err *err)
{
    const Swarm__V1__ReplicaReports *reports = replicator_reports(w->r, node);
    const struct view_node *n = view_node(w->r->view, node);

    if (reports == NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "%s has not reported yet", view_node_name(n));
    if (reports->unsupported[0] != '\0')
        return sw_err_set(err, SW_E_PRECONDITION, "%s: %s", view_node_name(n),
                          reports->unsupported);
    if (reports->free_bytes < choose_needed_bytes(w, node))
        return sw_err_set(err, SW_E_PRECONDITION, "%s has less than %llu MiB of free disk space",
                          view_node_name(n),
                          (unsigned long long)(choose_needed_bytes(w, node) >> 20));
    return 0;
}

int choose_check(const struct review *w, uint64_t node, struct sw_err *err)
{
    const struct view_node *n = view_node(w->r->view, node);
    const char *why = n != NULL ? refusal(w, n) : NULL;

    if (n == NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "the node was removed");
    if (why != NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "%s %s", view_node_name(n), why);
    if (divergence_is_on(w, node))
        return sw_err_set(err, SW_E_PRECONDITION, "%s has a diverged copy", view_node_name(n));
    return replicated_volume_is_member(w->record, node) ? 0 : choose_check_disk(w, node, err);
}

static bool label_differs(const struct view_node *a, const struct view_node *b, const char *key)
{
    const char *first = view_label(a->n->spec->annotations, key);
    const char *second = view_label(b->n->spec->annotations, key);

    return first != NULL && second != NULL && strcmp(first, second) != 0;
}

/* The first spread preference of a service names the label. Without one, it is "zone". */
static bool zone_differs(const struct review *w, const struct view_node *a,
                         const struct view_node *b)
{
    static const char prefix[] = "node.labels.";

    for (size_t i = 0; i < w->group.services.n; i++) {
        const Swarm__V1__Placement *p =
            view_service(w->r->view, w->group.services.v[i])->s->spec->task->placement;

        if (p != NULL && p->n_spread > 0 && strncasecmp(p->spread[0], prefix, strlen(prefix)) == 0)
            return label_differs(a, b, p->spread[0] + strlen(prefix));
    }
    return label_differs(a, b, "zone") || label_differs(a, b, "topology.kubernetes.io/zone");
}

int choose_check_room(const struct review *w, uint64_t node, struct sw_err *err)
{
    size_t n = w->group.services.n;
    SW_CLEANUP(sw_free_ptr) struct inspect_member *members = sw_calloc(n + 1, sizeof(*members));

    for (size_t i = 0; i < n; i++)
        members[i] = (struct inspect_member){ w->group.services.v[i], true };
    return inspect_group(w->r->scheduler, w->r->view, members, n, node, err);
}

static bool has_local_volume(const struct review *w, uint64_t node)
{
    for (size_t i = 0; i < w->volume->tasks.n; i++) {
        const struct view_task *t = view_task(w->r->view, w->volume->tasks.v[i]);
        SW_CLEANUP(local_volumes_fini) struct local_volumes local = { 0 };

        local_data_of(w->r->view, t, &local);
        for (size_t k = 0; t->service != NULL && k < local.n; k++) {
            const Swarm__V1__VolumeCopy *copy =
                volume_copy_of(volume_record(w->r->view, local.names[k]),
                               (struct volume_slot){ t->service->o->name, t->t->slot });

            if (copy != NULL && copy->node == node && copy->has_data)
                return true;
        }
    }
    return false;
}

struct local_data {
    uint64_t node;
    const char *name;
    const char *pinning; /* one on the primary for which a task waits without limit */
};

static void add_local_data(const struct review *w, const struct view_task *t,
                           struct local_data *found)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes local = { 0 };
    const struct view *v = w->r->view;

    if (t == NULL || t->service == NULL || t->service->s->job_status != NULL ||
        !volume_policy_follows(t->service->s->spec))
        return;
    local_data_of_slot(v, t->service->s->spec, t->service->o->id, t->t->slot, &local);
    for (size_t i = 0; i < local.n; i++) {
        const Swarm__V1__Volume *record = volume_record(v, local.names[i]);
        const Swarm__V1__VolumeCopy *copy =
            volume_copy_of(record, (struct volume_slot){ t->service->o->name, t->t->slot });

        if (copy == NULL || !copy->has_data || view_node(v, copy->node) == NULL ||
            volume_policy_wait_ns(v, t->service->s->spec, record, copy) == 0 ||
            !choose_allows(w, copy->node))
            continue;
        if (found->node == 0 || copy->node == w->record->config->primary) {
            found->node = copy->node;
            found->name = record->name;
        }
        /* Only the service's setting counts, not the wait of all services during a planned reboot. */
        if (copy->node == w->record->config->primary &&
            volume_policy_wait_ns(v, t->service->s->spec, NULL, NULL) == SW_LOST_VOLUME_WAIT)
            found->pinning = record->name;
    }
}

static struct local_data find_local_data(const struct review *w)
{
    struct local_data found = { 0 };

    for (size_t i = 0; i < w->group.names.n; i++) {
        const struct tracked_volume *volume = sw_strmap_get(&w->r->volumes, w->group.names.v[i]);

        for (size_t k = 0; volume != NULL && k < volume->tasks.n; k++)
            add_local_data(w, view_task(w->r->view, volume->tasks.v[k]), &found);
    }
    return found;
}

uint64_t choose_local_data(const struct review *w, const char **name)
{
    const struct local_data found = find_local_data(w);

    *name = found.name;
    return found.node;
}

const char *choose_pinning_data(const struct review *w)
{
    return find_local_data(w).pinning;
}

static bool holds_group(const struct review *w, uint64_t node)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *other =
            replicated_volume_find(w->r->view, w->group.names.v[i]);

        if (other != NULL && replicated_volume_is_member(other, node))
            return true;
    }
    return false;
}

/* Among equally preferred nodes, the fewest copies win. For a primary, the fewest primaries come first. */
static uint64_t rank(const struct review *w, const struct view_node *n,
                     const struct view_node *other)
{
    uint64_t node = n->o->key;
    uint64_t bits = 0;
    uint32_t load = 0;
    struct sw_err err;

    bits |= node != w->volume->failed_node ? HAS_NOT_FAILED : 0;
    bits |= holds_group(w, node) ? HOLDS_GROUP : 0;
    bits |= has_local_volume(w, node) ? HAS_LOCAL_VOLUME : 0;
    bits |= reserve_is_kept(w, node) ? KEEPS_RESERVE : 0;
    bits |= choose_check_room(w, node, &err) == 0 ? HAS_ROOM_FOR_TASKS : 0;
    bits |= w->record->grows && growth_has_room(w, node) ? HAS_ROOM_TO_GROW : 0;
    bits |= other != NULL && zone_differs(w, n, other) ? IN_OTHER_ZONE : 0;
    bits |= all_allow(w, &w->group.jobs, node) ? SUITS_JOBS : 0;
    bits |= replicator_copy(w->r, node, w->record->id) != NULL ? HAS_OLD_COPY : 0;
    replicated_volume_each(stored, w->r->view)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(w->r->view, stored);

        if (replicated_volume_is_member(record, node))
            load += other == NULL && record->config->primary == node ? REPLICATED_VOLUMES_MAX : 1;
    }
    return bits << 32 | (UINT32_MAX - load);
}

bool choose_none_is_supported(const struct review *w)
{
    bool found = false;

    view_each(o, w->r->view, VIEW_NODE)
    {
        const uint64_t node = o->key;
        const Swarm__V1__ReplicaReports *reports = replicator_reports(w->r, node);

        if (!choose_allows(w, node))
            continue;
        if (reports == NULL || reports->unsupported[0] == '\0')
            return false;
        found = true;
    }
    return found;
}

uint64_t choose_node(struct review *w, uint64_t other)
{
    uint64_t best = 0;
    uint64_t best_rank = 0;
    size_t refused = 0;
    struct sw_err err;

    sw_buf_clear(&w->why);
    view_each_node(n, w->r->view)
    {
        uint64_t own_rank;

        if (n->o->key == other || replicated_volume_is_member(w->record, n->o->key))
            continue;
        if (choose_check(w, n->o->key, &err) < 0) {
            if (refused++ < REASONS_MAX)
                sw_buf_printf(&w->why, "%s%s", refused > 1 ? "; " : "", err.msg);
            continue;
        }
        own_rank = rank(w, n, view_node(w->r->view, other));
        if (own_rank > best_rank) {
            best = n->o->key;
            best_rank = own_rank;
        }
    }
    w->unsettled = true;
    if (best != 0)
        sw_buf_clear(&w->why);
    else if (refused == 0)
        sw_buf_puts(&w->why, "the swarm has no other node");
    else if (refused > REASONS_MAX)
        sw_buf_printf(&w->why, "; and %zu more nodes", refused - REASONS_MAX);
    return best;
}
