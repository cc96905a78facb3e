/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/detach_keys.h"

static void ctrl_p_ctrl_q_detaches_by_default(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct sw_err err;
    struct sw_detach_keys k;

    (void)state;
    assert_int_equal(sw_detach_keys_parse(&k, "", &err), 0);
    assert_false(sw_detach_keys_filter(&k, (const uint8_t *)"a\x10", 2, &out));
    assert_string_equal(sw_buf_str(&out), "a"); /* a partial match is held back */
    assert_false(sw_detach_keys_filter(&k, (const uint8_t *)"b\x10\x10", 3, &out));
    assert_string_equal(sw_buf_str(&out), "a\x10"
                                          "b\x10");
    assert_true(sw_detach_keys_filter(&k, (const uint8_t *)"\x11rest", 5, &out));
    assert_string_equal(sw_buf_str(&out), "a\x10"
                                          "b\x10");
}

static void custom_detach_keys_are_parsed_and_validated(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct sw_err err;
    struct sw_detach_keys k;

    (void)state;
    assert_int_equal(sw_detach_keys_parse(&k, "ctrl-@,x,ctrl-]", &err), 0);
    assert_true(sw_detach_keys_filter(&k, (const uint8_t *)"\0x\x1d", 3, &out));
    assert_int_equal(out.len, 0);
    assert_int_equal(sw_detach_keys_parse(&k, "ctrl-1", &err), SW_E_INVALID);
    assert_string_equal(err.msg, "invalid detach keys (ctrl-1): Unknown character: 'ctrl-1'");
    assert_int_equal(sw_detach_keys_parse(&k, "a,,b", &err), SW_E_INVALID);
}

static void key_names_are_parsed(void **state)
{
    static const struct {
        const char *text;
        const char *keys;
        size_t len;
    } cases[] = {
        { NULL, "\x10\x11", 2 },  { "", "\x10\x11", 2 },           { "ctrl-a,x", "\x01x", 2 },
        { "ctrl-@", "\0", 1 },    { "ctrl-[", "\x1b", 1 },         { "ctrl-_,DEL", "\x1f\x7f", 2 },
        { "ctrl-\\", "\x1c", 1 }, { "CTRL-A,del", "\x01\x7f", 2 },
    };
    struct sw_detach_keys k;
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(sw_detach_keys_parse(&k, cases[i].text, &err), 0);
        assert_int_equal(k.len, cases[i].len);
        assert_memory_equal(k.keys, cases[i].keys, k.len);
    }
    assert_int_equal(sw_detach_keys_parse(&k, "ctrl-1", &err), SW_E_INVALID);
    assert_int_equal(sw_detach_keys_parse(&k, "a,,b", &err), SW_E_INVALID);
    assert_int_equal(sw_detach_keys_parse(&k, "a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a", &err),
                     SW_E_INVALID);
}

/* One byte at a time, as they are typed. */
static bool type(struct sw_detach_keys *k, const char *text, struct sw_buf *out)
{
    bool detached = false;

    for (; *text != '\0' && !detached; text++)
        detached = sw_detach_keys_filter(k, (const uint8_t *)text, 1, out);
    return detached;
}

static void only_a_partial_match_is_held_back(void **state)
{
    struct sw_detach_keys k;
    struct sw_buf out = SW_BUF_INIT;
    struct sw_err err;

    (void)state;
    assert_int_equal(sw_detach_keys_parse(&k, "a,a,b", &err), 0);
    assert_false(type(&k, "xa", &out));
    assert_string_equal(sw_buf_str(&out), "x");
    assert_false(type(&k, "c", &out));
    assert_string_equal(sw_buf_str(&out), "xac");
    assert_true(type(&k, "aaab", &out)); /* the first a is ordinary input */
    assert_string_equal(sw_buf_str(&out), "xaca");
    sw_buf_clear(&out);
    assert_int_equal(sw_detach_keys_parse(&k, NULL, &err), 0);
    assert_true(sw_detach_keys_filter(&k, (const uint8_t *)"ls\n\x10\x11rest", 9, &out));
    assert_string_equal(sw_buf_str(&out), "ls\n");
    sw_buf_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ctrl_p_ctrl_q_detaches_by_default),
        cmocka_unit_test(custom_detach_keys_are_parsed_and_validated),
        cmocka_unit_test(key_names_are_parsed),
        cmocka_unit_test(only_a_partial_match_is_held_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
