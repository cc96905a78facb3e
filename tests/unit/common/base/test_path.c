/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/path.h"

static void paths_are_cleaned_as_in_go(void **state)
{
    static const struct {
        const char *path, *clean, *in_root;
        bool is_local;
    } rows[] = {
        { "", ".", "/", true },
        { "//", "/", "/", false },
        { "/../a/./b/../c/", "/a/c", "/a/c", false },
        { "a//b/..", "a", "/a", true },
        { "a/..", ".", "/", true },
        { "a/../..", "..", "/", false },
        { "../../a/b/../../../c", "../../../c", "/c", false },
        { "..a/.../.b", "..a/.../.b", "/..a/.../.b", true },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr) char *clean = sw_path_clean(rows[i].path);
        SW_CLEANUP(sw_free_ptr) char *in_root = sw_path_join("", rows[i].path);

        assert_string_equal(clean, rows[i].clean);
        assert_string_equal(in_root, rows[i].in_root);
        assert_int_equal(sw_path_is_local(rows[i].path), rows[i].is_local);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(paths_are_cleaned_as_in_go) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
