/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/restored.h"

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/batch.h"
#include "manager/volume/unknown_image.h"
#include "proto/pb.h"

/* The margin exceeds the resolution of used_ns, so that the first task changes it. */
uint64_t volume_restored_unused_ns(const struct view *v)
{
    return view_cluster(v)->meta->created_ns - 86400 * SW_NS_PER_S;
}

bool volume_restored_is_unused(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    return copy != NULL && copy->used_ns == volume_restored_unused_ns(v);
}

/* No copy has this ID, so a node rejects the task even if it gets it before the orchestrator has replaced it. */
#define WITHDRAWN_ID UINT64_C(2)

bool volume_restored_is_withdrawn(const struct view *v, const Swarm__V1__Task *t)
{
    return t->volume != NULL && t->volume->n_claims > 0 && view_cluster(v)->restored_ns != 0 &&
           t->volume->claims[0]->id == WITHDRAWN_ID;
}

static void renew_claims(const struct volume_batch *b, const struct view_task *t)
{
    const Swarm__V1__TaskVolume *placed = txn_edit_task(b->txn, t)->volume;

    for (size_t i = 0; i < placed->n_claims; i++) {
        Swarm__V1__VolumeClaim *claim = placed->claims[i];
        const Swarm__V1__VolumeCopy *home =
            volume_copy_on(volume_batch_get(b, claim->name), t->t->node);

        if (status_state(t->t) < SWARM__V1__TASK_STATE__TASK_RUNNING) {
            claim->must_exist = true;
            claim->id = WITHDRAWN_ID;
        } else if (home != NULL && home->n_users > 0 &&
                   (claim->token != 0 || claim->slot_hash != 0)) {
            claim->token = home->token;
        }
    }
}

void volume_restored_renew(const struct view *v, int64_t now_ns, struct txn *x)
{
    struct volume_batch b = { .view = v, .now_ns = now_ns, .txn = x };

    sw_list_each(l, view_list(v, VIEW_VOLUME))
    {
        const Swarm__V1__Volume *stored = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__Volume *record =
            stored->n_copies > 0 ? volume_batch_edit(&b, stored->name) : stored;

        for (size_t i = 0; i < record->n_copies; i++) {
            Swarm__V1__VolumeCopy *home = record->copies[i];

            if (home->n_users == 0)
                continue;
            home->token = volume_batch_random(&b);
            /* The lost history may have replaced the copy that a move was about to install. */
            home->listed |= home->written && home->last_move != 0;
            /* A task that the backup shows as only assigned may have run. */
            if (home->has_data)
                home->used_ns = SW_MAX(home->used_ns, home->since_ns);
        }
    }
    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));

        if (!task_is_live(t->t) || t->t->node == 0 || unknown_image_holds(t->t))
            continue;
        if (t->t->volume != NULL && t->t->volume->n_claims > 0)
            renew_claims(&b, t);
        else if (status_state(t->t) < SWARM__V1__TASK_STATE__TASK_RUNNING)
            unknown_image_hold(x, t);
        txn_mark(x);
    }
    volume_batch_write(&b, true);
}
