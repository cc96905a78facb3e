/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/restored.h"

#include "common/base/time.h"
#include "manager/view/status.h"
#include "manager/volume/batch.h"
#include "manager/volume/edit.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

/* Machines that joined after the backup must be joined again by hand, which can take days. */
#define REJOIN_NS (SW_NS_PER_S * 86400 * 7)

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

static bool waits(const struct view *v, const struct view_task *t)
{
    return t->service != NULL &&
           volume_policy_wait_ns(v, t->service->s->spec, NULL, NULL) == SW_LOST_VOLUME_WAIT;
}

bool volume_restored_needs_request(const struct view *v, const struct view_task *t)
{
    uint64_t restored_ns = view_cluster(v)->restored_ns;

    return restored_ns != 0 && t->t->meta->created_ns < restored_ns + REJOIN_NS && waits(v, t);
}

void volume_restored_require_volumes(const struct view *v, struct txn *x)
{
    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));
        const Swarm__V1__TaskVolume *placed = t->t->volume;

        if (placed == NULL || status_state(t->t) >= SWARM__V1__TASK_STATE__TASK_RUNNING ||
            !waits(v, t))
            continue;
        for (size_t i = 0; i < placed->n_claims; i++) {
            if (!placed->claims[i]->must_exist)
                txn_edit_task(x, t)->volume->claims[i]->must_exist = true;
        }
    }
}
