/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/machine.h"

#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"

static uint64_t last_node(const Swarm__V1__VolumeCopy *copy)
{
    return copy->node != 0 ? copy->node : copy->former_node;
}

const struct view_node *volume_machine_node(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, last_node(copy));

    if (node == nullptr)
        node = machine_node(v, copy->machine);
    return node != nullptr ? node : node_replacement(v, last_node(copy));
}

static bool is_of_joiner(const struct view *v, const Swarm__V1__VolumeCopy *copy,
                         const struct volume_join *join)
{
    if (join->former != 0 && last_node(copy) == join->former)
        return true;
    if (volume_machine_node(v, copy) != nullptr)
        return false;
    /* Its node was removed. If that happened under 2.0, there is only the asserted number. */
    return copy->machine != 0
               ? copy->machine == node_proved_machine(join->node->n)
               : copy->machine_id != 0 && copy->machine_id == node_asserted_machine(join->node->n);
}

static void pass_on(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy,
                    const struct view_node *node)
{
    volume_edit_name_machine(copy, node);
    if (copy->loss > VOLUME_LOSS(NODE_REMOVED)) { /* it stays lost until the node lists it */
        copy->former_node = node->o->key;
    } else if (volume_copy_on(record, node->o->key) ==
               nullptr) { /* or the tracker merges the two */
        copy->node = node->o->key;
        copy->former_node = 0;
        copy->loss = VOLUME_LOSS(NONE);
    }
}

static bool has_data(const struct view *v, const struct view_node *node, const char *name)
{
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, name);

    if (folder_is_name(name))
        return folder_is_written(v, node, name, true);
    return reported != nullptr && !reported->mounted && reported->content != MOUNT_CONTENT(EMPTY) &&
           volume_identity_is_used(reported->identity);
}

static void add_diverged(const struct volume_batch *b, Swarm__V1__Volume *record,
                         const struct view_node *node)
{
    Swarm__V1__VolumeCopy *copy = volume_edit_add_copy(record, node, b->now_ns);

    copy->has_data = true;
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i] != copy && volume_copy_concerns(copy, record->copies[i]))
            volume_edit_diverge(copy, record->copies[i], b->now_ns);
    }
}

/* Return: true if the record is now in @b. */
static bool join_record(struct volume_batch *b, const Swarm__V1__Volume *stored,
                        const struct volume_join *join)
{
    Swarm__V1__Volume *record = nullptr;

    for (size_t i = 0; i < stored->n_copies; i++) {
        if (!is_of_joiner(b->view, stored->copies[i], join))
            continue;
        record = volume_batch_edit(b, stored->name);
        pass_on(record, record->copies[i], join->node);
    }
    if (record == nullptr && join->is_copy && volume_has_current_copy(stored) &&
        has_data(b->view, join->node, stored->name)) {
        record = volume_batch_edit(b, stored->name);
        add_diverged(b, record, join->node);
    }
    return record != nullptr;
}

bool volume_machine_join(struct volume_batch *b, const struct volume_join *join)
{
    size_t bytes = 0;

    view_each(o, b->view, VIEW_VOLUME)
    {
        const Swarm__V1__Volume *stored = o->msg;

        if (bytes < TXN_MAX_BYTES / 2 && join_record(b, stored, join))
            bytes += protobuf_c_message_get_packed_size(&volume_batch_get(b, stored->name)->base);
    }
    return bytes > 0;
}

void volume_machine_unite(struct volume_batch *b, uint64_t second, const struct view_node *node)
{
    view_each(o, b->view, VIEW_VOLUME)
    {
        const Swarm__V1__Volume *stored = o->msg;
        Swarm__V1__VolumeCopy *kept, *dropped;
        Swarm__V1__Volume *record;

        if (volume_copy_on(stored, second) == nullptr)
            continue;
        record = volume_batch_edit(b, stored->name);
        kept = volume_copy_on(record, second);
        dropped = volume_copy_on(record, node->o->key);
        if (dropped != nullptr && kept->n_users == 0) {
            dropped = kept;
            kept = volume_copy_on(record, node->o->key);
        }
        if (dropped != nullptr)
            volume_edit_bind_all(dropped, kept);
        for (size_t i = record->n_copies; i-- > 0;) {
            if (record->copies[i] == dropped)
                volume_edit_remove_copy(record, i);
        }
        if (kept->node == second)
            pass_on(record, kept, node);
    }
}
