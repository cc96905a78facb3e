/* SPDX-License-Identifier: Apache-2.0
 * schedule.h - the settings of scheduled backups. Pure. */
#ifndef SWARM_MANAGER_BACKUP_SCHEDULED_POLICY_SCHEDULE_H
#define SWARM_MANAGER_BACKUP_SCHEDULED_POLICY_SCHEDULE_H

#include <jansson.h>

#include "common/backup/retention.h"
#include "manager/view/view.h"
#include "swarm/v1/snapshot.pb-c.h"

#define BACKUP_NO_SCHEDULE "backups are not set up: see \"swarm snapshot schedule --help\""
#define BACKUP_KEEP_MAX    1000

/** backup_schedule() - the stored schedule, borrowed; NULL if there is none. */
const Swarm__V1__SnapshotSchedule *backup_schedule(const struct view *v);
/** backup_schedule_key() - the recovery key; empty if @s is NULL. Release with json_decref(). */
json_t *backup_schedule_key(const Swarm__V1__SnapshotSchedule *s);
/** backup_schedule_set_key() - replace the key of @s, which is on the heap. Empty values are omitted. */
void backup_schedule_set_key(Swarm__V1__SnapshotSchedule *s, json_t *key);
/** backup_schedule_policy() - the retention of @s. */
struct retention_policy backup_schedule_policy(const Swarm__V1__SnapshotSchedule *s);
/** backup_schedule_add_default_tiers() - complete @body, which creates a schedule, unless it has Keep. */
void backup_schedule_add_default_tiers(json_t *body);
/** backup_same_repository() - true if neither is NULL and both have the same location. */
bool backup_same_repository(const Swarm__V1__SnapshotSchedule *a,
                            const Swarm__V1__SnapshotSchedule *b);
/**
 * backup_schedule_merge() - apply the body of POST /snapshots/schedule to @old, which may be NULL
 * @password: used if neither has one
 * @out:      returned, release with pb_free()
 *
 * Return: 0; SW_E_INVALID; SW_E_NOT_FOUND if there is neither a schedule nor a repository.
 */
[[nodiscard]] int backup_schedule_merge(const Swarm__V1__SnapshotSchedule *old, json_t *body,
                                        const char *password, int64_t now_ns,
                                        Swarm__V1__SnapshotSchedule **out, struct sw_err *err);

#endif
