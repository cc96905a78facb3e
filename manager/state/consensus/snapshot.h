/* SPDX-License-Identifier: Apache-2.0
 * snapshot.h - when snapshots are taken, and how they are built and restored off the loop. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_SNAPSHOT_H
#define SWARM_MANAGER_STATE_CONSENSUS_SNAPSHOT_H

#include "common/base/list.h"
#include "manager/state/consensus/compat.h"
#include "manager/state/consensus/consensus.h"
#include "manager/state/consensus/job.h"

/* From this size on, the buffer of a snapshot is released on a worker thread. */
#define CONS_SNAP_LARGE ((size_t)16 << 20)
/* The entries that are kept before a snapshot take at most about this many times 256 KiB. */
#define CONS_SNAP_MARKS 16

/* @code: a libraft result */
typedef void cons_snap_cb(void *arg, int code);

struct cons_snapshots {
    /* The one being taken or installed; libraft allows only one of the two at a time. */
    struct cons_job job;
    cons_snap_cb *done;
    void *done_arg;
    int result;        /* of the job */
    struct sw_err err; /* of the job */

    struct consensus_snapshot user;
    bool user_held;
    bool user_complete;     /* its pieces are valid */
    bool waits_for_disk;    /* it is sealed, but the log is being truncated (G12) */
    struct raft_buffer buf; /* sealed */
    uint8_t *header;
    size_t header_len;
    uint64_t index;
    size_t covered_bytes; /* the part of applied_bytes that it holds */

    const struct raft_buffer *received; /* while it is loaded and restored */
    void *loaded;                       /* from fsm.load() */

    uint64_t last_index;
    size_t last_size;
    size_t applied_bytes; /* of the entries after the last snapshot, and what they delete */
    uint64_t marks[CONS_SNAP_MARKS]; /* the applied index at every 256 KiB, newest first */
    size_t bytes_since_mark;
    unsigned sending; /* snapshots on their way to other members */
    struct sw_list waiters;
    bool want_another; /* the waiters need a snapshot that has not begun yet */
    bool want_barrier; /* the leader must append an entry to start it */
    uint64_t retry_ms;
};

/** cons_snap_init() - fill in the snapshot functions of c->fsm. */
void cons_snap_init(struct consensus *c);
/** cons_snap_applied() - the entry at @index, of @bytes, has been applied. */
void cons_snap_applied(struct consensus *c, uint64_t index, size_t bytes);
/** cons_snap_build() - complete and seal the snapshot that libraft has begun. @done is called when
 * it may be written, or has failed. Return: 0; RAFT_NOMEM, and @done is not called. */
[[nodiscard]] int cons_snap_build(struct consensus *c, cons_snap_cb *done, void *arg);
/** cons_snap_tick() - retry a requested snapshot, or continue one that waits for the disk. */
void cons_snap_tick(struct consensus *c);
/** cons_snap_written() - a snapshot is on the disk. Do on a worker thread what would otherwise
 * block libraft's callback, and then call @done, possibly at once.
 * @received: its bytes if it came from the leader, else NULL */
void cons_snap_written(struct consensus *c, const struct raft_buffer *received, cons_snap_cb *done,
                       void *arg);
/** cons_snap_load() - decrypt and decode @buf for libraft's next restore, which reports any error.
 * Only the header of @buf stays valid. Any thread. */
void cons_snap_load(struct consensus *c, const struct raft_buffer *buf);
/** cons_snap_unload() - after that restore, or in its place: free the state that is not in use. */
void cons_snap_unload(struct consensus *c);
/** cons_snap_stored() - libraft has finished with the snapshot at @index. */
void cons_snap_stored(struct consensus *c, uint64_t index);
/** cons_snap_seal_now() - encode and encrypt the state machine as a snapshot at @index, without
 * going through libraft. Blocking. Release @out->base with raft_free().
 * Return: 0; -ENOMEM, or the error of the state machine or the seal. */
[[nodiscard]] int cons_snap_seal_now(struct consensus *c, uint64_t index, struct raft_buffer *out,
                                     struct sw_err *err);
/** cons_snap_cancel() - consensus is closing or has failed: complete everything that waits. */
void cons_snap_cancel(struct consensus *c);

#endif
