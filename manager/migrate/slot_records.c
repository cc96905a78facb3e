/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/migrate/conversions.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "manager/view/predicates.h"
#include "manager/volume/edit.h"
#include "manager/volume/inventory.h"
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

/* That a slot had left its data was noted only in its task. */
static bool has_left_data(const struct view *v, const Swarm__V1__Volume *old)
{
    const struct view_service *s = view_as_service(view_by_name(v, VIEW_SERVICE, old->service));

    if (s == NULL)
        return false;
    sw_list_each(l, &s->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (t->slot == slot_of(old).number && t->node == old->node && task_is_live(t) &&
            t->volume != NULL && t->volume->left)
            return true;
    }
    return false;
}

/* Binds the slot of @old to its copies, unless it is bound already. */
static void import(struct volume_batch *b, const struct volume_holders *h,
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
        copy->used_ns = SW_MAX(copy->used_ns, old->meta->updated_ns);
        volume_edit_bind(NULL, copy, slot_of(old));
        /* Which copy it has left is known only if there is just one other. */
        for (size_t k = 0; record->n_copies == 2 && k < 2; k++) {
            if (record->copies[k]->n_users == 0 && has_left_data(b->view, old))
                volume_edit_depart(record->copies[k], slot_of(old), b->now_ns);
        }
    }
}

static void index_holders(const struct view *v, struct volume_holders *h)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        for (size_t i = 0; n->description != NULL && i < n->description->n_volumes; i++) {
            if (!n->description->volumes[i]->mounted)
                volume_holders_add(h, n->description->volumes[i]->name, n->meta->key);
        }
    }
}

/* Return: the first slot record after the key @after, or NULL. Unlike other records, it has no name. */
static const Swarm__V1__Volume *next_slot_record(const struct view *v, uint64_t after)
{
    for (const struct view_object *o; (o = view_after(v, VIEW_VOLUME, after)) != NULL;
         after = o->key) {
        if (((const Swarm__V1__Volume *)o->msg)->name[0] == '\0')
            return o->msg;
    }
    return NULL;
}

void convert_slot_records(const struct view *v, int64_t now_ns, struct txn *x)
{
    SW_CLEANUP(volume_holders_fini) struct volume_holders holders = { 0 };
    struct volume_batch batch = { .view = v, .now_ns = now_ns, .txn = x };
    const Swarm__V1__Volume *first = next_slot_record(v, 0);
    const size_t before = txn_len(x);
    const Swarm__V1__Volume *old;

    if (first == NULL)
        return;
    index_holders(v, &holders);
    for (old = first; old != NULL; old = next_slot_record(v, old->meta->key))
        import(&batch, &holders, old);
    volume_batch_write(&batch, true);
    if (txn_len(x) > before)
        return;
    for (old = first; old != NULL; old = next_slot_record(v, old->meta->key)) {
        txn_delete(x, VIEW_VOLUME, old);
        txn_mark(x);
    }
}
