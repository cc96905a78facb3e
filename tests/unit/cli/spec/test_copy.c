/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/spec/copy.h"
#include "common/base/macro.h"

static void operand_is_split_into_container_and_path(void **state)
{
    static const char *const rows[][3] = {
        { "web:/etc", "web", "/etc" }, { "web:", "web", "" },  { "file", "", "file" },
        { "./a:b", "", "./a:b" },      { "/a:b", "", "/a:b" }, { "-", "", "-" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr) char *container = NULL;

        assert_string_equal(copy_split(rows[i][0], &container), rows[i][2]);
        assert_string_equal(container, rows[i][1]);
    }
}

static void path_is_cut_into_directory_and_last_component(void **state)
{
    static const char *const rows[][3] = { { "/a/b", "/a", "b" },     { "/a/b/", "/a", "b" },
                                           { "/a/b/.", "/a/b", "." }, { "/", "/", "/" },
                                           { "/a", "/", "a" },        { "a", ".", "a" } };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr) char *folder = NULL;
        SW_CLEANUP(sw_free_ptr) char *last = NULL;

        copy_cut(rows[i][0], &folder, &last);
        assert_string_equal(folder, rows[i][1]);
        assert_string_equal(last, rows[i][2]);
    }
}

static void cleaning_keeps_a_trailing_slash_or_dot(void **state)
{
    static const char *const rows[][2] = {
        { "x", "/here/x" },          { "x/", "/here/x/" }, { ".", "/here/." },
        { "x/../y/.", "/here/y/." }, { "/", "/" },         { "/.", "/." },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr) char *clean = copy_clean("/here", rows[i][0]);

        assert_string_equal(clean, rows[i][1]);
    }
}

/* Each row has the source and whether it is a directory; the destination and its type ('f', 'd', or
 * 0 if absent); the expected directory to extract into; and an entry's name before and after
 * renaming. If the copy is invalid, the last column is the error. */
static void plan_follows_the_rules_of_docker_cp(void **state)
{
    static const struct {
        const char *from;
        bool folder;
        const char *to;
        char there;
        const char *into, *entry, *name;
    } rows[] = {
        { "/etc/passwd", false, "/x", 'd', "/x", "passwd", "passwd" },
        { "/etc/passwd", false, "/x", 'f', "/", "passwd", "x" },
        { "/etc/passwd", false, "/x/new", 0, "/x", "passwd", "new" },
        { "/etc", true, "/x", 'd', "/x", "etc/passwd", "etc/passwd" },
        { "/etc/.", true, "/x", 'd', "/x", "./passwd", "./passwd" },
        { "/etc", true, "/x/new", 0, "/x", "etc/passwd", "new/passwd" },
        { "/etc/.", true, "/x/new", 0, "/x", "./passwd", "new/passwd" },
        { "/", true, "/x/new", 0, "/x", "/bin/sh", "new/bin/sh" },
        { "/etc", true, "/x/new", 0, "/x", "etcetera", "etcetera" },
        { "/etc", true, "/x", 'f', NULL, NULL, "cannot copy directory" },
        { "/etc/passwd", false, "/x/new/", 0, NULL, NULL, "no such directory" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        const struct copy_end from = { rows[i].from, true, rows[i].folder };
        const struct copy_end to = { rows[i].to, rows[i].there != 0, rows[i].there == 'd' };
        SW_CLEANUP(copy_plan_fini) struct copy_plan plan = { .folder = NULL };
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        struct sw_err err;

        if (copy_plan(&from, NULL, &to, &plan, &err) < 0) {
            assert_string_equal(err.msg, rows[i].name);
            continue;
        }
        name = copy_name(&plan, rows[i].entry);
        assert_string_equal(plan.folder, rows[i].into);
        assert_string_equal(name, rows[i].name);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operand_is_split_into_container_and_path),
        cmocka_unit_test(path_is_cut_into_directory_and_last_component),
        cmocka_unit_test(cleaning_keeps_a_trailing_slash_or_dot),
        cmocka_unit_test(plan_follows_the_rules_of_docker_cp),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
