/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/cluster_restore/mounts.h"

#include <string.h>

#include "common/rules/service/backup_mount.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume_name.h"
#include "manager/backup/cluster_restore/homes.h"
#include "manager/backup/data_places/data_places.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/usage.h"
#include "proto/pb.h"

struct former {
    const struct view *view;
    const struct view_node *node;
    Swarm__V1__Restore *restore;
    struct restore_index *index;
};

static Swarm__V1__RestoreVolume *open_mount(const struct former *f, const char *name)
{
    Swarm__V1__RestoreVolume *mount =
        restore_index_open(f->index, f->restore, f->node->o->id, view_node_name(f->node), name);

    if (mount->mount == NULL) {
        mount->mount = pb_new(&swarm__v1__restore_mount__descriptor);
        mount->state = RESTORE_VOLUME(DISPOSABLE);
    }
    return mount;
}

static struct volume_slot slot_of(const struct view_task *t)
{
    return (struct volume_slot){ t->service->o->name, t->t->slot };
}

/* True unless a later task of the slot has been assigned to a node. A global service has one slot on each. */
static bool is_last_of_slot(const struct view_task *t)
{
    if (task_is_live(t->t))
        return true;
    service_each_task(other, t->service)
    {
        if (other->t->slot == t->t->slot && other->o->key > t->o->key && other->node != NULL &&
            (t->t->slot != 0 || t->service->s->job_status != NULL || other->node == t->node))
            return false;
    }
    return true;
}

bool restore_is_folder(const Swarm__V1__RestoreVolume *volume)
{
    return volume->mount != NULL && volume->mount->target[0] == '\0';
}

const char *restore_volume_name(const Swarm__V1__RestoreVolume *volume)
{
    return volume->mount == NULL || restore_is_folder(volume) ? volume->name
                                                              : volume->mount->source;
}

/* ---- folders ---- */

static bool may_have_data(const struct view_node *node, const char *path)
{
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = node_mount_at(node->n, i)) != NULL; i++) {
        if (strcmp(m->host_path, path) == 0)
            return !m->remote && m->content != MOUNT_CONTENT(EMPTY) &&
                   m->content != MOUNT_CONTENT(SPECIAL);
    }
    return true;
}

/* The next task has another ID, and the replacement of a node may have another name. */
static bool path_will_change(const struct view_task *t, const char *source)
{
    const char *template = strstr(source, "{{");

    return template != NULL &&
           (strstr(template, ".Node.") != NULL || strstr(template, ".Task.ID") != NULL ||
            strstr(template, ".Task.Name") != NULL ||
            (t->t->slot == 0 && strstr(template, ".Task.Slot") != NULL));
}

static void add_bind(const struct former *f, const struct view_task *t, const Swarm__V1__Mount *m)
{
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const enum sw_folder_backup choice = backup_choice_of(spec, m->target);
    const char *source = data_mount_host_path(m);
    SW_CLEANUP(sw_free_ptr) char *expanded = data_places_expand(t, source);
    const char *path = expanded != NULL ? expanded : source;
    SW_CLEANUP(sw_free_ptr) char *name = sw_backup_bind_name(path);
    const Swarm__V1__VolumeCopy *bound = folder_copy_of(f->view, path, slot_of(t));
    Swarm__V1__RestoreVolume *mount;

    if (choice == SW_FOLDER_BACKUP_OFF)
        return;
    mount = open_mount(f, name);
    pb_set_string(&mount->mount->host_path, path);
    if (may_have_data(f->node, path))
        mount->state = RESTORE_VOLUME(MISSING);
    if (expanded != NULL && !path_will_change(t, source))
        mount->mount->may_install = true;
    if (!is_last_of_slot(t) || (bound != NULL && bound->node != f->node->o->key))
        return;
    pb_set_string(&mount->mount->source, source);
    mount->mount->followed |= volume_policy_follows(spec) && !path_will_change(t, source);
    restore_add_user(mount, slot_of(t));
}

