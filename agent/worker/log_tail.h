/* SPDX-License-Identifier: Apache-2.0
 * log_tail.h - the end of what a container printed, for the status of a task that failed. */
#ifndef SWARM_AGENT_WORKER_LOG_TAIL_H
#define SWARM_AGENT_WORKER_LOG_TAIL_H

#include "agent/container/ctr.h"

#define LOG_TAIL_BYTES 1024
#define LOG_TAIL_LINES 20
#define LOG_TAIL_MS    1000 /* the task's replacement waits meanwhile */

struct uv_loop_s;
struct log_tail; /* opaque */

/** @text: UTF-8, LOG_TAIL_BYTES at most, "" when there is none; borrowed until the reader is
 * freed, which may be done here. */
typedef void log_tail_done(void *arg, const char *text);

/**
 * log_tail_read() - both streams of a container that has ended
 * @ctr:  borrowed for the call
 * @done: once, in a later turn of the loop, after LOG_TAIL_MS at the latest
 *
 * Return: for log_tail_free(); NULL when it has no log or memory is gone.
 */
struct log_tail *log_tail_read(struct uv_loop_s *loop, const struct ctr *ctr, log_tail_done *done,
                               void *arg);
/** log_tail_free() - at any time; no call follows. NULL is fine. */
void log_tail_free(struct log_tail *w);

#endif
