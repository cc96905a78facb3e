/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/unknown_image.h"

#include "common/base/alloc.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

static bool follows_volumes(const struct view_task *t)
{
    return t->service != NULL && volume_policy_follows(t->service->s->spec);
}

void unknown_image_hold(struct txn *x, const struct view_task *t)
{
    SW_CLEANUP(sw_free_ptr) char *paths = NULL;
    Swarm__V1__VolumeClaim *claim;
    Swarm__V1__Task *edit;

    if (!follows_volumes(t) || (t->t->volume != NULL && t->t->volume->n_claims > 0))
        return;
    edit = txn_edit_task(x, t);
    if (edit->volume == NULL)
        edit->volume = pb_new(&swarm__v1__task_volume__descriptor);
    paths = local_volume_paths_name(t->service->o->name);
    claim = pb_new(&swarm__v1__volume_claim__descriptor);
    pb_set_string(&claim->name, paths);
    pb_add(&edit->volume->n_claims, &edit->volume->claims, claim);
}

void unknown_image_note(const struct view *v, struct txn *x, const struct view_task *t)
{
    /* One that had started before a restore gives its volumes a home, like any first task. */
    const bool has_volume = status_state(t->t) == SWARM__V1__TASK_STATE__TASK_READY &&
                            t->t->status->data != NULL && follows_volumes(t);
    Swarm__V1__TaskVolume *placed;

    if (status_state(t->t) < SWARM__V1__TASK_STATE__TASK_READY || !task_is_live(t->t) ||
        unknown_image_has_volume(t->t) ||
        (has_volume && volume_record(v, t->t->volume->claims[0]->name) == NULL))
        return;
    placed = txn_edit_task(x, t)->volume;
    if (has_volume)
        placed->claims[0]->must_exist = true;
    else if (placed->n_claims > 0)
        pb_free(placed->claims[--placed->n_claims]);
    txn_mark(x);
}
