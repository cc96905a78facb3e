/* SPDX-License-Identifier: Apache-2.0
 * The last lines of the log in the status of a failed task. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/agent/cluster/worker/world.h"

static void end_with(struct world *w, int code)
{
    w->has_log = true;
    world_exit(world_run(w), code);
    world_settle(w);
}

static void a_failure_comes_with_the_last_lines_as_text(void **state)
{
    struct world *w = *state;

    end_with(w, 3);
    world_log(w, "starting\n");
    world_log(w, "no \xff here\n");
    world_expect_states(w, "");
    world_log(w, NULL);
    world_expect_states(w, "FAILED, ");
    assert_string_equal(w->output, "starting\nno ? here\n");
}

static void whole_lines_are_kept_that_fit_a_kilobyte(void **state)
{
    struct world *w = *state;
    char line[128];

    end_with(w, 3);
    for (int i = 1; i <= 20; i++) {
        (void)snprintf(line, sizeof(line), "%-99d\n", i);
        world_log(w, line);
    }
    world_log(w, NULL);
    assert_int_equal(strlen(w->output), 1000);
    assert_memory_equal(w->output, "11 ", 3);
}

static void long_line_is_cut_at_its_beginning(void **state)
{
    struct world *w = *state;
    char line[5002];

    end_with(w, 3);
    (void)snprintf(line, sizeof(line), "%5000s\n", "end");
    world_log(w, line);
    world_log(w, NULL);
    assert_string_equal(w->output + 1020, "end\n");
}

static void slow_disk_delays_the_status_by_at_most_a_second(void **state)
{
    struct world *w = *state;

    end_with(w, 3);
    test_clock_pass(1000);
    world_expect_states(w, "FAILED, ");
    assert_null(w->log);
}

static void successful_task_reports_no_output(void **state)
{
    struct world *w = *state;

    end_with(w, 0);
    world_expect_states(w, "COMPLETE, ");
    assert_null(w->log);
}

static void interruption_is_reported_and_cleared_by_the_next_failure(void **state)
{
    struct world *w = *state;
    struct world_sandbox *b = world_run(w);

    world_end(w);
    world_exit(b, 255);
    b->exit.interrupted = true;
    world_begin(w);
    world_settle(w);
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    assert_true(w->interrupted);
    world_exit(&w->sandbox[w->n_sandboxes - 1], 3);
    world_settle(w);
    assert_int_equal(w->exit_code, 3);
    assert_false(w->interrupted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(a_failure_comes_with_the_last_lines_as_text),
        WORLD_CASE(whole_lines_are_kept_that_fit_a_kilobyte),
        WORLD_CASE(long_line_is_cut_at_its_beginning),
        WORLD_CASE(slow_disk_delays_the_status_by_at_most_a_second),
        WORLD_CASE(successful_task_reports_no_output),
        WORLD_CASE(interruption_is_reported_and_cleared_by_the_next_failure),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
