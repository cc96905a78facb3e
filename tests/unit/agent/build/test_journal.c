/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/build/priv.h"

static char path[64];
static struct uses uses;
static struct sw_err err;

static int setup(void **state)
{
    (void)state;
    strcpy(path, "/tmp/swarm-journal-XXXXXX");
    return close(mkstemp(path));
}

static int teardown(void **state)
{
    (void)state;
    uses_fini(&uses);
    return unlink(path);
}

static void add(const char *key, int64_t at, uint64_t bytes, const char *text)
{
    struct uses one = { 0 };

    assert_int_equal(uses_add(&one, &(struct use){ .key = (char *)(uintptr_t)key,
                                                   .text = (char *)(uintptr_t)text,
                                                   .uses = 1,
                                                   .bytes = bytes,
                                                   .first_ns = at,
                                                   .last_ns = at }),
                     0);
    assert_int_equal(journal_add(path, &one, &err), 0);
    uses_fini(&one);
}

static size_t read_all(void)
{
    size_t len = 0;

    uses_fini(&uses);
    assert_int_equal(journal_read(path, &uses, &len, &err), 0);
    return len;
}

static void lines_with_the_same_key_are_merged(void **state)
{
    (void)state;
    add("a", 10, 5, "RUN one\ntwo");
    add("b", 20, 0, "COPY x y");
    add("a", 30, 7, "RUN one\ntwo");
    read_all();
    assert_int_equal(uses.n, 2);
    assert_string_equal(uses.v[0].key, "a");
    assert_string_equal(uses.v[0].text, "RUN one two");
    assert_int_equal(uses.v[0].uses, 2);
    assert_int_equal(uses.v[0].bytes, 7);
    assert_int_equal(uses.v[0].first_ns, 10);
    assert_int_equal(uses.v[0].last_ns, 30);
}

static void compaction_preserves_the_totals(void **state)
{
    size_t len;

    (void)state;
    for (int i = 1; i <= 20; i++)
        add("a", i, 3, "RUN x");
    len = read_all();
    assert_int_equal(journal_write(path, &uses, &err), 0);
    assert_true(read_all() < len);
    assert_int_equal(uses.v[0].uses, 20);
    assert_int_equal(uses.v[0].first_ns, 1);
    assert_int_equal(uses.v[0].last_ns, 20);
}

static void truncated_lines_are_skipped(void **state)
{
    FILE *f = fopen(path, "w");

    (void)state;
    assert_non_null(f);
    assert_true(fputs("a 1 5 5 0 RUN x\nb 1 5\n\nc 2 1 6 0 \nd 1 7 7 0 RU", f) > 0);
    assert_int_equal(fclose(f), 0);
    read_all();
    assert_int_equal(uses.n, 3);
    assert_string_equal(uses.v[1].key, "c");
    assert_string_equal(uses.v[1].text, "");
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(lines_with_the_same_key_are_merged),
        T(compaction_preserves_the_totals),
        T(truncated_lines_are_skipped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
