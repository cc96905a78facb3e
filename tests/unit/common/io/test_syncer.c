/* SPDX-License-Identifier: Apache-2.0
 * The syncer: batches, the order of syncs, and failures. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/time.h"
#include "common/io/syncer.h"

#define A_FILE      "/proc/self/exe"
#define A_DIRECTORY "/"

static struct {
    uv_loop_t loop;
    struct sw_syncer *syncer;
    char calls[16]; /* f: fdatasync, d: fsync */
    int fail_with;  /* the errno of the next call; 0: it succeeds */
    struct sw_err err;
} t;

struct result {
    int calls;
    int code;
    size_t syncs; /* how many had been made by then */
};

static int record(char call)
{
    t.calls[strlen(t.calls)] = call;
    errno = t.fail_with;
    t.fail_with = 0;
    return errno != 0 ? -1 : 0;
}

/* These replace the functions of libc, so nothing is really synced. */
int fdatasync(int fd)
{
    (void)fd;
    return record('f');
}

int fsync(int fd)
{
    (void)fd;
    return record('d');
}

static void on_done(void *arg, const struct sw_err *err)
{
    struct result *r = arg;

    r->calls++;
    r->code = err != NULL ? err->code : 0;
    r->syncs = strlen(t.calls);
}

static int wait_since(int64_t since_ns, struct result *r)
{
    return sw_syncer_wait(t.syncer, since_ns, on_done, r, &t.err);
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    assert_int_equal(uv_loop_init(&t.loop), 0);
    t.syncer = sw_syncer_new(&t.loop);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sw_syncer_free(t.syncer);
    return uv_loop_close(&t.loop);
}

static void changes_during_a_sync_share_the_next_one(void **state)
{
    struct result r = { 0 };

    (void)state;
    assert_int_equal(wait_since(0, &r), SW_SYNCER_CLEAN);
    sw_syncer_add(t.syncer, A_FILE); /* starts at once */
    for (int i = 0; i < 5; i++) {
        sw_syncer_add(t.syncer, A_DIRECTORY);
        sw_syncer_add(t.syncer, A_FILE);
    }
    assert_int_equal(wait_since(0, &r), 0);
    assert_int_equal(r.calls, 0);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_string_equal(t.calls, "fdf");
    assert_int_equal(r.calls, 1);
    assert_int_equal(r.code, 0);
    assert_int_equal(r.syncs, 3);
    assert_int_equal(wait_since(0, &r), SW_SYNCER_CLEAN);
}

static void failure_is_reported_for_earlier_changes_only(void **state)
{
    const int64_t before_ns = sw_mono_ns();
    struct result r = { 0 };

    (void)state;
    t.fail_with = EIO;
    sw_syncer_add(t.syncer, A_FILE);
    sw_syncer_add(t.syncer, A_FILE); /* this second sync succeeds, as it would on Linux */
    assert_int_equal(wait_since(before_ns, &r), 0);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(r.code, -EIO);
    assert_int_equal(wait_since(before_ns, &r), -EIO);
    assert_int_equal(wait_since(sw_mono_ns() + 1, &r), SW_SYNCER_CLEAN);
}

static void removed_file_is_skipped(void **state)
{
    struct result r = { 0 };

    (void)state;
    sw_syncer_add(t.syncer, "/proc/self/no-such-file");
    sw_syncer_add(t.syncer, A_FILE);
    assert_int_equal(wait_since(0, &r), 0);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_string_equal(t.calls, "f");
    assert_int_equal(r.calls, 1);
    assert_int_equal(r.code, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(changes_during_a_sync_share_the_next_one, setup, teardown),
        cmocka_unit_test_setup_teardown(failure_is_reported_for_earlier_changes_only, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(removed_file_is_skipped, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
