/* SPDX-License-Identifier: Apache-2.0
 * compat.h - the operations that differ between libraft 0.15 and 0.22.
 *
 * libraft_0_15/ and libraft_0_22/ each implement this interface, and the build selects one. Both
 * reach the disk and the network through c->io and the state machine through c->fsm. Results are
 * libraft's codes. @i is a position in c->raft.configuration. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_COMPAT_H
#define SWARM_MANAGER_STATE_CONSENSUS_COMPAT_H

#include <raft.h>
#include <raft/uv.h>
#include <stdbool.h>
#include <stdint.h>

#ifdef RAFT_VERSION_NUMBER /* 0.15 does not define it */
#define CONS_LIBRAFT_0_15             0
#define RAFT_IO_APPEND_ENTRIES        RAFT_APPEND_ENTRIES
#define RAFT_IO_APPEND_ENTRIES_RESULT RAFT_APPEND_ENTRIES_RESULT
#define RAFT_IO_REQUEST_VOTE          RAFT_REQUEST_VOTE
#define RAFT_IO_REQUEST_VOTE_RESULT   RAFT_REQUEST_VOTE_RESULT
#define RAFT_IO_INSTALL_SNAPSHOT      RAFT_INSTALL_SNAPSHOT
#define RAFT_IO_TIMEOUT_NOW           RAFT_TIMEOUT_NOW
#define raft_tribool_true             true
#define raft_tribool_false            false
typedef struct consensus *cons_compat_work;
#else
#define CONS_LIBRAFT_0_15 1
typedef struct raft_io_async_work cons_compat_work;
#endif

struct consensus;
struct cons_job;

/* ---- life cycle ------------------------------------------------------------------------------ */

/** cons_compat_uv_init() - raft_uv_init() for c->own_disk; release it with raft_uv_close(). */
[[nodiscard]] int cons_compat_uv_init(struct consensus *c);
/** cons_compat_init() - raft_init(). After success, cons_compat_close() must follow. */
[[nodiscard]] int cons_compat_init(struct consensus *c);
/** cons_compat_start() - raft_start(). */
[[nodiscard]] int cons_compat_start(struct consensus *c);
/** cons_compat_close() - raft_close(). @closed runs when the disk is closed and no job is left. */
void cons_compat_close(struct consensus *c, raft_close_cb closed);
/** cons_compat_queue_job() - see cons_job_start(). Return: false if memory ran out. */
bool cons_compat_queue_job(struct consensus *c, struct cons_job *job);

/* ---- requests: like the functions of libraft 0.15 with the same names -------------------------
 *
 * @req is borrowed until @cb has run, which happens only if the call returns 0. The memory of @bufs
 * is from raft_malloc(), and is owned by the callee after success. */

[[nodiscard]] int cons_compat_apply(struct consensus *c, struct raft_apply *req,
                                    const struct raft_buffer bufs[], unsigned n, raft_apply_cb cb);
[[nodiscard]] int cons_compat_barrier(struct consensus *c, struct raft_barrier *req,
                                      raft_barrier_cb cb);
[[nodiscard]] int cons_compat_add(struct consensus *c, struct raft_change *req, raft_id id,
                                  const char *address, raft_change_cb cb);
[[nodiscard]] int cons_compat_assign(struct consensus *c, struct raft_change *req, raft_id id,
                                     int role, raft_change_cb cb);
[[nodiscard]] int cons_compat_remove(struct consensus *c, struct raft_change *req, raft_id id,
                                     raft_change_cb cb);
[[nodiscard]] int cons_compat_transfer(struct consensus *c, struct raft_transfer *req, raft_id id,
                                       raft_transfer_cb cb);

/* ---- applying (backlog.c) -------------------------------------------------------------------- */

/** cons_compat_commit_index() - the committed part of the log that is stored here and is not held
 * back for a later turn. cons_apply_committed() includes the rest. */
uint64_t cons_compat_commit_index(const struct consensus *c);
/** cons_compat_configuration_index() - the index of the last configuration that was applied. */
uint64_t cons_compat_configuration_index(const struct consensus *c);
/** cons_compat_limit_apply() - end the current run of applies after the entry at @index. */
void cons_compat_limit_apply(struct consensus *c, uint64_t index);
/** cons_compat_continue_apply() - start another run. Beyond c->backlog.replay_index, it may do nothing
 * while there is no leader. */
void cons_compat_continue_apply(struct consensus *c);

/* ---- the leader's knowledge of a follower; false or 0 on other members ----------------------- */

/** cons_compat_match_index() - the last entry that the follower is known to have stored. */
uint64_t cons_compat_match_index(const struct consensus *c, unsigned i);
/** cons_compat_is_probing() - true if the append that is being sent will be repeated at every
 * heartbeat until the follower answers. */
bool cons_compat_is_probing(const struct consensus *c, unsigned i);
/** cons_compat_awaits_snapshot() - true if the leader waits for it to install a snapshot. */
bool cons_compat_awaits_snapshot(const struct consensus *c, unsigned i);
/** cons_compat_on_rejection() - call it before libraft receives the follower's rejection @a, which
 * it may change. */
void cons_compat_on_rejection(struct consensus *c, unsigned i,
                              struct raft_append_entries_result *a);

#endif
