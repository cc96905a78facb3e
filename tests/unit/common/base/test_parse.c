/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/parse.h"

static void integers_are_checked_for_syntax_and_range(void **state)
{
    static const struct {
        const char *text;
        int result;
        int64_t value;
    } cases[] = {
        { "010", 0, 10 },
        { " +7", 0, 7 },
        { "-0", 0, 0 },
        { "9223372036854775807", 0, INT64_MAX },
        { "-9223372036854775808", 0, INT64_MIN },
        { "9223372036854775808", -ERANGE, 99 },
        { "-9223372036854775809", -ERANGE, 99 },
        { "-18446744073709551615", -ERANGE, 99 },
        { "18446744073709551616", -ERANGE, 99 },
        { "18446744073709551616x", -EINVAL, 99 },
        { "", -EINVAL, 99 },
        { "-", -EINVAL, 99 },
        { "1 ", -EINVAL, 99 },
        { "0x10", -EINVAL, 99 },
        { NULL, -EINVAL, 99 },
    };
    int64_t n;

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        n = 99;
        errno = EBUSY;
        assert_int_equal(sw_int_parse(cases[i].text, INT64_MIN, INT64_MAX, &n), cases[i].result);
        assert_int_equal(errno, EBUSY);
        assert_int_equal(n, cases[i].value);
    }
    assert_int_equal(sw_int_parse("0", 1, 9, &n), -ERANGE);
    assert_int_equal(sw_int_parse("10", 1, 9, &n), -ERANGE);
}

static void unsigned_integers_do_not_wrap(void **state)
{
    uint64_t n = 0;

    (void)state;
    assert_int_equal(sw_uint_parse("-1", UINT64_MAX, &n), -ERANGE);
    assert_int_equal(sw_uint_parse("65536", UINT16_MAX, &n), -ERANGE);
    assert_int_equal(sw_uint_parse("18446744073709551615", UINT64_MAX, &n), 0);
    assert_int_equal(n, UINT64_MAX);
    assert_int_equal(sw_uint_or("-1", 5), 5);
    assert_int_equal(sw_int_or("-1\n", 5), -1);
}

static void scan_advances_only_on_success(void **state)
{
    const char *at = "0x1f-17/tcp";
    uint64_t u = 0;
    int64_t n = 0;

    (void)state;
    assert_int_equal(sw_uint_scan(&at, 0, &u), 0);
    assert_int_equal(u, 31);
    assert_int_equal(sw_uint_scan(&at, 8, &u), -ERANGE);
    assert_int_equal(sw_int_scan(&at, 8, &n), 0);
    assert_int_equal(n, -15);
    assert_int_equal(sw_int_scan(&at, 10, &n), -EINVAL);
    assert_string_equal(at, "/tcp");
}

static void each_boolean_syntax_has_its_own_words(void **state)
{
    bool b;

    (void)state;
    assert_true(sw_bool_or("T", SW_BOOL_GO, false));
    assert_false(sw_bool_or("FALSE", SW_BOOL_GO, true));
    assert_true(sw_bool_or("tRue", SW_BOOL_WORDS, false));
    assert_false(sw_bool_or("Off", SW_BOOL_ANY, true));
    assert_int_equal(sw_bool_parse("tRue", SW_BOOL_GO, &b), -EINVAL);
    assert_int_equal(sw_bool_parse("1", SW_BOOL_WORDS, &b), -EINVAL);
    assert_int_equal(sw_bool_parse("", SW_BOOL_ANY, &b), -EINVAL);
    assert_int_equal(sw_bool_parse(NULL, SW_BOOL_ANY, &b), -EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(integers_are_checked_for_syntax_and_range),
        cmocka_unit_test(unsigned_integers_do_not_wrap),
        cmocka_unit_test(scan_advances_only_on_success),
        cmocka_unit_test(each_boolean_syntax_has_its_own_words),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
