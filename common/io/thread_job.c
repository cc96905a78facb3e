/* SPDX-License-Identifier: Apache-2.0
 * thread_job.c - from WORKING the thread goes to WORKED, or the loop, which waits no longer, to LEFT.
 *
 * A thread that has WORKED touches nothing any more once its event has come: all is the loop's. Of
 * one that was LEFT, whoever is the second to end frees what both use. */
#include "common/io/thread_job.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/io/timer.h"

enum { WORKING, WORKED, LEFT };

struct sw_thread_job {
    struct sw_thread_job_ops job;
    uv_async_t async;
    struct sw_timer deadline;
    atomic_int state;
    atomic_int users; /* when LEFT: the thread and the handle */
    bool canceled;    /* ... when the thread had worked already */
    int result;       /* the thread's until WORKED */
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

/* Return: false: the other side was faster. */
static bool go(struct sw_thread_job *a, int next)
{
    int working = WORKING;

    return atomic_compare_exchange_strong(&a->state, &working, next);
}

static void *thread_main(void *arg)
{
    struct sw_thread_job *a = arg;

    a->result = a->job.work(a->job.data, &a->err);
    if (go(a, WORKED))
        (void)uv_async_send(&a->async);
    else
        release(a);
    return NULL;
}

static void on_closed(uv_handle_t *h)
{
    struct sw_thread_job *a = h->data;

    if (atomic_load(&a->state) == LEFT)
        release(a);
    else
        thread_job_free(a);
}

static void loop_ends(struct sw_thread_job *a)
{
    sw_timer_fini(&a->deadline);
    uv_close((uv_handle_t *)&a->async, on_closed);
}

static void on_worked(uv_async_t *async)
{
    struct sw_thread_job *a = async->data;

    if (atomic_load(&a->state) != WORKED)
        return;
    loop_ends(a);
    if (!a->canceled)
        a->job.done(a->job.arg, a->job.data, a->result < 0 ? &a->err : NULL);
}

/* Return: false: it has worked, and on_worked() comes. */
static bool leave(struct sw_thread_job *a)
{
    if (!go(a, LEFT))
        return false;
    loop_ends(a);
    return true;
}

static void on_deadline(void *arg)
{
    struct sw_thread_job *a = arg;
    struct sw_err err;

    if (!leave(a))
        return;
    (void)sw_err_set(&err, SW_E_DEADLINE, "%s: no answer within %u s: a file system hangs",
                     a->job.what, (unsigned)(a->job.deadline_ms / 1000));
    a->job.done(a->job.arg, NULL, &err);
}

void sw_thread_job_cancel(struct sw_thread_job *a)
{
    if (a != NULL)
        a->canceled = !leave(a);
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
