/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/local_volume.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/template/service.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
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

/* A name that depends on the task or its node is left out. */
static void add_volume(struct local_volumes *l, const char *source, bool is_disposable,
                       const struct sw_template *values)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    if (!expand(source, values, &name) || name[0] == '\0' || strlen(name) > NAME_CHARS_MAX ||
        folder_is_name(name) || local_volumes_has(l, name))
        return;
    if (is_disposable) {
        pb_add(&l->n_disposable, &l->disposable, sw_steal(name));
        return;
    }
    pb_add(&l->n, &l->names, sw_steal(name));
    l->of_slot |= depends_on_slot(source, values);
}

/* A path that depends on the node is the same for all tasks there, so it is recorded with its template. */
static void add_folder(struct local_volumes *l, const char *source, bool is_awaited,
                       const struct sw_template *values)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    bool is_first = l->n == 0 || !folder_is_name(l->names[l->n - 1]);
    char name[FOLDER_NAME_BYTES];

    if (!expand(source, values, &path) &&
        (strstr(source, ".Task.ID") != NULL || strstr(source, ".Task.Name") != NULL))
        return;
    if (local_volumes_has(l, folder_name(path != NULL ? path : source, name)))
        return;
    l->names = sw_realloc(l->names, (l->n + l->n_preferred + 1) * sizeof(*l->names));
    l->names[l->n + l->n_preferred] = sw_strdup(name);
    if (!is_awaited) {
        l->n_preferred++;
        return;
    }
    l->n++;
    l->folders_of_slot =
        (is_first || l->folders_of_slot) && path != NULL && depends_on_slot(source, values);
}

static void collect(const Swarm__V1__TaskSpec *spec, const Swarm__V1__Annotations *service,
                    const char *service_id, uint64_t slot, bool with_folders,
                    struct local_volumes *out)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;
    char number[24];
    const struct sw_template values = {
        .service_id = service_id,
        .service_name = service != NULL ? service->name : NULL,
        .task_slot = number,
        .labels = service != NULL ? service->labels : NULL,
        .n_labels = service != NULL ? service->n_labels : 0,
    };

    *out = (struct local_volumes){ 0 };
    if (c == NULL || c->n_mounts == 0)
        return;
    (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)slot);
    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (data_mount_kind(m) == DATA_MOUNT_NAMED)
            add_volume(out, m->source, folder_mount_use(service, m) == SW_MOUNT_DISPOSABLE,
                       &values);
    }
    for (int awaited = 1; with_folders && awaited >= 0; awaited--) {
        for (size_t i = 0; i < c->n_mounts; i++) {
            const char *path = (awaited ? folder_of_mount : folder_path)(service, c->mounts[i]);

            if (path != NULL)
                add_folder(out, path, awaited, &values);
        }
    }
}

static void collect_of_task(const struct view_task *t, bool with_folders, struct local_volumes *out)
{
    char id[SW_ID_CHARS + 1];

    collect(view_task_spec(t, NULL), view_task_service(t), view_task_service_id(t, id), t->t->slot,
            with_folders, out);
}

void local_volumes_of(const struct view_task *t, struct local_volumes *out)
{
    collect_of_task(t, false, out);
}

void local_volumes_of_slot(const Swarm__V1__ServiceSpec *spec, const char *service_id,
                           uint64_t slot, struct local_volumes *out)
{
    collect(spec->task, spec->annotations, service_id, slot, false, out);
}

void local_data_of(const struct view_task *t, struct local_volumes *out)
{
    collect_of_task(t, true, out);
}

void local_data_of_slot(const Swarm__V1__ServiceSpec *spec, const char *service_id, uint64_t slot,
                        struct local_volumes *out)
{
    collect(spec->task, spec->annotations, service_id, slot, true, out);
}

bool local_data_any(const Swarm__V1__Service *service, const Swarm__V1__TaskSpec *task)
{
    return local_volume_any(task) ||
           (service != NULL && folder_data_mount(service->spec->annotations, task, NULL) != NULL &&
            volume_policy_follows(service->spec));
}

bool local_data_is_of_slot(const struct local_volumes *l, const char *name)
{
    return folder_is_name(name) ? l->folders_of_slot : l->of_slot;
}

bool local_volumes_has(const struct local_volumes *l, const char *name)
{
    return volume_names_include(l->names, l->n + l->n_preferred, name);
}

bool local_volume_is_follower(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    return mode_is_replicated_job(spec) || local_volume_is_read_only(spec, name);
}

bool local_volume_is_read_only(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *source = c->mounts[i]->source;
        size_t literal =
            strcspn(source, "{"); /* a template may stand for any name with its prefix */

        if (data_mount_kind(c->mounts[i]) == DATA_MOUNT_NAMED && !c->mounts[i]->read_only &&
            strncmp(source, name, literal + (source[literal] == '\0')) == 0)
            return false;
    }
    return !folder_is_name(name);
}

bool local_volume_task_has_run(const Swarm__V1__Task *t)
{
    /* If it is stopped while it starts, its last status may not show that the process has run. */
    if (status_state(t) == SWARM__V1__TASK_STATE__TASK_STARTING && !status_wanted(t))
        return true;
    return t->status != NULL && (t->status->running_ns != 0 || t->status->pid != 0 ||
                                 t->status->state == SWARM__V1__TASK_STATE__TASK_COMPLETE);
}

bool local_volume_may_lack_claim(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);

    return spec != NULL && spec->container != NULL &&
           spec->container->n_mounts > (t->t->volume != NULL ? t->t->volume->n_claims : 0);
}

bool local_volume_is_mounted_by(const struct view_task *t, const char *name)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const Swarm__V1__TaskVolume *placed = t->t->volume;

    /* The claims have the names without templates. */
    for (size_t i = 0; placed != NULL && i < placed->n_claims; i++) {
        if (strcmp(placed->claims[i]->name, name) == 0)
            return true;
    }
    if (local_volume_may_lack_claim(t))
        collect_of_task(t, folder_is_name(name), &volumes);
    return local_volumes_has(&volumes, name) ||
           volume_names_include(volumes.disposable, volumes.n_disposable, name);
}

bool local_volume_is_in_use(const struct view_node *node, const char *name)
{
    if (node == NULL)
        return false;
    /* Most callers ask about the volume of a new task. */
    for (struct sw_list *l = node->tasks.prev; l != &node->tasks; l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (!status_ended(t->t) && local_volume_is_mounted_by(t, name))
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
    for (size_t i = 0; i < l->n + l->n_preferred; i++)
        sw_free(l->names[i]);
    sw_free(l->names);
    for (size_t i = 0; i < l->n_disposable; i++)
        sw_free(l->disposable[i]);
    sw_free(l->disposable);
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
