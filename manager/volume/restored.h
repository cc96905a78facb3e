/* SPDX-License-Identifier: Apache-2.0
 * restored.h - what keeps tasks from starting without their data after a restore. Pure. */
#ifndef SWARM_MANAGER_VOLUME_RESTORED_H
#define SWARM_MANAGER_VOLUME_RESTORED_H

#include "manager/view/txn.h"
#include "manager/volume/record.h"
#include "swarm/v1/restore.pb-c.h"

/** volume_restored_bind() - bind the slots to the volumes that "snapshot restore" has put on new nodes with the
 * plan @r. These nodes must exist. A slot that could only share the copy of another one is bound to a lost copy,
 * so it waits until a user chooses one. */
void volume_restored_bind(const struct view *v, const Swarm__V1__Restore *r, int64_t now_ns,
                          struct txn *x);
/** volume_restored_add_user() - add @slot to the users of @copy, which belongs to such a plan. */
void volume_restored_add_user(Swarm__V1__VolumeCopy *copy, struct volume_slot slot);
/** volume_restored_is_unused() - true if @copy (may be NULL) is one of them, and no task has run with it
 * yet. Its slots then wait for it, whatever their policy is. */
bool volume_restored_is_unused(const struct view *v, const Swarm__V1__VolumeCopy *copy);

/** volume_restored_needs_request() - true if @t has the policy "wait", and was created before a restore of
 * the store or within a week after it. No volume is then created for it unless a user asks for that. */
bool volume_restored_needs_request(const struct view *v, const struct view_task *t);
/** volume_restored_require_volumes() - the store is being restored. Make the nodes reject those tasks
 * with the policy "wait" that were about to create a volume, which may have left the node since. It
 * reads all tasks. */
void volume_restored_require_volumes(const struct view *v, struct txn *x);

#endif
