/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/tracker.h"

#include <string.h>

#include "common/base/macro.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/unknown_image.h"
#include "manager/volume/usage.h"
#include "proto/pb.h"

#define ITEMS_PER_STEP  2000 /* of each kind of work */
#define COPIES_PER_ITEM 256
#define SWEPT_PER_STEP  200

static void work_fini(struct volume_work *w)
{
    keys_fini(&w->tasks);
    sw_strs_fini(&w->names);
    sw_map_fini(&w->queued);
}

static void work_add_name(struct volume_work *w, const char *name)
{
    if (sw_strmap_get(&w->queued, name) != NULL)
        return;
    sw_strs_add(&w->names, name);
    sw_strmap_set(&w->queued, w->names.v[w->names.n - 1], w);
}

void volume_tracker_fini(struct volume_tracker *t)
{
    volume_holders_fini(&t->holders);
    volume_batch_fini(&t->batch);
    work_fini(&t->todo);
    work_fini(&t->proposed);
    sw_map_fini(&t->placed);
    sw_strs_fini(&t->paths);
    *t = (struct volume_tracker){ 0 };
}

/* ---- changes --------------------------------------------------------------------------------- */

static const Swarm__V1__NodeDescription *description_of(const Swarm__V1__Node *n)
{
    static const Swarm__V1__NodeDescription none = SWARM__V1__NODE_DESCRIPTION__INIT;

    return n != NULL && n->description != NULL ? n->description : &none;
}

/* True if entry @i of @d is also in @other, at the same distance from the start or from the end. */
static bool is_in_both(const Swarm__V1__NodeDescription *d, size_t i,
                       const Swarm__V1__NodeDescription *other)
{
    const size_t rest = d->n_mounts - i;

    return (i < other->n_mounts && pb_equal(d->mounts[i], other->mounts[i])) ||
           (rest <= other->n_mounts &&
            pb_equal(d->mounts[i], other->mounts[other->n_mounts - rest]));
}

/* Several services may report one path. @is_present: false if @d is the node's former description. */
static void note_folders(struct volume_tracker *t, uint64_t node,
                         const Swarm__V1__NodeDescription *d,
                         const Swarm__V1__NodeDescription *other, bool is_present)
{
    char name[FOLDER_NAME_BYTES];
    bool any = false;

    for (size_t i = 0; i < d->n_mounts; i++) {
        const Swarm__V1__NodeMount *m = d->mounts[i];

        if (!folder_is_name(m->host_path))
            continue;
        (void)folder_name(m->host_path, name);
        if (!is_in_both(d, i, other)) {
            work_add_name(&t->todo, name);
            work_add_name(&t->todo, m->service);
        }
        if (m->remote || m->unchanged || m->content != SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA)
            continue;
        volume_holders_remove(&t->holders, name, node);
        if (is_present)
            volume_holders_add(&t->holders, name, node);
        any |= m->token != 0;
    }
    if (any)
        (is_present ? volume_holders_add : volume_holders_remove)(&t->holders,
                                                                  VOLUME_HOLDERS_TEMPLATE, node);
}

static uint64_t machine_of(const Swarm__V1__Node *n)
{
    return n != nullptr ? node_machine(n) : 0;
}

static uint64_t restored_ns_of(const Swarm__V1__Node *n)
{
    return n != NULL && n->status != NULL ? n->status->restored_ns : 0;
}

/* See bound_volume.h. Tasks may have been using the folder before their node reported its path. */
static void note_bound(struct volume_tracker *t, uint64_t node, const Swarm__V1__NodeVolume *volume,
                       bool is_present)
{
    SW_CLEANUP(sw_free_ptr) char *record = sw_asprintf("@/%s", volume->name);

    (is_present ? volume_holders_add : volume_holders_remove)(&t->holders, record, node);
    work_add_name(&t->todo, record);
    if (!is_present)
        return;
    sw_strs_add(&t->paths, record + 1);
    sw_strs_add(&t->paths, volume->folder);
    if (t->todo.tasks.n == 0 || t->todo.tasks.v[t->todo.tasks.head + t->todo.tasks.n - 1] != node)
        keys_push(&t->todo.tasks, node);
}

