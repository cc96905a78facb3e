/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/migrate.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "manager/view/level.h"
#include "manager/volume/edit.h"
#include "manager/volume/moving_volume.h"
#include "proto/pb.h"

static struct volume_slot slot_of(const Swarm__V1__Volume *old)
{
    const char *dot = old->annotations != NULL ? strrchr(old->annotations->name, '.') : NULL;

    return (struct volume_slot){ old->service, dot != NULL ? (uint64_t)sw_int_or(dot + 1, 0) : 0 };
}

static bool may_hold_data(const struct view *v, const Swarm__V1__Volume *old, const char *name)
{
    const struct view_node *node = view_node(v, old->node);
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, name);

    if (slot_of(old).number > VOLUME_SLOTS_MAX)
        return false;
    if (reported != NULL)
        return !reported->mounted;
    return view_by_name(v, VIEW_SERVICE, old->service) != NULL &&
           (volume_node_is_down(node) || !local_volume_list_is_complete(node) ||
            moving_volume_find(v, name, old->node) != NULL);
}

static Swarm__V1__VolumeCopy *copy_for(const struct volume_batch *b, Swarm__V1__Volume *record,
                                       const Swarm__V1__Volume *old)
{
    const struct view_node *node = view_node(b->view, old->node);
    Swarm__V1__VolumeCopy *copy;

    if (node != NULL)
        return volume_edit_add_copy(record, node, b->now_ns);
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->former_node == old->node)
            return record->copies[i];
    }
    copy = pb_new(&swarm__v1__volume_copy__descriptor);
    copy->loss = VOLUME_LOSS(NODE_REMOVED);
    copy->former_node = old->node;
    copy->since_ns = (uint64_t)b->now_ns;
    pb_set_string(&copy->hostname, old->hostname);
    pb_add(&record->n_copies, &record->copies, copy);
    return copy;
}

void volume_migrate_import(struct volume_batch *b, const struct volume_holders *h,
                           const Swarm__V1__Volume *old)
{
    for (size_t i = 0; i < old->n_names; i++) {
        Swarm__V1__Volume *record;
        Swarm__V1__VolumeCopy *copy;

        if (volume_copy_of(volume_batch_get(b, old->names[i]), slot_of(old)) != NULL ||
            !may_hold_data(b->view, old, old->names[i]))
            continue;
        record = volume_inventory_open(b, h, old->names[i]);
        copy = copy_for(b, record, old);
        copy->has_data = true;
        copy->epoch = SW_MAX(copy->epoch, old->meta->updated_ns / SW_NS_PER_MS);
        record->epoch = SW_MAX(record->epoch, copy->epoch);
        copy->used_ns = SW_MAX(copy->used_ns, old->meta->updated_ns);
        volume_edit_bind(NULL, copy, slot_of(old));
    }
}

void volume_migrate_retire(const struct view *v, const struct view_object *o, struct txn *x)
{
    static const struct level_feature feature = { "recording volumes", SW_LEVEL_DATA, false };
    const Swarm__V1__Volume *old = o->msg;
    const Swarm__V1__VolumeCopy *copy = NULL;
    struct sw_err ignored;

    for (size_t i = 0; copy == NULL && i < old->n_names; i++)
        copy = volume_copy_of(volume_record(v, old->names[i]), slot_of(old));
    if (copy == NULL || level_check(v, &feature, &ignored) == 0) {
        txn_delete(x, VIEW_VOLUME, old);
    } else if (copy->node != 0 && copy->node != old->node) {
        Swarm__V1__Volume *edit = txn_edit(x, o);

        edit->node = copy->node;
        edit->moved = true;
        edit->task = view_next_key(v) - 1;
        pb_set_string(&edit->hostname, copy->hostname);
    }
    txn_mark(x);
}
