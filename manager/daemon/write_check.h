/* SPDX-License-Identifier: Apache-2.0
 * write_check.h - decide from Raft's status whether this manager can store changes. Pure.
 *
 * A failed write ends the process, so the next one learns of it only from write_check_failed(). Times
 * are milliseconds. */
#ifndef SWARM_MANAGER_DAEMON_WRITE_CHECK_H
#define SWARM_MANAGER_DAEMON_WRITE_CHECK_H

#include "manager/state/consensus/consensus.h"

#define WRITE_CHECK_STALL_MS    15000 /* without a completed write or commit */
#define WRITE_CHECK_HANDOVER_MS 2000  /* for a leader with a nearly full disk to find a successor */
#define WRITE_CHECK_RECOVERY_MS 10000 /* for which Raft must run after a failure */

struct write_check {            /* initialize with {0} */
    int64_t since_ms;           /* wall clock; 0 if it can write */
    char error[SW_ERR_MSG_MAX]; /* "" if it can write */
    /* private; monotonic */
    bool failed;
    int64_t running_ms;  /* the first update; 0 before it */
    int64_t refusing_ms; /* since when it has led with a nearly full disk; 0 if it does not */
};

/** write_check_is_disk_error() - true if @code, from opening or running Raft, means that a write has
 * failed. */
bool write_check_is_disk_error(int code);
/** write_check_failed() - a write has failed at @wall_ms, in this process or an earlier one. */
void write_check_failed(struct write_check *w, int64_t wall_ms, const char *error);
/** write_check_update() - call it about once a second while Raft runs. @dir: named in the error. */
void write_check_update(struct write_check *w, const struct consensus_status *st, const char *dir,
                        int64_t mono_ms, int64_t wall_ms);

#endif
