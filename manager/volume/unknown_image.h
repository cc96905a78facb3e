/* SPDX-License-Identifier: Apache-2.0
 * unknown_image.h - holds a task until its node has said whether its image has a VOLUME. Pure.
 *
 * The leader learns of a VOLUME only from a task, so the first one of a slot starts without a claim. That is safe
 * unless the slot may have data elsewhere: after a restore, or if an earlier task has not reported either. Such a
 * task has one claim, for the record @SERVICE, and the dispatcher sends it with the desired state READY. */
#ifndef SWARM_MANAGER_VOLUME_UNKNOWN_IMAGE_H
#define SWARM_MANAGER_VOLUME_UNKNOWN_IMAGE_H

#include "manager/view/txn.h"
#include "manager/volume/local_volume.h"

/** unknown_image_hold() - give @t that claim in @x, unless it has others or follows no volumes. */
void unknown_image_hold(struct txn *x, const struct view_task *t);
/** unknown_image_note() - once the node has prepared the held task @t, let it start if its image has no VOLUME.
 * Otherwise mark it for replacement, as soon as @v has the paths. */
void unknown_image_note(const struct view *v, struct txn *x, const struct view_task *t);

static inline bool unknown_image_holds(const Swarm__V1__Task *t)
{
    return t->volume != NULL && t->volume->n_claims > 0 &&
           local_volume_is_paths_name(t->volume->claims[0]->name);
}

/** unknown_image_has_volume() - true if @t is held, and must be replaced by a task that has claims. */
static inline bool unknown_image_has_volume(const Swarm__V1__Task *t)
{
    return unknown_image_holds(t) && t->volume->claims[0]->must_exist;
}

#endif
