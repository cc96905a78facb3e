/* SPDX-License-Identifier: Apache-2.0
 * Work off the loop: classes, limits, cancellation, deadlines and a lack of threads. */
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "common/io/work.h"

static struct {
    uv_loop_t loop;
    sem_t go, gone; /* go lets the thread continue; gone is posted when its data is freed */
    int done_calls;
    void *data;
    struct sw_err err;
    sem_t entered; /* posted by block() */
    atomic_int runs;
    int threads;  /* how many were created */
    int refusals; /* how many more calls of pthread_create() fail */
} t;

int __real_pthread_create(pthread_t *id, const pthread_attr_t *attr, void *(*fn)(void *),
                          void *arg);
__typeof__(__real_pthread_create) __wrap_pthread_create;

int __wrap_pthread_create(pthread_t *id, const pthread_attr_t *attr, void *(*fn)(void *), void *arg)
{
    if (t.refusals > 0) {
        t.refusals--;
        return EAGAIN;
    }
    t.threads++;
    return __real_pthread_create(id, attr, fn, arg);
}

static int wait_and_fail(void *data, struct sw_err *err)
{
    (void)data;
    while (sem_wait(&t.go) < 0)
        continue;
    return sw_err_set(err, SW_E_NOT_FOUND, "nothing there");
}

static int succeed(void *data, struct sw_err *err)
{
    (void)err;
    *(int *)data = 7;
    return 0;
}

static void on_done(void *arg, void *data, const struct sw_err *err)
{
    assert_ptr_equal(arg, &t);
    t.done_calls++;
    t.data = data;
    t.err = err != NULL ? *err : (struct sw_err){ 0 };
}

static void on_free(void *data)
{
    (void)data;
    (void)sem_post(&t.gone);
}

static void start(struct sw_work **a, int (*work)(void *, struct sw_err *), void *data,
                  uint64_t deadline_ms)
{
    const struct sw_work_ops job = { .work = work,
                                     .done = on_done,
                                     .free = on_free,
                                     .data = data,
                                     .arg = &t,
                                     .deadline_ms = deadline_ms,
                                     .what = "look" };
    struct sw_err err;

    assert_int_equal(sw_work_start(a, &t.loop, &job, &err), 0);
    assert_int_equal(t.done_calls, 0);
}

static void wait_gone(void)
{
    while (sem_wait(&t.gone) < 0)
        continue;
}

static void result_is_delivered_on_the_loop(void **state)
{
    struct sw_work *a;
    int number = 0;

    (void)state;
    start(&a, succeed, &number, 60000);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(t.done_calls, 1);
    assert_ptr_equal(t.data, &number);
    assert_int_equal(number, 7);
    assert_int_equal(t.err.code, 0);
    wait_gone();
}

static void failure_is_reported(void **state)
{
    struct sw_work *a;
    int number = 0;

    (void)state;
    (void)sem_post(&t.go);
    start(&a, wait_and_fail, &number, 0);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(t.done_calls, 1);
    assert_string_equal(t.err.msg, "nothing there");
    wait_gone();
}

/* The loop exits at once, and the job's data is not freed until the thread returns. */
static void job_is_abandoned_at_its_deadline(void **state)
{
    struct sw_work *a;
    int number = 0;

    (void)state;
    start(&a, wait_and_fail, &number, 1);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(t.done_calls, 1);
    assert_null(t.data);
    assert_int_equal(t.err.code, SW_E_DEADLINE);
    assert_int_equal(sem_trywait(&t.gone), -1);
    (void)sem_post(&t.go);
    wait_gone();
}

static void abandoned_job_does_not_call_done(void **state)
{
    struct sw_work *a;
    int number = 0;

    (void)state;
    start(&a, wait_and_fail, &number, 60000);
    sw_work_abandon(a);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(t.done_calls, 0);
    (void)sem_post(&t.go);
    wait_gone();
    sw_work_abandon(NULL);
}

static void job_without_a_thread_fails_and_leaves_its_data(void **state)
{
    const struct sw_work_ops ops = {
        .work = succeed, .done = on_done, .free = on_free, .what = "look"
    };
    struct sw_work *w;

    (void)state;
    t.refusals = 1;
    assert_int_equal(sw_work_start(&w, &t.loop, &ops, &t.err), -EAGAIN);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(t.done_calls, 0);
    assert_int_equal(sem_trywait(&t.gone), -1);
}

static void detached_job_needs_no_loop(void **state)
{
    (void)state;
    t.refusals = 1;
    assert_int_equal(sw_work_detach(on_free, NULL), -EAGAIN);
    assert_int_equal(sw_work_detach(on_free, NULL), 0);
    wait_gone();
}

/* ---- classes ---- */

static void count_run(void *arg)
{
    const int position = ++t.runs;

    if (arg != NULL)
        *(int *)arg = position;
}

static void count_done(void *arg)
{
    (void)arg;
    t.done_calls++;
}

static void block(void *arg)
{
    (void)arg;
    (void)sem_post(&t.entered);
    while (sem_wait(&t.go) < 0)
        continue;
}

/* Returns the last of @n jobs, when all of them are running. */
static struct sw_work *occupy(enum sw_work_class work_class, int n)
{
    struct sw_work *w = NULL;

    for (int i = 0; i < n; i++)
        w = sw_work_queue(&t.loop, work_class, block, count_done, NULL);
    for (int i = 0; i < n; i++)
        assert_int_equal(sem_wait(&t.entered), 0);
    return w;
}

static void release(int n)
{
    for (int i = 0; i < n; i++)
        (void)sem_post(&t.go);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
}

