/* SPDX-License-Identifier: Apache-2.0
 * thread_job.h - work that may never return, on a thread of its own.
 *
 * uv_queue_work() has four threads for everybody, and its loop can't end while one works: a file
 * system whose server does not answer would hold them all. Here somebody waits until a deadline;
 * the thread then goes on alone, and ends with the process at the latest. */
#ifndef SWARM_COMMON_IO_THREAD_JOB_H
#define SWARM_COMMON_IO_THREAD_JOB_H

#include <stdint.h>

#include "common/base/err.h"

struct sw_thread_job; /* opaque */
struct uv_loop_s;

struct sw_thread_job_ops {
    /** work() - on the thread; touches nothing but @data. Return: 0; < 0. */
    int (*work)(void *data, struct sw_err *err);
    /** done() - once, on the loop, never inside the start. @data: borrowed; NULL after the deadline.
     * @err: NULL: it worked. */
    void (*done)(void *arg, void *data, const struct sw_err *err);
    /** free() - nobody uses @data any more; on the loop or on the thread. */
    void (*free)(void *data);
    void *data; /* owned once it has started */
    void *arg;
    uint64_t deadline_ms; /* 0: none */
    const char *what;     /* for the deadline: "look for a file"; static */
};

/** sw_thread_job_start() - @out: valid until done() or sw_thread_job_cancel(). Return: 0; -errno. */
int sw_thread_job_start(struct sw_thread_job **out, struct uv_loop_s *loop,
                        const struct sw_thread_job_ops *job, struct sw_err *err);
/** sw_thread_job_cancel() - done() is not called, and the loop may end. NULL is fine. */
void sw_thread_job_cancel(struct sw_thread_job *a);

#endif