/* The record's name is then a path in the specification of a service. */
static bool is_awaited(const struct view *v, const Swarm__V1__Volume *record,
                       const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; copy->has_data && i < copy->n_users; i++) {
        if (volume_user_service(v, record, copy->users[i]) != NULL)
            return true;
    }
    return false;
}

void restore_add_folder(const struct view *v, const Swarm__V1__Volume *record,
                        Swarm__V1__Restore *r, struct restore_index *index)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_backup_bind_name(record->name);

    for (size_t i = 0; folder_record_is_path(record) && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const struct former f = { v, view_node(v, copy->node), r, index };
        Swarm__V1__RestoreVolume *mount;

        if (f.node == NULL || !is_awaited(v, record, copy) || backup_omits_folder(v, record, copy))
            continue;
        mount = open_mount(&f, name);
        if (mount->mount->host_path[0] == '\0') { /* the node has no task with it any more */
            pb_set_string(&mount->mount->host_path, record->name);
            mount->mount->may_install = true;
            if (may_have_data(f.node, record->name))
                mount->state = RESTORE_VOLUME(MISSING);
        }
        mount->mount->followed = true;
        for (size_t k = 0; k < copy->n_users; k++) {
            for (size_t n = 0; n < copy->users[k]->n_slots; n++)
                restore_add_user(mount, (struct volume_slot){ copy->users[k]->service,
                                                              copy->users[k]->slots[n] });
        }
    }
}

/* ---- anonymous volumes ---- */

/* The manifest names them too, but not those that were never saved, and not the path of a name with a hash. One entry
 * of the report stands for all running tasks of the service. */
static void add_anonymous_volumes(const struct former *f, const struct view_task *t)
{
    const char *service = t->service->s->spec->annotations->name;
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = node_mount_at(f->node->n, i)) != NULL; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        Swarm__V1__RestoreVolume *mount;

        if (m->host_path[0] != '\0' || m->target[0] != '/' || strcmp(m->service, service) != 0 ||
            !is_last_of_slot(t) ||
            backup_choice_of(t->service->s->spec, m->target) == SW_FOLDER_BACKUP_OFF)
            continue;
        name = sw_backup_anonymous_name(service, t->t->slot, m->target);
        mount = open_mount(f, name);
        pb_set_string(&mount->mount->target, m->target);
        if (m->content == MOUNT_CONTENT(HAS_DATA) && !m->ended)
            mount->state = RESTORE_VOLUME(MISSING);
        restore_add_user(mount, slot_of(t));
    }
}

/* True if another entry has the name @name and a slot that uses it. */
static bool is_taken(const Swarm__V1__Restore *r, const char *name)
{
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *other = r->volumes[i];

        if (other->copy->n_users > 0 && !restore_is_unwritten(other) &&
            strcmp(other->name, name) == 0)
            return true;
    }
    return false;
}

/* The state does not know it if the task was new, or the node's report was truncated. A global service has a task
 * with the same name on each node. */
static void explain(const struct view *v, const Swarm__V1__Restore *r,
                    Swarm__V1__RestoreVolume *volume)
{
    SW_CLEANUP(sw_free_ptr) char *service = NULL;
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    const struct view_object *s;
    uint64_t slot;

    if (volume->mount != NULL || !sw_backup_anonymous_parse(volume->name, &service, &slot, &target))
        return;
    s = view_by_name(v, VIEW_SERVICE, service);
    if (s == NULL || (slot != 0 && is_taken(r, volume->name)))
        return;
    volume->mount = pb_new(&swarm__v1__restore_mount__descriptor);
    pb_set_string(&volume->mount->target, target);
    restore_add_user(volume, (struct volume_slot){ s->name, slot });
}

/* Return: the service of the anonymous @volume; NULL if it is of another kind, or the service was removed. */
static const Swarm__V1__Service *service_of(const struct view *v,
                                            const Swarm__V1__RestoreVolume *volume)
{
    const struct view_object *o =
        volume->mount != NULL && !restore_is_folder(volume) && volume->copy->n_users > 0
            ? view_by_name(v, VIEW_SERVICE, volume->copy->users[0]->service)
            : NULL;

    return o != NULL ? o->msg : NULL;
}

