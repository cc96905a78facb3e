/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/cluster_restore/mounts.h"

#include <inttypes.h>
#include <string.h>

#include "common/rules/service/backup_mount.h"
#include "common/rules/service/container_path.h"
#include "manager/backup/cluster_restore/homes.h"
#include "manager/backup/data_places/data_places.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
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
    sw_list_each(l, &t->service->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_service);

        if (other->t->slot == t->t->slot && other->o->key > t->o->key && other->node != NULL &&
            (t->t->slot != 0 || t->service->s->job_status != NULL || other->node == t->node))
            return false;
    }
    return true;
}

/* ---- bind mounts ---- */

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
    mount->mount->followed |=
        volume_policy_follows(spec) && folder_path(spec->annotations, m) != NULL;
    volume_restored_add_user(mount->copy, slot_of(t));
}

static bool is_awaited(const struct view *v, const Swarm__V1__Volume *record,
                       const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s != NULL)
            return true;
    }
    return false;
}

void restore_add_folder(const struct view *v, const Swarm__V1__Volume *record,
                        Swarm__V1__Restore *r, struct restore_index *index)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_backup_bind_name(record->name);

    for (size_t i = 0; strstr(record->name, "{{") == NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const struct former f = { v, view_node(v, copy->node), r, index };
        Swarm__V1__RestoreVolume *mount;

        if (f.node == NULL || !is_awaited(v, record, copy))
            continue;
        mount = open_mount(&f, name);
        if (mount->mount->host_path[0] == '\0') { /* the node has no task with it any more */
            pb_set_string(&mount->mount->host_path, record->name);
            if (may_have_data(f.node, record->name))
                mount->state = RESTORE_VOLUME(MISSING);
        }
        mount->mount->followed = true;
        for (size_t k = 0; k < copy->n_users; k++) {
            for (size_t n = 0; n < copy->users[k]->n_slots; n++)
                volume_restored_add_user(
                    mount->copy,
                    (struct volume_slot){ copy->users[k]->service, copy->users[k]->slots[n] });
        }
    }
}

/* ---- anonymous volumes ---- */

static void add_anonymous(const struct former *f, const struct view_task *t, const char *target,
                          Swarm__V1__MountContent content)
{
    SW_CLEANUP(sw_free_ptr)
    char *name =
        sw_backup_anonymous_name(t->service->s->spec->annotations->name, t->t->slot, target);
    Swarm__V1__RestoreVolume *mount;

    if (backup_choice_of(t->service->s->spec, target) == SW_FOLDER_BACKUP_OFF)
        return;
    mount = open_mount(f, name);
    pb_set_string(&mount->mount->target, target);
    if (content == MOUNT_CONTENT(HAS_DATA)) {
        mount->state = RESTORE_VOLUME(MISSING);
        pb_set_string(&mount->reason, "");
    } else if (content == MOUNT_CONTENT(UNKNOWN) && mount->state != RESTORE_VOLUME(MISSING) &&
               status_state(t->t) == SWARM__V1__TASK_STATE__TASK_RUNNING &&
               !sw_container_path_is_temporary(target)) {
        mount->state = RESTORE_VOLUME(MISSING);
        pb_set_string(&mount->reason, "its node did not report whether it had data");
    }
    volume_restored_add_user(mount->copy, slot_of(t));
}

static bool is_explained(const Swarm__V1__Restore *r, const char *name)
{
    for (size_t i = 0; i < r->n_volumes; i++) {
        if (r->volumes[i]->mount != NULL && strcmp(r->volumes[i]->name, name) == 0)
            return true;
    }
    return false;
}

/* A global service has a task with the same name on each node. */
void restore_explain_anonymous(const struct view *v, const Swarm__V1__Restore *r,
                               Swarm__V1__RestoreVolume *volume)
{
    SW_CLEANUP(sw_free_ptr) char *service = NULL;
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    const struct view_service *s;
    uint64_t slot;

    if (volume->mount != NULL || !sw_backup_anonymous_parse(volume->name, &service, &slot, &target))
        return;
    s = view_as_service(view_by_name(v, VIEW_SERVICE, service));
    if (s == NULL || s->s->job_status != NULL || (slot != 0 && is_explained(r, volume->name)))
        return;
    volume->mount = pb_new(&swarm__v1__restore_mount__descriptor);
    pb_set_string(&volume->mount->target, target);
    volume_restored_add_user(volume->copy, (struct volume_slot){ s->o->name, slot });
}

