/* SPDX-License-Identifier: Apache-2.0
 * transfer.h - what the commit of a move does to the records of its volumes. Private to this folder. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_TRANSFER_H
#define SWARM_MANAGER_STORAGE_MOVE_TRANSFER_H

#include "manager/view/txn.h"

/** transfer_is_possible() - true if all volumes of @move have a record that @x has not changed yet.
 * Otherwise the changes could end up in different transactions, and must wait for the next step. */
bool transfer_is_possible(const struct view *v, const Swarm__V1__VolumeMove *move,
                          const struct txn *x);
/** transfer_commit() - record in @x, without a txn_mark(), that the target has the volumes. Both nodes must exist. */
void transfer_commit(const struct view *v, const Swarm__V1__VolumeMove *move, int64_t now_ns,
                     struct txn *x);
/** transfer_undo() - likewise, give them back to the source because the target was removed, or the source has released them. */
void transfer_undo(const struct view *v, const Swarm__V1__VolumeMove *move, int64_t now_ns,
                   struct txn *x);
/** transfer_copy_of_node() - the copy in @record (may be NULL) that was on @node, which may be lost or have joined
 * again; or NULL. */
Swarm__V1__VolumeCopy *transfer_copy_of_node(const Swarm__V1__Volume *record, uint64_t node,
                                             uint64_t machine);

#endif
