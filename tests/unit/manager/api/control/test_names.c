/* SPDX-License-Identifier: Apache-2.0
 * Generated names for services that were created without one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/rules/name.h"
#include "manager/api/control/names.h"

static void made_names_are_valid_and_differ_when_the_first_was_taken(void **state)
{
    char a[NAME_MADE_MAX];
    char b[NAME_MADE_MAX];

    (void)state;
    name_make(0, 0, a);
    assert_string_equal(a, "amber_alder");
    name_make(33, 0, a); /* the second word of both lists */
    assert_string_equal(a, "brave_badger");
    for (uint32_t i = 0; i < 4096; i++) {
        name_make(i * 2654435761u, i & 1, a);
        assert_true(sw_name_is_dns(a));
    }
    name_make(5 + 1024 * 7, 0, a);
    name_make(5 + 1024 * 7, 1, b);
    assert_int_equal(strncmp(a, b, strlen(a)), 0);
    assert_string_equal(b + strlen(a), "7");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(made_names_are_valid_and_differ_when_the_first_was_taken),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
