/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/log/log.h"

/* Captures a warning from standard error, with JOURNAL_STREAM naming that stream or another one. */
static void print_warning(bool journal, char *out, size_t room)
{
    char stream[64];
    struct stat st;
    int pipes[2];
    int old = dup(STDERR_FILENO);
    ssize_t n;

    assert_int_equal(pipe(pipes), 0);
    assert_int_equal(dup2(pipes[1], STDERR_FILENO), STDERR_FILENO);
    assert_int_equal(fstat(STDERR_FILENO, &st), 0);
    (void)snprintf(stream, sizeof(stream), "%llu:%llu", (unsigned long long)st.st_dev,
                   (unsigned long long)st.st_ino + (journal ? 0 : 1));
    assert_int_equal(setenv("JOURNAL_STREAM", stream, 1), 0);
    sw_log_init("prog", SW_LOG_INFO);
    log_warn("disk is full path=%s", "/x");
    n = read(pipes[0], out, room - 1);
    assert_true(n > 0);
    out[n] = '\0';
    assert_int_equal(dup2(old, STDERR_FILENO), STDERR_FILENO);
    (void)close(old);
    (void)close(pipes[0]);
    (void)close(pipes[1]);
}

static void journal_lines_have_a_priority_and_no_timestamp(void **state)
{
    char line[256];

    (void)state;
    print_warning(true, line, sizeof(line));
    assert_string_equal(line, "<4>prog: disk is full path=/x\n");
}

static void other_lines_have_a_timestamp_and_a_level(void **state)
{
    char line[256];

    (void)state;
    print_warning(false, line, sizeof(line));
    assert_non_null(strstr(line, "Z warn  prog: disk is full path=/x\n"));
    assert_true(line[0] == '2' && line[10] == 'T');
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(journal_lines_have_a_priority_and_no_timestamp),
        cmocka_unit_test(other_lines_have_a_timestamp_and_a_level),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
