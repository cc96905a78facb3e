/* SPDX-License-Identifier: Apache-2.0
 * work.h - run blocking work off the event loop.
 *
 * Each class of work has its own threads, so a job waits only for jobs of its class. No class uses
 * libuv's thread pool, which is left to libraft, getaddrinfo(3) and reads of single blocks.
 *
 * Short and bulk jobs start in the order of submission and share a limited number of threads. Such
 * a job must not wait for another job, the loop, a client or a peer, because that can deadlock. It
 * must restore the namespaces and credentials of its thread. Any thread may exit after a job, so
 * thread-local descriptors and children with PR_SET_PDEATHSIG must not outlive the job.
 *
 * Call these functions on the loop's thread, except for sw_work_detach(). syscalls: clone, futex */
#ifndef SWARM_COMMON_IO_WORK_H
#define SWARM_COMMON_IO_WORK_H

#include <stdint.h>

#include "common/base/err.h"

#define SW_WORK_SHORT_THREADS 16 /* more than the modules that can be in fsync(2) at once */
#define SW_WORK_BULK_THREADS  4  /* more would only compete for the disk */

enum sw_work_class {
    /* A bounded amount of local work: a network change, the sync of a file, one batch of a log. */
    SW_WORK_SHORT,
    /* Local work that grows with the user's data and can wait: copying or measuring a tree. */
    SW_WORK_BULK,
    /* Work that waits for a client, a peer, a process or a remote file system, and long work that
     * must not queue. Each job gets a new thread at once, so the caller limits their number. */
    SW_WORK_MAY_HANG,
};

struct sw_work; /* opaque */
struct uv_loop_s;

typedef void sw_work_fn(void *arg);

/**
 * sw_work_queue() - call @run on another thread, and then @done on the loop
 * @done: called exactly once, never from inside this call. The loop stays alive until then, so
 *        the caller needs a way to interrupt a long @run at shutdown.
 * @arg:  borrowed until @done, which may free it
 *
 * If no thread can be created, the job waits until one can.
 * Return: a handle for sw_work_cancel(), valid until @done is called.
 */
struct sw_work *sw_work_queue(struct uv_loop_s *loop, enum sw_work_class work_class,
                              sw_work_fn *run, sw_work_fn *done, void *arg);
/** sw_work_cancel() - skip run() of a job from sw_work_queue(), unless it has begun. In both cases
 * done() is called later. */
void sw_work_cancel(struct sw_work *w);
/** sw_work_reserve_threads() - start libuv's pool and keep one thread each for short and bulk jobs, so
 * that they still run when the cgroup has reached pids.max. syscalls: access */
void sw_work_reserve_threads(struct uv_loop_s *loop);

/* ---- may-hang work that cannot be interrupted, such as I/O on an NFS mount --------------------- */

struct sw_work_ops {
    /** work() - runs on the thread and may access only @data. Return: 0 or a negative error. */
    int (*work)(void *data, struct sw_err *err);
    /** done() - called once, on the loop, never from inside sw_work_start(). @data is borrowed, and
     * NULL if the deadline passed. @err is NULL on success. */
    void (*done)(void *arg, void *data, const struct sw_err *err);
    /** free() - release @data once neither side uses it. It runs on the loop or on the thread. */
    void (*free)(void *data);
    void *data; /* owned once the job has started */
    void *arg;
    uint64_t deadline_ms; /* 0: none */
    const char *what;     /* static text for error messages, such as "look for a file" */
};

/** sw_work_start() - start a may-hang job that owns its data, so that the caller can stop waiting
 * for it. @ops is copied. @out is valid until done() or sw_work_abandon().
 * Return: 0; -EAGAIN if no thread can be created. */
[[nodiscard]] int sw_work_start(struct sw_work **out, struct uv_loop_s *loop,
                                const struct sw_work_ops *ops, struct sw_err *err);
/** sw_work_abandon() - stop waiting for a job from sw_work_start(): done() is not called, and the
 * loop may exit. The thread ends with the process at the latest. @w may be NULL. */
void sw_work_abandon(struct sw_work *w);

/** sw_work_detach() - start a may-hang job that no loop waits for. Any thread.
 * Return: 0; -EAGAIN if no thread can be created. */
[[nodiscard]] int sw_work_detach(sw_work_fn *run, void *arg);

#endif
