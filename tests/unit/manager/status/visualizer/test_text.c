/* SPDX-License-Identifier: Apache-2.0
 * Any bytes become JSON. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/status/problems/redact.h"
#include "manager/status/problems/text.h"

static void becomes(const char *in, size_t max, const char *want)
{
    json_t *j = text_json(in, max);

    assert_non_null(j);
    assert_string_equal(json_string_value(j), want);
    json_decref(j);
}

static void good_text_stays(void **state)
{
    (void)state;
    becomes("", 10, "");
    becomes("web:1", 10, "web:1");
    becomes("\xc3\xa4\xe2\x82\xac\xf0\x9f\x90\x9d", 20, "\xc3\xa4\xe2\x82\xac\xf0\x9f\x90\x9d");
    becomes("<b>\"\\\n", 20, "<b>\"\\\n");
}

static void what_is_no_utf8_is_replaced(void **state)
{
    (void)state;
    becomes("a\xff"
            "b",
            10,
            "a\xef\xbf\xbd"
            "b");
    becomes("\xc0\xaf", 10, "\xef\xbf\xbd\xef\xbf\xbd");                 /* overlong */
    becomes("\xed\xa0\x80", 10, "\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd"); /* surrogate */
    becomes("\xf4\x90\x80\x80", 10, "\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd");
    becomes("\xe2\x82", 10, "\xef\xbf\xbd\xef\xbf\xbd"); /* cut off by the end */
    becomes("\xf0\x9f\x90", 10, "\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd");
}

static void what_is_long_is_cut_between_characters(void **state)
{
    (void)state;
    becomes("abcdef", 6, "abcdef");
    becomes("abcdefg", 6, "abcdef\xe2\x80\xa6");
    becomes("abc\xe2\x82\xac", 5, "abc\xe2\x80\xa6");
}

static void an_empty_text_is_no_field(void **state)
{
    json_t *o = json_object();

    (void)state;
    text_put(o, "a", "", 5);
    text_put(o, "b", NULL, 5);
    text_put(o, "c", "x", 5);
    assert_int_equal(json_object_size(o), 1);
    json_decref(o);
}

static void errors_lose_arguments_and_values(void **state)
{
    static const char *const cases[][2] = {
        { "start: exec: \"app -p secret\": executable file not found in $PATH",
          "start: exec: \"app ********\": executable file not found in $PATH" },
        { "exec: \"/app \"secret\"\": stat /app \"secret\": no such file or directory",
          "exec: \"/app ********\": no such file or directory" },
        { "exec: \"PASSWORD=secret trunca", "exec: \"PASSWORD=********\"" },
        { "exec: \"pg://app:secret@db", "exec: \"pg:********\"" },
        { "template \"DB={\"a\": \"secret\"}{{.X}}\": no value", "template \"DB=********\"" },
        { "exec: \"/app\": stat /app: not a directory", NULL },
        { "template \"{{.X}}\": no value for \".X\"", NULL },
        { "exec: \"", NULL },
        { "volume plugin s3: VolumeDriver.Mount: key=hunter2: permission denied",
          "volume plugin s3: VolumeDriver.Mount: failed (see \"service ps --no-trunc\"): "
          "permission denied" },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct sw_buf scratch = SW_BUF_INIT;

        assert_string_equal(redact_error(cases[i][0], &scratch), cases[i][cases[i][1] != NULL]);
        sw_buf_fini(&scratch);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(good_text_stays),
        cmocka_unit_test(errors_lose_arguments_and_values),
        cmocka_unit_test(what_is_no_utf8_is_replaced),
        cmocka_unit_test(what_is_long_is_cut_between_characters),
        cmocka_unit_test(an_empty_text_is_no_field),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
