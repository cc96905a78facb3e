/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/transfer.h"

#include <string.h>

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

        /* Slots that were only assigned to the target must not take this data for their own. */
        while (!to->has_data && to->n_users > 0)
            volume_edit_remove_user(to->users, &to->n_users, 0);
        from->last_move = move->id;
        volume_edit_hand_over(record, from, to, now_ns);
        to->listed = false;
        pb_free(sw_steal(to->identity));
        if (from->identity != NULL) {
            to->identity = pb_clone(from->identity);
            to->identity->move = move->id;
        }
    }
}

/* Return: the copy on the source, which may be lost or have joined again as another node; or NULL. */
static Swarm__V1__VolumeCopy *source_copy(const struct view *v, const Swarm__V1__VolumeMove *move,
                                          Swarm__V1__Volume *record, int64_t now_ns)
{
    Swarm__V1__VolumeCopy *lost = NULL;
    uint64_t id = 0;

    if (view_node(v, move->source) != NULL)
        return volume_edit_add_copy(record, view_node(v, move->source), now_ns);
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->former_node == move->target)
            id = volume_copy_id(record->copies[i]);
        if (record->copies[i]->former_node == move->source &&
            record->copies[i]->last_move == move->id)
            lost = record->copies[i];
    }
    for (size_t i = 0; id != 0 && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->node >= move->committed_key && volume_copy_id(copy) == id &&
            strcmp(copy->hostname, move->source_hostname) == 0)
            return copy;
    }
    return lost;
}

/* A restore has lost what became of the move, so only the target's own report can tell whether it has a copy. */
static void forget_commit(Swarm__V1__VolumeCopy *target)
{
    target->last_move = 0;
    if (!target->listed)
        pb_free(sw_steal(target->identity));
}

void transfer_undo(const struct view *v, const Swarm__V1__VolumeMove *move, int64_t now_ns,
                   struct txn *x)
{
    for (size_t i = 0; i < move->n_volumes; i++) {
        Swarm__V1__Volume *record = edit(v, move->volumes[i], x);
        Swarm__V1__VolumeCopy *to = source_copy(v, move, record, now_ns);

        if (to == NULL)
            continue;
        to->outdated = false;
        for (size_t k = 0; k < record->n_copies; k++) {
            if (record->copies[k] != to && (record->copies[k]->node == move->target ||
                                            record->copies[k]->former_node == move->target))
                volume_edit_hand_over(record, record->copies[k], to, now_ns);
        }
        /* The target may return with the only copy: if the source was removed too, or if a restore has
         * lost the end of the move. It is then recognized like the target of any unknown move. */
        if (to->node == 0 || move->started_ns < view_cluster(v)->restored_ns)
            to->last_move = 0;
        if (view_node(v, move->target) != NULL && volume_copy_on(record, move->target) != NULL)
            forget_commit(volume_copy_on(record, move->target));
    }
}
