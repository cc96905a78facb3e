/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/task_places.h"

#include <string.h>
#include <sys/stat.h>

#include "agent/cluster/mounts/kept.h"
#include "agent/cluster/mounts/path_changes.h"
#include "agent/cluster/mounts/scanner.h"
#include "agent/cluster/worker/worker.h"
#include "agent/container/ctr.h"
#include "agent/image/image.h"
#include "agent/volume/local.h"
#include "common/base/time.h"
#include "common/crypto/anonymous_volume.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

struct image_volumes {
    char *id;
    struct sw_strs paths;
    bool used;
};

struct visit {
    struct task_places *f;
    const struct worker_task *t;
    int64_t ended_ns;    /* 0 if it has not ended */
    struct sw_err *keep; /* if not NULL, keep the volumes; its code is set on failure */
    bool *may_start;     /* if not NULL, the task is about to start; cleared if it must wait */
    bool timed_out;
};

static const struct sw_strs *volumes_of_image(struct task_places *f, const char *id)
{
    struct image_volumes *known = sw_strmap_get(&f->image_volumes, id);
    struct image_config *config = NULL;
    struct sw_err ignored;

    if (known == NULL) {
        if (image_resolve(f->images, id, &config, &ignored) < 0)
            return NULL;
        known = sw_calloc(1, sizeof(*known));
        known->id = sw_strdup(id);
        for (size_t i = 0; i < config->n_volumes; i++) {
            if (!sw_container_path_is_temporary(config->volumes[i]))
                sw_strs_add(&known->paths, config->volumes[i]);
        }
        image_config_free(config);
        sw_strmap_set(&f->image_volumes, known->id, known);
    }
    known->used = true;
    return &known->paths;
}

void task_places_trim_cache(struct task_places *f)
{
    struct image_volumes *known;

    for (size_t it = 0; (known = sw_map_next(&f->image_volumes, &it)) != NULL;) {
        if (known->used) {
            known->used = false;
            continue;
        }
        (void)sw_strmap_del(&f->image_volumes, known->id);
        sw_strs_fini(&known->paths);
        sw_free(known->id);
        sw_free(known);
    }
    if (f->image_volumes.len == 0) {
        sw_map_fini(&f->image_volumes);
        sw_map_init(&f->image_volumes);
    }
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
    const Swarm__V1__ContainerSpec *c = v->t->spec->container;
    const struct sw_strs *paths = volumes_of_image(v->f, v->t->image_id);

    for (size_t i = 0; i < c->n_mounts; i++)
        path_changes_note_mount_point(p, c->mounts[i]->target);
    for (size_t i = 0; paths != NULL && i < paths->n; i++)
        path_changes_note_mount_point(p, paths->v[i]);
    for (size_t i = 0; i < c->n_configs; i++)
        note_file(p, c->configs[i]->file);
    for (size_t i = 0; i < c->n_secrets; i++)
        note_file(p, c->secrets[i]->file);
}

static void prepare_start(const struct visit *v, struct place *p)
{
    path_changes_note_start(p->changes, v->t->assigned->key);
    p->starting = !p->changes->record->in_use && !p->changes->record->changed;
    if (p->starting && v->timed_out)
        path_changes_set_changed(p->changes);
    else if (p->starting)
        scanner_examine_now(v->f->scanner, p);
    scanner_renew(p);
    *v->may_start &= v->timed_out || path_changes_allow_start(p->changes);
}

/* Several tasks share the place. It has ended when the last of them has. */
static void visit_host_path(const struct visit *v, const Swarm__V1__Mount *m, const char *path)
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
    if (!p->listed || v->ended_ns == 0 ||
        (p->mount->ended_ns != 0 && v->ended_ns > p->mount->ended_ns))
        p->mount->ended_ns = v->ended_ns;
    p->listed = true;
}

/* Return: NULL if the container has no such volume, for example because a mount hides the path. */
static struct place *add_anonymous(const struct visit *v, const char *name, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/volumes/%s", v->t->bundle, name);
    SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/_data", dir);
    struct place *p;
    struct stat st;

    if (stat(dir, &st) < 0)
        return NULL;
    p = place_add(v->f->places, PLACE_ANONYMOUS, name, data, name);
    pb_set_string(&p->mount->service, v->t->assigned->service_name);
    pb_set_string(&p->mount->service_id, v->t->assigned->service_id);
    pb_set_string(&p->mount->target, target);
    p->backup_name =
        sw_backup_anonymous_name(v->t->assigned->service_name, v->t->assigned->slot, target);
    /* Nothing changes this directory after "_data" was created in it. */
    p->mount->created_ns = st.st_mtim.tv_sec * SW_NS_PER_S + st.st_mtim.tv_nsec;
    return p;
}

