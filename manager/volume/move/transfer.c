/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/move/transfer.h"

#include "manager/view/level.h"
#include "manager/volume/edit.h"
#include "manager/volume/recognize.h"
#include "proto/pb.h"

bool transfer_is_possible(const struct view *v, const Swarm__V1__VolumeMove *move,
                          const struct txn *x)
{
    for (size_t i = 0; i < move->n_volumes; i++) {
        const Swarm__V1__Volume *record = volume_record(v, move->volumes[i]);

        if (record == NULL || txn_peek(x, record->meta->key) != NULL ||
            txn_is_deleted(x, record->meta->key) ||
            volume_recognize_is_pending(record, move->source, view_time(v)))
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
    const struct view_node *source = view_node(v, move->source);
    const struct view_node *target = view_node(v, move->target);

    for (size_t i = 0; i < move->n_volumes; i++) {
        Swarm__V1__Volume *record = edit(v, move->volumes[i], x);
        Swarm__V1__VolumeCopy *from = volume_edit_add_copy(record, source, now_ns);
        Swarm__V1__VolumeCopy *to = volume_edit_add_copy(record, target, now_ns);

        from->last_move = move->id;
        volume_edit_hand_over(record, from, to, now_ns);
        to->listed = false;
        pb_free(sw_steal(to->identity));
        if (from->identity != NULL && level_of_node(source->n) >= SW_LEVEL_DATA &&
            level_of_node(target->n) >= SW_LEVEL_DATA) {
            to->identity = pb_clone(from->identity);
            to->identity->move = move->id;
        }
    }
}

void transfer_undo(const struct view *v, const Swarm__V1__VolumeMove *move, int64_t now_ns,
                   struct txn *x)
{
    for (size_t i = 0; i < move->n_volumes; i++) {
        Swarm__V1__Volume *record = edit(v, move->volumes[i], x);
        Swarm__V1__VolumeCopy *to =
            volume_edit_add_copy(record, view_node(v, move->source), now_ns);

        to->outdated = false;
        for (size_t k = 0; k < record->n_copies; k++) {
            if (record->copies[k]->node == move->target ||
                record->copies[k]->former_node == move->target)
                volume_edit_hand_over(record, record->copies[k], to, now_ns);
        }
    }
}
