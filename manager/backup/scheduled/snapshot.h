/* SPDX-License-Identifier: Apache-2.0
 * snapshot.h - on the leader, start backups when they are due or requested, and store their outcome.
 *
 * Without a schedule, no timer runs. Loop thread only. */
#ifndef SWARM_MANAGER_BACKUP_SCHEDULED_SNAPSHOT_H
#define SWARM_MANAGER_BACKUP_SCHEDULED_SNAPSHOT_H

#include "manager/backup/scheduled/job.h"
#include "manager/leader/proposer.h"

struct snapshots; /* opaque */

/* A client that waits for a backup. It leaves with sw_list_del(); a run that has begun continues. */
struct snapshot_waiter {
    struct sw_list link;
    /* As in struct snapshot_job_options. The result has ID, and Problem if there is one. */
    void (*on_progress)(void *arg, json_t *line);
    void (*done)(void *arg, json_t *result, const struct sw_err *failed);
    void *arg;
};

/** snapshots_new() - @sessions is copied, and the rest borrowed. */
struct snapshots *snapshots_new(struct uv_loop_s *loop, struct view *view,
                                struct proposer *proposer,
                                const struct snapshot_sessions *sessions);
/** snapshots_stop() - cancel the run, and start none from now on. NULL is legal. */
void snapshots_stop(struct snapshots *s);
/** snapshots_free() - call it after snapshots_stop(), when the proposer has nothing pending. */
void snapshots_free(struct snapshots *s);
/** snapshots_set_leading() - this manager has gained or lost the leadership. */
void snapshots_set_leading(struct snapshots *s, bool leading);

/** snapshots_check_writable() - Return: 0; SW_E_NOT_FOUND without a schedule; SW_E_PRECONDITION while
 * backups are held after a restore. */
int snapshots_check_writable(const struct view *v, struct sw_err *err);
/** snapshots_request() - make a backup that begins after this call. @w is borrowed until done(). */
void snapshots_request(struct snapshots *s, struct snapshot_waiter *w);
/** snapshots_is_running() - true during a run. */
bool snapshots_is_running(const struct snapshots *s);
/** snapshots_new_password() - a random password for a first repository. It stays the same, so that a
 * setup that failed after creating the repository can be repeated. Borrowed. */
const char *snapshots_new_password(struct snapshots *s);

#endif
