/* SPDX-License-Identifier: Apache-2.0
 * record.h - the transactions that store a schedule and the outcome of a run. Pure. */
#ifndef SWARM_MANAGER_BACKUP_SCHEDULED_POLICY_RECORD_H
#define SWARM_MANAGER_BACKUP_SCHEDULED_POLICY_RECORD_H

#include "common/backup/request.h"
#include "manager/backup/scheduled/policy/schedule.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/view/txn.h"

struct backup_outcome {
    int64_t started_ns;
    int64_t ended_ns;
    const char *error;                     /* NULL if a backup was made */
    const Swarm__V1__BackupResult *result; /* in that case */
};

/** backup_record_run() - add the outcome of a run to @x. */
void backup_record_run(const struct view *v, const struct backup_outcome *o, struct txn *x);
/** backup_record_restore() - add to @x that the volumes which the complete restore @r has created have its backup. */
void backup_record_restore(const struct view *v, const Swarm__V1__VolumeRestore *r, struct txn *x);
/** backup_record_check() - add the outcome of the daily check to @x. @failed: NULL if it has read its part. */
void backup_record_check(const struct view *v, const struct sw_err *failed, int64_t now_ns,
                         struct txn *x);
/** backup_record_report() - add what @report says to @x. @known: the damage that was stored when the
 * reporting job started, or NULL. Return: false if that is stored already. */
bool backup_record_report(const struct view *v, const Swarm__V1__BackupReport *report,
                          const Swarm__V1__SnapshotDamage *known, int64_t now_ns, struct txn *x);
/** backup_record_schedule() - store a copy of @s. If it has another repository, the records of earlier
 * runs are replaced by @survey, the result of the operation "setup" or NULL. */
void backup_record_schedule(const struct view *v, const Swarm__V1__SnapshotSchedule *s,
                            const Swarm__V1__Manifest *survey, struct txn *x);
/** backup_check_new_key() - check that the password may be replaced now.
 * Return: 0; SW_E_CONFLICT during a volume restore. */
[[nodiscard]] int backup_check_new_key(const struct view *v, struct sw_err *err);
/** backup_record_new_key() - store a copy of @s, which is the schedule with a new password.
 * Return: as backup_check_new_key(). */
[[nodiscard]] int backup_record_new_key(const struct view *v, const Swarm__V1__SnapshotSchedule *s,
                                        struct txn *x, struct sw_err *err);
/** backup_record_removal() - delete the schedule and all records. */
void backup_record_removal(const struct view *v, struct txn *x);

#endif
