/* SPDX-License-Identifier: Apache-2.0
 * When a manager counts as unable to write, and when that ends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/daemon/write_check.h"

static struct write_check w;
static int64_t now_ms;

static int setup(void **state)
{
    (void)state;
    w = (struct write_check){ 0 };
    now_ms = 1000;
    return 0;
}

/* Return: the error after one update in each of @seconds. */
static const char *after(unsigned seconds, struct consensus_status st)
{
    for (; seconds > 0; seconds--, now_ms += 1000)
        write_check_update(&w, &st, "/state", now_ms, now_ms);
    assert_int_equal(w.since_ms != 0, w.error[0] != '\0');
    return w.error;
}

#define AFTER(seconds, ...) after(seconds, (struct consensus_status){ __VA_ARGS__ })

static void each_cause_is_named(void **state)
{
    (void)state;
    assert_string_equal(AFTER(1, .read_only = true), "the file system of /state is read-only");
    assert_string_equal(AFTER(1, .disk_full = true), "the file system of /state is full");
    assert_non_null(strstr(AFTER(1, .write_wait_ms = 15000), "has not completed a write"));
    assert_non_null(strstr(AFTER(1, .commit_wait_ms = 15000), "too few managers have stored"));
    assert_int_equal(w.since_ms, 1000);
    assert_string_equal(AFTER(1, .write_wait_ms = 14000, .commit_wait_ms = 14000), "");
}

static void nearly_full_disk_counts_only_for_a_leader_without_a_successor(void **state)
{
    (void)state;
    assert_string_equal(AFTER(2, .disk_low = true, .ready = true), "");
    assert_string_equal(AFTER(60, .disk_low = true), "");
    assert_non_null(strstr(AFTER(3, .disk_low = true, .ready = true), "all changes are refused"));
    assert_string_equal(AFTER(1, .ready = true), "");
}

static void released_reserve_does_not_end_the_problem(void **state)
{
    (void)state;
    write_check_failed(&w, 500, "no space");
    assert_non_null(strstr(AFTER(60, .disk_low = true), "still nearly full"));
    assert_int_equal(w.since_ms, 500);
    assert_string_equal(AFTER(1, .voter = true), "");
}

static void failed_write_counts_until_raft_has_run_for_a_while(void **state)
{
    (void)state;
    write_check_failed(&w, 500, "I/O error");
    assert_string_equal(AFTER(10, .voter = true), "I/O error");
    write_check_failed(&w, now_ms, "another");
    assert_string_equal(AFTER(10, .voter = true), "another");
    assert_int_equal(w.since_ms, 500);
    assert_string_equal(AFTER(1, .voter = true), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_cause_is_named, setup),
        cmocka_unit_test_setup(nearly_full_disk_counts_only_for_a_leader_without_a_successor,
                               setup),
        cmocka_unit_test_setup(released_reserve_does_not_end_the_problem, setup),
        cmocka_unit_test_setup(failed_write_counts_until_raft_has_run_for_a_while, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
