/* SPDX-License-Identifier: Apache-2.0
 * homes.h - give the restored volumes their homes. Private to this folder. Pure. */
#ifndef SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_HOMES_H
#define SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_HOMES_H

#include "manager/backup/cluster_restore/restore.h"
#include "manager/volume/record.h"

/** restore_give_homes() - record the copies that the plan @r has put on the new nodes, which must exist. A slot that
 * could only share the copy of another one gets a lost home, so it waits until a user chooses one. */
void restore_give_homes(const struct view *v, const Swarm__V1__Restore *r, int64_t now_ns,
                        struct txn *x);
/** restore_add_user() - add @slot to the users of @volume, an entry of the plan. */
void restore_add_user(Swarm__V1__RestoreVolume *volume, struct volume_slot slot);
/** restore_is_unwritten() - true if @volume was a home that no task had written to. */
bool restore_is_unwritten(const Swarm__V1__RestoreVolume *volume);

#endif
