/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/shared_mount.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/limit.h"
#include "common/rules/service/container_path.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/local_volume.h"
#include "proto/data_mount.h"

#define SLOTS_SEARCHED_MAX 64 /* for a name that contains the slot number */

#define SHARED_MOUNTS_MAX 64 /* each is compared with all mounts of the other service */

/* Only the slot and the node can be the same for the tasks of two services. */
static bool is_own_to_service(const char *source)
{
    const char *template = strstr(source, "{{");

    return template != NULL &&
           (strstr(template, ".Service.") != NULL || strstr(template, ".Task.ID") != NULL ||
            strstr(template, ".Task.Name") != NULL);
}

bool shared_mount_needs_one_writer(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m)
{
    return !m->read_only && m->source[0] != '\0' && data_mount_kind(m) != DATA_MOUNT_NONE &&
           !is_own_to_service(m->source) &&
           folder_mount_use(spec->annotations, m) == SW_MOUNT_DATA &&
           folder_mount_is_data(spec->annotations, m);
}

static bool is_same_directory(const Swarm__V1__Mount *a, const Swarm__V1__Mount *b)
{
    const char *path = data_mount_host_path(a);

    if (a->volume_subpath[0] != '\0' && b->volume_subpath[0] != '\0' &&
        !sw_container_path_equal(a->volume_subpath, b->volume_subpath))
        return false;
    if (a->type == b->type && strcmp(a->source, b->source) == 0)
        return true;
    return path != NULL && data_mount_host_path(b) != NULL &&
           sw_container_path_equal(path, data_mount_host_path(b));
}

/* True if @m names the slot volumes of @spec, which are in no mount of its own. "stack claim" gives a service such a mount. */
static bool is_slot_volume_of(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m)
{
    const size_t len = strlen(spec->annotations->name);
    const char *slot = strstr(m->source, ".{{.Task.Slot}}");

    return slot != nullptr && slot > m->source + len &&
           strncmp(m->source, spec->annotations->name, len) == 0 && m->source[len] == '.';
}

bool shared_mount_is_written_by(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    if (is_slot_volume_of(spec, m))
        return true;
    for (size_t i = 0; i < c->n_mounts && i < SW_MOUNTS_MAX; i++) {
        if (is_same_directory(m, c->mounts[i]) && shared_mount_needs_one_writer(spec, c->mounts[i]))
            return true;
    }
    return false;
}

const Swarm__V1__Mount *shared_mount_find(const Swarm__V1__ServiceSpec *spec,
                                          const Swarm__V1__ServiceSpec *other)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts && i < SHARED_MOUNTS_MAX; i++) {
        if (shared_mount_needs_one_writer(spec, c->mounts[i]) &&
            shared_mount_is_written_by(other, c->mounts[i]))
            return c->mounts[i];
    }
    c = other->task->container;
    for (size_t i = 0; i < c->n_mounts && i < SHARED_MOUNTS_MAX; i++) {
        if (shared_mount_needs_one_writer(other, c->mounts[i]) &&
            is_slot_volume_of(spec, c->mounts[i]))
            return c->mounts[i];
    }
    return NULL;
}

char *shared_mount_describe(const Swarm__V1__Mount *m)
{
    return sw_asprintf("%s%s", m->type == SWARM__V1__MOUNT__TYPE__VOLUME ? "volume " : "",
                       m->source);
}

bool shared_mount_has_service(const struct view *v, const char *name)
{
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);
        const Swarm__V1__Service *s = o->msg;
        const uint64_t last = SW_MAX(SW_MIN(mode_replicas(s->spec), SLOTS_SEARCHED_MAX), 1);

        for (uint64_t slot = 0; slot <= last && local_data_any(v, s, s->spec->task); slot++) {
            SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

            local_data_of_slot(v, s->spec, o->id, slot, &data);
            if (local_volumes_has(&data, name))
                return true;
        }
    }
    return false;
}
