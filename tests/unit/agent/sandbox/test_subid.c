/* SPDX-License-Identifier: Apache-2.0
 * test_subid.c - parsing of /etc/subuid and /etc/subgid. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/sandbox/subid.h"
#include "common/io/remove.h"

static void put(const char *dir, const char *name, const char *text)
{
    char path[64];
    FILE *f;

    if (text == NULL)
        return;
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

/* @wanted is "<uid gid count>", or a part of the expected error message. */
static void expect(const char *remap, const char *uids, const char *gids, const char *wanted)
{
    char dir[] = "/tmp/swarm-subid-XXXXXX";
    struct userns_map map;
    struct sw_err result;
    struct sw_err err;

    assert_non_null(mkdtemp(dir));
    put(dir, "subuid", uids);
    put(dir, "subgid", gids);
    if (subid_find(remap, dir, &map, &result) == 0)
        (void)snprintf(result.msg, sizeof(result.msg), "<%u %u %u>", map.uid, map.gid, map.count);
    assert_int_equal(sw_remove_tree(dir, &err), 0);
    if (strstr(result.msg, wanted) == NULL)
        fail_msg("%s, not %s", result.msg, wanted);
}

static void first_range_of_the_name_is_used(void **state)
{
    (void)state;
    expect("a", "ab:1:1\nnonsense\na:100:20\na:900:9\n", "a:200:10", "<100 200 10>");
    expect("a:g", "a:100:10\n", "a:200:10\ng:300:10\n", "<100 300 10>");
    expect("a",
           "\xef\xbb\xbf"
           "a:100:10\r\n",
           "#a:1:1\n\n a : 200 : 10 # ours\n", "<100 200 10>");
}

static void default_is_dockremap_or_a_built_in_range(void **state)
{
    (void)state;
    expect("default", "dockremap:100:10\n", "dockremap:200:10\n", "<100 200 10>");
    expect("default", NULL, "", "<1879048192 1879048192 16777216>");
    expect("default", "dockremap:100:10\n", NULL, "/subgid has no line for \"dockremap\"");
}

static void errors_name_the_file_and_line(void **state)
{
    static const char *const wrong[] = {
        "\na",      "\na:100",   "\na:0:10",         "\na:100:0",
        "\na:-5:1", "\na:1:2:3", "\na:4294967290:6", "\na:4294967297:1"
    };

    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        expect("a", wrong[i], "a:200:10", "/subuid: line 2: not NAME:FIRST:COUNT");
    expect("a", "b:100:10", "a:200:10", "/subuid has no line for \"a\"");
    expect("a:", "a:100:10", "", "is not USER, USER:GROUP or default");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(first_range_of_the_name_is_used),
        cmocka_unit_test(default_is_dockremap_or_a_built_in_range),
        cmocka_unit_test(errors_name_the_file_and_line),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
