/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/yaml/dotenv.h"
#include "common/base/macro.h"
#include "common/base/text.h"

static const char *lookup(void *arg, const char *name)
{
    (void)arg;
    return strcmp(name, "HERE") == 0 ? "mine" : NULL;
}

static int parse(const char *text, struct strv *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    sw_buf_puts(&b, text);
    return dotenv_parse(&b, ".env", lookup, NULL, out, err);
}

static void values_are_read_as_compose_reads_them(void **state)
{
    static const struct {
        const char *text, *value;
    } rows[] = {
        { "A=1", "1" },
        { "\xef\xbb\xbf"
          "A=1\r\n",
          "1" },
        { "export A = two words  \r\n", "two words" },
        { "# c\n\n  A=1 # one\n", "1" },
        { "A=a#b", "a#b" },
        { "A=", "" },
        { "A=#ff8800", "#ff8800" },
        { "A= #a #b", "#a" },
        { "A=a\t#b", "a\t#b" },
        { "A: b: c", "b: c" },
        { "B[0]=1\n\xc3\x84=2\nA=3\u00a0!", "3\u00a0!" },
        { "A='\u00a0'", "\u00a0" },
        { "A='that\\'s all'", "that's all" },
        { "A='C:\\\\'", "C:\\\\" },
        { "A=\"\\a\\v\\0101\\0351\\q\"", "\a\vA\xc3\xa9\\q" },
        { "B=\"b\" A=\"$B\"", "b" },
        { "A=\"two words\" # c", "two words" },
        { "A=\"a # b\"", "a # b" },
        { "A='a $HERE \\n'", "a $HERE \\n" },
        { "A=\"a\\n\\\"b\\\" \\$HERE\"", "a\n\"b\" $HERE" },
        { "A=\"one\ntwo\"\nB=1", "one\ntwo" },
        { "A=x$HERE", "xmine" },
        { "HERE=other\nA=\"${HERE}\"", "mine" }, /* the environment wins */
        { "B=b\nA=${B}-${GONE:-d}", "b-d" },
        { "A=pa$$w$1$", "pa$w$1$" },
        { "A=1\nA=2", "2" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(strv_fini) struct strv out = { 0 };
        struct sw_err err;

        if (parse(rows[i].text, &out, &err) < 0)
            fail_msg("%s: %s", rows[i].text, err.msg);
        assert_string_equal(dotenv_get(&out, "A"), rows[i].value);
    }
}

static void errors_have_file_and_line(void **state)
{
    static const struct {
        const char *text, *message;
    } rows[] = {
        { "A=1\nB = \"x\n\nC=1", ".env:2: B: the quote is never closed" },
        { "A=\"x\ny\"\nB C=1", ".env:3: not of the form NAME=value" },
        { "\n=1", ".env:2: not of the form NAME=value" },
        { "A='x'y", ".env:1: A: unexpected text after the closing quote" },
        { "A=${x", ".env:1: A: malformed variable; write \"$$\" for a \"$\"" },
        { "A=${x:?no}", ".env:1: A: required variable x is missing a value: no" },
        { "\n\u00a0A=1", ".env:2: " SW_TEXT_INVISIBLE },
        { "A=1\u00a0", ".env:1: A: " SW_TEXT_INVISIBLE },
        { "A='1'\u00a0", ".env:1: A: " SW_TEXT_INVISIBLE },
        { "A=\xfc", ".env:1: A: not UTF-8 (an older code page?): save the file as UTF-8" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(strv_fini) struct strv out = { 0 };
        struct sw_err err = { 0 };

        assert_true(parse(rows[i].text, &out, &err) < 0);
        assert_string_equal(err.msg, rows[i].message);
    }
}

static void a_name_without_a_value_is_not_set(void **state)
{
    SW_CLEANUP(strv_fini) struct strv out = { 0 };
    struct sw_err err;

    (void)state;
    assert_int_equal(parse("export AB\nA2=1", &out, &err), 0);
    assert_null(dotenv_get(&out, "AB"));
    assert_null(dotenv_get(&out, "A"));
}

static void variables_cannot_take_all_memory(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv out = { 0 };
    struct sw_err err;

    (void)state;
    sw_buf_puts(&text, "A=12345678\n");
    for (unsigned i = 0; i < 60; i++)
        sw_buf_puts(&text, "A=$A$A\n");
    assert_int_equal(parse(sw_buf_str(&text), &out, &err), SW_E_EXHAUSTED);
    assert_string_equal(err.msg, ".env:23: A: variables expand to more than 32 MiB of text");
}

static void unset_variables_and_commands_are_found(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv names = { 0 };

    (void)state;
    sw_buf_puts(&text, "A=Tr$ecret\nB=\"$(cat f)\"\nC=$(id)\n"
                       "D='$x $(id)'\nE=\"\\$x \\$(id)\"\nF=$HERE${x:-y}$1$$(id) # $(id)\n");
    dotenv_find_unexpanded(&text, lookup, NULL, &names);
    assert_int_equal(names.n, 3);
    assert_true(strv_has(&names, "A") && strv_has(&names, "B") && strv_has(&names, "C"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unset_variables_and_commands_are_found),
        cmocka_unit_test(variables_cannot_take_all_memory),
        cmocka_unit_test(values_are_read_as_compose_reads_them),
        cmocka_unit_test(errors_have_file_and_line),
        cmocka_unit_test(a_name_without_a_value_is_not_set),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
