/* SPDX-License-Identifier: Apache-2.0
 * work.c - see work.h.
 *
 *   QUEUED --a thread takes it--> RUNNING --it returns--> FINISHED
 *      |                             \--deadline or sw_work_abandon()--> ABANDONED
 *      \--sw_work_cancel()--> FINISHED
 *
 * Each job has an async handle, which keeps the loop alive and reports FINISHED. The job is freed
 * when that handle has closed or, if it was abandoned, when its thread has returned as well.
 * One lock protects the pools and the state of all jobs. No callback runs under it. */
#include "common/io/work.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define RETRY_MS 100 /* after pthread_create() has failed */

enum state { QUEUED, RUNNING, FINISHED, ABANDONED };

struct pool {
    unsigned max_threads;
    unsigned max_idle; /* further threads exit when the queue is empty */
    unsigned threads, idle;
    struct sw_list queue;
    size_t queued;
    pthread_cond_t has_work;
};

struct sw_work {
    struct pool *pool;   /* NULL: the job gets its own thread */
    struct sw_list link; /* pool.queue */
    enum state state;
    atomic_int refs; /* the handle, and the thread of an abandoned job */
    uv_async_t async;
    struct sw_timer timer; /* the deadline, or the next attempt to create a thread */
    sw_work_fn *run;
    sw_work_fn *done; /* NULL after sw_work_abandon() */
    void *arg;

    /* Only for sw_work_start(): */
    struct sw_work_ops ops;
    int result;
    struct sw_err err;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct pool pools[] = {
    /* Starting a container alternates between network changes and syncs, so two threads stay. */
    [SW_WORK_SHORT] = { .max_threads = SW_WORK_SHORT_THREADS, .max_idle = 2 },
    [SW_WORK_BULK] = { .max_threads = SW_WORK_BULK_THREADS },
};

static void unref(struct sw_work *w)
{
    if (atomic_fetch_sub(&w->refs, 1) > 1)
        return;
    if (w->ops.free != NULL)
        w->ops.free(w->ops.data);
    sw_free(w);
}

/* ---- threads --------------------------------------------------------------------------------- */

/* The lock must be held. */
static void dequeue(struct sw_work *w)
{
    assert(w->state == QUEUED);
    sw_list_del(&w->link);
    w->pool->queued--;
}

/* The lock must be held. The loop may free @w as soon as it is released. */
static void finish(struct sw_work *w)
{
    assert(w->state == QUEUED || w->state == RUNNING);
    w->state = FINISHED;
    (void)uv_async_send(&w->async);
}

static void *pool_thread(void *arg)
{
    struct pool *p = arg;

    (void)pthread_mutex_lock(&lock);
    while (p->queued > 0 || p->idle < p->max_idle) {
        struct sw_work *w;

        if (p->queued == 0) {
            p->idle++;
            (void)pthread_cond_wait(&p->has_work, &lock);
            p->idle--;
            continue;
        }
        w = sw_list_entry(p->queue.next, struct sw_work, link);
        dequeue(w);
        w->state = RUNNING;
        (void)pthread_mutex_unlock(&lock);
        w->run(w->arg);
        (void)pthread_mutex_lock(&lock);
        finish(w);
    }
    p->threads--;
    (void)pthread_mutex_unlock(&lock);
    return NULL;
}

static void *own_thread(void *arg)
{
    struct sw_work *w = arg;
    bool abandoned;

    w->run(w->arg);
    (void)pthread_mutex_lock(&lock);
    abandoned = w->state == ABANDONED;
    if (!abandoned)
        finish(w);
    (void)pthread_mutex_unlock(&lock);
    if (abandoned)
        unref(w);
    return NULL;
}

static int create_thread(void *(*start)(void *arg), void *arg)
{
    pthread_attr_t attr;
    pthread_t thread;
    int r;

    (void)pthread_attr_init(&attr);
    (void)pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    r = pthread_create(&thread, &attr, start, arg);
    (void)pthread_attr_destroy(&attr);
    return -r;
}

/* Makes sure that a thread will run @w. Return: 0; -EAGAIN. */
static int dispatch(struct sw_work *w)
{
    struct pool *p = w->pool;
    int r = 0;

    (void)pthread_mutex_lock(&lock);
    if (w->state == QUEUED && p == NULL) {
        r = create_thread(own_thread, w);
        if (r == 0)
            w->state = RUNNING;
    } else if (w->state == QUEUED && p->queued > p->idle && p->threads < p->max_threads) {
        r = create_thread(pool_thread, p);
        if (r == 0)
            p->threads++;
    }
    (void)pthread_mutex_unlock(&lock);
    if (p != NULL)
        (void)pthread_cond_signal(&p->has_work);
    return r;
}

static void reset_pools(void)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(pools); i++) {
        struct pool *p = &pools[i];

        p->queued = p->threads = p->idle = 0;
        sw_list_init(&p->queue);
        (void)pthread_cond_init(&p->has_work, NULL);
    }
}

/* The child has none of the threads, one of which may have held the lock. */
static void after_fork(void)
{
    (void)pthread_mutex_init(&lock, NULL);
    reset_pools();
}

static void init_pools(void)
{
    reset_pools();
    if (pthread_atfork(NULL, NULL, after_fork) != 0)
        sw_out_of_memory();
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void on_closed(uv_handle_t *handle)
{
    unref(handle->data);
}

static void close_handles(struct sw_work *w)
{
    sw_timer_fini(&w->timer);
    uv_close((uv_handle_t *)&w->async, on_closed);
}

static void on_finished(uv_async_t *async)
{
    struct sw_work *w = async->data;

    (void)pthread_mutex_lock(&lock); /* waits until the thread has left finish() */
    assert(w->state == FINISHED);
    (void)pthread_mutex_unlock(&lock);
    close_handles(w);
    if (w->done != NULL)
        w->done(w->arg);
}

static void init_once(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, init_pools);
}

