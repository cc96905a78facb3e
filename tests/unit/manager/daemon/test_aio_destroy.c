/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <linux/aio_abi.h>
#include <sched.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static void other_calls_keep_their_arguments_and_errors(void **state)
{
    int fds[2];
    char c = 0;

    (void)state;
    assert_int_equal(pipe(fds), 0);
    assert_int_equal(syscall(SYS_write, fds[1], "x", (size_t)1), 1);
    assert_int_equal(syscall(SYS_read, fds[0], &c, (size_t)1), 1);
    assert_int_equal(c, 'x');
    assert_int_equal(syscall(SYS_close, -1), -1);
    assert_int_equal(errno, EBADF);
    (void)close(fds[0]);
    (void)close(fds[1]);
}

static void caller_does_not_wait_for_the_result(void **state)
{
    (void)state;
    assert_int_equal(syscall(SYS_io_destroy, (aio_context_t)0), 0); /* the kernel says EINVAL */
}

static void context_is_destroyed(void **state)
{
    time_t deadline = time(NULL) + 30;
    aio_context_t context = 0;

    (void)state;
    assert_int_equal(syscall(SYS_io_setup, 1, &context), 0);
    assert_int_equal(syscall(SYS_io_submit, context, 0L, NULL), 0);
    assert_int_equal(syscall(SYS_io_destroy, context), 0);
    while (syscall(SYS_io_submit, context, 0L, NULL) == 0 && time(NULL) < deadline)
        (void)sched_yield();
    assert_int_equal(syscall(SYS_io_submit, context, 0L, NULL), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_calls_keep_their_arguments_and_errors),
        cmocka_unit_test(caller_does_not_wait_for_the_result),
        cmocka_unit_test(context_is_destroyed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
