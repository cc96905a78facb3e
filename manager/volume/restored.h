/* SPDX-License-Identifier: Apache-2.0
 * restored.h - the records of volumes that "snapshot restore" has put on new nodes. Pure. */
#ifndef SWARM_MANAGER_VOLUME_RESTORED_H
#define SWARM_MANAGER_VOLUME_RESTORED_H

#include "manager/view/txn.h"
#include "swarm/v1/restore.pb-c.h"

/** volume_restored_bind() - bind the slots to the saved volumes of the plan @r, whose nodes must exist. */
void volume_restored_bind(const struct view *v, const Swarm__V1__Restore *r, int64_t now_ns,
                          struct txn *x);
/** volume_restored_is_unused() - true if @copy (may be NULL) is one of them, and no task has run with it
 * yet. Its slots then wait for it, whatever their policy is. */
bool volume_restored_is_unused(const struct view *v, const Swarm__V1__VolumeCopy *copy);

#endif
