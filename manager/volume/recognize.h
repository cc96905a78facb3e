/* SPDX-License-Identifier: Apache-2.0
 * recognize.h - find data by its identity when it is not where the record says: after a rejoin, an
 * import or a restore. recognize.c has the rules. Private to this folder. Pure. */
#ifndef SWARM_MANAGER_VOLUME_RECOGNIZE_H
#define SWARM_MANAGER_VOLUME_RECOGNIZE_H

#include "common/base/time.h"
#include "manager/view/view.h"

/* After a restore, the nodes get this long to report what the backup has missed. */
#define VOLUME_RESTORE_HOLD_NS (20 * SW_NS_PER_S)
/* By then, each node has reported on the tasks of the backup or has been declared down. */
#define VOLUME_RESTORE_SETTLED_NS (60 * SW_NS_PER_S)

/** volume_recognize() - apply the rules to @record, which is being edited and lists all reported copies. */
void volume_recognize(const struct view *v, Swarm__V1__Volume *record, int64_t now_ns);
/** volume_recognize_is_pending() - true if the machine with the node key @node seems to have rejoined with a copy
 * that is still recorded for its former node, which has not been declared down yet. */
bool volume_recognize_is_pending(const Swarm__V1__Volume *record, uint64_t node, int64_t now_ns);
/** volume_recognize_missed_move() - look for a move from or to the node with the key @node that a restore has lost, and
 * that @record (may be NULL) does not reflect yet. Return: the copy on its target, borrowed; or NULL. */
const Swarm__V1__VolumeCopy *volume_recognize_missed_move(const Swarm__V1__Volume *record,
                                                          uint64_t node);
/** volume_recognize_predates_restore() - true if @copy was last moved or stamped before the store was restored,
 * as far as the clocks can tell. */
bool volume_recognize_predates_restore(const struct view *v, const Swarm__V1__VolumeCopy *copy);

#endif
