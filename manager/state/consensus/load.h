/* SPDX-License-Identifier: Apache-2.0
 * load.h - read the log and the snapshot at the start of a member.
 *
 * raft_start() reads and restores them in one call, which takes seconds for a large cluster. A worker
 * thread can do nearly all of that beforehand, so that the call only takes over the results. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_LOAD_H
#define SWARM_MANAGER_STATE_CONSENSUS_LOAD_H

#include "common/base/err.h"
#include "manager/state/consensus/job.h"

struct cons_stored { /* the outputs of raft_io.load() */
    raft_term term;
    raft_id voted_for;
    struct raft_snapshot *snapshot;
    raft_index start;
    struct raft_entry *entries;
    size_t n;
};

struct cons_load {
    struct cons_job job;
    bool busy;     /* the job is running, and nothing else may use the disk half */
    bool has_read; /* @code and @stored are valid */
    int code;      /* a libraft result */
    struct cons_stored stored;
    void (*done)(void *arg, const struct sw_err *err); /* until consensus_start() has called it */
    void *done_arg;
};

/** cons_load_start() - read and decode on a worker thread, then clear c->load.busy and kick.
 * Return: false if memory ran out. */
bool cons_load_start(struct consensus *c);
/** cons_load_take() - get what is on the disk, reading it now unless the job has done so.
 * @out: returned on success; release with cons_stored_fini()
 * Return: a libraft result. */
[[nodiscard]] int cons_load_take(struct consensus *c, struct cons_stored *out);
/** cons_stored_fini() - legal on a zeroed struct and twice. */
void cons_stored_fini(struct cons_stored *s);

#endif
