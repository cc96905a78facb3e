/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/base/units.h"

static void check(const char *text, int result, int64_t bytes)
{
    int64_t v = -1;
    int r = sw_size_parse(text, &v);

    if (r != result || v != bytes)
        fail_msg("'%s': result %d, %lld bytes", text, r, (long long)v);
}

static void every_unit_is_a_power_of_1024(void **state)
{
    static const struct {
        const char *text;
        int64_t bytes;
    } rows[] = {
        { "0", 0 },
        { "512", 512 },
        { "512b", 512 },
        { "512B", 512 },
        { "512bb", 512 },
        { "512 ", 512 },
        { "1k", 1024 },
        { "1K", 1024 },
        { "1kb", 1024 },
        { "1KB", 1024 },
        { "1ki", 1024 },
        { "1KI", 1024 },
        { "1KiB", 1024 },
        { "1KIB", 1024 },
        { "1 kb", 1024 },
        { " 1k", 1024 },
        { "+1k", 1024 },
        { "1.k", 1024 },
        { ".5k", 512 },
        { "0.1k", 102 },
        { "1e3", 1000 },
        { "0x10", 16 },
        { "010", 10 },
        { "1.5m", 1572864 },
        { "10 MB", 10485760 },
        { "2g", 2147483648 },
        { "1t", 1099511627776 },
        { "1p", 1125899906842624 },
        { "9223372036854775807", INT64_MAX },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++)
        check(rows[i].text, 0, rows[i].bytes);
}

static void malformed_size_is_refused(void **state)
{
    static const char *const rows[] = { "",    "k",    "abc", "1e",  "1x",
                                        "1kx", "1kbb", "1bi", "1 2", "1  k" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++)
        check(rows[i], -EINVAL, -1);
}

static void size_out_of_range_is_reported_and_clamped(void **state)
{
    (void)state;
    check("-1", -ERANGE, 0);
    check("nan", -ERANGE, 0);
    check("8192p", -ERANGE, INT64_MAX);
    check("9223372036854775808", -ERANGE, INT64_MAX);
    check("inf", -ERANGE, INT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_unit_is_a_power_of_1024),
        cmocka_unit_test(malformed_size_is_refused),
        cmocka_unit_test(size_out_of_range_is_reported_and_clamped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