static void run_until_done(int calls)
{
    while (t.done_calls < calls)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
}

static void on_stat(uv_fs_t *req)
{
    uv_fs_req_cleanup(req);
    t.done_calls++;
}

static void blocked_jobs_delay_neither_other_classes_nor_libuv(void **state)
{
    uv_fs_t req;

    (void)state;
    occupy(SW_WORK_BULK, SW_WORK_BULK_THREADS);
    occupy(SW_WORK_MAY_HANG, 40);
    occupy(SW_WORK_SHORT, SW_WORK_SHORT_THREADS - 1);
    sw_work_queue(&t.loop, SW_WORK_SHORT, count_run, count_done, NULL);
    sw_work_queue(&t.loop, SW_WORK_MAY_HANG, count_run, count_done, NULL);
    assert_int_equal(uv_fs_stat(&t.loop, &req, "/", on_stat), 0);
    run_until_done(3);
    assert_int_equal(t.runs, 2);
    release(SW_WORK_BULK_THREADS + 40 + SW_WORK_SHORT_THREADS - 1);
}

static void jobs_beyond_the_limit_run_in_order(void **state)
{
    int positions[3] = { 0 };

    (void)state;
    occupy(SW_WORK_BULK, SW_WORK_BULK_THREADS);
    t.threads = 0;
    for (int i = 0; i < 3; i++)
        sw_work_queue(&t.loop, SW_WORK_BULK, count_run, count_done, &positions[i]);
    assert_int_equal(t.threads, 0);
    (void)sem_post(&t.go);
    run_until_done(4);
    for (int i = 0; i < 3; i++)
        assert_int_equal(positions[i], i + 1);
    release(SW_WORK_BULK_THREADS - 1);
}

static void cancel_skips_only_a_job_that_has_not_begun(void **state)
{
    (void)state;
    sw_work_cancel(occupy(SW_WORK_BULK, SW_WORK_BULK_THREADS));
    sw_work_cancel(sw_work_queue(&t.loop, SW_WORK_BULK, count_run, count_done, NULL));
    assert_int_equal(t.done_calls, 0);
    run_until_done(1);
    assert_int_equal(t.done_calls, 1);
    release(SW_WORK_BULK_THREADS);
    assert_int_equal(t.done_calls, SW_WORK_BULK_THREADS + 1);
    assert_int_equal(t.runs, 0);
}

static int threads_created_by_second_burst(enum sw_work_class work_class, int n)
{
    for (int i = 0; i < 2; i++) {
        t.threads = 0;
        occupy(work_class, n);
        release(n);
    }
    return t.threads;
}

static void only_two_short_threads_stay_when_idle(void **state)
{
    (void)state;
    assert_int_equal(threads_created_by_second_burst(SW_WORK_SHORT, SW_WORK_SHORT_THREADS),
                     SW_WORK_SHORT_THREADS - 2);
    assert_int_equal(threads_created_by_second_burst(SW_WORK_BULK, SW_WORK_BULK_THREADS),
                     SW_WORK_BULK_THREADS);
}

static void queued_job_waits_until_a_thread_can_be_created(void **state)
{
    (void)state;
    t.refusals = 3;
    sw_work_queue(&t.loop, SW_WORK_BULK, count_run, count_done, NULL);
    sw_work_queue(&t.loop, SW_WORK_MAY_HANG, count_run, count_done, NULL);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(t.refusals, 0);
    assert_int_equal(t.runs, 2);
    assert_int_equal(t.done_calls, 2);
}

static void reserved_threads_run_jobs_when_none_can_be_created(void **state)
{
    (void)state;
    sw_work_reserve_threads(&t.loop);
    t.refusals = 100;
    for (int i = 0; i < 3; i++) {
        sw_work_queue(&t.loop, SW_WORK_BULK, count_run, count_done, NULL);
        sw_work_queue(&t.loop, SW_WORK_SHORT, count_run, count_done, NULL);
        (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    }
    assert_true(t.refusals > 0);
    assert_int_equal(t.done_calls, 6);
}

static void forked_child_creates_its_own_threads(void **state)
{
    int status;
    pid_t pid;

    (void)state;
    occupy(SW_WORK_SHORT, 1);
    release(1);
    pid = fork();
    if (pid == 0) {
        uv_loop_t loop;

        (void)alarm(60);
        (void)uv_loop_init(&loop);
        sw_work_queue(&loop, SW_WORK_SHORT, count_run, count_done, NULL);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        _exit(t.runs == 1 ? 0 : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    (void)sem_init(&t.entered, 0, 0);
    (void)sem_init(&t.go, 0, 0);
    (void)sem_init(&t.gone, 0, 0);
    return uv_loop_init(&t.loop);
}

static int teardown(void **state)
{
    (void)state;
    return uv_loop_close(&t.loop);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(forked_child_creates_its_own_threads), /* first: no thread is exiting during fork() */
        CASE(result_is_delivered_on_the_loop),
        CASE(failure_is_reported),
        CASE(job_is_abandoned_at_its_deadline),
        CASE(abandoned_job_does_not_call_done),
        CASE(job_without_a_thread_fails_and_leaves_its_data),
        CASE(detached_job_needs_no_loop),
        CASE(blocked_jobs_delay_neither_other_classes_nor_libuv),
        CASE(jobs_beyond_the_limit_run_in_order),
        CASE(cancel_skips_only_a_job_that_has_not_begun),
        CASE(only_two_short_threads_stay_when_idle),
        CASE(queued_job_waits_until_a_thread_can_be_created),
        CASE(reserved_threads_run_jobs_when_none_can_be_created), /* last: they stay */
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
