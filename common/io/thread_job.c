/* SPDX-License-Identifier: Apache-2.0
 * thread_job.c - see thread_job.h.
 *
 *   WORKING --the thread returns--> FINISHED
 *       \--deadline or cancel, on the loop--> ABANDONED
 *
 * One compare-and-swap decides which happens. In FINISHED the loop owns the job as soon as the
 * async event arrives. In ABANDONED the thread and the async handle each hold a reference, and the
 * last one frees the job. */
#include "common/io/thread_job.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/io/timer.h"

enum { WORKING, FINISHED, ABANDONED };

struct sw_thread_job {
    struct sw_thread_job_ops job;
    uv_async_t async;
    struct sw_timer deadline;
    atomic_int state;
    atomic_int users; /* references in ABANDONED: the thread and the handle */
    bool canceled;    /* canceled after the thread had finished */
    int result;       /* owned by the thread until FINISHED */
    struct sw_err err;
};

static void thread_job_free(struct sw_thread_job *a)
{
    a->job.free(a->job.data);
    sw_free(a);
}

static void release(struct sw_thread_job *a)
{
    if (atomic_fetch_sub(&a->users, 1) == 1)
        thread_job_free(a);
}

/* Leaves WORKING. Return: false if the other side has already done so. */
static bool go(struct sw_thread_job *a, int next)
{
    int working = WORKING;

    return atomic_compare_exchange_strong(&a->state, &working, next);
}

static void *thread_main(void *arg)
{
    struct sw_thread_job *a = arg;

    a->result = a->job.work(a->job.data, &a->err);
    if (go(a, FINISHED))
        (void)uv_async_send(&a->async);
    else
        release(a);
    return NULL;
}

static void on_closed(uv_handle_t *h)
{
    struct sw_thread_job *a = h->data;

    if (atomic_load(&a->state) == ABANDONED)
        release(a);
    else
        thread_job_free(a);
}

static void close_handles(struct sw_thread_job *a)
{
    sw_timer_fini(&a->deadline);
    uv_close((uv_handle_t *)&a->async, on_closed);
}

static void on_worked(uv_async_t *async)
{
    struct sw_thread_job *a = async->data;

    if (atomic_load(&a->state) != FINISHED)
        return;
    close_handles(a);
    if (!a->canceled)
        a->job.done(a->job.arg, a->job.data, a->result < 0 ? &a->err : NULL);
}

/* Return: false if the thread has already finished, so that on_worked() will run. */
static bool abandon(struct sw_thread_job *a)
{
    if (!go(a, ABANDONED))
        return false;
    close_handles(a);
    return true;
}

static void on_deadline(void *arg)
{
    struct sw_thread_job *a = arg;
    struct sw_err err;

    if (!abandon(a))
        return;
    (void)sw_err_set(&err, SW_E_DEADLINE,
                     "%s: timed out after %u s: a file system is not responding", a->job.what,
                     (unsigned)(a->job.deadline_ms / 1000));
    a->job.done(a->job.arg, NULL, &err);
}

void sw_thread_job_cancel(struct sw_thread_job *a)
{
    if (a != NULL)
        a->canceled = !abandon(a);
}

static int start_thread(struct sw_thread_job *a)
{
    pthread_attr_t attr;
    pthread_t thread;
    int r = pthread_attr_init(&attr);

    if (r != 0)
        return r;
    (void)pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    r = pthread_create(&thread, &attr, thread_main, a);
    (void)pthread_attr_destroy(&attr);
    return r;
}

static void on_unused(uv_handle_t *h)
{
    sw_free(h->data);
}

int sw_thread_job_start(struct sw_thread_job **out, struct uv_loop_s *loop,
                        const struct sw_thread_job_ops *job, struct sw_err *err)
{
    struct sw_thread_job *a = sw_calloc(1, sizeof(*a));
    int r;

    if (a == NULL)
        return sw_err_set(err, -ENOMEM, "%s: out of memory", job->what);
    a->job = *job;
    atomic_init(&a->state, WORKING);
    atomic_init(&a->users, 2);
    if (sw_timer_init(&a->deadline, loop, on_deadline, a, err) < 0) {
        sw_free(a);
        return err->code;
    }
    r = uv_async_init(loop, &a->async, on_worked);
    if (r < 0) {
        sw_timer_fini(&a->deadline);
        sw_free(a);
        return sw_err_set(err, r, "%s: %s", job->what, uv_strerror(r));
    }
    a->async.data = a;
    r = start_thread(a);
    if (r != 0) {
        sw_timer_fini(&a->deadline);
        uv_close((uv_handle_t *)&a->async, on_unused);
        return sw_err_errno(err, r, "%s: start a thread", job->what);
    }
    if (job->deadline_ms > 0)
        sw_timer_start(&a->deadline, job->deadline_ms);
    *out = a;
    return 0;
}
