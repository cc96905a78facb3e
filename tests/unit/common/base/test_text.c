/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/text.h"

static void expect(const void *bytes, size_t n, int r, const char *want)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err = { 0 };

    sw_buf_add(&b, bytes, n);
    assert_int_equal(sw_text_clean(&b, &err), r);
    assert_string_equal(r == 0 ? sw_buf_str(&b) : err.msg, want);
    if (r == 0)
        assert_int_equal(b.len, strlen(want));
}

#define READS(bytes, want)   expect(bytes, sizeof(bytes) - 1, 0, want)
#define REFUSES(bytes, want) expect(bytes, sizeof(bytes) - 1, SW_E_INVALID, want)

static void byte_order_marks_are_dropped(void **state)
{
    (void)state;
    READS("", "");
    READS("a", "a");
    READS("a=1\n", "a=1\n");
    READS("\xef\xbb\xbf"
          "a=1\n",
          "a=1\n");
    READS("\xef\xbb\xbf", "");
}

/* The characters are U+00DC, U+20AC and U+1F600, which needs a surrogate pair. */
static void utf16_is_read(void **state)
{
    (void)state;
    READS("\xff\xfe"
          "a\0\r\0\n\0\xdc\0\xac\x20\x3d\xd8\x00\xde",
          "a\n\xc3\x9c\xe2\x82\xac\xf0\x9f\x98\x80");
    READS("\xfe\xff"
          "\0a\0\r\0\n\0\xdc\x20\xac\xd8\x3d\xde\x00",
          "a\n\xc3\x9c\xe2\x82\xac\xf0\x9f\x98\x80");
    READS("a\0=\0", "a="); /* without a byte order mark */
    READS("\0a\0=", "a=");
    READS("\xff\xfe", "");
}

static void lines_end_in_lf(void **state)
{
    (void)state;
    READS("a\r\nb\r\n", "a\nb\n");
    READS("a\r\nb", "a\nb");
    READS("a\rb\r", "a\nb\n");   /* nothing but CR */
    READS("a\rb\nc", "a\rb\nc"); /* a CR within a line */
    READS("a\r", "a\n");
}

static void encoding_errors_name_their_line(void **state)
{
    (void)state;
    REFUSES("abc\nd\0e", "line 2: unexpected zero byte (is part of the file UTF-16?)");
    REFUSES("\xff\xfe"
            "a\0\n\0b",
            "line 2: incomplete UTF-16 character");
    REFUSES("\xff\xfe\x3d\xd8"
            "a\0",
            "line 1: incomplete UTF-16 character");
    REFUSES("\xff\xfe\0\0a\0\0\0", "line 1: UTF-32 is not supported: save it as UTF-8");
}

static void file_with_only_a_byte_order_mark_is_empty(void **state)
{
    static const char *const marks[] = { "", "\xff\xfe", "\xfe\xff", "\xef\xbb\xbf" };

    (void)state;
    for (size_t i = 0; i < sizeof(marks) / sizeof(*marks); i++) {
        struct sw_buf text = SW_BUF_INIT;
        struct sw_err err;

        sw_buf_puts(&text, marks[i]);
        assert_int_equal(sw_text_clean(&text, &err), 0);
        assert_int_equal(text.len, 0);
        assert_string_equal((const char *)text.data, "");
        sw_buf_fini(&text);
    }
}

static void utf8_characters_are_validated(void **state)
{
    (void)state;
    assert_int_equal(sw_text_char_len("a"), 1);
    assert_int_equal(sw_text_char_len("\xc3\x9c"), 2);
    assert_int_equal(sw_text_char_len("\xe2\x82\xac"), 3);
    assert_int_equal(sw_text_char_len("\xf0\x9f\x98\x80"), 4);
    assert_int_equal(sw_text_char_len("\xdc"), 0);         /* Latin-1 */
    assert_int_equal(sw_text_char_len("\xc0\xaf"), 0);     /* overlong encoding */
    assert_int_equal(sw_text_char_len("\xed\xa0\x80"), 0); /* surrogate */
    assert_true(sw_text_is_utf8("M\xc3\xbcnchen"));
    assert_false(sw_text_is_utf8("M\xfcnchen"));
}

static void invalid_utf8_becomes_question_marks(void **state)
{
    static const char *const texts[][2] = { { "M\xc3\xbcnchen", "M\xc3\xbcnchen" },
                                            { "M\xfcnchen", "M?nchen" },
                                            { "cut: \xf0\x9f\x98", "cut: ?" },
                                            { "\xed\xa0\x80\xe2\x82\xac\xc3", "?\xe2\x82\xac?" },
                                            { "", "" } };
    struct sw_err err;
    char text[32];

    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        (void)snprintf(text, sizeof(text), "%s", texts[i][0]);
        sw_text_repair(text);
        assert_string_equal(text, texts[i][1]);
    }
    /* Error messages are repaired too: the JSON encoder would drop one with invalid UTF-8. */
    (void)sw_err_set(&err, SW_E_INVALID, "\"%.2s\"", "a\xc3\xbc");
    assert_string_equal(err.msg, "\"a?\"");
    (void)sw_err_wrap(&err, "%.1s", "\xc3\xbc");
    assert_string_equal(err.msg, "?: \"a?\"");
}

static void unicode_blanks_are_trimmed(void **state)
{
    char text[] = "\t\xc2\xa0 a\xc2\xa0 b \xe2\x80\x8b ";
    char none[] = " \xc2\xa0";

    (void)state;
    assert_true(sw_text_hides(text));
    assert_string_equal(sw_text_trim(text), "a\xc2\xa0 b");
    assert_string_equal(sw_text_trim(none), "");
    assert_false(sw_text_hides(" a\t\xc3\xa0"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(byte_order_marks_are_dropped),
        cmocka_unit_test(utf16_is_read),
        cmocka_unit_test(lines_end_in_lf),
        cmocka_unit_test(encoding_errors_name_their_line),
        cmocka_unit_test(file_with_only_a_byte_order_mark_is_empty),
        cmocka_unit_test(utf8_characters_are_validated),
        cmocka_unit_test(invalid_utf8_becomes_question_marks),
        cmocka_unit_test(unicode_blanks_are_trimmed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
