/* SPDX-License-Identifier: Apache-2.0
 * test_syntax.c - the syntax that common/yaml accepts, its errors and its limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/yaml/yaml.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/text.h"

static void describe(const struct yn *n, struct sw_buf *out)
{
    if (n->kind != YN_MAP && n->kind != YN_SEQ) {
        sw_buf_puts(out, n->kind == YN_NULL ? "~" : n->text);
        return;
    }
    sw_buf_putc(out, '(');
    for (size_t i = 0; i < n->n; i++) {
        sw_buf_puts(out, i > 0 ? "|" : "");
        if (n->kind == YN_MAP)
            sw_buf_printf(out, "%s=", n->items[i].key);
        describe(n->items[i].value, out);
    }
    sw_buf_putc(out, ')');
}

/* @expected: the documents, as in "(key=(item|item))", or the error. */
static void check(const char *text, const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    SW_CLEANUP(yn_free_ptr) struct yn *documents = NULL;
    struct sw_err err;

    if (yaml_parse("f", text, strlen(text), &documents, &err) < 0)
        sw_buf_puts(&out, err.msg);
    for (size_t i = 0; documents != NULL && i < documents->n; i++)
        describe(documents->items[i].value, &out);
    assert_string_equal(sw_buf_str(&out), expected);
}

static void layouts_of_docker_are_accepted(void **state)
{
    (void)state;
    check("a:\n  b: [\n  x,\ny\n  ]\n  c: {\n\td: 1\n}", "(a=(b=(x|y)|c=(d=1)))");
    check("a:\n  b: \"x\ny\n%z\"#c", "(a=(b=x y %z))");
    check("a: &x k\n*x: 1", "(a=k|k=1)");
}

static void text_is_not_truncated_or_extended(void **state)
{
    (void)state;
    check("a: 'x''''yz'", "(a=x''yz)");
    check("a: \"x\\\n\n\n y\"", "(a=x\n\ny)");
    check("a:\n  b: |\n  c: 1", "(a=(b=|c=1))");
    check("a:\n  b: |\n  c : |\n  'd e': 1", "(a=(b=|c=|d e=1))");
}

static void tabs_separate_but_do_not_indent(void **state)
{
    (void)state;
    check("a:\t1\nb: x\ty\t# c", "(a=1|b=x\ty)");
    check("a:\n  b: 1\n  \tc: 2", "f:3: yaml: tab character may not be used as indentation");
    check("a:\n-\tb", "f:2: yaml: tab character may not be used as indentation");
    check("a:\n\t# c\nb: 1", "f:2: yaml: tab character may not be used as indentation");
}

static void colons_between_brackets_need_quotes(void **state)
{
    static const char *const texts[] = { "a: [::1]", "a: [x, :80]", "a: [host:, b]", "a: {b:[1]}" };
    struct yn *documents = NULL;
    struct sw_err err;

    (void)state;
    check("['::1', h:80, http://h/?q, {\"c\":2}]", "(::1|h:80|http://h/?q|(c=2))");
    check("\u00e9\u20ac: [a?, b]\nc: [?x]",
          "f:2: yaml: put quotes around a value that begins with ?");
    check("- {a: !reset}", "f:1: yaml: did not find expected whitespace or line break after a tag");
    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++) {
        assert_true(yaml_parse("f", texts[i], strlen(texts[i]), &documents, &err) < 0);
        assert_non_null(strstr(err.msg, "f:1: yaml: "));
        assert_non_null(strstr(err.msg, "quotes around a value with a colon"));
    }
}

static void characters_are_kept_or_refused(void **state)
{
    (void)state;
    check("\ufeffa: |\r\n  &x.y [::1] \"\r\nb: it's\u00a0!\r\n",
          "(a=&x.y [::1] \"\n|b=it's\u00a0!)");
    check("- \"\\e\\N\\L\u00a0\"", "(\x1b\xc2\x85\u2028\u00a0)");
    check("a: 1\nb: \x1b", "f:2: yaml: control characters are not allowed");
    check("a: 1\nb: 'x\u2028y'", "f:2: yaml: found U+0085, U+2028 or U+2029: remove it, or write "
                                 "\\N, \\L or \\P in double quotes");
    check("a:\n  b: 1\n\u00a0 c: 2", "f:3: yaml: " SW_TEXT_INVISIBLE);
}

static void aliases_find_their_anchors(void **state)
{
    (void)state;
    check("[*y, &x 1, *x, &x 2, *x, &y 3]", "(3|1|1|2|2|3)");
    check("a: &x.y 1", "f:1: yaml: the name of an anchor has only letters, digits, - and _");
    check("a: &x:y 1", "f:1: yaml: the name of an anchor has only letters, digits, - and _; put "
                       "quotes around a value that begins with : or ?");
}

static void errors_name_the_start_of_what_is_open(void **state)
{
    (void)state;
    check("a: 1\nb: \"x\n\nc: 2\n", "f:2: yaml: found unexpected end of stream");
    check("a:\n  b:\u00a0x\n  c: 1",
          "f:2: yaml: text without quotes continues to the colon on line 3; check the colons and "
          "the indentation (" YN_HIDDEN ")");
    check("a: 1\nb: [x,\n\n", "f:2: yaml: did not find expected node content");
    check("a: [\n 'x'\n 'y']", "f:3: yaml: did not find expected ',' or ']' while parsing a flow "
                               "sequence that starts on line 1");
}

/* Each of these would take minutes if the time were quadratic. */
static void large_inputs_take_linear_time(void **state)
{
    static const char *const rows[][3] = {
        { "[&a", " ", "f:1: yaml: nested too deeply: more than 64 levels" },
        { "- &a", " x\n",
          "f:200000: yaml: document is too large: more than 200000 keys and values" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        for (int k = 0; k < YAML_NODES_MAX; k++)
            sw_buf_printf(&text, "%s%d%s", rows[i][0], k, rows[i][1]);
        check(sw_buf_str(&text), rows[i][2]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(layouts_of_docker_are_accepted),
        cmocka_unit_test(text_is_not_truncated_or_extended),
        cmocka_unit_test(tabs_separate_but_do_not_indent),
        cmocka_unit_test(colons_between_brackets_need_quotes),
        cmocka_unit_test(characters_are_kept_or_refused),
        cmocka_unit_test(aliases_find_their_anchors),
        cmocka_unit_test(errors_name_the_start_of_what_is_open),
        cmocka_unit_test(large_inputs_take_linear_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
