/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/process.h"
#include "common/base/time.h"
#include "common/io/run.h"

#define SHELL(script) ((const char *const[]){ "sh", "-c", script, NULL })
#define LONG_MS       60000

static struct sw_buf output, errors;
static struct sw_err err;
static bool has_pidfd = true;

int __real_sw_process_open(pid_t pid);
int __wrap_sw_process_open(pid_t pid);

int __wrap_sw_process_open(pid_t pid)
{
    return has_pidfd ? __real_sw_process_open(pid) : -ENOSYS;
}

/* Also checks that no limit was noticed only at the timeout, and that no child is left. */
static int run(struct sw_run_options o)
{
    const int64_t start_ns = sw_mono_ns();
    int r;

    sw_buf_fini(&output);
    sw_buf_fini(&errors);
    o.timeout_ms = o.timeout_ms != 0 ? o.timeout_ms : LONG_MS;
    r = sw_run(&o, &err);
    assert_true(sw_mono_ns() - start_ns < LONG_MS / 2 * SW_NS_PER_MS);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    return r;
}
#define RUN(...) run((struct sw_run_options){ __VA_ARGS__ })

static void result_is_the_exit_status_or_the_signal(void **state)
{
    (void)state;
    assert_int_equal(RUN(.argv = SHELL("sleep 0.05")), 0);
    assert_int_equal(RUN(.argv = SHELL("exit 255")), 255);
    assert_int_equal(RUN(.argv = SHELL("kill -9 $$")), SW_RUN_SIGNALED + SIGKILL);
}

static void streams_are_separate_or_merged_or_dropped(void **state)
{
    const char *const *argv = SHELL("echo a && echo b >&2 && echo c");

    (void)state;
    assert_int_equal(RUN(.argv = argv, .output = &output, .errors = &errors), 0);
    assert_string_equal(sw_buf_str(&output), "a\nc\n");
    assert_string_equal(sw_buf_str(&errors), "b\n");
    assert_int_equal(RUN(.argv = argv, .output = &output, .errors = &output), 0);
    assert_string_equal(sw_buf_str(&output), "a\nb\nc\n");
    assert_int_equal(RUN(.argv = argv, .errors = &errors), 0);
    assert_string_equal(sw_buf_str(&errors), "b\n");
}

static void input_is_a_descriptor_or_empty(void **state)
{
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], "text", 4), 4);
    (void)close(ends[1]);
    assert_int_equal(RUN(.argv = SHELL("cat"), .input_fd = ends[0], .output = &output), 0);
    assert_string_equal(sw_buf_str(&output), "text");
    assert_int_equal(close(ends[0]), 0);
    assert_int_equal(RUN(.argv = SHELL("cat"), .input_fd = -1, .output = &output), 0);
    assert_int_equal(output.len, 0);
}

static void path_and_environment_can_be_given(void **state)
{
    static const char *const argv[] = { "other", "-c", "echo $0 $A $HOME", NULL };
    static const char *const env[] = { "A=1", NULL };

    (void)state;
    assert_int_equal(RUN(.argv = argv, .path = "/bin/sh", .env = env, .output = &output), 0);
    assert_string_equal(sw_buf_str(&output), "other 1\n");
}

static void input_and_output_may_be_larger_than_a_pipe(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf input = SW_BUF_INIT;

    (void)state;
    for (int i = 0; i < 200000; i++)
        sw_buf_printf(&input, "%d\n", i);
    assert_int_equal(RUN(.argv = SHELL("cat"), .input = sw_buf_str(&input), .output = &output), 0);
    assert_string_equal(sw_buf_str(&output), sw_buf_str(&input));
}

static void too_much_output_is_cut_and_ends_the_program(void **state)
{
    (void)state;
    assert_int_equal(RUN(.argv = SHELL("printf 1234"), .output = &output, .max_bytes = 4), 0);
    assert_int_equal(RUN(.argv = SHELL("printf 12345"), .output = &output, .max_bytes = 4), -EFBIG);
    assert_string_equal(sw_buf_str(&output), "1234");
    assert_int_equal(
        RUN(.argv = SHELL("printf 12345 >&2; exec sleep 100"), .errors = &errors, .max_bytes = 4),
        -EFBIG);
    assert_string_equal(sw_buf_str(&errors), "1234");
}

static void program_is_killed_at_the_timeout(void **state)
{
    const int64_t start_ns = sw_mono_ns();

    (void)state;
    assert_int_equal(RUN(.argv = SHELL("trap '' TERM; exec sleep 100"), .timeout_ms = 100),
                     SW_E_DEADLINE);
    assert_true(sw_mono_ns() - start_ns >= 99 * SW_NS_PER_MS);
    assert_string_equal(err.msg, "sh did not finish within 0.1 s");
}

static void missing_program_is_an_error(void **state)
{
    static const char *const argv[] = { "/nonexistent/program", NULL };

    (void)state;
    assert_int_equal(RUN(.argv = argv), -ENOENT);
    assert_int_equal(RUN(.argv = argv, .path = "swarm-nonexistent"), -ENOENT);
    assert_int_equal(RUN(.argv = argv, .path = "/dev/null"), -EACCES);
}

static void process_that_keeps_the_output_open_is_not_waited_for(void **state)
{
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    /* The background process ends when this test closes the pipe. */
    assert_int_equal(fcntl(ends[1], F_SETFD, FD_CLOEXEC), 0);
    assert_int_equal(RUN(.argv = SHELL("exec 9<&0; cat <&9 & echo done"), .input_fd = ends[0],
                         .output = &output),
                     0);
    assert_string_equal(sw_buf_str(&output), "done\n");
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static int disable_pidfd(void **state)
{
    (void)state;
    has_pidfd = false;
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(result_is_the_exit_status_or_the_signal),
        cmocka_unit_test(streams_are_separate_or_merged_or_dropped),
        cmocka_unit_test(input_is_a_descriptor_or_empty),
        cmocka_unit_test(path_and_environment_can_be_given),
        cmocka_unit_test(input_and_output_may_be_larger_than_a_pipe),
        cmocka_unit_test(too_much_output_is_cut_and_ends_the_program),
        cmocka_unit_test(program_is_killed_at_the_timeout),
        cmocka_unit_test(missing_program_is_an_error),
        cmocka_unit_test(process_that_keeps_the_output_open_is_not_waited_for),
    };
    const int failed = cmocka_run_group_tests_name("with pidfd_open", tests, NULL, NULL);

    return failed + cmocka_run_group_tests_name("without pidfd_open", tests, disable_pidfd, NULL);
}