static struct sw_label service_label(const void *task, size_t i)
{
    const Swarm__V1__Label *l = ((const Swarm__V1__AssignedTask *)task)->service_labels[i];

    return (struct sw_label){ l->key, l->value };
}

static bool is_disposable(const Swarm__V1__AssignedTask *t, const char *target)
{
    const struct sw_labels labels = { .n = t->n_service_labels, .at = service_label, .source = t };

    return sw_mount_use(&labels, target) == SW_MOUNT_DISPOSABLE;
}

static void visit_anonymous(const struct visit *v, const char *target, bool from_image)
{
    char name[SW_ANONYMOUS_VOLUME_BYTES];
    struct place *p;

    sw_anonymous_volume_name(v->t->container_id, target, name);
    p = sw_strmap_get(v->f->places, name);
    if (p == NULL)
        p = add_anonymous(v, name, target);
    if (p == NULL || p->kept)
        return;
    p->listed = true;
    p->mount->from_image = from_image;
    if (p->mount->started_ns == 0)
        p->mount->started_ns = v->t->started_ns;
    if (p->mount->ended_ns == 0 && v->ended_ns != 0) {
        p->mount->ended_ns = v->ended_ns;
        scanner_forget(p);
    }
    if (v->keep != NULL && !is_disposable(v->t->assigned, target))
        (void)kept_take(v->f->places, p, v->f->volumes, v->keep);
}

static bool has_mount_at(const Swarm__V1__ContainerSpec *c, const char *target)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->target, target) == 0)
            return true;
    }
    return false;
}

/* A mount that only names a volume gets the options with which that was created on this node.
 * Return: borrowed; NULL unless @m is bound to a path of the host. */
static const char *host_path_of(const struct visit *v, const Swarm__V1__Mount *m)
{
    const struct local_volume *volume =
        data_mount_kind(m) == DATA_MOUNT_NAMED ? local_volume_find(v->f->volumes, m->source) : NULL;
    Swarm__V1__Mount effective = *m;

    if (volume != NULL) {
        effective.volume_driver_opts = volume->record->options;
        effective.n_volume_driver_opts = volume->record->n_options;
    }
    return data_mount_host_path(&effective);
}

static void visit_mount(const struct visit *v, const Swarm__V1__Mount *m)
{
    const enum data_mount_kind kind = data_mount_kind(m);
    struct place *p = kind == DATA_MOUNT_NAMED ? sw_strmap_get(v->f->places, m->source) : NULL;

    if (m->read_only)
        return;
    /* A service that writes to a kept volume by its name must not lose it to the limit. */
    if (p != NULL && p->kept)
        kept_give_up(p, v->f->volumes);
    if (kind == DATA_MOUNT_ANONYMOUS)
        visit_anonymous(v, m->target, false);
    else if (host_path_of(v, m) != NULL)
        visit_host_path(v, m, host_path_of(v, m));
}

static void visit_task(struct visit v)
{
    const struct worker_task *t = v.t;
    const struct sw_strs *paths;

    if (t->container_id[0] == '\0' || t->spec->https_proxy || t->assigned->service_name[0] == '\0')
        return;
    if (t->status->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
        v.ended_ns = (int64_t)t->status->timestamp_ns;
    if (v.keep != NULL && v.ended_ns == 0)
        v.ended_ns = sw_now_ns();
    for (size_t i = 0; i < t->spec->container->n_mounts; i++)
        visit_mount(&v, t->spec->container->mounts[i]);
    paths = volumes_of_image(v.f, t->image_id);
    for (size_t i = 0; paths != NULL && i < paths->n; i++) {
        if (!has_mount_at(t->spec->container, paths->v[i]))
            visit_anonymous(&v, paths->v[i], true);
    }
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

int task_places_keep(struct task_places *f, const struct worker_task *t, struct sw_err *err)
{
    struct sw_err failure = { 0 };

    visit_task((struct visit){ .f = f, .t = t, .keep = &failure });
    if (failure.code < 0)
        *err = failure;
    return failure.code;
}
