/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/spec/keys.h"

static void ctrl_p_ctrl_q_detaches_by_default(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct sw_err err;
    struct keys k;

    (void)state;
    assert_int_equal(keys_parse("", &k, &err), 0);
    assert_false(keys_filter(&k, "a\x10", 2, &out));
    assert_string_equal(sw_buf_str(&out), "a"); /* a partial match is held back */
    assert_false(keys_filter(&k, "b\x10\x10", 3, &out));
    assert_string_equal(sw_buf_str(&out), "a\x10"
                                          "b\x10");
    assert_true(keys_filter(&k, "\x11rest", 5, &out));
    assert_string_equal(sw_buf_str(&out), "a\x10"
                                          "b\x10");
}

static void custom_detach_keys_are_parsed_and_validated(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct sw_err err;
    struct keys k;

    (void)state;
    assert_int_equal(keys_parse("ctrl-@,x,ctrl-]", &k, &err), 0);
    assert_true(keys_filter(&k, "\0x\x1d", 3, &out));
    assert_int_equal(out.len, 0);
    assert_int_equal(keys_parse("ctrl-A", &k, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "invalid detach keys (ctrl-A): Unknown character: 'ctrl-A'");
    assert_int_equal(keys_parse("a,,b", &k, &err), SW_E_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(ctrl_p_ctrl_q_detaches_by_default),
                                        cmocka_unit_test(
                                            custom_detach_keys_are_parsed_and_validated) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
