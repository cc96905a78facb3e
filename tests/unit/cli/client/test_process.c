/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/client/os.h"
#include "cli/client/process.h"
#include "cli/client/ssh.h"

static struct sw_err err;

static void on_line(void *arg, const char *line)
{
    sw_buf_printf(arg, "[%s]", line);
}

static int shell(const char *script, const struct sw_buf *input, struct sw_buf *output,
                 unsigned timeout_s)
{
    const struct process_io io = { .input = input,
                                   .output = output,
                                   .on_error_line = on_line,
                                   .arg = output,
                                   .timeout_s = timeout_s };
    SW_CLEANUP(process_fini) struct process p = PROCESS_INIT;
    const char *const argv[] = { "sh", "-c", script, NULL };

    assert_int_equal(process_start(&p, argv, (struct process_options){ .no_terminal = true }, &err),
                     0);
    return process_wait(&p, &io, &err);
}

static void input_larger_than_a_pipe_is_exchanged_or_dropped(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf input = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;

    (void)state;
    for (int i = 0; i < 100000; i++)
        sw_buf_printf(&input, "%d\n", i);
    assert_int_equal(shell("cat", &input, &output, 60), 0);
    assert_string_equal(sw_buf_str(&output), sw_buf_str(&input));
    assert_int_equal(shell("exit 3", &input, &output, 60), 3);
}

static void error_output_arrives_as_lines(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;

    (void)state;
    assert_int_equal(shell("printf 'a\\r\\n\\nb' >&2; kill -9 $$", NULL, &output, 60), 128 + 9);
    assert_string_equal(sw_buf_str(&output), "[a][][b]");
}

static void child_that_does_not_finish_hits_the_deadline(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;

    (void)state;
    assert_int_equal(shell("exec cat", NULL, &output, 1), SW_E_DEADLINE);
}

static void helper_gets_input_and_a_variable_and_has_an_output_limit(void **state)
{
    static const char *const echo[] = { "sh", "-c", "cat; printf $A; exit 2", NULL };
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;

    (void)state;
    assert_int_equal(process_ask(echo, "A=b", "a", &output, &err), 2);
    assert_string_equal(sw_buf_str(&output), "ab");
    assert_int_equal(
        process_ask((const char *const[]){ "/nonexistent", NULL }, NULL, "", &output, &err),
        PROCESS_ABSENT);
    assert_int_equal(process_ask((const char *const[]){ "yes", NULL }, NULL, "", &output, &err),
                     SW_E_DEADLINE);
    assert_string_equal(err.msg, "yes timed out or produced too much output");
}

static void quoted_text_reaches_a_shell_unchanged(void **state)
{
    static const char text[] = "it's $HOME `a` $(b) \"c\" \\ *\n; d";
    SW_CLEANUP(sw_buf_fini) struct sw_buf script = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;

    (void)state;
    sw_buf_puts(&script, "printf %s ");
    ssh_quote(&script, text);
    assert_int_equal(shell(sw_buf_str(&script), NULL, &output, 60), 0);
    assert_string_equal(sw_buf_str(&output), text);
}

/* The child has a session of its own and does not read its input. It inherits @fds[1]. */
static void child_ends_when_the_process_group_of_its_parent_is_killed(void **state)
{
    int fds[2], status;
    pid_t parent;
    char byte;

    (void)state;
    assert_int_equal(pipe(fds), 0);
    parent = fork();
    if (parent == 0) {
        const char *const argv[] = { "sh", "-c", "echo ready; exec sleep 60", NULL };
        struct sw_buf output = SW_BUF_INIT;
        const struct process_io io = { .output = &output, .until = "ready", .timeout_s = 30 };
        struct process p = PROCESS_INIT;

        if (setsid() > 0 &&
            process_start(&p, argv, (struct process_options){ .no_terminal = true }, &err) == 0 &&
            process_wait(&p, &io, &err) == PROCESS_RUNNING)
            (void)kill(0, SIGKILL);
        _exit(1);
    }
    (void)close(fds[1]);
    assert_int_equal(waitpid(parent, &status, 0), parent);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(os_poll(&(struct pollfd){ .fd = fds[0], .events = POLLIN }, 1, 30000), 1);
    assert_int_equal(read(fds[0], &byte, 1), 0);
    (void)close(fds[0]);
}

