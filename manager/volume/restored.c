/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/restored.h"

#include "common/base/time.h"
#include "manager/volume/batch.h"
#include "manager/volume/edit.h"

/* The copy was last used before the cluster existed. The margin exceeds the resolution of used_ns, so
 * that the first task changes it. */
static uint64_t before_cluster_ns(const struct view *v)
{
    return view_cluster(v)->meta->created_ns - 86400 * SW_NS_PER_S;
}

bool volume_restored_is_unused(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    return copy != NULL && copy->used_ns == before_cluster_ns(v);
}

static void bind(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    const Swarm__V1__VolumeCopy *former = volume->copy;
    Swarm__V1__Volume *record = volume_batch_edit(b, volume->name);
    Swarm__V1__VolumeCopy *copy =
        volume_edit_add_copy(record, view_node(b->view, volume->target), b->now_ns);

    copy->has_data = true;
    copy->outdated = former->outdated;
    copy->used_ns = before_cluster_ns(b->view);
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

void volume_restored_bind(const struct view *v, const Swarm__V1__Restore *r, int64_t now_ns,
                          struct txn *x)
{
    struct volume_batch b = { .view = v, .now_ns = now_ns };

    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = r->volumes[i];

        if (volume->state == SWARM__V1__RESTORE_VOLUME__STATE__SAVED && !volume->displaced &&
            (volume->copy->n_users + volume->copy->n_departed > 0 || volume->copy->outdated))
            bind(&b, volume);
    }
    volume_batch_write(&b, x, false);
    volume_batch_fini(&b);
}
