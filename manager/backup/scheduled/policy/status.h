/* SPDX-License-Identifier: Apache-2.0
 * status.h - what follows from the stored outcome of backups: the next run, the problem, and the age of each
 * volume's backup. Pure. Times are nanoseconds since 1970. */
#ifndef SWARM_MANAGER_BACKUP_SCHEDULED_POLICY_STATUS_H
#define SWARM_MANAGER_BACKUP_SCHEDULED_POLICY_STATUS_H

#include "common/base/buf.h"
#include "common/base/time.h"
#include "manager/backup/scheduled/policy/schedule.h"

#define BACKUP_CHECK_PERIOD_NS (86400 * SW_NS_PER_S)

/** backup_status() - the stored status, or an empty one. Borrowed; never NULL. */
const Swarm__V1__SnapshotStatus *backup_status(const struct view *v);
/** backup_changed() - for a view_observer: true if @c affects the next run or the problem. */
bool backup_changed(const struct view_change *c);
/** backup_due_ns() - when the next run starts, which may be in the past.
 * Return: 0 if there is no schedule, or it is suspended or held. */
int64_t backup_due_ns(const struct view *v, int64_t now_ns);
/** backup_late_ns() - from when that run counts as late; 0 as for backup_due_ns(). */
int64_t backup_late_ns(const struct view *v, int64_t now_ns);
/** backup_check_due_ns() - when the next part of the data is read back, which may be in the past.
 * Return: 0 as for backup_due_ns(), and before the first backup. */
int64_t backup_check_due_ns(const struct view *v, int64_t now_ns);
/** backup_damage() - append to @text what is damaged, and what happens next.
 * Return: since when that is known; 0 if nothing is. */
int64_t backup_damage(const Swarm__V1__SnapshotStatus *status, struct sw_buf *text);
/** backup_failure() - append to @text what went wrong in the last run, or with the repository.
 * Return: since when runs have been failing; 0 if it succeeded. */
int64_t backup_failure(const Swarm__V1__SnapshotStatus *status, struct sw_buf *text);
/** backup_problem() - like backup_failure(), but also for a late run, and only while backups are
 * scheduled. */
int64_t backup_problem(const struct view *v, int64_t now_ns, struct sw_buf *text);

/** backup_node_volumes() - the stored records of the volumes of @node, and new ones for those that it
 * has reported since. Saved volumes that were removed or moved away are left out.
 * It is empty without a schedule. Release with pb_free(). */
Swarm__V1__SnapshotNode *backup_node_volumes(const struct view *v, const struct view_node *node);
/** backup_node_add() - append a volume to @node. Return: it, borrowed from @node. */
Swarm__V1__SnapshotVolume *backup_node_add(Swarm__V1__SnapshotNode *node, const char *name);

#endif
