/* SPDX-License-Identifier: Apache-2.0
 * Signalling a PID that another process reported. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/process.h"

static void signal_child_refuses_other_processes(void **state)
{
    const pid_t others[] = { -1, 0, getpid(), -getpgrp() };
    pid_t child = fork();
    int status;

    (void)state;
    if (child == 0) {
        (void)sleep(60);
        _exit(0);
    }
    assert_int_equal(sw_process_signal_child(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(WTERMSIG(status), SIGKILL);
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        assert_true(sw_process_signal_child(others[i], 0) < 0); /* signal 0 only probes */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(signal_child_refuses_other_processes),
    };

    return cmocka_run_group_tests_name("process", tests, NULL, NULL);
}
