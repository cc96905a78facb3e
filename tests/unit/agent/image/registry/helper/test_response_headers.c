/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/image/registry/helper/response_headers.h"

static struct response_headers parse(const char *text)
{
    struct response_headers h = { .complete = false };

    for (const char *end; (end = strchr(text, '\n')) != NULL; text = end + 1)
        assert_true(response_headers_add(&h, text, (size_t)(end + 1 - text)));
    return h;
}

static void values_are_trimmed_and_unfolded(void **state)
{
    struct response_headers h = parse("HTTP/2 200\r\n Range: 1\r\nRanges: 2\r\nrange:\t 0-9 \r\n"
                                      "Link: <a>;\r\n\t rel=next\nEmpty: \r\n\r\n");

    (void)state;
    assert_string_equal(response_headers_get(&h, "Range", NULL), "0-9");
    assert_string_equal(response_headers_get(&h, "Link", NULL), "<a>; rel=next");
    assert_string_equal(response_headers_get(&h, "Empty", NULL), "");
    assert_null(response_headers_get(&h, "Location", NULL));
    response_headers_fini(&h);
}

static void interim_responses_and_trailers_are_ignored(void **state)
{
    struct response_headers h =
        parse("HTTP/1.1 103 Early Hints\r\nLink: early\r\n\r\n"
              "HTTP/1.1 200 OK\r\nLink: 1\r\nAge: 0\r\nLink: 2\r\n\r\nLink: trailer\r\n");
    const char *first = response_headers_get(&h, "Link", NULL);
    const char *second = response_headers_get(&h, "Link", first);

    (void)state;
    assert_string_equal(first, "1");
    assert_string_equal(second, "2");
    assert_null(response_headers_get(&h, "Link", second));
    response_headers_fini(&h);
}

static void size_is_limited(void **state)
{
    struct response_headers h = { .complete = false };

    (void)state;
    for (size_t i = 0; i < RESPONSE_HEADERS_MAX_BYTES / 8; i++)
        assert_true(response_headers_add(&h, "Age: 0\r\n", 8));
    assert_false(response_headers_add(&h, "Age: 0\r\n", 8));
    response_headers_fini(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_are_trimmed_and_unfolded),
        cmocka_unit_test(interim_responses_and_trailers_are_ignored),
        cmocka_unit_test(size_is_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
