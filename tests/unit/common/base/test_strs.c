/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/strs.h"
#include "tests/lib/test_heap.h"

static void insert_keeps_the_list_sorted_and_unique(void **state)
{
    struct sw_strs l = { 0 };

    (void)state;
    assert_int_equal(sw_strs_insert(&l, "b"), 0);
    assert_int_equal(sw_strs_insert(&l, "c"), 0);
    assert_int_equal(sw_strs_insert(&l, "a"), 0);
    assert_int_equal(sw_strs_insert(&l, "b"), 0);
    assert_int_equal(l.n, 3);
    assert_int_equal(sw_strs_index(&l, "a"), 0);
    assert_int_equal(sw_strs_index(&l, "c"), 2);
    sw_strs_remove(&l, 1);
    assert_false(sw_strs_has(&l, "b"));
    assert_string_equal(l.v[1], "c");
    assert_null(l.v[2]);
    sw_strs_fini(&l);
}

static void failed_append_is_sticky_and_failed_insert_is_not(void **state)
{
    struct sw_strs l = { 0 };
    struct test_heap heap;

    (void)state;
    test_heap_init(&heap);
    for (size_t nth = 1; nth <= 2; nth++) {
        test_heap_fail_nth(&heap, nth);
        assert_int_equal(sw_strs_insert(&l, "a"), -ENOMEM);
    }
    assert_int_equal(sw_strs_insert(&l, "a"), 0);
    test_heap_fail_nth(&heap, 1);
    sw_strs_add(&l, "b");
    sw_strs_add(&l, "c");
    assert_true(sw_strs_failed(&l));
    assert_int_equal(l.n, 1);
    sw_strs_fini(&l);
    test_heap_check(&heap);
    test_heap_fini(&heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(insert_keeps_the_list_sorted_and_unique),
        cmocka_unit_test(failed_append_is_sticky_and_failed_insert_is_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