/* One entry of the report stands for all running tasks of the service. Without a complete report, the
 * specification @c (or NULL) still names the volumes that do not come from the image. */
static void add_anonymous_volumes(const struct former *f, const struct view_task *t,
                                  const Swarm__V1__ContainerSpec *c)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs reported = { 0 };
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = node_mount_at(f->node->n, i)) != NULL; i++) {
        if (m->host_path[0] != '\0' ||
            strcmp(m->service, t->service->s->spec->annotations->name) != 0 || !is_last_of_slot(t))
            continue;
        add_anonymous(f, t, m->target, m->ended ? MOUNT_CONTENT(EMPTY) : m->content);
        sw_strs_add(&reported, m->target);
    }
    if (!node_mounts_are_truncated(f->node->n))
        return;
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (data_mount_kind(c->mounts[i]) == DATA_MOUNT_ANONYMOUS && !c->mounts[i]->read_only &&
            !sw_strs_has(&reported, c->mounts[i]->target) && is_last_of_slot(t))
            add_anonymous(f, t, c->mounts[i]->target, MOUNT_CONTENT(UNKNOWN));
    }
}

/* Each run of a job begins with empty anonymous volumes, so it does not wait for them. */
static void add_task(const struct former *f, const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec =
        status_ended(t->t) ? t->service->s->spec->task : view_task_spec(t, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only && data_mount_host_path(c->mounts[i]) != NULL)
            add_bind(f, t, c->mounts[i]);
    }
    if (t->service->s->job_status == NULL)
        add_anonymous_volumes(f, t, c);
}

void restore_add_mounts(const struct view *v, const struct view_node *node, Swarm__V1__Restore *r,
                        struct restore_index *index)
{
    const struct former f = { v, node, r, index };

    sw_list_each(l, &node->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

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

static bool has_several_slots(const struct view *v, const char *service)
{
    const struct view_object *o = view_by_name(v, VIEW_SERVICE, service);
    const Swarm__V1__ServiceSpec *spec = o != NULL ? view_as_service(o)->s->spec : NULL;

    return mode_replicas(spec) > 1;
}

/* A mount applies to all replicas, so its source must name the volume of each. */
static char *anonymous_advice(const struct view *v, const Swarm__V1__RestoreVolume *mount,
                              const char *node)
{
    const char *service = mount->copy->users[0]->service;
    const char *name = mount->target_name;
    SW_CLEANUP(sw_free_ptr) char *source = NULL;

    if (!has_several_slots(v, service))
        source = sw_strdup(name);
    else if (!mount->displaced)
        source = sw_backup_slot_template(name);
    if (source == NULL)
        return sw_asprintf("was restored as volume %s on %s: copy it to a volume NAME-%" PRIu64
                           ", and mount NAME-{{.Task.Slot}} at the path",
                           name, node, mount->copy->users[0]->slots[0]);
    return sw_asprintf("was restored as volume %s on %s: mount that with \"swarm service "
                       "update --mount-add source=%s,target=%s %s\"",
                       name, node, source, mount->mount->target, service);
}

char *restore_mount_reason(const struct view *v, const Swarm__V1__Restore *r,
                           const Swarm__V1__RestoreVolume *mount)
{
    const Swarm__V1__RestoreMount *m = mount->mount;
    const char *node = view_node_name(view_node(v, mount->target));

    if (mount->copy->n_users == 0 || mount->state == RESTORE_VOLUME(DISPOSABLE) || m->installed)
        return NULL;
    if (mount->state == RESTORE_VOLUME(SAVED) && m->target[0] != '\0')
        return anonymous_advice(v, mount, node);
    if (mount->state == RESTORE_VOLUME(SAVED))
        return sw_asprintf("was restored only as volume %s on %s: copy its files to the path",
                           mount->target_name, node);
    if (mount->reason[0] != '\0')
        return sw_asprintf("was not restored (%s)", mount->reason);
    if (m->target[0] != '\0')
        return sibling_was_saved(r, mount) ? NULL : sw_strdup("is not in this backup");
    /* A path that depends on the node is another one on the replacement. */
    if (m->followed && strstr(m->source, ".Node.") == NULL)
        return sw_asprintf(
            "is not in this backup: copy its files to %s, and run \"swarm volume use %s/%s\"", node,
            node, m->host_path);
    return sw_asprintf("is not in this backup: copy its files to %s", node);
}
