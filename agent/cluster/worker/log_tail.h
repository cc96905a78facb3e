/* SPDX-License-Identifier: Apache-2.0
 * log_tail.h - reads the last lines of a container's log, for the status of a failed task. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_LOG_TAIL_H
#define SWARM_AGENT_CLUSTER_WORKER_LOG_TAIL_H

#include "agent/container/ctr.h"

#define LOG_TAIL_BYTES 1024
#define LOG_TAIL_LINES 20
#define LOG_TAIL_MS    1000 /* kept short, because it delays the task's replacement */

struct uv_loop_s;
struct log_tail; /* opaque */

/** @text: valid UTF-8 of at most LOG_TAIL_BYTES, possibly empty. It is borrowed until
 *        log_tail_free(), which the callback may call. */
typedef void log_tail_done(void *arg, const char *text);

/**
 * log_tail_read() - read stdout and stderr of a container that has exited
 * @ctr:  borrowed for the call
 * @done: called once, in a later loop iteration, after LOG_TAIL_MS at the latest
 *
 * Return: the reader, to be released with log_tail_free(); NULL if there is no log.
 */
struct log_tail *log_tail_read(struct uv_loop_s *loop, const struct ctr *ctr, log_tail_done *done,
                               void *arg);
/** log_tail_free() - legal at any time, and with NULL. No callback follows. */
void log_tail_free(struct log_tail *w);

#endif