static void on_pool_started(uv_fs_t *req)
{
    uv_fs_req_cleanup(req);
    sw_free(req);
}

void sw_work_reserve_threads(struct uv_loop_s *loop)
{
    uv_fs_t *req = sw_calloc(1, sizeof(*req));

    /* libuv creates its pool for the first request, and aborts if that fails. */
    if (uv_fs_access(loop, req, "/", 0, on_pool_started) < 0)
        on_pool_started(req);
    init_once();
    (void)pthread_mutex_lock(&lock);
    for (struct pool *p = pools; p < pools + SW_ARRAY_LEN(pools); p++) {
        p->max_idle = SW_MAX(p->max_idle, 1u);
        if (p->threads == 0 && create_thread(pool_thread, p) == 0)
            p->threads++;
    }
    (void)pthread_mutex_unlock(&lock);
}

static struct sw_work *work_new(uv_loop_t *loop, sw_work_fn *run, sw_work_fn *done)
{
    struct sw_work *w = sw_calloc(1, sizeof(*w));

    init_once();
    atomic_init(&w->refs, 1);
    w->run = run;
    w->done = done;
    (void)uv_async_init(loop, &w->async, on_finished); /* the loop already has its eventfd */
    w->async.data = w;
    return w;
}

static void start_timer(struct sw_work *w, sw_work_fn *fire, uint64_t ms)
{
    sw_timer_init(&w->timer, w->async.loop, fire, w);
    sw_timer_start(&w->timer, ms);
}

static void on_retry(void *arg)
{
    struct sw_work *w = arg;

    if (dispatch(w) < 0)
        sw_timer_start(&w->timer, RETRY_MS);
}

struct sw_work *sw_work_queue(struct uv_loop_s *loop, enum sw_work_class work_class,
                              sw_work_fn *run, sw_work_fn *done, void *arg)
{
    struct sw_work *w = work_new(loop, run, done);
    int r;

    w->arg = arg;
    if (work_class != SW_WORK_MAY_HANG) {
        w->pool = &pools[work_class];
        (void)pthread_mutex_lock(&lock);
        sw_list_push_back(&w->pool->queue, &w->link);
        w->pool->queued++;
        (void)pthread_mutex_unlock(&lock);
    }
    r = dispatch(w);
    if (r < 0) {
        log_warn("cannot create a thread, retrying: %s", strerror(-r));
        start_timer(w, on_retry, RETRY_MS);
    }
    return w;
}

void sw_work_cancel(struct sw_work *w)
{
    assert(w->ops.work == NULL);
    (void)pthread_mutex_lock(&lock);
    if (w->state == QUEUED) {
        if (w->pool != NULL)
            dequeue(w);
        finish(w);
    }
    (void)pthread_mutex_unlock(&lock);
}

/* ---- jobs that can be abandoned -------------------------------------------------------------- */

static void run_ops(void *arg)
{
    struct sw_work *w = arg;

    w->result = w->ops.work(w->ops.data, &w->err);
}

static void on_ops_done(void *arg)
{
    struct sw_work *w = arg;

    w->ops.done(w->ops.arg, w->ops.data, w->result < 0 ? &w->err : NULL);
}

/* Return: false if the job is no longer running. */
static bool abandon(struct sw_work *w)
{
    bool running;

    (void)pthread_mutex_lock(&lock);
    running = w->state == RUNNING;
    if (running) {
        w->state = ABANDONED;
        atomic_fetch_add(&w->refs, 1);
    }
    (void)pthread_mutex_unlock(&lock);
    if (running)
        close_handles(w);
    return running;
}

static void on_deadline(void *arg)
{
    struct sw_work *w = arg;
    struct sw_err err;

    if (!abandon(w))
        return;
    (void)sw_err_set(&err, SW_E_DEADLINE,
                     "%s: timed out after %u s: a file system is not responding", w->ops.what,
                     (unsigned)(w->ops.deadline_ms / 1000));
    w->ops.done(w->ops.arg, NULL, &err);
}

int sw_work_start(struct sw_work **out, struct uv_loop_s *loop, const struct sw_work_ops *ops,
                  struct sw_err *err)
{
    struct sw_work *w = work_new(loop, run_ops, on_ops_done);
    int r;

    w->arg = w;
    w->ops = *ops;
    r = dispatch(w);
    if (r < 0) {
        w->ops.free = NULL; /* the caller keeps the data */
        close_handles(w);
        return sw_err_errno(err, -r, "%s: start a thread", ops->what);
    }
    if (ops->deadline_ms > 0)
        start_timer(w, on_deadline, ops->deadline_ms);
    *out = w;
    return 0;
}

void sw_work_abandon(struct sw_work *w)
{
    if (w == NULL)
        return;
    assert(w->ops.work != NULL);
    w->done = NULL;
    (void)abandon(w);
}

/* ---- jobs without a loop --------------------------------------------------------------------- */

struct detached {
    sw_work_fn *run;
    void *arg;
};

static void *detached_thread(void *arg)
{
    const struct detached job = *(struct detached *)arg;

    sw_free(arg);
    job.run(job.arg);
    return NULL;
}

int sw_work_detach(sw_work_fn *run, void *arg)
{
    struct detached *job = sw_memdup(&(struct detached){ run, arg }, sizeof(*job));
    int r = create_thread(detached_thread, job);

    if (r < 0)
        sw_free(job);
    return r;
}
