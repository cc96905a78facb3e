/* SPDX-License-Identifier: Apache-2.0
 * log_file.h - write and read the audit log without blocking the loop.
 *
 * How it works. Lines wait in memory. One job at a time runs on a worker thread: it writes all
 * waiting lines, syncs them if that is due, and then serves one read. A read therefore sees every
 * line that was added before it, and never a rotation. A line that cannot be queued or written is
 * counted, and the next job writes {"Time": ..., "Lost": COUNT}.
 *
 * All functions run on the loop thread. */
#ifndef SWARM_AGENT_API_AUDIT_LOG_FILE_H
#define SWARM_AGENT_API_AUDIT_LOG_FILE_H

#include <jansson.h>

#include "agent/api/audit/segments.h"

#define AUDIT_QUEUE_BYTES ((size_t)1 << 20) /* of lines that wait for the disk */
#define AUDIT_SYNC_MS     5000              /* from the write of a line to its sync */
#define AUDIT_READS_MAX   8                 /* that wait */

struct audit_log; /* opaque */
struct uv_loop_s;

/**
 * audit_log_new() - open the log in @dir (copied)
 * @out:       returned; release with audit_log_stop() and then audit_log_free()
 * @max_bytes: of all files together
 *
 * A file that cannot be opened is not an error: every write tries again.
 *
 * Return: 0; -ENAMETOOLONG.
 */
[[nodiscard]] int audit_log_new(struct audit_log **out, struct uv_loop_s *loop, const char *dir,
                                uint64_t max_bytes, struct sw_err *err);
/** audit_log_stop() - start no further job, so that the loop can end. Lines may still be added. */
void audit_log_stop(struct audit_log *l);
/** audit_log_free() - write and sync the remaining lines. It blocks, so call it after the loop has
 * ended. */
void audit_log_free(struct audit_log *l);

/** audit_log_add() - add a line with the current time and the members of @record, which is borrowed
 * and must have some. NULL counts as a lost line. */
void audit_log_add(struct audit_log *l, const json_t *record);

/** @json: as from audit_segments_read(), borrowed; the callee may take its memory. @err: NULL on
 * success. */
typedef void audit_read_done(void *arg, struct sw_buf *json, const struct sw_err *err);
/** audit_log_read() - read the lines that match @q (copied). @done: once, never inside this call.
 * Return: 0; SW_E_UNAVAILABLE if too many reads wait or the log is stopped. */
[[nodiscard]] int audit_log_read(struct audit_log *l, const struct audit_query *q,
                                 audit_read_done *done, void *arg, struct sw_err *err);

#endif
