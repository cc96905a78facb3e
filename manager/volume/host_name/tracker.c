/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/host_name/tracker.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

constexpr size_t TASKS_PER_STEP = 500;
constexpr size_t SWEPT_PER_STEP = 200;
/* The names of a restored volume are stored before its node has reported it. */
constexpr int64_t KEPT_AT_LEAST_NS = 3600 * SW_NS_PER_S;

void host_name_tracker_fini(struct host_name_tracker *t)
{
    keys_fini(&t->tasks);
    keys_fini(&t->proposed);
    *t = (struct host_name_tracker){ 0 };
}

void host_name_tracker_note(struct host_name_tracker *t, const struct view_change *c)
{
    const Swarm__V1__Volume *record = c->kind == VIEW_VOLUME ? c->after : nullptr;

    t->wants_sweep |= c->kind == VIEW_SERVICE && c->after == nullptr;
    /* The leader learns of an image's VOLUME from a task that may be running by now. */
    if (record != nullptr && local_volume_is_paths_name(record->name))
        keys_push(&t->tasks, c->key);
}

static bool has_run_with_name(const Swarm__V1__Task *t)
{
    return t != nullptr && local_volume_task_has_run(t) && t->status->container_id[0] != '\0';
}

void host_name_tracker_note_task(struct host_name_tracker *t, const Swarm__V1__Task *before,
                                 const Swarm__V1__Task *after)
{
    if (has_run_with_name(after) && !has_run_with_name(before))
        keys_push(&t->tasks, after->meta->key);
}

void host_name_tracker_retry(struct host_name_tracker *t)
{
    uint64_t key;

    while (keys_pop(&t->proposed, &key))
        keys_push(&t->tasks, key);
}

/* ---- storing names --------------------------------------------------------------------------- */

struct edit { /* a working copy */
    char *volume;
    Swarm__V1__HostNames *names;
};

static Swarm__V1__HostNames *edit_names(struct sw_map *edits, const struct view *v,
                                        const char *volume)
{
    struct edit *e = sw_strmap_get(edits, volume);
    const Swarm__V1__HostNames *stored;

    if (e != nullptr)
        return e->names;
    stored = host_names_of(v, volume);
    e = sw_malloc(sizeof(*e));
    e->volume = sw_strdup(volume);
    e->names = stored != nullptr ? pb_clone(stored) : pb_new(&swarm__v1__host_names__descriptor);
    sw_strmap_set(edits, e->volume, e);
    return e->names;
}

/* A task that has got the stored name causes no write. */
static bool changes(const Swarm__V1__HostNames *names, const Swarm__V1__HostName *next)
{
    const Swarm__V1__HostName *e = host_name_find(names, next);

    if (e != nullptr)
        return next->since >= e->since && (e->imported || strcmp(e->name, next->name) != 0);
    for (size_t i = 0; names != nullptr && i < names->n_names; i++) {
        e = names->names[i];
        if (e->imported && e->slot == next->slot && next->since < e->since)
            return false; /* it has run with the files that were replaced */
    }
    return names == nullptr || names->n_names < HOST_NAMES_MAX;
}

static void store(Swarm__V1__HostNames *names, const Swarm__V1__HostName *next)
{
    Swarm__V1__HostName *e = host_name_find(names, next);

    if (e == nullptr) {
        pb_add(&names->n_names, &names->names, pb_clone(next));
        return;
    }
    pb_set_string(&e->name, next->name);
    e->since = next->since;
    e->imported = false;
}

static void apply_task(struct sw_map *edits, const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(host_name_places_fini) struct host_name_places places = { 0 };
    char name[HOST_NAME_BYTES];
    Swarm__V1__HostName next;

    if (t->service == nullptr || !has_run_with_name(t->t) || !host_name_of_task(t, name))
        return;
    host_name_places_of(v, t, &places);
    next = host_name_key(t, t->t->node);
    next.name = name;
    next.since = t->o->key;
    for (size_t i = 0; i < places.all.n; i++) {
        const char *volume = places.all.v[i];
        const struct edit *edited = sw_strmap_get(edits, volume);
        Swarm__V1__HostNames *names;

        if (!changes(edited != nullptr ? edited->names : host_names_of(v, volume), &next))
            continue;
        names = edit_names(edits, v, volume);
        names->external = sw_strs_has(&places.external, volume);
        names->imported_on = 0;
        store(names, &next);
    }
}

