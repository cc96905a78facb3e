/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/net_watchdog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* Return: the look, counted from 1, that says it hangs; 0: none of 100. */
static unsigned ended_at(char state)
{
    struct net_watchdog w = { 0 };

    for (unsigned i = 1; i <= 100; i++)
        if (net_watchdog_look(&w, 7, state))
            return i;
    return 0;
}

static void a_stopped_process_goes_within_a_second(void **state)
{
    (void)state;
    assert_int_equal(ended_at('T'), 2);
    assert_true(2 * NET_WATCHDOG_MS <= 1000);
}

static void one_that_sleeps_over_a_request_goes_after_two_seconds(void **state)
{
    (void)state;
    assert_int_equal(ended_at('S'), 5);
}

static void one_that_wants_a_processor_gets_ten_seconds(void **state)
{
    (void)state;
    assert_int_equal(ended_at('R'), 21);
    assert_int_equal(ended_at('D'), 21);
    assert_int_equal(ended_at('t'), 21); /* a debugger holds it */
}

static void each_answer_begins_a_new_count(void **state)
{
    struct net_watchdog w = { 0 };

    (void)state;
    for (uint64_t seq = 1; seq < 100; seq++) {
        assert_false(net_watchdog_look(&w, seq, 'T'));
        assert_false(net_watchdog_look(&w, 0, 'T'));
    }
    for (uint64_t seq = 100; seq < 200; seq++) /* slow, but it works through them */
        assert_false(net_watchdog_look(&w, seq, 'S'));
}

static void reaped_process_is_reported_as_dead(void **state)
{
    siginfo_t info;
    pid_t pid = fork();

    (void)state;
    if (pid == 0)
        _exit(0);
    assert_true(pid > 0);
    assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
    assert_int_equal(net_watchdog_process_state(pid), 'Z');
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    assert_int_equal(net_watchdog_process_state(pid), 'X');
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stopped_process_goes_within_a_second),
        cmocka_unit_test(one_that_sleeps_over_a_request_goes_after_two_seconds),
        cmocka_unit_test(one_that_wants_a_processor_gets_ten_seconds),
        cmocka_unit_test(each_answer_begins_a_new_count),
        cmocka_unit_test(reaped_process_is_reported_as_dead),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
