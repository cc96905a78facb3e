/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/volume_nodes.h"

#include <stdio.h>

#include "common/base/alloc.h"
#include "manager/view/status.h"
#include "manager/volume/moving_volume.h"
#include "proto/pb.h"

#define NAME_BYTES      128 /* a service name has at most 63 characters */
#define WRITES_PER_STEP 200
#define CHECKS_PER_STEP 500

void volume_nodes_fini(struct volume_nodes *h)
{
    sw_free(h->started);
    *h = (struct volume_nodes){ 0 };
}

bool volume_nodes_has_run(const Swarm__V1__Task *t)
{
    return t->status != NULL && (t->status->running_ns != 0 || t->status->pid != 0 ||
                                 t->status->state == SWARM__V1__TASK_STATE__TASK_COMPLETE);
}

void volume_nodes_note(struct volume_nodes *h, uint64_t task)
{
    if (h->n == h->cap) {
        h->cap = h->cap * 2 + 8;
        h->started = sw_realloc(h->started, h->cap * sizeof(*h->started));
    }
    h->started[h->n++] = task;
}

/* Builds the record's name. Return: false if the slot needs no record: a global task has a fixed
 * node, and a job's slot runs only once. */
static bool name_of(const struct view_task *t, char out[NAME_BYTES])
{
    if (t->service == NULL ||
        t->service->s->spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_REPLICATED)
        return false;
    (void)snprintf(out, NAME_BYTES, "%s.%llu", t->service->o->name, (unsigned long long)t->t->slot);
    return true;
}

const Swarm__V1__Volume *volume_nodes_find(const struct view *v, const struct view_task *t)
{
    char name[NAME_BYTES];
    const struct view_object *o = name_of(t, name) ? view_by_name(v, VIEW_VOLUME, name) : NULL;

    return o != NULL ? o->msg : NULL;
}

static char *hostname_of(const struct view_node *node)
{
    return node->n->description != NULL ? node->n->description->hostname : node->o->id;
}

/* Records that the data of @t is on @node. @written maps the names that were written in this step to
 * their messages. */
static void write_volume_node(const struct view *v, const struct view_task *t,
                              const struct view_node *node, struct sw_map *written, struct txn *x)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const Swarm__V1__Volume *was = volume_nodes_find(v, t);
    Swarm__V1__Annotations annotations = SWARM__V1__ANNOTATIONS__INIT;
    Swarm__V1__Volume record = SWARM__V1__VOLUME__INIT;
    Swarm__V1__Volume *copy;
    char name[NAME_BYTES];

    if (!name_of(t, name) || sw_strmap_get(written, name) != NULL ||
        (was != NULL && was->task >= t->o->key))
        return;
    local_volumes_of(t, &volumes);
    if (volumes.n == 0)
        return;
    annotations.name = name;
    record.meta = was != NULL ? was->meta : NULL;
    record.annotations = &annotations;
    record.service = t->service->o->name;
    record.names = volumes.names;
    record.n_names = volumes.n;
    record.node = node->o->key;
    record.hostname = hostname_of(node);
    record.moved = node != t->node;
    record.task = t->o->key;
    copy = pb_clone(&record);
    if (was != NULL)
        txn_update(x, VIEW_VOLUME, copy);
    else
        (void)txn_create(x, VIEW_VOLUME, copy);
    sw_strmap_set(written, copy->annotations->name, copy);
}

static bool is_recorded(const struct view *v, const struct view_task *t)
{
    const Swarm__V1__VolumeMove *move = moving_volume_of_task(v, t);

    /* The commit of the move writes the record. */
    if (t->node == NULL || (move != NULL && moving_volume_stops_tasks(move)))
        return false;
    /* A replacement that was dropped because its predecessor came back has not moved the data. */
    return status_wanted(t->t) || volume_nodes_find(v, t) == NULL;
}

void volume_nodes_transfer(const struct view *v, const Swarm__V1__VolumeMove *move, uint64_t from,
                           const struct view_node *to, struct txn *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map written = { 0 };
    const struct view_node *source = view_node(v, from);

    sw_list_each(l, view_list(v, VIEW_VOLUME))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);
        const Swarm__V1__Volume *was = o->msg;
        Swarm__V1__Volume *record;

        if (was->node != from || txn_is_deleted(x, o->key) ||
            moving_volume_among(move, was->names, was->n_names) == NULL)
            continue;
        record = txn_edit(x, o);
        pb_set_string(&record->hostname, hostname_of(to));
        record->node = to->o->key;
        record->moved = true;
    }
    if (source == NULL)
        return;
    /* A task that first ran just before it was stopped has no record yet. The newest one wins. */
    for (struct sw_list *l = source->tasks.prev; l != &source->tasks; l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (t->t->volume != NULL && t->t->volume->stopped_by_move == move->id)
            write_volume_node(v, t, to, &written, x);
    }
}

static bool is_needed(const struct view *v, const Swarm__V1__Volume *record)
{
    if (view_by_name(v, VIEW_SERVICE, record->service) != NULL)
        return true;
    for (size_t i = 0; i < record->n_names; i++) {
        if (local_volume_on(view_node(v, record->node), record->names[i]) != NULL)
            return true;
    }
    return false;
}

static void sweep(struct volume_nodes *h, const struct view *v, struct txn *x)
{
    if (h->sweep && !h->sweeping) {
        h->sweep = false;
        h->sweeping = true;
        h->swept = 0;
    }
    for (size_t n = CHECKS_PER_STEP; h->sweeping && n > 0; n--) {
        const struct view_object *o = view_after(v, VIEW_VOLUME, h->swept);

        h->sweeping = o != NULL;
        if (o == NULL)
            return;
        h->swept = o->key;
        if (!is_needed(v, o->msg)) {
            txn_delete(x, VIEW_VOLUME, o->msg);
            txn_mark(x);
        }
    }
}

bool volume_nodes_has_work(const struct volume_nodes *h)
{
    return h->n > 0 || h->sweep || h->sweeping;
}

void volume_nodes_step(struct volume_nodes *h, const struct view *v, struct txn *x)
{
    struct sw_map written;

    sw_map_init(&written);
    /* The newest comes first, so that it wins within a slot. */
    for (size_t n = WRITES_PER_STEP; n > 0 && h->n > 0; n--) {
        const struct view_task *t = view_task(v, h->started[--h->n]);

        if (t != NULL && is_recorded(v, t)) {
            write_volume_node(v, t, t->node, &written, x);
            txn_mark(x);
        }
    }
    sw_map_fini(&written);
    sweep(h, v, x);
    if (!volume_nodes_has_work(h))
        volume_nodes_fini(h);
}
