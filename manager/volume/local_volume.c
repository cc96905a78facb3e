/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/local_volume.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume_name.h"
#include "common/template/service.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define NAME_CHARS_MAX 200 /* a node refuses longer names */

bool local_volume_any(const Swarm__V1__TaskSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (data_mount_kind(c->mounts[i]) == DATA_MOUNT_NAMED)
            return true;
    }
    return false;
}

/* Return: false if the name depends on an unknown value, or is invalid, which the node will report. */
static bool expand(const char *source, const struct sw_template *values, char **out)
{
    struct sw_err err;
    int r = sw_template_expand(source, values, out, &err);

    if (r == -ENOMEM)
        sw_out_of_memory();
    return r == 0;
}

bool volume_names_include(char *const *names, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(names[i], name) == 0)
            return true;
    }
    return false;
}

static bool depends_on_slot(const char *source, const struct sw_template *values)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    struct sw_template any_slot = *values;

    any_slot.task_slot = NULL;
    return strstr(source, "{{.Task.Slot}}") != NULL || /* the usual form, without a second parse */
           (strstr(source, "{{") != NULL && !expand(source, &any_slot, &name));
}

struct collector {
    const struct view *view;
    bool with_folders;
    const struct view_node *node;          /* of @task; or NULL */
    const Swarm__V1__Annotations *service; /* or NULL */
    struct sw_template values;
    uint64_t slot;
    const Swarm__V1__Task *task;     /* or NULL */
    const Swarm__V1__TaskData *only; /* if not NULL, only the paths that it has as written count */
    struct local_volumes *out;
};

static bool is_wanted(const struct collector *c, const char *target)
{
    for (size_t i = 0; c->only != NULL && i < c->only->n_written; i++) {
        if (sw_container_path_equal(c->only->written[i], target))
            return true;
    }
    return c->only == NULL;
}

static void add(struct local_volumes *l, const char *name, unsigned flags)
{
    size_t i = 0;

    while (i < l->n && strcmp(l->names[i], name) != 0)
        i++;
    if (i == l->n) {
        pb_add(&l->n, &l->names, sw_strdup(name));
        sw_array_grow(l->flags, l->n, 0);
        l->flags[i] = 0;
    }
    /* One mount for data makes the whole volume data. */
    if ((l->flags[i] & LOCAL_WRITABLE) && (flags & LOCAL_WRITABLE) &&
        !(l->flags[i] & flags & LOCAL_NOT_DATA))
        l->flags[i] = (l->flags[i] | flags) & ~(unsigned)LOCAL_NOT_DATA;
    else
        l->flags[i] |= flags;
}

/* Files that a user wants backed up are data even if no task has changed them. */
static unsigned folder_flags(const struct collector *c, const Swarm__V1__Mount *m)
{
    const struct sw_labels labels = service_labels_only(c->service);

    return LOCAL_WRITABLE | (sw_mount_asks_for_backup(&labels, m->target) ? LOCAL_ORDINARY : 0);
}

/* Return: false unless @volume, which @m names, is a folder. */
static bool add_bound(const struct collector *c, const Swarm__V1__Mount *m, const char *volume)
{
    char name[FOLDER_NAME_BYTES];
    const char *path;

    if (!c->with_folders || c->view == NULL || c->service == NULL)
        return false;
    path = bound_volume_path(c->view, volume, (struct volume_slot){ c->service->name, c->slot },
                             c->node);
    if (path == NULL || !folder_mount_has_data(c->service, m))
        return false;
    add(c->out, folder_name(path, name),
        folder_flags(c, m) | (depends_on_slot(m->source, &c->values) ? LOCAL_OF_SLOT : 0));
    sw_strs_add(&c->out->bound, volume);
    sw_strs_add(&c->out->bound, name);
    return true;
}

/* A name that depends on the task or its node is left out. */
static void add_volume(const struct collector *c, const Swarm__V1__Mount *m)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    unsigned flags = 0;

    if (!expand(m->source, &c->values, &name) || name[0] == '\0' || strlen(name) > NAME_CHARS_MAX ||
        folder_is_name(name) || local_volume_is_paths_name(name))
        return;
    if (folder_mount_use(c->service, m) == SW_MOUNT_DISPOSABLE) {
        pb_add(&c->out->n_disposable, &c->out->disposable, sw_steal(name));
        return;
    }
    if (add_bound(c, m, name))
        return;
    if (!m->read_only && !folder_mount_is_data(c->service, m))
        flags = LOCAL_WRITABLE | LOCAL_NOT_DATA;
    else if (!m->read_only)
        flags = LOCAL_WRITABLE | (volume_mount_is_of_project(m) ? 0 : LOCAL_ORDINARY);
    if (depends_on_slot(m->source, &c->values)) {
        flags |= LOCAL_OF_SLOT;
        c->out->of_slot = true;
    }
    add(c->out, name, flags);
}

