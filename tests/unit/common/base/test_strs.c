/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/strs.h"

static void insert_keeps_the_list_sorted_and_unique(void **state)
{
    struct sw_strs l = { 0 };

    (void)state;
    sw_strs_insert(&l, "b");
    sw_strs_insert(&l, "c");
    sw_strs_insert(&l, "a");
    sw_strs_insert(&l, "b");
    assert_int_equal(l.n, 3);
    assert_int_equal(sw_strs_index(&l, "a"), 0);
    assert_int_equal(sw_strs_index(&l, "c"), 2);
    sw_strs_remove(&l, 1);
    assert_false(sw_strs_has(&l, "b"));
    assert_string_equal(l.v[1], "c");
    assert_null(l.v[2]);
    sw_strs_fini(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(insert_keeps_the_list_sorted_and_unique),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
