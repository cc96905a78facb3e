/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/cluster_restore/homes.h"

#include <string.h>

#include "manager/backup/cluster_restore/mounts.h"
#include "manager/volume/decide.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/restored.h"
#include "proto/pb.h"

void restore_add_user(Swarm__V1__RestoreVolume *volume, struct volume_slot slot)
{
    volume_edit_bind(NULL, volume->copy, slot);
}

bool restore_is_unwritten(const Swarm__V1__RestoreVolume *volume)
{
    return volume->mount == NULL && volume->copy->n_users > 0 && !volume->copy->has_data;
}

static bool is_in_place(const Swarm__V1__RestoreVolume *volume)
{
    return volume->state == RESTORE_VOLUME(SAVED) && !volume->displaced;
}

static Swarm__V1__Volume *edit_record(struct volume_batch *b,
                                      const Swarm__V1__RestoreVolume *volume)
{
    char name[FOLDER_NAME_BYTES];

    return volume_batch_edit(b, volume->mount != NULL && restore_is_folder(volume)
                                    ? folder_name(volume->mount->host_path, name)
                                    : restore_volume_name(volume));
}

static void depart_all(const struct volume_batch *b, Swarm__V1__VolumeCopy *copy,
                       Swarm__V1__VolumeUser *const *users, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < users[i]->n_slots; k++)
            volume_edit_depart(copy, (struct volume_slot){ users[i]->service, users[i]->slots[k] },
                               b->now_ns);
    }
}

/* @is_present: its files are on the target under their name; otherwise the copy is lost. */
static Swarm__V1__VolumeCopy *add_copy(const struct volume_batch *b, Swarm__V1__Volume *record,
                                       const Swarm__V1__RestoreVolume *volume, bool is_present)
{
    const Swarm__V1__VolumeCopy *former = volume->copy;
    Swarm__V1__VolumeCopy *copy;

    if (is_present) {
        copy = volume_edit_add_copy(record, view_node(b->view, volume->target), b->now_ns);
    } else {
        copy = pb_new(&swarm__v1__volume_copy__descriptor);
        pb_set_string(&copy->hostname, volume->hostname);
        copy->loss = VOLUME_LOSS(NODE_REMOVED);
        copy->since_ns = (uint64_t)b->now_ns;
        pb_add(&record->n_copies, &record->copies, copy);
    }
    copy->has_data = true;
    copy->slot = former->slot;
    copy->used_ns = volume_restored_unused_ns(b->view);
    if (former->n_users > 0)
        volume_decide_home(b, record, copy);
    depart_all(b, copy, former->departed, former->n_departed);
    return copy;
}

/* ---- homes ---- */

/* The record of a folder still has the home on the former node. Without users, that would hold the folder. */
static void bind_user(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *home,
                      const Swarm__V1__VolumeUser *user)
{
    for (size_t k = 0; k < user->n_slots; k++) {
        const struct volume_slot slot = { user->service, user->slots[k] };
        Swarm__V1__VolumeCopy *former = volume_copy_of(record, slot);

        if (former == home)
            continue;
        volume_edit_bind(former, home, slot);
        if (former != NULL && former->slot != 0)
            home->slot = former->slot;
        for (size_t i = 0; former != NULL && i < record->n_copies; i++) {
            if (record->copies[i] == former && former->n_users + former->n_departed == 0) {
                volume_edit_remove_copy(record, i);
                break;
            }
        }
    }
}

static void add_home(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    Swarm__V1__Volume *record = edit_record(b, volume);
    Swarm__V1__VolumeCopy *home = add_copy(b, record, volume, true);

    home->written = true;
    /* Its node may yet report that it is empty. The state cannot tell, because it was saved first. */
    home->ties_when_written = restore_is_unwritten(volume);
    for (size_t i = 0; i < volume->copy->n_users; i++)
        bind_user(record, home, volume->copy->users[i]);
}

/* True if the slots of the missing volume number @i would join the home of other slots. */
static bool has_other_home(const Swarm__V1__Restore *r, size_t i)
{
    const Swarm__V1__RestoreVolume *volume = r->volumes[i];

    for (size_t k = 0; k < r->n_volumes; k++) {
        const Swarm__V1__RestoreVolume *other = r->volumes[k];

        if (other->copy->n_users > 0 && strcmp(other->name, volume->name) == 0 &&
            (other->state == RESTORE_VOLUME(SAVED) ||
             (other->state == RESTORE_VOLUME(MISSING) && k < i)))
            return true;
    }
    return false;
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

/* Without it, these slots would write to another copy as soon as their hold is released. */
static void add_lost_home(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    Swarm__V1__Volume *record = edit_record(b, volume);
    Swarm__V1__VolumeCopy *home = NULL;

    for (size_t i = 0; i < volume->copy->n_users; i++) {
        const Swarm__V1__VolumeUser *user = volume->copy->users[i];
        const struct view_service *s = volume_user_service(b->view, record, user);

        if (s == NULL || may_share(s->s->spec, record->name))
            continue;
        if (home == NULL)
            home = add_copy(b, record, volume, false);
        bind_user(record, home, user);
    }
}

/* ---- other copies ---- */

/* A node gives a token to each volume that it restores, so any copy without a decision would hold the volume. Only
 * one that did so in the former cluster is left like that. */
static void add_other(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    const Swarm__V1__VolumeCopy *former = volume->copy;
    const bool is_present = is_in_place(volume) && strcmp(volume->target_name, volume->name) == 0;

    if (former->n_departed > 0 || volume_copy_holds(former))
        (void)add_copy(b, edit_record(b, volume), volume, is_present);
    else if (is_present &&
             (former->outdated || volume_has_current_copy(volume_batch_get(b, volume->name))))
        volume_edit_set_outdated(add_copy(b, edit_record(b, volume), volume, true), true);
}

/* No service mounts the new name, so a prune spares the copy only if it is diverged. */
static void add_renamed(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    const Swarm__V1__VolumeCopy *former = volume->copy;
    const Swarm__V1__Volume *original = volume_batch_get(b, volume->name);
    Swarm__V1__VolumeCopy *copy = volume_edit_add_copy(
        volume_batch_edit(b, volume->target_name), view_node(b->view, volume->target), b->now_ns);

    copy->has_data = true;
    copy->used_ns = volume_restored_unused_ns(b->view);
    depart_all(b, copy, former->users, former->n_users);
    depart_all(b, copy, former->departed, former->n_departed);
    for (size_t i = 0; volume_copy_holds(former) && i < original->n_copies; i++)
        volume_edit_diverge(copy, original->copies[i], b->now_ns);
}

void restore_give_homes(const struct view *v, const Swarm__V1__Restore *r, int64_t now_ns,
                        struct txn *x)
{
    struct volume_batch b = { .view = v, .now_ns = now_ns, .txn = x };

    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = r->volumes[i];

        if (volume->copy->n_users == 0 || (volume->mount != NULL && !volume->mount->followed))
            continue;
        if (is_in_place(volume))
            add_home(&b, volume);
        else if (!restore_is_unwritten(volume) &&
                 (volume->displaced || (volume->state == RESTORE_VOLUME(MISSING) &&
                                        volume->mount == NULL && has_other_home(r, i))))
            add_lost_home(&b, volume);
    }
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = r->volumes[i];

        if (volume->mount != NULL)
            continue;
        if (volume->copy->n_users == 0)
            add_other(&b, volume);
        if (volume->displaced && volume->copy->has_data && !volume->copy->outdated)
            add_renamed(&b, volume);
    }
    volume_batch_write(&b, false);
}
