/* SPDX-License-Identifier: Apache-2.0
 * Helper processes: spawning, exit, detaching, and the delay before a restart. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "common/io/helper.h"

static struct {
    uv_loop_t loop;
    uv_timer_t tick; /* keeps the loop alive, which a helper does not */
    struct sw_helper *helper;
    int exits;
    int64_t status;
    int signo;
    struct sw_err err;
} t;

static void on_tick(uv_timer_t *timer)
{
    (void)timer;
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    return uv_loop_init(&t.loop) || uv_timer_init(&t.loop, &t.tick) ||
           uv_timer_start(&t.tick, on_tick, 10, 10);
}

/* Fails if a handle is still open. */
static int teardown(void **state)
{
    (void)state;
    uv_close((uv_handle_t *)&t.tick, NULL);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    return uv_loop_close(&t.loop);
}

static void on_helper_exit(void *arg, int64_t status, int signo)
{
    assert_ptr_equal(arg, &t);
    assert_null(t.helper);
    t.exits++;
    t.status = status;
    t.signo = signo;
}

static pid_t spawn_shell(const char *script, struct sw_helper_options o)
{
    o.loop = &t.loop;
    o.argv = (const char *[]){ "/bin/sh", "-c", script, NULL };
    o.stdin_fd = -1;
    o.on_exit = on_helper_exit;
    o.arg = &t;
    assert_int_equal(sw_helper_spawn(&t.helper, &o, &t.err), 0);
    return sw_helper_pid(t.helper);
}

static void run_until_reaped(pid_t pid)
{
    for (int i = 0; i < 3000 && kill(pid, 0) == 0; i++)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    assert_int_equal(kill(pid, 0), -1);
}

static void helper_gets_descriptors_and_environment_and_reports_its_status(void **state)
{
    char text[8] = "";
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    run_until_reaped(spawn_shell("printf $A >&3; exit 7",
                                 (struct sw_helper_options){ .env = (const char *[]){ "A=b", NULL },
                                                             .fds = &ends[1],
                                                             .n_fds = 1 }));
    assert_int_equal(t.exits, 1);
    assert_int_equal(t.status, 7);
    assert_int_equal(read(ends[0], text, sizeof(text) - 1), 1);
    assert_string_equal(text, "b");
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static void killed_helper_reports_the_signal(void **state)
{
    pid_t pid = spawn_shell("exec sleep 60", (struct sw_helper_options){ 0 });

    (void)state;
    sw_helper_kill(t.helper, SIGKILL);
    run_until_reaped(pid);
    assert_int_equal(t.signo, SIGKILL);
}

static void missing_program_fails_without_a_callback(void **state)
{
    (void)state;
    for (int no_new_privs = 0; no_new_privs <= 1; no_new_privs++) {
        const struct sw_helper_options o = { .loop = &t.loop,
                                             .argv = (const char *[]){ "/no/such/program", NULL },
                                             .stdin_fd = -1,
                                             .no_new_privs = no_new_privs,
                                             .on_exit = on_helper_exit };

        assert_int_equal(sw_helper_spawn(&t.helper, &o, &t.err), -ENOENT);
        assert_string_equal(t.err.msg, "start /no/such/program: no such file or directory");
        assert_null(t.helper);
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    }
    assert_int_equal(t.exits, 0);
}

static void detached_helper_is_reaped_without_a_callback(void **state)
{
    pid_t pid = spawn_shell("true", (struct sw_helper_options){ 0 });

    (void)state;
    sw_helper_detach(t.helper);
    assert_null(t.helper);
    run_until_reaped(pid);
    assert_int_equal(t.exits, 0);
}

static void closed_helper_keeps_running(void **state)
{
    pid_t pid = spawn_shell("exec sleep 60", (struct sw_helper_options){ 0 });
    int status;

    (void)state;
    sw_helper_close(t.helper);
    assert_null(t.helper);
    (void)uv_run(&t.loop, UV_RUN_ONCE);
    assert_int_equal(kill(pid, SIGUSR1), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(WTERMSIG(status), SIGUSR1);
}

static void no_new_privs_applies_to_the_helper_only(void **state)
{
    const int before = prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0);

    (void)state;
    run_until_reaped(spawn_shell("grep -q 'NoNewPrivs:.1' /proc/self/status && exit 3",
                                 (struct sw_helper_options){ .no_new_privs = true }));
    assert_int_equal(t.status, 3);
    assert_int_equal(prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0), before);
}

static void restart_delay_doubles_until_the_helper_has_run_long_enough(void **state)
{
    const struct sw_restart_policy policy = { 10000, 40000, .stable_ms = 20 };
    struct sw_restart r;

    (void)state;
    sw_restart_init(&r, &t.loop, &policy, NULL, NULL);
    assert_in_range(sw_restart_later(&r), 5000, 9999);
    assert_true(sw_timer_is_running(&r.timer));
    sw_restart_started(&r);
    assert_in_range(sw_restart_later(&r), 10000, 19999);
    assert_in_range(sw_restart_later(&r), 20000, 39999);
    assert_in_range(sw_restart_later(&r), 20000, 39999);
    sw_timer_stop(&r.timer);
    sw_restart_started(&r);
    for (uint64_t until = uv_now(&t.loop) + policy.stable_ms; uv_now(&t.loop) < until;)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    assert_in_range(sw_restart_later(&r), 5000, 9999);
    assert_in_range(sw_restart_later(&r), 10000, 19999);
    sw_timer_fini(&r.timer);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(helper_gets_descriptors_and_environment_and_reports_its_status),
        TEST(killed_helper_reports_the_signal),
        TEST(missing_program_fails_without_a_callback),
        TEST(detached_helper_is_reaped_without_a_callback),
        TEST(closed_helper_keeps_running),
        TEST(no_new_privs_applies_to_the_helper_only),
        TEST(restart_delay_doubles_until_the_helper_has_run_long_enough),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
