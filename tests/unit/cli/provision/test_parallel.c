/* SPDX-License-Identifier: Apache-2.0 */
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/provision/control_socket.h"
#include "cli/provision/parallel.h"
#include "common/base/macro.h"

static int fail_if_odd(void *arg, size_t index, struct sw_err *err)
{
    (void)arg;
    (void)sw_err_set(err, SW_E_INVALID, "job %zu", index);
    return index % 2 == 1 ? err->code : 0;
}

static void each_job_has_its_own_result(void **state)
{
    struct sw_err results[2 * PARALLEL_JOBS + 3] = { [4] = { SW_E_UNAVAILABLE, "earlier" } };

    (void)state;
    parallel_run(SW_ARRAY_LEN(results), fail_if_odd, NULL, results);
    for (size_t i = 0; i < SW_ARRAY_LEN(results); i++)
        assert_int_equal(results[i].code, i == 4 ? SW_E_UNAVAILABLE : i % 2 ? SW_E_INVALID : 0);
    assert_string_equal(results[4].msg, "earlier");
    assert_string_equal(results[33].msg, "job 33");
}

/* The first job can only end after the last one has run. */
static int wait_for_last(void *arg, size_t index, struct sw_err *err)
{
    const int *fds = arg;
    struct pollfd last = { .fd = fds[0], .events = POLLIN };

    if ((index == 0 && poll(&last, 1, 60000) != 1) ||
        (index == PARALLEL_JOBS && write(fds[1], "", 1) != 1))
        return sw_err_set(err, SW_E_DEADLINE, "no other job has run");
    return 0;
}

static void a_slow_job_delays_no_other(void **state)
{
    struct sw_err results[PARALLEL_JOBS + 1] = { 0 };
    int fds[2];

    (void)state;
    assert_int_equal(pipe(fds), 0);
    parallel_run(SW_ARRAY_LEN(results), wait_for_last, fds, results);
    assert_int_equal(results[0].code, 0);
    (void)close(fds[0]);
    (void)close(fds[1]);
}

static int end_by_signal(void *arg, size_t index, struct sw_err *err)
{
    (void)arg;
    (void)index;
    (void)err;
    return raise(SIGTERM);
}

static void a_job_that_is_killed_fails_and_leaves_the_logins_alone(void **state)
{
    struct control_socket *socket = NULL;
    struct sw_err result = { 0 };
    char dir[128];

    (void)state;
    assert_int_equal(control_socket_new(&socket, &result), 0);
    (void)snprintf(dir, sizeof(dir), "%s", control_socket_path(socket));
    *strrchr(dir, '/') = '\0';
    parallel_run(1, end_by_signal, NULL, &result);
    assert_int_equal(result.code, SW_E_INTERNAL);
    assert_int_equal(access(dir, F_OK), 0);
    control_socket_free(socket);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_job_has_its_own_result),
        cmocka_unit_test(a_slow_job_delays_no_other),
        cmocka_unit_test(a_job_that_is_killed_fails_and_leaves_the_logins_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
