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

static void expect(int (*clean)(struct sw_buf *, struct sw_err *), const void *bytes, size_t n,
                   int r, const char *want)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err = { 0 };

    sw_buf_add(&b, bytes, n);
    assert_int_equal(clean(&b, &err), r);
    assert_string_equal(r == 0 ? (const char *)b.data : err.msg, want);
    if (r == 0)
        assert_int_equal(b.len, strlen(want));
}

#define EXPECT(clean, bytes, r, want) expect(clean, bytes, sizeof(bytes) - 1, r, want)
#define READS(bytes, want)            EXPECT(sw_text_clean, bytes, 0, want)
#define REFUSES(bytes, want)          EXPECT(sw_text_clean, bytes, SW_E_INVALID, want)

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

static void lines_end_in_lf(void **state)
{
    (void)state;
    READS("a\r\nb\r\n", "a\nb\n");
    READS("a\r\nb", "a\nb");
    READS("a\rb\r", "a\nb\n");   /* nothing but CR */
    READS("a\rb\nc", "a\rb\nc"); /* a CR within a line */
    READS("a\r", "a\n");
}

static void zero_bytes_are_refused_with_their_line(void **state)
{
    (void)state;
    REFUSES("abc\nd\0e", "line 2: " SW_TEXT_ZERO_BYTE);
    REFUSES("\xff\xfex\0\r\0\n\0", "line 1: " SW_TEXT_ZERO_BYTE);
    REFUSES("\0x\0=", "line 1: " SW_TEXT_ZERO_BYTE);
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

static void invisible_spaces_are_found(void **state)
{
    (void)state;
    assert_true(sw_text_hides("a\u00a0b"));
    assert_false(sw_text_hides(" a\t\u00e0"));
    assert_true(sw_text_hides_unquoted("'a' \\\"b\u200bc"));
    assert_false(sw_text_hides_unquoted("'a\u00a0' \"b\\\"\u202f\""));
    assert_true(sw_text_is_padded("\ufeffa"));
    assert_true(sw_text_is_padded("a\u00a0"));
    assert_true(sw_text_is_padded("a\u200b"));
    assert_false(sw_text_is_padded("a\u00a0b"));
    EXPECT(sw_text_clean_strict, "\ufeff # a\u00a0b\r\nc\r\n", 0, " # a\u00a0b\nc\n");
    EXPECT(sw_text_clean_strict, "# a\n\nb\u00a0\n", SW_E_INVALID, "line 3: " SW_TEXT_INVISIBLE);
    EXPECT(sw_text_clean_strict, " \u00a0# a\n", SW_E_INVALID, "line 1: " SW_TEXT_INVISIBLE);
}

static void stored_labels_and_secrets_are_read_as_in_release_1_9(void **state)
{
    char text[] = "\t\u00a0 a\u00a0 b \u200b ";
    char none[] = " \u00a0";

    (void)state;
    assert_string_equal(sw_text_trim(none), "\u00a0");
    assert_string_equal(sw_text_trim_stored(text), "a\u00a0 b");
    assert_string_equal(sw_text_trim_stored(none), "");
    EXPECT(sw_text_clean_stored, "\xff\xfex\0:\0y\0\r\0\n\0", 0, "x:y\n");
    EXPECT(sw_text_clean_stored, "x\0\xdc\0", 0, "x\u00dc");
    EXPECT(sw_text_clean_stored, "\xfe\xff\0x\x20\xac\xd8\x3d\xde\0", 0, "x\u20ac\U0001f600");
    EXPECT(sw_text_clean_stored, "\0x\0y", 0, "xy");
    EXPECT(sw_text_clean_stored, "\u00dc:y", 0, "\u00dc:y");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(byte_order_marks_are_dropped),
        cmocka_unit_test(lines_end_in_lf),
        cmocka_unit_test(zero_bytes_are_refused_with_their_line),
        cmocka_unit_test(utf8_characters_are_validated),
        cmocka_unit_test(invalid_utf8_becomes_question_marks),
        cmocka_unit_test(invisible_spaces_are_found),
        cmocka_unit_test(stored_labels_and_secrets_are_read_as_in_release_1_9),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
