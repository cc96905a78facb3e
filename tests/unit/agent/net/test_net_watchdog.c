/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/net_watchdog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* Return: the number of the check, from 1, that reports a hang; 0 if none of 100 does. */
static unsigned killed_at(char state)
{
    struct net_watchdog w = { 0 };

    for (unsigned i = 1; i <= 100; i++)
        if (net_watchdog_check(&w, 7, state))
            return i;
    return 0;
}

static void stopped_process_is_killed_within_a_second(void **state)
{
    (void)state;
    assert_int_equal(killed_at('T'), 2);
    assert_true(2 * NET_WATCHDOG_MS <= 1000);
}

static void sleeping_process_is_killed_after_two_seconds(void **state)
{
    (void)state;
    assert_int_equal(killed_at('S'), 5);
}

static void runnable_process_gets_ten_seconds(void **state)
{
    (void)state;
    assert_int_equal(killed_at('R'), 21);
    assert_int_equal(killed_at('D'), 21);
    assert_int_equal(killed_at('t'), 21); /* stopped by a debugger */
}

static void each_reply_resets_the_count(void **state)
{
    struct net_watchdog w = { 0 };

    (void)state;
    for (uint64_t seq = 1; seq < 100; seq++) {
        assert_false(net_watchdog_check(&w, seq, 'T'));
        assert_false(net_watchdog_check(&w, 0, 'T'));
    }
    for (uint64_t seq = 100; seq < 200; seq++) /* slow, but making progress */
        assert_false(net_watchdog_check(&w, seq, 'S'));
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
        cmocka_unit_test(stopped_process_is_killed_within_a_second),
        cmocka_unit_test(sleeping_process_is_killed_after_two_seconds),
        cmocka_unit_test(runnable_process_gets_ten_seconds),
        cmocka_unit_test(each_reply_resets_the_count),
        cmocka_unit_test(reaped_process_is_reported_as_dead),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
