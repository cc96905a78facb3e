/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/cluster_restore/homes.h"

#include <string.h>

#include "manager/volume/batch.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/restored.h"
#include "proto/pb.h"

void volume_restored_add_user(Swarm__V1__VolumeCopy *copy, struct volume_slot slot)
{
    if (!volume_users_have(copy->users, copy->n_users, slot))
        volume_edit_bind(NULL, copy, slot);
}

static Swarm__V1__Volume *edit_record(struct volume_batch *b,
                                      const Swarm__V1__RestoreVolume *volume)
{
    char name[FOLDER_NAME_BYTES];

    return volume_batch_edit(b, volume->mount != NULL ? folder_name(volume->mount->host_path, name)
                                                      : volume->name);
}

static void bind(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    const Swarm__V1__VolumeCopy *former = volume->copy;
    Swarm__V1__Volume *record = edit_record(b, volume);
    Swarm__V1__VolumeCopy *copy =
        volume_edit_add_copy(record, view_node(b->view, volume->target), b->now_ns);

    copy->has_data = true;
    copy->written = former->n_users > 0;
    copy->token = volume_batch_random(b);
    copy->outdated = former->outdated;
    copy->used_ns = volume_restored_unused_ns(b->view);
    for (size_t i = 0; i < former->n_users; i++) {
        for (size_t k = 0; k < former->users[i]->n_slots; k++) {
            const struct volume_slot slot = { former->users[i]->service,
                                              former->users[i]->slots[k] };

            if (volume_copy_of(record, slot) != copy)
                volume_edit_bind(volume_copy_of(record, slot), copy, slot);
        }
    }
    for (size_t i = 0; i < former->n_departed; i++) {
        for (size_t k = 0; k < former->departed[i]->n_slots; k++)
            volume_edit_depart(
                copy,
                (struct volume_slot){ former->departed[i]->service, former->departed[i]->slots[k] },
                b->now_ns);
    }
}

static bool is_saved(const Swarm__V1__RestoreVolume *volume)
{
    return volume->state == SWARM__V1__RESTORE_VOLUME__STATE__SAVED;
}

static bool is_missing(const Swarm__V1__RestoreVolume *volume)
{
    return volume->state == SWARM__V1__RESTORE_VOLUME__STATE__MISSING;
}

/* True if other slots get the name of volume number @i on its machine. */
static bool name_is_taken(const Swarm__V1__Restore *r, size_t i)
{
    const Swarm__V1__RestoreVolume *volume = r->volumes[i];

    for (size_t k = 0; is_missing(volume) && k < r->n_volumes; k++) {
        const Swarm__V1__RestoreVolume *other = r->volumes[k];

        if (other->target == volume->target && other->copy->n_users > 0 &&
            (is_saved(other) || (is_missing(other) && k < i)) &&
            strcmp(other->name, volume->name) == 0)
            return true;
    }
    return volume->displaced;
}

static bool may_share(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->source, name) == 0 &&
            folder_mount_use(spec->annotations, c->mounts[i]) == SW_MOUNT_SHARED)
            return true;
    }
    return local_volume_is_follower(spec, name);
}

static Swarm__V1__VolumeCopy *add_lost_copy(const struct volume_batch *b, Swarm__V1__Volume *record,
                                            const char *hostname)
{
    Swarm__V1__VolumeCopy *copy = pb_new(&swarm__v1__volume_copy__descriptor);

    pb_set_string(&copy->hostname, hostname);
    copy->loss = VOLUME_LOSS(NODE_REMOVED);
    copy->has_data = true;
    copy->token = volume_batch_random(b);
    copy->since_ns = (uint64_t)b->now_ns;
    copy->used_ns = volume_restored_unused_ns(b->view);
    pb_add(&record->n_copies, &record->copies, copy);
    return copy;
}

/* Without a binding, these slots would write to the other copy as soon as their hold is released. */
static void bind_to_lost_copy(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    Swarm__V1__Volume *record = edit_record(b, volume);
    Swarm__V1__VolumeCopy *copy = NULL;

    for (size_t i = 0; i < volume->copy->n_users; i++) {
        const Swarm__V1__VolumeUser *user = volume->copy->users[i];
        const struct view_service *s = volume_user_service(b->view, record, user);

        for (size_t k = 0; s != NULL && !may_share(s->s->spec, record->name) && k < user->n_slots;
             k++) {
            const struct volume_slot slot = { user->service, user->slots[k] };

            if (copy == NULL)
                copy = add_lost_copy(b, record, volume->hostname);
            if (volume_copy_of(record, slot) != copy)
                volume_edit_bind(volume_copy_of(record, slot), copy, slot);
        }
    }
}

void volume_restored_bind(const struct view *v, const Swarm__V1__Restore *r, int64_t now_ns,
                          struct txn *x)
{
    struct volume_batch b = { .view = v, .now_ns = now_ns, .txn = x };

    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = r->volumes[i];
        const Swarm__V1__VolumeCopy *copy = volume->copy;

        if (volume->mount != NULL && !volume->mount->followed)
            continue;
        if (copy->n_users > 0 && copy->has_data && name_is_taken(r, i))
            bind_to_lost_copy(&b, volume);
        else if (is_saved(volume) && !volume->displaced &&
                 (copy->n_users + copy->n_departed > 0 || copy->outdated))
            bind(&b, volume);
    }
    volume_batch_write(&b, false);
}