static void note_volume(struct volume_tracker *t, uint64_t node,
                        const Swarm__V1__NodeVolume *volume, bool is_present)
{
    void (*change)(struct volume_holders *, const char *, uint64_t) =
        is_present ? volume_holders_add : volume_holders_remove;
    const Swarm__V1__VolumeIdentity *identity = volume->identity;
    SW_CLEANUP(sw_free_ptr) char *paths = NULL;

    /* Such a name is not that of a volume, but would refer to another kind of record. */
    if (folder_is_name(volume->name) || local_volume_is_paths_name(volume->name))
        return;
    work_add_name(&t->todo, volume->name);
    if (folder_is_name(volume->folder))
        note_bound(t, node, volume, is_present);
    if (volume->mounted)
        return;
    change(&t->holders, volume->name, node);
    if (identity == NULL || identity->service[0] == '\0')
        return;
    paths = local_volume_paths_name(identity->service);
    change(&t->holders, paths, node);
    work_add_name(&t->todo, paths);
    if (is_present) {
        sw_strs_add(&t->paths, identity->service);
        sw_strs_add(&t->paths, identity->target);
    }
}

static void note_node(struct volume_tracker *t, const struct view_change *c)
{
    const Swarm__V1__NodeDescription *was = description_of(c->before);
    const Swarm__V1__NodeDescription *is = description_of(c->after);
    bool same_state = node_is_down(c->before) == node_is_down(c->after) &&
                      node_is_ready(c->before) == node_is_ready(c->after) &&
                      machine_of(c->before) == machine_of(c->after) &&
                      restored_ns_of(c->before) == restored_ns_of(c->after) &&
                      strcmp(was->hostname, is->hostname) == 0;
    size_t common = same_state ? SW_MIN(was->n_volumes, is->n_volumes) : 0;
    size_t head = 0;
    size_t tail = 0;

    while (head < common && pb_equal(was->volumes[head], is->volumes[head]))
        head++;
    while (head + tail < common &&
           pb_equal(was->volumes[was->n_volumes - 1 - tail], is->volumes[is->n_volumes - 1 - tail]))
        tail++;
    for (size_t i = head; i < was->n_volumes - tail; i++)
        note_volume(t, c->key, was->volumes[i], false);
    for (size_t i = head; i < is->n_volumes - tail; i++)
        note_volume(t, c->key, is->volumes[i], true);
    note_folders(t, c->key, was, is, false);
    note_folders(t, c->key, is, was, true);
    /* These also concern copies that the node does not list. */
    t->wants_sweep |= c->after == NULL || !same_state || was->n_problems != is->n_problems;
}

/* The paths of a removed service are kept for as long as the records of its slot volumes. */
static void note_deleted(struct volume_tracker *t, const Swarm__V1__Volume *record)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->n_users > 0) {
            SW_CLEANUP(sw_free_ptr)
            char *paths = local_volume_paths_name(record->copies[i]->users[0]->service);

            work_add_name(&t->todo, paths);
        }
    }
}

static void note_record(struct volume_tracker *t, const struct view_change *c)
{
    const Swarm__V1__Volume *record = c->after;

    if (record == NULL) {
        note_deleted(t, c->before);
        return;
    }
    work_add_name(&t->todo, record->name);
    /* The tasks that have these volumes may need homes now. A new tracker gets all tasks anyway. */
    if (local_volume_is_paths_name(record->name))
        keys_push(&t->todo.tasks, c->key);
}

static void note_moves(struct volume_tracker *t, const Swarm__V1__Cluster *c)
{
    for (size_t i = 0; c != NULL && i < c->n_volume_moves; i++) {
        for (size_t k = 0;
             moving_volume_is_active(c->volume_moves[i]) && k < c->volume_moves[i]->n_volumes; k++)
            work_add_name(&t->todo, c->volume_moves[i]->volumes[k]);
    }
}

/* Return: true if the change may end a service's interest in a volume. */
static bool changes_interest(const struct view *v, const Swarm__V1__Service *was,
                             const Swarm__V1__Service *is)
{
    if (was == NULL || is == NULL)
        return is == NULL;
    return was->spec_version != is->spec_version && local_data_any(v, was, was->spec->task) &&
           (!local_data_any(v, is, is->spec->task) ||
            !pb_equal(was->spec->annotations, is->spec->annotations));
}

/* Return: true if its labels may now cover a mount of its existing tasks that they did not. */
static bool may_follow_more(const Swarm__V1__Service *was, const Swarm__V1__Service *is)
{
    if (was == NULL || is == NULL || !volume_policy_follows(is->spec))
        return false;
    return !volume_policy_follows(was->spec) ||
           !pb_equal(was->spec->annotations, is->spec->annotations);
}

