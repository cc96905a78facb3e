/* SPDX-License-Identifier: Apache-2.0
 * homes.h - give the restored volumes their homes. Private to this folder. Pure. */
#ifndef SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_HOMES_H
#define SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_HOMES_H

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

#endif
