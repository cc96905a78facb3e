/* SPDX-License-Identifier: Apache-2.0
 * scheduled.h - on the leader, start backups when they are due or requested, and store their outcome.
 * Between them, a part of the repository is read back each day.
 *
 * Without a schedule, no timer runs. Loop thread only. */
#ifndef SWARM_MANAGER_BACKUP_SCHEDULED_SCHEDULED_H
#define SWARM_MANAGER_BACKUP_SCHEDULED_SCHEDULED_H

#include "manager/backup/scheduled/job.h"
#include "manager/leader/runner.h"

struct backups; /* opaque */

/* A client that waits for a backup. It leaves with sw_list_del(); a run that has begun continues. */
struct backup_waiter {
    struct sw_list link;
    /* As in struct backup_job_options. The result has ID, and Problem if there is one. */
    void (*on_progress)(void *arg, json_t *line);
    void (*done)(void *arg, json_t *result, const struct sw_err *failed);
    void *arg;
};

extern const struct leader_loop_ops backups_loop_ops;

/** backups_new() - the state for backups_loop_ops. @sessions is copied. */
struct backups *backups_new(struct leader_loop *loop, const struct backup_sessions *sessions);

/** backups_check_writable() - Return: 0; SW_E_NOT_FOUND without a schedule; SW_E_PRECONDITION while
 * backups are held after a restore. */
[[nodiscard]] int backups_check_writable(const struct view *v, struct sw_err *err);
/** backups_request() - make a backup that begins after this call. @w is borrowed until done(),
 * which runs inside this call if no backup can be made. */
void backups_request(struct backups *s, struct backup_waiter *w);
/** backups_report() - store @report, which is owned, before the next run starts.
 * @known: copied; as for backup_record_report(). */
void backups_report(struct backups *s, Swarm__V1__BackupReport *report,
                    const Swarm__V1__SnapshotDamage *known);
/** backups_await_reports() - call done() of @w, without a result, when the reports so far are stored or
 * cannot be. That may be inside this call. @w is borrowed until then. */
void backups_await_reports(struct backups *s, struct backup_waiter *w);
/** backups_is_running() - true while a backup is made. */
bool backups_is_running(const struct backups *s);
/** backups_new_password() - a random password for a new repository. It stays the same, so that a
 * setup that failed after creating the repository can be repeated. Borrowed. */
const char *backups_new_password(struct backups *s);

#endif