/* After a rollback, tasks that already run may show which of the recorded paths the image lacks. */
static bool changes_image(const struct view *v, const Swarm__V1__Service *was,
                          const Swarm__V1__Service *is)
{
    SW_CLEANUP(sw_free_ptr) char *paths = NULL;

    if (v == NULL || was == NULL || is == NULL || was->spec->task->container == NULL ||
        is->spec->task->container == NULL ||
        strcmp(was->spec->task->container->image, is->spec->task->container->image) == 0)
        return false;
    paths = local_volume_paths_name(is->spec->annotations->name);
    return volume_record(v, paths) != NULL;
}

static void note_service(struct volume_tracker *t, const struct view_change *c)
{
    const Swarm__V1__Service *was = c->before;
    const Swarm__V1__Service *is = c->after;

    t->wants_sweep |= changes_interest(t->batch.view, was, is);
    if (may_follow_more(was, is) || changes_image(t->batch.view, was, is))
        keys_push(&t->todo.tasks, c->key);
}

void volume_tracker_note(struct volume_tracker *t, const struct view_change *c)
{
    volume_unreported_note(&t->unreported, c);
    if (c->kind == VIEW_NODE) {
        note_node(t, c);
    } else if (c->kind == VIEW_VOLUME) {
        note_record(t, c);
    } else if (c->kind == VIEW_SERVICE) {
        note_service(t, c);
    } else if (c->kind == VIEW_CLUSTER && moving_volume_changed(c->before, c->after)) {
        note_moves(t, c->before);
        note_moves(t, c->after);
    }
}

/* A task is applied whenever this number changes. */
static unsigned progress_of(const Swarm__V1__Task *task)
{
    if (task == NULL || task->node == 0)
        return 0;
    return 1u + local_volume_task_has_run(task) + 2u * status_ended(task) +
           4u * (task->status != NULL && task->status->data != NULL) +
           8u * (unknown_image_holds(task) &&
                 status_state(task) >= SWARM__V1__TASK_STATE__TASK_READY);
}

void volume_tracker_note_task(struct volume_tracker *t, const Swarm__V1__Task *before,
                              const Swarm__V1__Task *after)
{
    if (after != NULL && progress_of(before) != progress_of(after))
        keys_push(&t->todo.tasks, after->meta->key);
    if (after != NULL || before->volume == NULL)
        return;
    for (size_t i = 0; i < before->volume->n_claims; i++)
        work_add_name(&t->todo, before->volume->claims[i]->name);
}

void volume_tracker_retry(struct volume_tracker *t)
{
    uint64_t key;

    while (keys_pop(&t->proposed.tasks, &key))
        keys_push(&t->todo.tasks, key);
    for (size_t i = 0; i < t->proposed.names.n; i++)
        work_add_name(&t->todo, t->proposed.names.v[i]);
    work_fini(&t->proposed);
}

void volume_tracker_restart_waits(struct volume_tracker *t)
{
    t->awake_ns = 0;
}

/* ---- a step ---------------------------------------------------------------------------------- */

static void add_paths(struct volume_tracker *t, const struct view_task *vt,
                      const Swarm__V1__TaskStatus *status)
{
    const Swarm__V1__TaskData *data = status != NULL ? status->data : NULL;

    for (size_t i = 0; data != NULL && vt->service != NULL && i < data->n_image_volumes; i++)
        t->has_new_paths |= volume_usage_add_path(
            &t->batch, vt->service->s->spec->annotations->name, data->image_volumes[i]);
}

static void add_reported_paths(struct volume_tracker *t)
{
    for (size_t i = 0; i < t->paths.n; i += 2) {
        SW_CLEANUP(sw_free_ptr) char *name = local_volume_paths_name(t->paths.v[i]);
        const uint64_t *nodes;

        /* If the volumes are gone again, this step would also delete the record. */
        if (volume_holders_of(&t->holders, name, &nodes) > 0)
            t->has_new_paths |= volume_usage_add_path(&t->batch, t->paths.v[i], t->paths.v[i + 1]);
    }
    if (!t->has_new_paths) /* otherwise they stay, in case the transaction is refused */
        sw_strs_fini(&t->paths);
}

/* The key of a service, or of the record of its images' paths, stands for all of its tasks. */
static const struct view_service *service_for(const struct view *v, uint64_t key)
{
    const struct view_object *o = view_object(v, key);

    if (o != NULL && o->kind == VIEW_VOLUME)
        return view_as_service(
            view_by_name(v, VIEW_SERVICE, ((const Swarm__V1__Volume *)o->msg)->name + 1));
    return view_service(v, key);
}

