/* SPDX-License-Identifier: Apache-2.0
 * job.h - have the swarmd of a manager carry out one operation on the repository (agent/storage/backup).
 *
 * A manager cannot start processes. The request, which contains the key, travels over the session of the
 * leader's own node, or for a directory over that of the manager that has it. A job therefore ends with
 * the leadership. Loop thread only. */
#ifndef SWARM_MANAGER_BACKUP_SCHEDULED_JOB_H
#define SWARM_MANAGER_BACKUP_SCHEDULED_JOB_H

#include <jansson.h>

#include "common/backup/request.h"
#include "manager/leader/node_request.h"
#include "manager/view/view.h"
#include "swarm/v1/snapshot.pb-c.h"

struct backup_job; /* opaque */

struct backup_sessions { /* all borrowed */
    const struct view *view;
    const struct node_conns *conns;
    struct sw_id (*self)(void *arg);
    void *arg;
};

struct backup_job_options { /* borrowed for the call, except for @arg */
    const char *operation;
    const Swarm__V1__BackupRequest *parameters;  /* of the operation; may be NULL */
    const Swarm__V1__SnapshotSchedule *schedule; /* NULL: the stored one */
    const struct view_node *node;                /* NULL: chosen as described above */
    /** on_progress() - one line, borrowed. It must not cancel the job. May be NULL. */
    void (*on_progress)(void *arg, json_t *line);
    /** on_report() - @report is owned, and is about the repository that the schedule still has. @known is
     * borrowed: the damage that the job was given at its start, or NULL. The callback may be NULL. */
    void (*on_report)(void *arg, Swarm__V1__BackupReport *report,
                      const Swarm__V1__SnapshotDamage *known);
    /** done() - called once, when the job is already freed. One of @result and @failed is NULL; both
     * are borrowed. */
    void (*done)(void *arg, json_t *result, const struct sw_err *failed);
    void *arg;
};

/** backup_job_start() - @out is valid until done() or backup_job_cancel().
 * Return: 0; SW_E_NOT_FOUND if it needs a schedule, and there is none; SW_E_UNAVAILABLE if no swarmd is connected. */
[[nodiscard]] int backup_job_start(struct backup_job **out, const struct backup_sessions *s,
                                   const struct backup_job_options *o, struct sw_err *err);
/** backup_job_cancel() - stop and free it; no callback follows. NULL is legal. */
void backup_job_cancel(struct backup_job *job);

#endif
