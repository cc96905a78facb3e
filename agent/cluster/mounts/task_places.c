/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/task_places.h"

#include <string.h>
#include <sys/stat.h>

#include "agent/cluster/mounts/path_changes.h"
#include "agent/cluster/mounts/scanner.h"
#include "agent/cluster/worker/translate.h"
#include "agent/cluster/worker/worker.h"
#include "agent/volume/local.h"
#include "common/base/time.h"
#include "common/crypto/anonymous_volume.h"
#include "common/project/mount.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume.h"
#include "common/rules/service/volume_name.h"
#include "proto/data_mount.h"

struct visit {
    struct task_places *f;
    const struct worker_task *t;
    int64_t ended_ns; /* 0 if it has not ended */
    bool *may_start;  /* if not NULL, the task is about to start; cleared if it must wait */
    bool timed_out;
};

/* A task whose container is lost may still have written. */
static const Swarm__V1__ContainerSpec *container_of_task(const struct worker_task *t)
{
    return t->spec != NULL ? t->spec->container : t->assigned->spec->container;
}

/* A relative name of a config is below the root. One of a secret is below /run, which is a tmpfs. */
static void note_file(struct path_record *p, const Swarm__V1__FileTarget *file)
{
    SW_CLEANUP(sw_free_ptr) char *path = file != NULL ? sw_asprintf("/%s", file->name) : NULL;

    if (path != NULL)
        path_changes_note_mount_point(p, path);
}

/* The mount points of a task are created when it is prepared, while its predecessor may still run. */
static void note_mount_points(const struct visit *v, struct path_record *p)
{
    const Swarm__V1__ContainerSpec *c = container_of_task(v->t);

    for (size_t i = 0; i < c->n_mounts; i++)
        path_changes_note_mount_point(p, c->mounts[i]->target);
    for (size_t i = 0; i < v->t->n_slots; i++)
        path_changes_note_mount_point(p, v->t->slots[i].path);
    for (size_t i = 0; i < c->n_configs; i++)
        note_file(p, c->configs[i]->file);
    for (size_t i = 0; i < c->n_secrets; i++)
        note_file(p, c->secrets[i]->file);
}

/* The claim of a folder is named after its path, with the templates if they depend on the node. */
static uint64_t token_of(const struct worker_task *t, const char *target, const char *path)
{
    const Swarm__V1__ContainerSpec *c = t->assigned->spec->container;
    const char *source = path;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->target, target) == 0 && data_mount_host_path(c->mounts[i]) != NULL)
            source = data_mount_host_path(c->mounts[i]);
    }
    for (size_t i = 0; i < t->assigned->n_volume_claims; i++) {
        const Swarm__V1__VolumeClaim *claim = t->assigned->volume_claims[i];

        if (claim->name[0] == '/' && (sw_container_path_equal(claim->name, path) ||
                                      sw_container_path_equal(claim->name, source)))
            return claim->token;
    }
    return 0;
}

static void prepare_start(const struct visit *v, struct place *p)
{
    path_changes_note_start(p->changes, v->t->assigned->key, token_of(v->t, p->target, p->path));
    p->starting = !p->changes->record->in_use && !p->changes->record->changed;
    if (p->starting && v->timed_out)
        path_changes_set_changed(p->changes);
    else if (p->starting)
        scanner_examine_now(v->f->scanner, p);
    scanner_renew(p);
    *v->may_start &= v->timed_out || path_changes_allow_start(p->changes);
}

/* Several tasks share the place. It has ended when the last of them has. */
static struct place *visit_host_path(const struct visit *v, const Swarm__V1__Mount *m,
                                     const char *path)
{
    const bool running = v->t->status->state == SWARM__V1__TASK_STATE__TASK_RUNNING;
    struct place *p =
        path_changes_add_place(v->f->changes, v->f->places, v->t->assigned->service_name, m->target,
                               path, m->type == SWARM__V1__MOUNT__TYPE__VOLUME ? m->source : "");

    /* After a power failure, only the managers may know that the task was running. */
    if (running || v->t->started_ns != 0 ||
        v->t->assigned->state == SWARM__V1__TASK_STATE__TASK_RUNNING)
        path_changes_note_run(p->changes, v->t->assigned->key, running);
    if (v->ended_ns == 0) {
        p->listed_tasks += sw_hash_u64(v->t->assigned->key) | 1;
        note_mount_points(v, p->changes);
    }
    if (v->may_start != NULL) {
        p->tasks = UINT64_MAX; /* so that the next update finds a difference */
        prepare_start(v, p);
    }
    if (!p->listed || v->ended_ns == 0 || (p->ended_ns != 0 && v->ended_ns > p->ended_ns))
        p->ended_ns = v->ended_ns;
    p->former = false;
    p->listed = true;
    return p;
}