static const Swarm__V1__Mount *mount_at(const Swarm__V1__Service *s, const char *target)
{
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (sw_container_path_equal(c->mounts[i]->target, target))
            return c->mounts[i];
    }
    return NULL;
}

/* In 1.9, each run of a job began with empty volumes. Return: NULL if no task would mount it; release with sw_free(). */
static char *slot_volume_name(const Swarm__V1__Service *s, const Swarm__V1__RestoreVolume *volume)
{
    const struct sw_labels labels = service_labels(s->spec);
    const char *target = volume->mount->target;
    const Swarm__V1__Mount *m = mount_at(s, target);

    if (s->job_status != NULL || !sw_slot_volume_applies(&labels, target) ||
        (m != NULL && (data_mount_kind(m) != DATA_MOUNT_ANONYMOUS || m->read_only)))
        return NULL;
    return sw_slot_volume_name(s->spec->annotations->name, target,
                               volume->copy->users[0]->slots[0]);
}

/* Then the node has examined this volume too, and found it empty. */
static bool sibling_was_saved(const Swarm__V1__Restore *r, const Swarm__V1__RestoreVolume *mount)
{
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *other = r->volumes[i];

        if (other->state == RESTORE_VOLUME(SAVED) && other->mount != NULL &&
            other->copy->n_users > 0 && strcmp(other->node_id, mount->node_id) == 0 &&
            strcmp(other->mount->target, mount->mount->target) == 0 &&
            strcmp(other->copy->users[0]->service, mount->copy->users[0]->service) == 0)
            return true;
    }
    return false;
}

void restore_find_slot_volumes(const struct view *v, Swarm__V1__Restore *r)
{
    for (size_t i = 0; i < r->n_volumes; i++)
        explain(v, r, r->volumes[i]);
    for (size_t i = 0; i < r->n_volumes; i++) {
        Swarm__V1__RestoreVolume *volume = r->volumes[i];
        const Swarm__V1__Service *s = service_of(v, volume);
        SW_CLEANUP(sw_free_ptr) char *name = s != NULL ? slot_volume_name(s, volume) : NULL;

        if (volume->mount == NULL || restore_is_folder(volume))
            continue;
        if (name == NULL || is_taken(r, name)) {
            pb_free(sw_steal(volume->mount));
            pb_free(volume->copy);
            volume->copy = pb_new(&swarm__v1__volume_copy__descriptor);
            continue;
        }
        pb_set_string(&volume->mount->source, name);
        volume->mount->followed = volume_policy_follows(s->spec);
        if (volume->state == RESTORE_VOLUME(MISSING) && volume->reason[0] == '\0' &&
            sibling_was_saved(r, volume))
            volume->state = RESTORE_VOLUME(DISPOSABLE);
    }
}

void restore_add_image_volumes(const struct view *v, const Swarm__V1__Restore *r, struct txn *x)
{
    struct volume_batch b = { .view = v, .txn = x };

    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__Service *s = service_of(v, r->volumes[i]);

        if (s != NULL && mount_at(s, r->volumes[i]->mount->target) == NULL)
            (void)volume_usage_add_path(&b, s->spec->annotations->name,
                                        r->volumes[i]->mount->target);
    }
    volume_batch_write(&b, false);
}

/* ---- the mounts of a node ---- */

static void add_task(const struct former *f, const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec =
        status_ended(t->t) ? t->service->s->spec->task : view_task_spec(t, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only && data_mount_host_path(c->mounts[i]) != NULL)
            add_bind(f, t, c->mounts[i]);
    }
    add_anonymous_volumes(f, t);
}

void restore_add_mounts(const struct view *v, const struct view_node *node, Swarm__V1__Restore *r,
                        struct restore_index *index)
{
    const struct former f = { v, node, r, index };

    node_each_task(t, node)
    {
        if (t->service != NULL)
            add_task(&f, t);
    }
}

