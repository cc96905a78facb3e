/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/json_limit.h"
#include "common/base/macro.h"
#include "tests/lib/test_heap.h"

static struct test_heap heap;
static struct sw_buf input;
static struct sw_err err;

static int setup(void **state)
{
    (void)state;
    test_heap_init(&heap);
    sw_buf_init(&input);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sw_buf_fini(&input);
    test_heap_check(&heap);
    test_heap_fini(&heap);
    return 0;
}

static int check(const char *head, const char *item, size_t n, const char *tail)
{
    sw_buf_clear(&input);
    sw_buf_puts(&input, head);
    for (size_t i = 0; i < n; i++)
        sw_buf_puts(&input, item);
    sw_buf_puts(&input, tail);
    heap.peak = heap.bytes;
    return sw_json_check_size(sw_buf_str(&input), input.len, "the text", &err);
}

static void error_names_the_limit(void **state)
{
    (void)state;
    assert_int_equal(check("[", "0,", 399999, "0]"), 0);
    assert_int_equal(check("[", "0,", 400000, "0]"), SW_E_INVALID);
    assert_string_equal(err.msg, "the text has more than 400000 JSON values");
}

static void punctuation_in_strings_is_not_counted(void **state)
{
    (void)state;
    assert_int_equal(check("[\"\\\"", "{[,", 200000, "\"]"), 0);
}

static void all_ports_can_be_exposed_and_published(void **state)
{
    const char *port = "\"1/udp\":{},\"1/udp\":[{\"HostIp\":\"\",\"HostPort\":\"1\"}],";

    (void)state;
    assert_int_equal(check("{", port, 65535, "\"a\":0}"), 0);
}

static void large_text_is_an_error_when_memory_is_short(void **state)
{
    (void)state;
    assert_int_equal(check("[", "{},", 1000, "0]"), 0);
    test_heap_fail_nth(&heap, 1);
    assert_int_equal(check("[", "{},", 1000, "0]"), -ENOMEM);
}

static void jansson_allocates_no_more_than_was_checked(void **state)
{
    static const char *const shapes[][3] = {
        { "[", "{},", "0]" },
        { "[", "[[[[]]]],", "0]" },
        { "[", "{\"\":{\"\":{\"\":{\"\":{\"\":{\"\":{\"\":{\"\":{}}}}}}}}},", "0]" },
        { "{\"", "a key of just over 128 KiB .....", "\":0}" },
    };

    (void)state;
    json_set_alloc_funcs(sw_malloc, sw_free);
    for (size_t i = 0; i < SW_ARRAY_LEN(shapes); i++) {
        json_auto_t *decoded = NULL;
        size_t checked;

        assert_int_equal(check(shapes[i][0], shapes[i][1], 4097, shapes[i][2]), 0);
        checked = heap.peak;
        decoded = json_loads(sw_buf_str(&input), 0, NULL);
        assert_non_null(decoded);
        assert_int_equal(heap.peak, checked);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(error_names_the_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(punctuation_in_strings_is_not_counted, setup, teardown),
        cmocka_unit_test_setup_teardown(all_ports_can_be_exposed_and_published, setup, teardown),
        cmocka_unit_test_setup_teardown(large_text_is_an_error_when_memory_is_short, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(jansson_allocates_no_more_than_was_checked, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
