/* SPDX-License-Identifier: Apache-2.0
 * Thread jobs: completion, failure, deadline and cancellation. */
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/io/thread_job.h"

static struct {
    uv_loop_t loop;
    sem_t go, gone; /* go lets the thread continue; gone is posted when its data is freed */
    int done_calls;
    void *data;
    struct sw_err err;
} t;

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

static void start(struct sw_thread_job **a, int (*work)(void *, struct sw_err *), void *data,
                  uint64_t deadline_ms)
{
    const struct sw_thread_job_ops job = { .work = work,
                                           .done = on_done,
                                           .free = on_free,
                                           .data = data,
                                           .arg = &t,
                                           .deadline_ms = deadline_ms,
                                           .what = "look" };
    struct sw_err err;

    assert_int_equal(sw_thread_job_start(a, &t.loop, &job, &err), 0);
    assert_int_equal(t.done_calls, 0);
}

static void wait_gone(void)
{
    while (sem_wait(&t.gone) < 0)
        continue;
}

static void result_is_delivered_on_the_loop(void **state)
{
    struct sw_thread_job *a;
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
    struct sw_thread_job *a;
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
    struct sw_thread_job *a;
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

static void canceled_job_does_not_call_done(void **state)
{
    struct sw_thread_job *a;
    int number = 0;

    (void)state;
    start(&a, wait_and_fail, &number, 60000);
    sw_thread_job_cancel(a);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(t.done_calls, 0);
    (void)sem_post(&t.go);
    wait_gone();
    sw_thread_job_cancel(NULL);
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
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
        CASE(result_is_delivered_on_the_loop),
        CASE(failure_is_reported),
        CASE(job_is_abandoned_at_its_deadline),
        CASE(canceled_job_does_not_call_done),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
