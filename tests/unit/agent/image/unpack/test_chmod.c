/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/image/unpack/chmod.h"

static void symbolic_modes_match_chmod(void **state)
{
    static const struct {
        const char *words;
        uint32_t before, file, folder;
    } cases[] = {
        { "u=rwX,go=rX", 0600, 0644, 0755 }, { "u=rwX,go=rX", 0710, 0755, 0755 },
        { "+x", 0644, 0755, 0755 },          { "a-w", 0777, 0555, 0555 },
        { "go=", 0755, 0700, 0700 },         { "u+s,g-x+w", 0755, 04765, 04765 },
        { "g=u", 0640, 0660, 0660 },         { "o+t", 0755, 01755, 01755 },
        { "u=rw", 06755, 02655, 06655 },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_true(chmod_is_good(cases[i].words));
        assert_int_equal(chmod_apply(cases[i].words, cases[i].before, false), cases[i].file);
        assert_int_equal(chmod_apply(cases[i].words, cases[i].before, true), cases[i].folder);
    }
}

static void invalid_symbolic_modes_are_rejected(void **state)
{
    static const char *const bad[] = { "", "u", "rw", "u=rwz", "u=r,", ",u=r", "0755x", "u+r g+w" };

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        assert_false(chmod_is_good(bad[i]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(symbolic_modes_match_chmod),
        cmocka_unit_test(invalid_symbolic_modes_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
