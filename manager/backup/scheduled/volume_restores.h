/* SPDX-License-Identifier: Apache-2.0
 * volume_restores.h - on the leader, carry out the stored restores of volumes, one at a time.
 * manager/backup/volume_restore makes the decisions. Without a restore, no timer runs. Loop thread only. */
#ifndef SWARM_MANAGER_BACKUP_SCHEDULED_VOLUME_RESTORES_H
#define SWARM_MANAGER_BACKUP_SCHEDULED_VOLUME_RESTORES_H

#include "manager/backup/scheduled/job.h"
#include "manager/leader/runner.h"

struct restore_capacity;
struct volume_restores; /* opaque */

extern const struct leader_loop_ops volume_restores_loop_ops;

/** volume_restores_new() - the state for volume_restores_loop_ops. @sessions and @capacity are copied. */
struct volume_restores *volume_restores_new(struct leader_loop *loop,
                                            const struct backup_sessions *sessions,
                                            const struct restore_capacity *capacity);

/** volume_restores_progress() - the last progress line of the restore whose resource has @key. Borrowed; NULL
 * if there is none. */
json_t *volume_restores_progress(const struct volume_restores *all, uint64_t key);
/** volume_restores_may_have_committed() - whether that restore's node may have been told to replace the files. */
bool volume_restores_may_have_committed(const struct volume_restores *all, uint64_t key);

#endif