static void add_slot_volume(const struct collector *c, const char *target)
{
    const struct sw_labels labels = service_labels_only(c->service);
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    if (c->service == NULL || !is_wanted(c, target) || !sw_slot_volume_applies(&labels, target))
        return;
    name = sw_slot_volume_name(c->service->name, target, c->slot);
    add(c->out, name,
        LOCAL_WRITABLE | LOCAL_OF_SLOT |
            (sw_unnamed_mount_is_data(&labels, target) ? 0 : LOCAL_NOT_DATA));
    c->out->of_slot = true;
}

/* A path that depends on the node is the same for all tasks there, so it is recorded with its template. */
static void add_folder(const struct collector *c, const Swarm__V1__Mount *m)
{
    const char *source = folder_path(c->service, m);
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    char name[FOLDER_NAME_BYTES];

    if (source == NULL || !is_wanted(c, m->target))
        return;
    if (!expand(source, &c->values, &path) &&
        (strstr(source, ".Task.ID") != NULL || strstr(source, ".Task.Name") != NULL))
        return;
    add(c->out, folder_name(path != NULL ? path : source, name),
        folder_flags(c, m) |
            (path != NULL && depends_on_slot(source, &c->values) ? LOCAL_OF_SLOT : 0));
}

char *local_volume_paths_name(const char *service)
{
    return sw_asprintf("@%s", service);
}

static const Swarm__V1__Volume *paths_of(const struct view *v,
                                         const Swarm__V1__Annotations *service)
{
    char name[VOLUME_OBJECT_NAME_BYTES] = "@";

    if (v == NULL || service == NULL || view_count(v, VIEW_VOLUME) == 0)
        return NULL;
    return volume_record(v, strncat(name, service->name, sizeof(name) - 2));
}

bool local_volume_has_mount_at(const Swarm__V1__ContainerSpec *c, const char *path)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (sw_container_path_equal(c->mounts[i]->target, path))
            return true;
    }
    return false;
}

bool local_volume_is_of_image(const Swarm__V1__Task *t, const char *target)
{
    const Swarm__V1__TaskData *data = t->status != NULL ? t->status->data : NULL;

    for (size_t i = 0; data != NULL && i < data->n_image_volumes; i++) {
        if (sw_container_path_equal(data->image_volumes[i], target))
            return true;
    }
    return false;
}

void local_volume_kept_paths(const struct view *v, const Swarm__V1__Annotations *service,
                             struct sw_strs *out)
{
    const Swarm__V1__Volume *paths = paths_of(v, service);

    for (size_t i = 0; paths != NULL && i < paths->n_image_volumes; i++) {
        if (!volume_names_include(paths->image_lacks, paths->n_image_lacks,
                                  paths->image_volumes[i]))
            sw_strs_add(out, paths->image_volumes[i]);
    }
}

/* Only for a path that the service has left. Any image may have the VOLUME again, until a task of it has started. The
 * record names only the last one that lacks it. */
static bool image_lacks(const struct collector *c, const Swarm__V1__Volume *paths,
                        const char *image, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    if (!volume_names_include(paths->image_lacks, paths->n_image_lacks, target))
        return false;
    if (c->task == NULL || c->task->node == 0)
        return strcmp(paths->image, image) == 0;
    name = sw_slot_volume_name(c->service->name, target, c->slot);
    return !local_volume_is_of_image(c->task, target) &&
           (strcmp(paths->image, image) == 0 || local_volume_claim(c->task, name) == NULL);
}

static bool is_sourceless(const Swarm__V1__Mount *m)
{
    return data_mount_kind(m) == DATA_MOUNT_ANONYMOUS && !m->read_only &&
           !volume_mount_is_of_project(m);
}

void local_volume_slot_paths(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                             struct sw_strs *out)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const Swarm__V1__Volume *paths = paths_of(v, spec->annotations);
    const struct sw_labels labels = service_labels_only(spec->annotations);

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (is_sourceless(c->mounts[i]) && sw_slot_volume_applies(&labels, c->mounts[i]->target))
            sw_strs_add(out, c->mounts[i]->target);
    }
    for (size_t i = 0; paths != NULL && i < paths->n_image_volumes; i++) {
        if (!local_volume_has_mount_at(c, paths->image_volumes[i]) &&
            sw_slot_volume_applies(&labels, paths->image_volumes[i]))
            sw_strs_add(out, paths->image_volumes[i]);
    }
}