static void watchdog_keeps_no_descriptor_of_its_parent_open(void **state)
{
    struct watchdog w = { 0 };
    int fds[2];
    pid_t child;

    (void)state;
    assert_int_equal(pipe(fds), 0);
    child = watchdog_fork(&w);
    if (child == 0)
        _exit(0);
    (void)close(fds[1]);
    assert_int_equal(os_poll(&(struct pollfd){ .fd = fds[0], .events = POLLIN }, 1, 30000), 1);
    watchdog_stop(&w);
    assert_int_equal(waitpid(child, NULL, 0), child);
    (void)close(fds[0]);
}

static int count_descriptors(void)
{
    int n = 0;

    for (int fd = 0; fd < 256; fd++)
        n += fcntl(fd, F_GETFD) >= 0;
    return n;
}

static void process_takes_the_documented_number_of_descriptors(void **state)
{
    const char *const argv[] = { "cat", NULL };
    SW_CLEANUP(process_fini) struct process p = PROCESS_INIT;
    const int before = count_descriptors();

    (void)state;
    assert_int_equal(process_start(&p, argv, (struct process_options){ 0 }, &err), 0);
    assert_int_equal(count_descriptors() - before, PROCESS_FDS);
}

static void error_output_can_be_a_terminal_and_no_process_is_left(void **state)
{
    const char *const argv[] = { "sh", "-c", "test -t 2 && printf '\\rConfirm\\r\\n' >&2", NULL };
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    SW_CLEANUP(process_fini) struct process p = PROCESS_INIT;
    const struct process_io io = {
        .output = &lines, .on_error_line = on_line, .arg = &lines, .timeout_s = 60
    };

    (void)state;
    assert_int_equal(
        process_start(&p, argv, (struct process_options){ .errors_terminal = true }, &err), 0);
    assert_int_equal(process_wait(&p, &io, &err), 0);
    assert_string_equal(sw_buf_str(&lines), "[Confirm]");
    assert_true(waitpid(-1, NULL, WNOHANG) < 0 && errno == ECHILD);
}

static void pending_and_new_signals_are_read_from_a_descriptor(void **state)
{
    unsigned char numbers[4];
    sigset_t set, previous;
    int fd;

    (void)state;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGUSR1);
    (void)sigaddset(&set, SIGUSR2);
    (void)sigprocmask(SIG_BLOCK, &set, &previous);
    (void)raise(SIGUSR2);
    fd = os_signals_open(&set);
    (void)raise(SIGUSR1);
    assert_int_equal(read(fd, numbers, sizeof(numbers)), 2);
    assert_int_equal(numbers[0], SIGUSR2);
    assert_int_equal(numbers[1], SIGUSR1);
    os_signals_close(&set);
    assert_true(signal(SIGUSR1, SIG_DFL) == SIG_DFL);
    (void)sigprocmask(SIG_SETMASK, &previous, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(input_larger_than_a_pipe_is_exchanged_or_dropped),
        cmocka_unit_test(error_output_arrives_as_lines),
        cmocka_unit_test(child_that_does_not_finish_hits_the_deadline),
        cmocka_unit_test(helper_gets_input_and_a_variable_and_has_an_output_limit),
        cmocka_unit_test(quoted_text_reaches_a_shell_unchanged),
        cmocka_unit_test(child_ends_when_the_process_group_of_its_parent_is_killed),
        cmocka_unit_test(watchdog_keeps_no_descriptor_of_its_parent_open),
        cmocka_unit_test(process_takes_the_documented_number_of_descriptors),
        cmocka_unit_test(error_output_can_be_a_terminal_and_no_process_is_left),
        cmocka_unit_test(pending_and_new_signals_are_read_from_a_descriptor),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
