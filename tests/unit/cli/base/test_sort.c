/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/base/sort.h"

void __real_qsort(void *base, size_t n, size_t size, int (*compare)(const void *, const void *));
void __wrap_qsort(void *base, size_t n, size_t size, int (*compare)(const void *, const void *));

/* That of glibc is stable, so exchange the first two elements beforehand. */
void __wrap_qsort(void *base, size_t n, size_t size, int (*compare)(const void *, const void *))
{
    char *bytes = base;

    for (size_t i = 0; n > 1 && i < size; i++) {
        const char first = bytes[i];

        bytes[i] = bytes[size + i];
        bytes[size + i] = first;
    }
    __real_qsort(base, n, size, compare);
}

static int by_first_byte(const void *a, const void *b)
{
    return *json_string_value(*(json_t *const *)a) - *json_string_value(*(json_t *const *)b);
}

static void equal_values_keep_their_order(void **state)
{
    json_auto_t *values = json_pack("[s,s,s]", "2/udp", "2/tcp", "1/tcp");
    const char *const expected[] = { "1/tcp", "2/udp", "2/tcp" };

    (void)state;
    sort_stable(values, by_first_byte);
    for (size_t i = 0; i < 3; i++)
        assert_string_equal(json_string_value(json_array_get(values, i)), expected[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_values_keep_their_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
