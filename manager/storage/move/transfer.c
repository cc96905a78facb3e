/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/transfer.h"

#include <string.h>

#include "manager/volume/decide.h"
#include "manager/volume/edit.h"
#include "proto/pb.h"

bool transfer_is_possible(const struct view *v, const Swarm__V1__VolumeMove *move,
                          const struct txn *x)
{
    for (size_t i = 0; i < move->n_volumes; i++) {
        const Swarm__V1__Volume *record = volume_record(v, move->volumes[i]);

        if (record == NULL || txn_peek(x, record->meta->key) != NULL ||
            txn_is_deleted(x, record->meta->key))
            return false;
    }
    return true;
}

static Swarm__V1__Volume *edit(const struct view *v, const char *name, struct txn *x)
{
    return txn_edit(x, view_object(v, volume_record(v, name)->meta->key));
}

void transfer_commit(const struct view *v, const Swarm__V1__VolumeMove *move, int64_t now_ns,
                     struct txn *x)
{
    const struct volume_batch b = { .view = v, .now_ns = now_ns, .txn = x };

    for (size_t i = 0; i < move->n_volumes; i++) {
        Swarm__V1__Volume *record = edit(v, move->volumes[i], x);
        Swarm__V1__VolumeCopy *from =
            volume_edit_add_copy(record, view_node(v, move->source), now_ns);
        Swarm__V1__VolumeCopy *to =
            volume_edit_add_copy(record, view_node(v, move->target), now_ns);

        /* Slots that were only assigned to the target must not take this data for their own. */
        while (!to->written && to->n_users > 0)
            volume_edit_remove_user(to->users, &to->n_users, 0);
        volume_decide_move(&b, from, to, move->id);
        /* The target is about to install the copy, whatever it has listed so far. */
        to->written = to->has_data;
        to->listed = false;
        pb_free(to->identity);
        to->identity = from->identity != NULL ? pb_clone(from->identity) : NULL;
        if (to->identity != NULL) {
            to->id = to->identity->id;
            to->identity->move = move->id;
        }
    }
}

Swarm__V1__VolumeCopy *transfer_copy_of_node(const Swarm__V1__Volume *record, uint64_t node,
                                             uint64_t machine)
{
    Swarm__V1__VolumeCopy *found = volume_copy_on(record, node);

    for (size_t i = 0; found == NULL && record != NULL && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        if ((copy->node == 0 && copy->former_node == node) ||
            (machine != 0 && (copy->machine == machine || copy->machine_id == machine)))
            found = copy;
    }
    return found;
}

/* The target installs its copy with the source's token, so any other was stored by a writer. */
static bool was_used(const Swarm__V1__VolumeCopy *target, const Swarm__V1__VolumeCopy *source)
{
    return target->listed && target->identity != NULL && source->identity != NULL &&
           target->identity->token != source->identity->token &&
           target->identity->token != source->token;
}

void transfer_undo(const struct view *v, const Swarm__V1__VolumeMove *move, int64_t now_ns,
                   struct txn *x)
{
    const struct volume_batch b = { .view = v, .now_ns = now_ns, .txn = x };

    for (size_t i = 0; i < move->n_volumes; i++) {
        Swarm__V1__Volume *record = edit(v, move->volumes[i], x);
        Swarm__V1__VolumeCopy *source =
            transfer_copy_of_node(record, move->source, move->source_machine);
        Swarm__V1__VolumeCopy *target =
            transfer_copy_of_node(record, move->target, move->target_machine);
        bool is_used;

        if (source == NULL || target == NULL || source == target || target->last_move != move->id)
            continue;
        is_used = was_used(target, source);
        volume_decide_move(&b, target, source,
                           source->identity != NULL ? source->identity->move : 0);
        /* A copy on which a task has run holds the volume, now or when its node reports the new token. */
        volume_edit_set_outdated(target, !is_used);
        target->token = 0;
    }
}