/* ---- after the transfer ---- */

const char *restore_install_path(const Swarm__V1__RestoreVolume *volume)
{
    return volume->state == RESTORE_VOLUME(SAVED) && !volume->displaced && volume->mount != NULL &&
                   volume->mount->may_install
               ? volume->mount->host_path
               : NULL;
}

int restore_note_installed(const struct view *v, const char *node_id, const char *name,
                           struct txn *x, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *r = NULL;

    if (restore_edit(v, &r, err) < 0)
        return err->code;
    for (size_t i = 0; i < r->n_volumes; i++) {
        Swarm__V1__RestoreVolume *volume = r->volumes[i];

        if (strcmp(volume->node_id, node_id) != 0 || strcmp(volume->name, name) != 0 ||
            restore_install_path(volume) == NULL)
            continue;
        volume->mount->installed = true;
        resource_put(x, v, RESOURCE_RESTORE, "", r);
        return 0;
    }
    return sw_err_set(err, SW_E_INVALID, "the plan has no such bind mount");
}

static bool is_inside_installed(const Swarm__V1__Restore *r, const Swarm__V1__RestoreVolume *folder)
{
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *outer = r->volumes[i];

        if (outer->mount != NULL && outer->mount->installed &&
            strcmp(outer->node_id, folder->node_id) == 0 &&
            sw_container_path_contains(outer->mount->host_path, folder->mount->host_path))
            return true;
    }
    return false;
}

/* Its home is then lost, and stays so after the release. */
static bool had_data(const struct view *v, const Swarm__V1__RestoreVolume *folder)
{
    const Swarm__V1__VolumeUser *user = folder->copy->users[0];
    const Swarm__V1__VolumeCopy *home = folder_copy_of(
        v, folder->mount->host_path, (struct volume_slot){ user->service, user->slots[0] });

    return home != NULL && home->has_data;
}

/* Return: the folder of another former node that has the path of @folder on its machine, or NULL. */
static const Swarm__V1__RestoreVolume *occupant_of(const Swarm__V1__Restore *r,
                                                   const Swarm__V1__RestoreVolume *folder)
{
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *other = r->volumes[i];

        if (other != folder && other->target == folder->target &&
            restore_install_path(other) != NULL && strcmp(other->name, folder->name) == 0)
            return other;
    }
    return NULL;
}

char *restore_folder_reason(const struct view *v, const Swarm__V1__Restore *r,
                            const Swarm__V1__RestoreVolume *folder)
{
    const char *node = view_node_name(view_node(v, folder->target));
    const char *path = folder->mount->host_path;
    const bool is_saved = folder->state == RESTORE_VOLUME(SAVED);
    const Swarm__V1__RestoreVolume *occupant;
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    if (folder->copy->n_users == 0 || folder->state == RESTORE_VOLUME(DISPOSABLE) ||
        folder->mount->installed ||
        (!is_saved && folder->reason[0] == '\0' && is_inside_installed(r, folder)))
        return NULL;
    if (is_saved)
        sw_buf_printf(&out, "was restored only as volume %s on %s", folder->target_name, node);
    else if (folder->reason[0] != '\0')
        sw_buf_printf(&out, "was not restored (%s)", folder->reason);
    else
        sw_buf_puts(&out, "is not in this backup");
    occupant = occupant_of(r, folder);
    if (occupant != NULL) {
        sw_buf_printf(&out, "; %s has the files of %s at that path", node, occupant->hostname);
        if (is_saved ? folder->mount->followed : had_data(v, folder))
            sw_buf_printf(
                &out, ", so copy this folder to another node, and run \"swarm volume use NODE/%s\"",
                path);
    } else {
        sw_buf_printf(&out, ": copy its files to %s", is_saved ? "the path" : node);
        if (!is_saved && had_data(v, folder))
            sw_buf_printf(&out, ", and run \"swarm volume use %s/%s\"", node, path);
    }
    return sw_strdup(sw_buf_str(&out));
}
