/* SPDX-License-Identifier: Apache-2.0
 * thread_job.h - run work that may block forever on a thread of its own, with a deadline.
 *
 * uv_queue_work() shares four threads among all users, and the loop cannot exit while one is busy.
 * A hung NFS server could block them all. Here the caller waits only until a deadline. The thread
 * is then abandoned, and ends with the process at the latest. */
#ifndef SWARM_COMMON_IO_THREAD_JOB_H
#define SWARM_COMMON_IO_THREAD_JOB_H

#include <stdint.h>

#include "common/base/err.h"

struct sw_thread_job; /* opaque */
struct uv_loop_s;

struct sw_thread_job_ops {
    /** work() - runs on the thread and may access only @data. Return: 0 or a negative error. */
    int (*work)(void *data, struct sw_err *err);
    /** done() - called once, on the loop, never from inside sw_thread_job_start(). @data is
     * borrowed, and NULL if the deadline passed. @err is NULL on success. */
    void (*done)(void *arg, void *data, const struct sw_err *err);
    /** free() - release @data once neither side uses it. It runs on the loop or on the thread. */
    void (*free)(void *data);
    void *data; /* owned once the job has started */
    void *arg;
    uint64_t deadline_ms; /* 0: none */
    const char *what;     /* static text for error messages, such as "look for a file" */
};

/** sw_thread_job_start() - start a job. @out is valid until done() or sw_thread_job_cancel().
 * Return: 0; -errno. */
int sw_thread_job_start(struct sw_thread_job **out, struct uv_loop_s *loop,
                        const struct sw_thread_job_ops *job, struct sw_err *err);
/** sw_thread_job_cancel() - abandon the job: done() is not called, and the loop may exit. @a may be
 * NULL. */
void sw_thread_job_cancel(struct sw_thread_job *a);

#endif