/* Return: NULL if the container has no such anonymous volume. */
static struct place *visit_slot(const struct visit *v, const struct worker_slot_volume *s)
{
    char name[SW_ANONYMOUS_VOLUME_BYTES];
    struct place *p;

    if (!s->applies || s->named)
        return NULL;
    sw_anonymous_volume_name(v->t->container_id, s->path, name);
    p = sw_strmap_get(v->f->places, name);
    if (p == NULL) {
        SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/volumes/%s", v->t->bundle, name);
        SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/_data", dir);
        struct stat st;

        if (stat(dir, &st) < 0)
            return NULL;
        p = place_add(v->f->places, PLACE_SLOT, name, data, s->name);
        p->task = v->t->assigned->key;
        /* Nothing changes this directory after "_data" was created in it. */
        p->created_ns = st.st_mtim.tv_sec * SW_NS_PER_S + st.st_mtim.tv_nsec;
    }
    if (p->started_ns == 0 && v->t->started_ns != 0) {
        p->started_ns = v->t->started_ns;
        scanner_forget(p);
    }
    p->listed = true;
    return p;
}

/* A mount that only names a volume gets the options with which that was created on this node.
 * Return: borrowed; NULL unless @m is bound to a path of the host. */
static const char *host_path_of(const struct visit *v, const Swarm__V1__Mount *m)
{
    return data_mount_kind(m) == DATA_MOUNT_NAMED
               ? local_volume_folder(local_volume_find(v->f->volumes, m->source))
               : data_mount_host_path(m);
}