/* @paths: the record of the VOLUMEs of a service's images. */
static void add_tasks_of(struct host_name_tracker *t, const struct view *v,
                         const Swarm__V1__Volume *paths)
{
    const struct view_service *s = view_service_by_name(v, paths->name + 1);

    if (s == nullptr)
        return;
    sw_list_each(l, &s->tasks)
        keys_push(&t->tasks, sw_list_entry(l, struct view_task, of_service)->o->key);
}

static void apply_tasks(struct host_name_tracker *t, const struct view *v, struct txn *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map edits = { 0 };
    struct edit *e;
    uint64_t key;

    for (size_t n = 0; n < TASKS_PER_STEP && keys_pop(&t->tasks, &key); n++) {
        const struct view_object *o = view_object(v, key);

        if (o != nullptr && o->kind == VIEW_VOLUME) {
            add_tasks_of(t, v, o->msg);
        } else if (o != nullptr) {
            apply_task(&edits, v, view_task(v, key));
            keys_push(&t->proposed, key);
        }
    }
    for (size_t it = 0; (e = sw_map_next(&edits, &it)) != nullptr;) {
        resource_put(x, v, RESOURCE_HOST_NAMES, e->volume, e->names);
        txn_mark(x);
        pb_free(e->names);
        sw_free(e->volume);
        sw_free(e);
    }
}

/* ---- deleting names -------------------------------------------------------------------------- */

static bool is_needed(const struct volume_tracker *volumes, const Swarm__V1__Resource *r)
{
    const struct volume_batch *b = &volumes->batch;
    const Swarm__V1__HostNames *names = host_names_of(b->view, r->name);
    const uint64_t *nodes;

    if (b->now_ns - KEPT_AT_LEAST_NS < (int64_t)r->meta->updated_ns ||
        txn_peek(b->txn, r->meta->key) != nullptr || volume_batch_get(b, r->name) != nullptr ||
        volume_holders_of(&volumes->holders, r->name, &nodes) > 0 ||
        replicated_volume_find(b->view, r->name) != nullptr)
        return true;
    for (size_t i = 0; names != nullptr && i < names->n_names; i++) {
        if (names->external || host_name_is_in_use(b->view, names->names[i], r->name))
            return true;
    }
    return false;
}

static bool has_several_services(const Swarm__V1__HostNames *names)
{
    for (size_t i = 1; names != nullptr && i < names->n_names; i++) {
        if (strcmp(names->names[i]->service, names->names[0]->service) != 0)
            return true;
    }
    return false;
}

static void note_freed(const struct volume_batch *b, const Swarm__V1__Resource *r)
{
    const Swarm__V1__HostNames *stored = host_names_of(b->view, r->name);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__HostNames *names = has_several_services(stored) ? pb_clone(stored) : nullptr;

    for (size_t i = 0; names != nullptr && i < names->n_names; i++) {
        Swarm__V1__HostName *e = names->names[i];

        if (view_service_by_name(b->view, e->service) != nullptr)
            e->freed_ns = 0;
        else if (e->freed_ns == 0)
            e->freed_ns = (uint64_t)b->now_ns;
    }
    if (names != nullptr && !pb_equal(names, stored)) {
        resource_put(b->txn, b->view, RESOURCE_HOST_NAMES, r->name, names);
        txn_mark(b->txn);
    }
}

static void sweep(struct host_name_tracker *t, const struct volume_tracker *volumes)
{
    if (t->wants_sweep && !t->sweeping) {
        t->wants_sweep = false;
        t->sweeping = true;
        t->swept = 0;
    }
    for (size_t n = 0; t->sweeping && n < SWEPT_PER_STEP; n++) {
        const Swarm__V1__Resource *r =
            resource_after(volumes->batch.view, RESOURCE_HOST_NAMES, t->swept);

        t->sweeping = r != nullptr;
        if (r == nullptr)
            return;
        t->swept = r->meta->key;
        if (!is_needed(volumes, r)) {
            resource_delete(volumes->batch.txn, r);
            txn_mark(volumes->batch.txn);
        } else if (txn_peek(volumes->batch.txn, r->meta->key) == nullptr) {
            note_freed(&volumes->batch, r);
        } else {
            t->wants_sweep = true;
        }
    }
}

bool host_name_tracker_step(struct host_name_tracker *t, const struct volume_tracker *volumes)
{
    keys_fini(&t->proposed);
    apply_tasks(t, volumes->batch.view, volumes->batch.txn);
    sweep(t, volumes);
    return t->tasks.n > 0 || t->sweeping || t->wants_sweep;
}
