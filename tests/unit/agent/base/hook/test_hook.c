/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/base/hook/hook.h"
#include "common/io/file.h"

static struct {
    uv_loop_t loop;
    char dir[32];
    char path[64];
    struct hook *hook;
    struct sw_err err;
    int calls;
} f;

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    (void)snprintf(f.dir, sizeof(f.dir), "/tmp/hook-test-%d", (int)getpid());
    (void)snprintf(f.path, sizeof(f.path), "%s/h", f.dir);
    return mkdir(f.dir, 0700) | uv_loop_init(&f.loop);
}

static int teardown(void **state)
{
    (void)state;
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    return unlink(f.path) | rmdir(f.dir) | uv_loop_close(&f.loop);
}

static void on_done(void *arg, const struct sw_err *err)
{
    (void)arg;
    f.calls++;
    f.err = err != NULL ? *err : (struct sw_err){ 0 };
}

static int start(const char *script, uint64_t timeout_ms)
{
    static const char *const args[] = { "take", "a b", NULL };
    const struct hook_options o = { &f.loop, f.dir, "h", args, timeout_ms, on_done, NULL };

    assert_int_equal(sw_file_write(f.path, script, strlen(script), 0700, &f.err), 0);
    return hook_start(&f.hook, &o, &f.err);
}

static int run(const char *script, uint64_t timeout_ms)
{
    assert_int_equal(start(script, timeout_ms), 0);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_int_equal(f.calls, 1);
    return f.err.code;
}

static void hook_gets_its_arguments_but_not_the_environment(void **state)
{
    (void)state;
    assert_int_equal(setenv("PRIVATE", "x", 1), 0);
    assert_int_equal(run("#!/bin/sh\ntest \"$1/$2/$PRIVATE\" = 'take/a b/'\n", 60000), 0);
}

static void error_has_the_last_line_of_a_long_output(void **state)
{
    (void)state;
    assert_int_equal(run("#!/bin/sh\nseq 50000; echo no token >&2; echo; exit 3\n", 60000),
                     SW_E_UNAVAILABLE);
    assert_string_equal(strstr(f.err.msg, "ended"), "ended with status 3: no token");
}

static void hook_is_killed_at_the_deadline(void **state)
{
    (void)state;
    assert_int_equal(run("#!/bin/sh\nsleep 100\n", 20), SW_E_DEADLINE);
}

static void canceled_hook_does_not_call_back(void **state)
{
    (void)state;
    assert_int_equal(start("#!/bin/sh\nsleep 100\n", 60000), 0);
    hook_cancel(f.hook);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_int_equal(f.calls, 0);
}

static void unusable_files_are_refused_with_the_cause(void **state)
{
    (void)state;
    assert_int_equal(hook_check(f.dir, "h", &f.err), SW_E_NOT_FOUND);
    assert_true(start("#!/bin/sh\r\n", 60000) < 0);
    assert_non_null(strstr(f.err.msg, "CR LF"));
    assert_int_equal(hook_check(f.dir, "./h", &f.err), SW_E_INVALID);
    assert_int_equal(chmod(f.path, 0775), 0);
    assert_int_equal(hook_check(f.dir, "h", &f.err), SW_E_PERMISSION);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(hook_gets_its_arguments_but_not_the_environment),
        TEST(error_has_the_last_line_of_a_long_output),
        TEST(hook_is_killed_at_the_deadline),
        TEST(canceled_hook_does_not_call_back),
        TEST(unusable_files_are_refused_with_the_cause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
