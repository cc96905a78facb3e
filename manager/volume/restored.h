/* SPDX-License-Identifier: Apache-2.0
 * restored.h - what a restore means for the homes. Pure. */
#ifndef SWARM_MANAGER_VOLUME_RESTORED_H
#define SWARM_MANAGER_VOLUME_RESTORED_H

#include "manager/view/txn.h"
#include "manager/volume/record.h"

/** volume_restored_unused_ns() - the VolumeCopy.used_ns of a copy that "snapshot restore" has put on a new machine. */
uint64_t volume_restored_unused_ns(const struct view *v);
/** volume_restored_is_unused() - true if @copy (may be NULL) is such a copy, and no task has run with it
 * yet. Its slots then wait for it, whatever their policy is. */
bool volume_restored_is_unused(const struct view *v, const Swarm__V1__VolumeCopy *copy);

/** volume_restored_renew() - the state is being restored, and the history that it lacks may have retired its tokens.
 * Give each home and the claims of the running tasks a new one, and withdraw the claims of the other tasks.
 * It reads all records and tasks. */
void volume_restored_renew(const struct view *v, int64_t now_ns, struct txn *x);
/** volume_restored_is_withdrawn() - true if @t was assigned before the last restore, and must not start. */
bool volume_restored_is_withdrawn(const struct view *v, const Swarm__V1__Task *t);

#endif
