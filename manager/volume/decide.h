/* SPDX-License-Identifier: Apache-2.0
 * decide.h - the only ways in which a volume gets a home, or another one. Pure.
 *
 * Every record here is a working copy of the batch (batch.h). A caller first makes a copy a home, then binds
 * slots to it (edit.h), and last says what that means for the other copies. */
#ifndef SWARM_MANAGER_VOLUME_DECIDE_H
#define SWARM_MANAGER_VOLUME_DECIDE_H

#include "manager/volume/batch.h"
#include "manager/volume/record.h"

/** volume_decide_home() - prepare @copy to be a home, or give a home a new token. It keeps the data that its node has
 * reported, and otherwise gets a new ID. */
void volume_decide_home(const struct volume_batch *b, const Swarm__V1__Volume *record,
                        Swarm__V1__VolumeCopy *copy);
/** volume_decide_leave() - bind all users of the home @from to the home @to. If @from has no data, a write that is
 * reported later holds the volume. */
void volume_decide_leave(Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to);

enum volume_others {
    VOLUME_OTHERS_RETIRE,    /* a user has seen them, and has chosen the home */
    VOLUME_OTHERS_UNDECIDED, /* no person has; those that are outdated stay so */
    VOLUME_OTHERS_DIVERGE, /* the newest data was given up, so an outdated copy may be the best that is left */
};

/** volume_decide_others() - mark the copies that have data of the slots of @home, but are not a home, as outdated or
 * diverged. A home without data always has the effect of VOLUME_OTHERS_DIVERGE. */
void volume_decide_others(const struct volume_batch *b, Swarm__V1__Volume *record,
                          const Swarm__V1__VolumeCopy *home, enum volume_others how);

/** volume_decide_move() - the data of the home @from is now in @to, with the VolumeIdentity.move @move.
 * @from is outdated. */
void volume_decide_move(const struct volume_batch *b, Swarm__V1__VolumeCopy *from,
                        Swarm__V1__VolumeCopy *to, uint64_t move);

#endif
