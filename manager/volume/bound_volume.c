/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/bound_volume.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/resource/holds.h"
#include "manager/volume/folder.h"
#include "proto/data_mount.h"

static const Swarm__V1__Volume *paths_of(const struct view *v, const char *volume)
{
    char name[VOLUME_OBJECT_NAME_BYTES] = "@/";

    return volume_record(v, strncat(name, volume, sizeof(name) - 3));
}

const char *bound_volume_path_on(const struct view_node *node, const char *volume)
{
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, volume);

    return reported != NULL && folder_is_name(reported->folder) ? reported->folder : NULL;
}

static bool has_home_with_data(const Swarm__V1__Volume *record)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (record->copies[i]->n_users > 0 && record->copies[i]->has_data)
            return true;
    }
    return false;
}

/* Nodes may have different paths, or an ordinary volume, under one name. The slot's own data comes first. */
const char *bound_volume_path(const struct view *v, const char *volume, struct volume_slot slot,
                              const struct view_node *node)
{
    const Swarm__V1__Volume *paths, *ordinary;
    const char *best = NULL;
    int best_rank = -1;

    if (local_volume_on(node, volume) != NULL)
        return bound_volume_path_on(node, volume);
    paths = paths_of(v, volume);
    ordinary = paths != NULL ? volume_record(v, volume) : NULL;
    if (paths == NULL || volume_copy_of(ordinary, slot) != NULL)
        return NULL;
    for (size_t i = 0; i < paths->n_image_volumes; i++) {
        char name[FOLDER_NAME_BYTES];
        const Swarm__V1__Volume *record =
            volume_record(v, folder_name(paths->image_volumes[i], name));
        const Swarm__V1__VolumeCopy *own = volume_copy_of(record, slot);
        const int rank = has_home_with_data(record) ? 2 : own != NULL;

        if (own != NULL && own->has_data)
            return paths->image_volumes[i];
        if (rank > best_rank) {
            best = paths->image_volumes[i];
            best_rank = rank;
        }
    }
    return volume_has_current_copy(ordinary) ? NULL : best;
}

/* A template may stand for any name with its prefix. */
static bool may_name(const Swarm__V1__Mount *m, const char *volume)
{
    const size_t literal = strcspn(m->source, "{");

    return data_mount_kind(m) == DATA_MOUNT_NAMED &&
           strncmp(m->source, volume, literal + (m->source[literal] == '\0')) == 0;
}

static bool is_path_of(const char *path, const char *folder)
{
    char name[FOLDER_NAME_BYTES];

    return path != NULL && strcmp(folder_name(path, name), folder) == 0;
}

bool bound_volume_may_be(const struct view *v, const Swarm__V1__Annotations *service,
                         const Swarm__V1__Mount *m, const char *name)
{
    const Swarm__V1__Volume *paths;

    if (data_mount_kind(m) != DATA_MOUNT_NAMED || !folder_mount_has_data(service, m))
        return false;
    paths = paths_of(v, m->source);
    for (size_t i = 0; paths != NULL && i < paths->n_image_volumes; i++) {
        if (is_path_of(paths->image_volumes[i], name))
            return true;
    }
    return strstr(m->source, "{{") != NULL;
}

static bool has_user_of(const struct view *v, const Swarm__V1__VolumeCopy *copy, const char *volume)
{
    for (size_t i = 0; i < copy->n_users; i++) {
        const struct view_service *s =
            view_as_service(view_by_name(v, VIEW_SERVICE, copy->users[i]->service));
        const Swarm__V1__ContainerSpec *c = s != NULL ? s->s->spec->task->container : NULL;

        for (size_t k = 0; c != NULL && k < c->n_mounts; k++) {
            if (may_name(c->mounts[k], volume))
                return true;
        }
    }
    return false;
}

static bool is_needed(const struct volume_batch *b, const struct volume_holders *h,
                      const char *record_name, const char *path)
{
    char name[FOLDER_NAME_BYTES];
    const Swarm__V1__Volume *folder = volume_batch_get(b, folder_name(path, name));
    const char *volume = record_name + 2;
    const uint64_t *nodes;

    for (size_t i = volume_holders_of(h, record_name, &nodes); i-- > 0;) {
        if (is_path_of(bound_volume_path_on(view_node(b->view, nodes[i]), volume), name))
            return true;
    }
    for (size_t i = 0; folder != NULL && i < folder->n_copies; i++) {
        if (folder->copies[i]->has_data && has_user_of(b->view, folder->copies[i], volume))
            return true;
    }
    return false;
}

void bound_volume_forget(struct volume_batch *b, const struct volume_holders *h, const char *name)
{
    Swarm__V1__Volume *record;
    size_t kept = 0;

    /* Until "snapshot restore" has finished, the folders have no homes. */
    if (holds_is_held(b->view, HOLD_TASKS))
        return;
    record = volume_batch_edit(b, name);
    for (size_t i = 0; i < record->n_image_volumes; i++) {
        if (is_needed(b, h, name, record->image_volumes[i]))
            record->image_volumes[kept++] = record->image_volumes[i];
        else
            sw_free(record->image_volumes[i]);
    }
    record->n_image_volumes = kept;
}