static void visit_task(struct visit v)
{
    const struct worker_task *t = v.t;

    if (t->container_id[0] == '\0' || t->spec->https_proxy || t->assigned->service_name[0] == '\0')
        return;
    if (t->status->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
        v.ended_ns = (int64_t)t->status->timestamp_ns;
    for (size_t i = 0; i < t->spec->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = t->spec->container->mounts[i];

        if (!m->read_only && host_path_of(&v, m) != NULL)
            (void)visit_host_path(&v, m, host_path_of(&v, m));
    }
    for (size_t i = 0; t->status->state >= SWARM__V1__TASK_STATE__TASK_STARTING && i < t->n_slots;
         i++)
        (void)visit_slot(&v, &t->slots[i]);
}

void task_places_list(struct task_places *f, const struct worker_task *t)
{
    visit_task((struct visit){ .f = f, .t = t });
}

bool task_places_may_start(struct task_places *f, const struct worker_task *t, bool timed_out)
{
    bool may_start = true;

    visit_task((struct visit){ .f = f, .t = t, .may_start = &may_start, .timed_out = timed_out });
    return may_start;
}

/* ---- the end of a task ----------------------------------------------------------------------- */

struct ending {
    struct visit visit;
    int64_t since_ns;
    bool complete;
};

static bool is_written(struct ending *e, struct place *p)
{
    if (p->searched_ns >= e->since_ns)
        return !place_is_unwritten(p);
    if (p->remote)
        return false;
    if (e->visit.timed_out || (p->content == MOUNT_CONTENT(HAS_DATA) && !place_is_unchanged(p)))
        return true;
    scanner_examine_now(e->visit.f->scanner, p);
    e->complete = false;
    return true;
}

static bool has_volume(const struct visit *v, const char *name)
{
    return local_volume_find(v->f->volumes, name) != NULL;
}

static bool has_slot_volume(const struct visit *v, const char *target)
{
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_slot_volume_name(v->t->assigned->service_name, target, v->t->assigned->slot);

    return has_volume(v, name);
}

/* @m is neither read-only nor a slot volume. */
static bool is_mount_written(struct ending *e, const Swarm__V1__Mount *m)
{
    const struct visit *v = &e->visit;
    const char *path = host_path_of(v, m);
    struct place *p;

    if (path == NULL && data_mount_kind(m) != DATA_MOUNT_NAMED)
        return false;
    if (v->t->spec == NULL && strstr(m->source, "{{") != NULL)
        return path != NULL || sw_project_mount_is_named(m);
    if (path != NULL)
        return is_written(e, visit_host_path(v, m, path));
    p = place_find_named(v->f->places, m->source);
    if (p == NULL)
        return sw_project_mount_is_named(m) && has_volume(v, m->source);
    return p->of_project && is_written(e, p);
}

bool task_places_find_written(struct task_places *f, const struct worker_task *t, int64_t since_ns,
                              struct sw_strs *out)
{
    const bool timed_out = sw_mono_ns() - since_ns >= WORKER_EXAMINATION_MS * SW_NS_PER_MS;
    struct ending e = { { .f = f, .t = t, .timed_out = timed_out }, since_ns, true };
    const Swarm__V1__ContainerSpec *assigned = t->assigned->spec->container;
    const Swarm__V1__ContainerSpec *c = container_of_task(t);
    const Swarm__V1__TaskData *data = t->status->data;

    for (size_t i = 0; i < assigned->n_mounts && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = assigned->mounts[i];

        if (!m->read_only && (data_mount_kind(m) == DATA_MOUNT_ANONYMOUS
                                  ? t->spec == NULL && has_slot_volume(&e.visit, m->target)
                                  : is_mount_written(&e, c->mounts[i])))
            sw_strs_insert(out, m->target);
    }
    for (size_t i = 0; t->spec == NULL && data != NULL && i < data->n_image_volumes; i++) {
        if (has_slot_volume(&e.visit, data->image_volumes[i]))
            sw_strs_insert(out, data->image_volumes[i]);
    }
    for (size_t i = 0; i < t->n_slots; i++) {
        struct place *p = visit_slot(&e.visit, &t->slots[i]);

        if (t->slots[i].named || (p != NULL && is_written(&e, p)))
            sw_strs_insert(out, t->slots[i].target);
    }
    return e.complete;
}

/* ---- the data of a task ---------------------------------------------------------------------- */

/* Return: false unless the files of the volume are in a directory of this node. */
static bool add_volume(const struct task_places *f, const char *name, const char *subpath,
                       struct sw_strs *out)
{
    const struct local_volume *v = local_volume_find(f->volumes, name);
    SW_CLEANUP(sw_free_ptr) char *path = nullptr;

    if (v == nullptr || v->identity == nullptr)
        return false;
    path = sw_asprintf("%s/%s", v->path, subpath);
    sw_strs_insert(out, path);
    return true;
}

bool task_places_list_data(struct task_places *f, const struct worker_task *t, struct sw_strs *out)
{
    const struct sw_labels labels = translate_labels(t->assigned);
    const Swarm__V1__ContainerSpec *c = container_of_task(t);
    const struct visit v = { .f = f, .t = t };
    bool is_complete = t->spec != nullptr;

    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (m->read_only || data_mount_kind(m) == DATA_MOUNT_NONE ||
            data_mount_kind(m) == DATA_MOUNT_ANONYMOUS || !sw_mount_is_data(&labels, m->target))
            continue;
        if (host_path_of(&v, m) != nullptr)
            sw_strs_insert(out, host_path_of(&v, m));
        else
            is_complete &= data_mount_kind(m) == DATA_MOUNT_NAMED && !m->replicated &&
                           add_volume(f, m->source, m->volume_subpath, out);
    }
    for (const struct worker_slot_volume *s = t->slots; s < t->slots + t->n_slots; s++) {
        const struct place *p = sw_mount_is_data(&labels, s->target) ? visit_slot(&v, s) : nullptr;

        if (p != nullptr)
            sw_strs_insert(out, p->path);
        else if (s->named && sw_mount_is_data(&labels, s->target))
            is_complete &= add_volume(f, s->name, "", out);
    }
    return is_complete;
}