static void collect(const struct view *v, const Swarm__V1__TaskSpec *spec, const char *service_id,
                    bool with_folders, struct collector c)
{
    const Swarm__V1__ContainerSpec *container = spec != NULL ? spec->container : NULL;
    const Swarm__V1__Volume *paths = paths_of(v, c.service);
    char number[24];

    *c.out = (struct local_volumes){ 0 };
    if (container == NULL || (container->n_mounts == 0 && paths == NULL))
        return;
    (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)c.slot);
    c.view = v;
    c.with_folders = with_folders;
    c.values = (struct sw_template){
        .service_id = service_id,
        .service_name = c.service != NULL ? c.service->name : NULL,
        .task_slot = number,
        .labels = c.service != NULL ? c.service->labels : NULL,
        .n_labels = c.service != NULL ? c.service->n_labels : 0,
    };
    for (size_t i = 0; i < container->n_mounts; i++) {
        const Swarm__V1__Mount *m = container->mounts[i];

        if (data_mount_kind(m) == DATA_MOUNT_NAMED && is_wanted(&c, m->target))
            add_volume(&c, m);
        else if (is_sourceless(m))
            add_slot_volume(&c, m->target);
    }
    for (size_t i = 0; paths != NULL && i < paths->n_image_volumes; i++) {
        if (!local_volume_has_mount_at(container, paths->image_volumes[i]) &&
            !image_lacks(&c, paths, container->image, paths->image_volumes[i]))
            add_slot_volume(&c, paths->image_volumes[i]);
    }
    for (size_t i = 0; with_folders && i < container->n_mounts; i++)
        add_folder(&c, container->mounts[i]);
}

static void collect_of_task(const struct view *v, const struct view_task *t, bool with_folders,
                            const Swarm__V1__TaskData *only, struct local_volumes *out)
{
    char id[SW_ID_CHARS + 1];

    collect(v, view_task_spec(t, NULL), view_task_service_id(t, id), with_folders,
            (struct collector){ .service = view_task_service(t),
                                .slot = t->t->slot,
                                .task = t->t,
                                .node = t->node,
                                .only = only,
                                .out = out });
}

void local_volumes_of(const struct view *v, const struct view_task *t, struct local_volumes *out)
{
    collect_of_task(v, t, false, NULL, out);
}

void local_data_of(const struct view *v, const struct view_task *t, struct local_volumes *out)
{
    collect_of_task(v, t, true, NULL, out);
}

void local_data_written_by(const struct view *v, const struct view_task *t,
                           const Swarm__V1__TaskStatus *status, struct local_volumes *out)
{
    *out = (struct local_volumes){ 0 };
    if (status != NULL && status->data != NULL && status->data->n_written > 0)
        collect_of_task(v, t, true, status->data, out);
}

void local_volumes_of_slot(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                           const char *service_id, uint64_t slot, struct local_volumes *out)
{
    collect(v, spec->task, service_id, false,
            (struct collector){ .service = spec->annotations, .slot = slot, .out = out });
}

void local_data_of_slot(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                        const char *service_id, uint64_t slot, struct local_volumes *out)
{
    collect(v, spec->task, service_id, true,
            (struct collector){ .service = spec->annotations, .slot = slot, .out = out });
}

void local_data_at(const struct view *v, const struct view_service *s, uint64_t slot, char *target,
                   struct local_volumes *out)
{
    const Swarm__V1__TaskData only = { .n_written = 1, .written = &target };

    collect(v, s->s->spec->task, s->o->id, true,
            (struct collector){
                .service = s->s->spec->annotations, .slot = slot, .only = &only, .out = out });
}

bool local_data_any(const struct view *v, const Swarm__V1__Service *service,
                    const Swarm__V1__TaskSpec *task)
{
    const Swarm__V1__ContainerSpec *c = task != NULL ? task->container : NULL;

    if (local_volume_any(task))
        return true;
    if (c == NULL || service == NULL || !volume_policy_follows(service->spec))
        return false;
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (is_sourceless(c->mounts[i]) ||
            folder_path(service->spec->annotations, c->mounts[i]) != NULL)
            return true;
    }
    return paths_of(v, service->spec->annotations) != NULL;
}

bool local_volumes_has(const struct local_volumes *l, const char *name)
{
    return volume_names_include(l->names, l->n, name);
}

