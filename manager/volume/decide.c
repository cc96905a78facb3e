/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/decide.h"

#include <assert.h>

#include "common/base/macro.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "proto/pb.h"

void volume_decide_home(const struct volume_batch *b, const Swarm__V1__Volume *record,
                        Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__NodeVolume *reported =
        local_volume_on(view_node(b->view, copy->node), record->name);

    copy->token = volume_batch_random(b);
    copy->leaving = false;
    copy->successor = 0;
    /* The node may have kept another ID, so that only the former token would have identified the copy. */
    if (copy->n_users > 0 && !copy->listed && !copy->written)
        copy->id = 0;
    if (copy->n_users > 0)
        return;
    volume_edit_set_outdated(copy, false);
    copy->has_data |= reported != NULL && reported->content != MOUNT_CONTENT(EMPTY);
    copy->written = copy->has_data && copy->listed;
    copy->ties_when_written = true;
    copy->since_ns = (uint64_t)b->now_ns;
    copy->last_move = copy->identity != NULL ? copy->identity->move : 0;
    /* The target of a move has an identity before its node lists it. */
    if (copy->listed || copy->identity != NULL || copy->has_data || folder_is_name(record->name))
        copy->id = volume_copy_id(copy);
    else
        copy->id = volume_batch_random(b);
}

void volume_decide_leave(Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to)
{
    assert(to->token != 0);
    if (to->n_users == 0)
        to->slot = from->slot;
    volume_edit_bind_all(from, to);
    from->leaving = from->written = false;
    from->successor = 0;
}

/* A diverged copy says whose data it has, so the choice for another replica leaves it alone. */
static bool is_covered(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                       const Swarm__V1__VolumeCopy *home)
{
    for (size_t i = 0; i < home->n_users; i++) {
        for (size_t k = 0; k < home->users[i]->n_slots; k++) {
            if (volume_users_have(
                    copy->departed, copy->n_departed,
                    (struct volume_slot){ home->users[i]->service, home->users[i]->slots[k] }))
                return true;
        }
    }
    if (copy->n_departed > 0 && volume_count_homes(record) > 1)
        return false;
    return volume_copy_concerns(copy, home);
}

void volume_decide_others(const struct volume_batch *b, Swarm__V1__Volume *record,
                          const Swarm__V1__VolumeCopy *home, enum volume_others how)
{
    /* A home is tied before its first task has written, but that is no reason to give up other data. */
    const bool has_data = home->written || (home->has_data && folder_is_name(record->name));

    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        /* In 1.9, a service could leave a copy that others continued to use. */
        if (copy->n_users > 0 && how == VOLUME_OTHERS_RETIRE)
            volume_edit_accept(copy, home);
        if (copy == home || copy->n_users > 0 || !copy->has_data || !is_covered(record, copy, home))
            continue;
        if (folder_is_name(record->name)) /* the decision is not older than the last restore */
            copy->since_ns = SW_MAX(copy->since_ns, view_cluster(b->view)->restored_ns);
        if (has_data && how == VOLUME_OTHERS_RETIRE)
            volume_edit_set_outdated(copy, true);
        else if (!has_data || how == VOLUME_OTHERS_DIVERGE || !copy->outdated)
            volume_edit_diverge(copy, home, b->now_ns);
    }
}

void volume_decide_move(const struct volume_batch *b, Swarm__V1__VolumeCopy *from,
                        Swarm__V1__VolumeCopy *to, uint64_t move)
{
    volume_edit_set_outdated(to, false);
    to->id = from->id;
    to->last_move = move;
    to->token = volume_batch_random(b);
    to->has_data = from->has_data;
    to->written = from->written;
    to->ties_when_written = from->ties_when_written;
    to->used_ns = SW_MAX(to->used_ns, from->used_ns);
    to->since_ns = (uint64_t)b->now_ns;
    volume_decide_leave(from, to);
    volume_edit_set_outdated(from, true);
}
