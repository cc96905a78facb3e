/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/volumes.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/plugin_name.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/text.h"
#include "manager/view/each.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

static bool is_local_volume(const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->source[0] != '\0' && !m->replicated &&
           m->n_volume_driver_opts == 0 && !sw_driver_is_plugin(m->volume_driver);
}

/* Replicas on one node may share a volume. @hostname: NULL for a global service. */
static void add_once(json_t *list, const char *name, uint64_t node, const char *hostname, bool lost)
{
    json_auto_t *volume = json_object();

    text_put(volume, "name", folder_is_name(name) ? NULL : name, STATE_NAME_MAX);
    state_put_int(volume, "node", (int64_t)node);
    text_put(volume, "hostname", hostname, STATE_NAME_MAX);
    state_put_int(volume, "lost", lost);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), volume))
            return;
    (void)json_array_append(list, volume);
}

static bool has_room(const json_t *list)
{
    return json_array_size(list) < VOLUMES_SHOWN_MAX;
}

static void add_copies(json_t *list, const Swarm__V1__Volume *record, const char *service)
{
    for (size_t i = 0; record != NULL && i < record->n_copies && has_room(list); i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->has_data && volume_users_find(copy->users, copy->n_users, service) != NULL)
            add_once(list, record->name, copy->node != 0 ? copy->node : copy->former_node,
                     copy->hostname, copy->node == 0);
    }
}

/* Slots may have gaps, and keep their copies when the service is scaled down. */
static void add_current(json_t *list, const struct view *v, const Swarm__V1__Service *s)
{
    const struct view_object *o = view_object(v, s->meta->key);
    bool more = o != NULL && volume_policy_follows(s->spec);

    for (unsigned slot = 0; more && slot <= VOLUMES_SLOTS_MAX && has_room(list); slot++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

        local_data_of_slot(v, s->spec, o->id, slot, &volumes);
        for (size_t i = 0; i < volumes.n; i++)
            add_copies(list, volume_record(v, volumes.names[i]), o->name);
        more = volumes.of_slot;
    }
}

static void add_replicated(json_t *list, const struct view *v, const struct unconfirmed *u,
                           const Swarm__V1__Service *s, const Swarm__V1__Mount *m)
{
    const struct view_object *o = view_object(v, s->meta->key);
    unsigned slots = strstr(m->source, ".Slot") != NULL ? VOLUMES_SLOTS_MAX : 1;

    for (unsigned slot = 1; o != NULL && slot <= slots && has_room(list); slot++) {
        SW_CLEANUP(sw_free_ptr)
        char *name = replicated_mount_name(m, s->spec->annotations, o->id, slot);
        const Swarm__V1__ReplicatedVolume *record =
            name != NULL ? replicated_volume_find(v, name) : NULL;
        json_t *volume;

        if (record == NULL)
            continue;
        volume =
            json_pack("{s:s,s:s}", "name", name, "state", unconfirmed_volume_state(u, v, record));
        text_put(volume, "hostname", record->primary_hostname, STATE_NAME_MAX);
        state_put_int(volume, "node", (int64_t)record->config->primary);
        state_put_int(volume, "standby", (int64_t)record->config->standby);
        (void)json_array_append_new(list, volume);
    }
}

void volumes_put(json_t *service, const struct view *v, const struct unconfirmed *u,
                 const Swarm__V1__Service *s)
{
    const Swarm__V1__ContainerSpec *c =
        s->spec != NULL && s->spec->task != NULL ? s->spec->task->container : NULL;
    json_auto_t *list = NULL;

    if (c == NULL || (c->n_mounts == 0 && !local_data_any(v, s, s->spec->task)))
        return;
    list = json_array();
    add_current(list, v, s);
    for (size_t i = 0; i < c->n_mounts && has_room(list); i++) {
        if (c->mounts[i]->replicated)
            add_replicated(list, v, u, s, c->mounts[i]);
        else if (s->spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL &&
                 is_local_volume(c->mounts[i]))
            add_once(list, c->mounts[i]->source, 0, NULL, false);
    }
    if (json_array_size(list) > 0)
        (void)json_object_set(service, "volumes", list);
}

void volumes_visit_replicated(const struct view *v, const struct view_change *c,
                              void (*visit)(void *arg, const char *service), void *arg)
{
    const Swarm__V1__Resource *volume = resource_changed(c, RESOURCE_REPLICATED_VOLUME);

    if (volume == NULL)
        return;
    view_each_service(s, v)
    {
        const Swarm__V1__ContainerSpec *spec = s->s->spec->task->container;

        for (size_t i = 0; spec != NULL && i < spec->n_mounts; i++) {
            const char *source = spec->mounts[i]->source;

            if (spec->mounts[i]->replicated &&
                strncmp(source, volume->name, strcspn(source, "{")) == 0)
                visit(arg, s->o->name);
        }
    }
}

void volumes_visit_services(const Swarm__V1__Volume *record,
                            void (*visit)(void *arg, const char *service), void *arg)
{
    if (record == NULL)
        return;
    if (local_volume_is_paths_name(record->name))
        visit(arg, record->name + 1);
    for (size_t i = 0; i < record->n_copies; i++) {
        for (size_t k = 0; k < record->copies[i]->n_users; k++)
            visit(arg, record->copies[i]->users[k]->service);
    }
}

void backups_put(json_t *node, const struct view *v, uint64_t key)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotNode *all = NULL;
    json_auto_t *list = NULL;

    if (backup_schedule(v) == NULL || view_node(v, key) == NULL)
        return;
    all = backup_node_volumes(v, view_node(v, key));
    list = json_array();
    for (size_t i = 0; i < all->n_volumes && i < VOLUMES_SHOWN_MAX; i++) {
        const Swarm__V1__SnapshotVolume *volume = all->volumes[i];
        json_t *j = json_object();

        text_put(j, "name", volume->name, STATE_NAME_MAX);
        state_put_int(j, "saved", state_ms((uint64_t)volume->saved_ns));
        state_put_int(j, "failed", volume->error[0] != '\0');
        state_put_int(j, "excluded", volume->excluded[0] != '\0');
        (void)json_array_append_new(list, j);
    }
    (void)json_object_set(node, "backups", list);
}

void backups_visit_nodes(const struct view *v, const struct view_change *c,
                         void (*visit)(void *arg, uint64_t key), void *arg)
{
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_BACKUP_VOLUME);
    const struct view_object *o = r != NULL ? view_by_id(v, VIEW_NODE, r->name) : NULL;

    if (o != NULL)
        visit(arg, o->key);
    if (resource_changed(c, RESOURCE_BACKUP_SCHEDULE) == NULL)
        return;
    for (o = view_after(v, VIEW_NODE, 0); o != NULL; o = view_after(v, VIEW_NODE, o->key))
        visit(arg, o->key);
}
