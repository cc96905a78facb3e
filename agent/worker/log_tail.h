/* SPDX-License-Identifier: Apache-2.0
 * log_tail.h - the end of what a container printed, for the status of a task that failed. */
#ifndef SWARM_AGENT_WORKER_LOG_TAIL_H
#define SWARM_AGENT_WORKER_LOG_TAIL_H

#include "agent/container/ctr.h"

#define LAST_WORDS_BYTES 1024
#define LAST_WORDS_LINES 20
#define LAST_WORDS_MS    1000 /* the task's replacement waits meanwhile */

struct uv_loop_s;
struct last_words; /* opaque */

/** @text: UTF-8, LAST_WORDS_BYTES at most, "" when there is none; borrowed until the reader is
 * freed, which may be done here. */
typedef void last_words_done(void *arg, const char *text);

/**
 * last_words_read() - both streams of a container that has ended
 * @box:  borrowed for the call
 * @done: once, in a later turn of the loop, after LAST_WORDS_MS at the latest
 *
 * Return: for last_words_free(); NULL when it has no log or memory is gone.
 */
struct last_words *last_words_read(struct uv_loop_s *loop, const struct box *box,
                                   last_words_done *done, void *arg);
/** last_words_free() - at any time; no call follows. NULL is fine. */
void last_words_free(struct last_words *w);

#endif
