/* SPDX-License-Identifier: Apache-2.0
 * The measurement of event loop turns. Only lower bounds of wall time are checked, or upper bounds
 * relative to it, so that load on the machine does not matter. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/time.h"
#include "common/io/loop.h"

struct fixture {
    uv_loop_t loop;
    uv_timer_t timer;
    uv_poll_t poll;
    int fd;
    bool stop;
    struct sw_loop_stats before;
};

static void close_handle(uv_handle_t *h, void *arg)
{
    (void)arg;
    uv_close(h, NULL);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));

    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(uv_timer_init(&f->loop, &f->timer), 0);
    f->loop.data = f;
    f->before = *sw_loop_stats();
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    uv_walk(&f->loop, close_handle, NULL);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    test_free(f);
    return 0;
}

/* The number of turns since setup() that took longer than @ns, which is the bound of a bucket. */
static uint64_t turns_above(const struct sw_loop_histogram *now,
                            const struct sw_loop_histogram *before, uint64_t ns)
{
    uint64_t n = 0;

    for (int i = 0; i < SW_LOOP_BUCKETS; i++)
        n += sw_loop_bounds_ns[i] > ns ? now->turns[i] - before->turns[i] : 0;
    return n;
}

static void do_nothing(uv_timer_t *t)
{
    (void)t;
}

static void block(uv_timer_t *t)
{
    (void)t;
    uv_sleep(60);
}

static void compute(uv_timer_t *t)
{
    clock_t end = clock() + CLOCKS_PER_SEC * 25 / 1000;

    (void)t;
    while (clock() < end)
        continue;
}

static void waiting_is_not_counted_and_does_not_spin(void **state)
{
    struct fixture *f = *state;
    const struct sw_loop_stats *s = sw_loop_stats();
    uint64_t start_ns = uv_hrtime();

    assert_int_equal(uv_timer_start(&f->timer, do_nothing, 300, 0), 0);
    sw_loop_run(&f->loop, NULL);
    assert_in_range(turns_above(&s->wall, &f->before.wall, 0), 1, 4);
    assert_true(s->wall.total_ns - f->before.wall.total_ns < uv_hrtime() - start_ns - SW_NS_PER_MS);
}

static void blocked_turn_counts_as_wall_time_only(void **state)
{
    struct fixture *f = *state;
    const struct sw_loop_stats *s = sw_loop_stats();

    assert_int_equal(uv_timer_start(&f->timer, block, 0, 0), 0);
    sw_loop_run(&f->loop, NULL);
    assert_int_equal(turns_above(&s->wall, &f->before.wall, 50 * SW_NS_PER_MS), 1);
    assert_int_equal(turns_above(&s->cpu, &f->before.cpu, 50 * SW_NS_PER_MS), 0);
    assert_true(s->wall.longest_ns >= 60 * SW_NS_PER_MS);
}

static void busy_turn_counts_as_processor_time(void **state)
{
    struct fixture *f = *state;
    const struct sw_loop_stats *s = sw_loop_stats();

    assert_int_equal(uv_timer_start(&f->timer, compute, 0, 0), 0);
    sw_loop_run(&f->loop, NULL);
    assert_int_equal(turns_above(&s->cpu, &f->before.cpu, 20 * SW_NS_PER_MS), 1);
    assert_true(s->cpu.longest_ns > 20 * SW_NS_PER_MS);
}

static void on_readable(uv_poll_t *p, int status, int events)
{
    struct fixture *f = p->loop->data;

    (void)status;
    (void)events;
    f->stop = true;
}

static void give_up(uv_timer_t *t)
{
    (void)t;
    fail_msg("the descriptor was not polled");
}

static void start_polling(uv_check_t *check)
{
    struct fixture *f = check->loop->data;

    assert_int_equal(uv_check_stop(check), 0);
    assert_int_equal(uv_poll_start(&f->poll, UV_READABLE, on_readable), 0);
}

/* libuv registers a descriptor with epoll only in its next turn, so that turn must not wait. */
static void descriptor_added_at_the_end_of_a_turn_is_polled(void **state)
{
    static uv_check_t check;
    const struct itimerspec soon = { .it_value.tv_nsec = 20 * SW_NS_PER_MS };
    struct fixture *f = *state;

    f->fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    assert_int_equal(timerfd_settime(f->fd, 0, &soon, NULL), 0);
    assert_int_equal(uv_poll_init(&f->loop, &f->poll, f->fd), 0);
    assert_int_equal(uv_check_init(&f->loop, &check), 0);
    assert_int_equal(uv_check_start(&check, start_polling), 0);
    assert_int_equal(uv_timer_start(&f->timer, give_up, 20000, 0), 0);
    sw_loop_run(&f->loop, &f->stop);
    assert_true(f->stop);
    assert_int_equal(uv_poll_stop(&f->poll), 0);
    assert_int_equal(close(f->fd), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(waiting_is_not_counted_and_does_not_spin, setup, teardown),
        cmocka_unit_test_setup_teardown(blocked_turn_counts_as_wall_time_only, setup, teardown),
        cmocka_unit_test_setup_teardown(busy_turn_counts_as_processor_time, setup, teardown),
        cmocka_unit_test_setup_teardown(descriptor_added_at_the_end_of_a_turn_is_polled, setup,
                                        teardown),
    };

    sw_loop_stats_publish();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
