/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/image/unpack/tarpath.h"
#include "common/base/macro.h"

static void paths_are_cleaned_and_may_not_leave(void **state)
{
    static const struct {
        const char *in, *out; /* NULL: refused */
    } cases[] = {
        { "a", "a" },
        { "/a/b", "a/b" },
        { "./a/./b/", "a/b" },
        { "", "" },
        { "/", "" },
        { ".", "" },
        { "a/../b", "b" },
        { "a/b/..", "a" },
        { "a/..", "" },
        { "..", NULL },
        { "../x", NULL },
        { "a/../../x", NULL },
        { "/../x", NULL },
        { "a//b", "a/b" },
        { "...", "..." },
        { "a/..b", "a/..b" },
        { "a/b/../../c", "c" },
        { "toolongpath1", NULL },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        char out[12];
        bool ok = tarpath_clean(cases[i].in, out, sizeof(out));

        assert_int_equal(ok, cases[i].out != NULL);
        if (ok)
            assert_string_equal(out, cases[i].out);
    }
}

static void whiteouts_are_told_from_files(void **state)
{
    char t[64] = "";

    (void)state;
    assert_int_equal(tarpath_kind("a/b", t, sizeof(t)), TARPATH_PLAIN);
    assert_int_equal(tarpath_kind("a/.wh.b", t, sizeof(t)), TARPATH_WHITEOUT);
    assert_string_equal(t, "a/b");
    assert_int_equal(tarpath_kind(".wh.b", t, sizeof(t)), TARPATH_WHITEOUT);
    assert_string_equal(t, "b");
    assert_int_equal(tarpath_kind("a/c/.wh..wh..opq", t, sizeof(t)), TARPATH_OPAQUE);
    assert_string_equal(t, "a/c");
    assert_int_equal(tarpath_kind(".wh..wh..opq", t, sizeof(t)), TARPATH_OPAQUE);
    assert_string_equal(t, "");
    assert_int_equal(tarpath_kind("a/.wh..wh.plnk", t, sizeof(t)), TARPATH_IGNORE);
    assert_int_equal(tarpath_kind("a/.wh.", t, sizeof(t)), TARPATH_IGNORE);
    assert_int_equal(tarpath_kind("a/.wh...", t, sizeof(t)), TARPATH_IGNORE); /* would be ".." */
    assert_int_equal(tarpath_kind("a/.wh.b/c", t, sizeof(t)), TARPATH_PLAIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_are_cleaned_and_may_not_leave),
        cmocka_unit_test(whiteouts_are_told_from_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