static void apply_tasks(struct volume_tracker *t)
{
    uint64_t key;

    for (size_t n = 0; n < ITEMS_PER_STEP && keys_pop(&t->todo.tasks, &key); n++) {
        const struct view_service *s = service_for(t->batch.view, key);
        const struct view_task *vt = view_task(t->batch.view, key);
        const struct view_node *node = view_node(t->batch.view, key);

        if (node != NULL) {
            sw_list_each(l, &node->tasks)
                keys_push(&t->todo.tasks, sw_list_entry(l, struct view_task, of_node)->o->key);
        } else if (s != NULL) {
            sw_list_each(l, &s->tasks)
                keys_push(&t->todo.tasks, sw_list_entry(l, struct view_task, of_service)->o->key);
        } else if (vt != NULL) {
            const Swarm__V1__Task *edited;

            if (unknown_image_holds(vt->t))
                unknown_image_note(t->batch.view, t->batch.txn, vt);
            edited = txn_peek(t->batch.txn, key);
            add_paths(t, vt, vt->t->status);
            n += volume_usage_apply(&t->batch, &t->holders, vt, edited != NULL ? edited : vt->t) /
                 COPIES_PER_ITEM;
            keys_push(&t->proposed.tasks, key);
        }
    }
}

/* A node reports a path as it has expanded it, but the record may be named after the template. */
static void add_templates(struct volume_tracker *t, const char *service)
{
    const struct view_service *s =
        view_as_service(view_by_name(t->batch.view, VIEW_SERVICE, service));
    const Swarm__V1__ContainerSpec *c = s != NULL ? s->s->spec->task->container : NULL;
    char name[FOLDER_NAME_BYTES];

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const char *source = folder_path(NULL, c->mounts[i]);

        if (source != NULL && strstr(source, "{{") != NULL)
            work_add_name(&t->todo, folder_name(source, name));
    }
}

static void check_names(struct volume_tracker *t)
{
    for (size_t n = 0; n < ITEMS_PER_STEP && t->todo.names.n > 0; n++) {
        SW_CLEANUP(sw_free_ptr) char *name = t->todo.names.v[--t->todo.names.n];

        (void)sw_strmap_del(&t->todo.queued, name);
        add_templates(t, name);
        volume_inventory_update(&t->batch, &t->holders, name);
    }
}

static void sweep(struct volume_tracker *t)
{
    if (t->wants_sweep && !t->sweeping) {
        t->wants_sweep = false;
        t->sweeping = true;
        t->swept = 0;
    }
    for (size_t n = 0; t->sweeping && n < SWEPT_PER_STEP; n++) {
        const struct view_object *o = view_after(t->batch.view, VIEW_VOLUME, t->swept);
        const Swarm__V1__Volume *record;

        t->sweeping = o != NULL;
        if (o == NULL)
            return;
        t->swept = o->key;
        record = o->msg;
        volume_inventory_update(&t->batch, &t->holders, record->name);
    }
}

void volume_tracker_begin(struct volume_tracker *t, const struct view *v, int64_t now_ns,
                          struct txn *x)
{
    t->batch.view = v;
    t->batch.now_ns = now_ns;
    t->batch.txn = x;
    t->has_new_paths = false;
    if (t->awake_ns == 0)
        t->awake_ns = now_ns;
    work_fini(&t->proposed);
    volume_unreported_update(&t->unreported, v);
    add_reported_paths(t);
    apply_tasks(t);
    for (size_t i = 0; i < t->batch.n_records; i++)
        work_add_name(&t->todo, t->batch.records[i]->name);
    if (t->todo.tasks.n > 0)
        return;
    check_names(t);
    sweep(t);
}

bool volume_tracker_is_behind(const struct volume_tracker *t)
{
    return t->todo.tasks.n > 0 || t->todo.names.n > 0 || t->has_new_paths;
}

static uint64_t placed_key(const char *name, uint64_t node)
{
    return sw_hash_bytes(name, strlen(name)) ^ sw_hash_u64(node);
}

void volume_tracker_note_placed(struct volume_tracker *t, const char *name, uint64_t node)
{
    sw_map_set(&t->placed, placed_key(name, node), t);
}

bool volume_tracker_has_placed(const struct volume_tracker *t, const char *name, uint64_t node)
{
    return sw_map_get(&t->placed, placed_key(name, node)) != NULL;
}

bool volume_tracker_end(struct volume_tracker *t)
{
    for (size_t i = 0; i < t->batch.n_records; i++)
        work_add_name(&t->proposed, t->batch.records[i]->name);
    volume_batch_write(&t->batch, true);
    t->batch.txn = NULL;
    sw_map_fini(&t->placed);
    return volume_tracker_is_behind(t) || t->wants_sweep || t->sweeping;
}