bool local_volume_is_follower(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    return mode_is_replicated_job(spec) || local_volume_is_read_only(spec, name);
}

bool local_volume_is_read_only(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    bool is_read = false;

    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *source = c->mounts[i]->source;
        /* A template may stand for any name with its prefix. */
        size_t literal = strcspn(source, "{");

        if (data_mount_kind(c->mounts[i]) != DATA_MOUNT_NAMED ||
            strncmp(source, name, literal + (source[literal] == '\0')) != 0)
            continue;
        if (!c->mounts[i]->read_only)
            return false;
        is_read = true;
    }
    return is_read;
}

bool local_volume_task_has_run(const Swarm__V1__Task *t)
{
    /* If it is stopped while it starts, its last status may not show that the process has run. */
    if (status_state(t) == SWARM__V1__TASK_STATE__TASK_STARTING && !status_wanted(t))
        return true;
    return t->status != NULL && (t->status->running_ns != 0 || t->status->pid != 0 ||
                                 t->status->state == SWARM__V1__TASK_STATE__TASK_COMPLETE);
}

Swarm__V1__VolumeClaim *local_volume_claim(const Swarm__V1__Task *t, const char *name)
{
    for (size_t i = 0; t->volume != NULL && i < t->volume->n_claims; i++) {
        if (strcmp(t->volume->claims[i]->name, name) == 0)
            return t->volume->claims[i];
    }
    return NULL;
}

/* A task has no claim for what it did not follow when it was placed, nor for the first VOLUMEs of its service. */
static bool may_lack_claim(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    const Swarm__V1__TaskData *data = t->t->status != NULL ? t->t->status->data : NULL;

    /* The node lists the VOLUMEs only when it has prepared the task. */
    return spec != NULL && spec->container != NULL &&
           (status_state(t->t) < SWARM__V1__TASK_STATE__TASK_READY ||
            spec->container->n_mounts + (data != NULL ? data->n_image_volumes : 0) >
                (t->t->volume != NULL ? t->t->volume->n_claims : 0));
}

bool local_volume_is_mounted_by(const struct view *v, const struct view_task *t, const char *name)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    if (local_volume_claim(t->t, name) != NULL)
        return true;
    if (may_lack_claim(t))
        collect_of_task(v, t, folder_is_name(name), NULL, &volumes);
    return local_volumes_has(&volumes, name) ||
           volume_names_include(volumes.disposable, volumes.n_disposable, name);
}

bool local_volume_is_in_use(const struct view *v, const struct view_node *node, const char *name)
{
    if (node == NULL)
        return false;
    /* Most callers ask about the volume of a new task. */
    for (struct sw_list *l = node->tasks.prev; l != &node->tasks; l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (!status_ended(t->t) && local_volume_is_mounted_by(v, t, name))
            return true;
    }
    return false;
}

bool local_volume_list_is_complete(const struct view_node *node)
{
    const Swarm__V1__NodeDescription *d = node->n->description;

    for (size_t i = 0; d != NULL && i < d->n_problems; i++) {
        if (strcmp(d->problems[i]->kind, "volume-list") == 0)
            return false;
    }
    return d != NULL;
}

void local_volumes_fini(struct local_volumes *l)
{
    for (size_t i = 0; i < l->n; i++)
        sw_free(l->names[i]);
    sw_free(l->names);
    sw_free(l->flags);
    for (size_t i = 0; i < l->n_disposable; i++)
        sw_free(l->disposable[i]);
    sw_free(l->disposable);
    sw_strs_fini(&l->bound);
    *l = (struct local_volumes){ 0 };
}

static int compare_with_name(const void *name, const void *volume)
{
    return strcmp(name, (*(Swarm__V1__NodeVolume *const *)volume)->name);
}

/* Nodes sort their local volumes, but not those of plugins. A miss of the binary search thus proves nothing. */
const Swarm__V1__NodeVolume *local_volume_on(const struct view_node *node, const char *name)
{
    const Swarm__V1__NodeDescription *d = node != NULL ? node->n->description : NULL;
    Swarm__V1__NodeVolume *const *found;

    if (d == NULL || d->n_volumes == 0)
        return NULL;
    found = bsearch(name, d->volumes, d->n_volumes, sizeof(void *), compare_with_name);
    if (found != NULL)
        return *found;
    for (size_t i = 0; i < d->n_volumes; i++) {
        if (strcmp(d->volumes[i]->name, name) == 0)
            return d->volumes[i];
    }
    return NULL;
}
