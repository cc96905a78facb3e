/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/macro.h"

/* RFC 4648, section 10. */
static void encoding_matches_the_rfc_examples(void **state)
{
    static const char *const rows[][2] = {
        { "", "" },
        { "f", "Zg==" },
        { "fo", "Zm8=" },
        { "foo", "Zm9v" },
        { "foob", "Zm9vYg==" },
        { "fooba", "Zm9vYmE=" },
        { "foobar", "Zm9vYmFy" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        char *text = sw_base64_encode((const uint8_t *)rows[i][0], strlen(rows[i][0]));

        assert_string_equal(text, rows[i][1]);
        sw_free(text);
    }
}

static void any_length_round_trips(void **state)
{
    uint8_t bytes[256];

    (void)state;
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)(i * 167 + 13); /* each value once */
    for (size_t n = 0; n <= sizeof(bytes); n++) {
        char *text = sw_base64_encode(bytes, n);
        uint8_t *back = NULL;
        struct sw_err err;
        size_t len;

        assert_int_equal(sw_base64_decode(text, &back, &len, &err), 0);
        assert_int_equal(len, n);
        if (n > 0)
            assert_memory_equal(back, bytes, n);
        else
            assert_null(back);
        sw_free(back);
        sw_free(text);
    }
}

static void url_alphabet_without_padding_is_accepted(void **state)
{
    uint8_t *p = NULL;
    struct sw_err err;
    size_t len;

    (void)state;
    assert_int_equal(sw_base64_decode("-_8", &p, &len, &err), 0);
    assert_int_equal(len, 2);
    assert_memory_equal(p, "\xfb\xff", 2);
    sw_free(p);
}

/* RFC 4648, section 3.5, lets a decoder choose. Go's accepts them. */
static void pad_bits_need_not_be_zero(void **state)
{
    uint8_t *p = NULL;
    struct sw_err err;
    size_t len;

    (void)state;
    assert_int_equal(sw_base64_decode("Zh==", &p, &len, &err), 0);
    assert_int_equal(len, 1);
    assert_memory_equal(p, "f", 1);
    sw_free(p);
}

static void line_breaks_are_skipped(void **state)
{
    uint8_t *p = NULL;
    struct sw_err err;
    size_t len;

    (void)state;
    assert_int_equal(sw_base64_decode("Zm9v\r\nYmE\n=", &p, &len, &err), 0);
    assert_int_equal(len, 5);
    assert_memory_equal(p, "fooba", 5);
    sw_free(p);
}

static void invalid_input_is_refused_with_its_offset(void **state)
{
    static const struct {
        const char *text;
        const char *said;
    } rows[] = {
        { "Zm9*", "illegal base64 data at input byte 3" },
        { "Zm 9v", "illegal base64 data at input byte 2" },
        { "Zm9vY", "illegal base64 data at input byte 5" },
        { "+_8=", "illegal base64 data at input byte 1" },
        { "Zg===", "illegal base64 data at input byte 2" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        uint8_t *p = NULL;
        struct sw_err err;
        size_t len;

        assert_int_equal(sw_base64_decode(rows[i].text, &p, &len, &err), SW_E_INVALID);
        assert_string_equal(err.msg, rows[i].said);
        assert_null(p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(encoding_matches_the_rfc_examples),
        cmocka_unit_test(any_length_round_trips),
        cmocka_unit_test(url_alphabet_without_padding_is_accepted),
        cmocka_unit_test(pad_bits_need_not_be_zero),
        cmocka_unit_test(line_breaks_are_skipped),
        cmocka_unit_test(invalid_input_is_refused_with_its_offset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
