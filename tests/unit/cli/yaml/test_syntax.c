/* SPDX-License-Identifier: Apache-2.0
 * test_syntax.c - the syntax that common/yaml accepts beyond that of libyaml, and its limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/yaml/yaml.h"
#include "common/base/buf.h"
#include "common/base/macro.h"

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
    check("a: [cat, -, host:, \"\\'\"]", "(a=(cat|-|host:|'))");
    check("a: &x k\n*x: 1", "(a=k|k=1)");
}

static void unusual_forms_of_earlier_releases_are_accepted(void **state)
{
    (void)state;
    check("a: :\nb: : x\nc: 1", "(a=(=~)|b=(=x)|c=1)");
    check("a: [![ x]", "(a=(x))");
    check("%YAML 1.1\n---\nj: 1\xc2\x85k: 2", "(j=1|k=2)");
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
    check("a:\t1\n\t\n\t# c\nb:\n-\tx\ty\nc:\n \td\n\te", "(a=1|b=(x\ty)|c=d e)");
    check("a: >\n  \tx\n  y\n\t# c\nb: |\n            \tz", "(a=\tx\ny\n|b=\tz\n)");
    check("a:\n  b: 1\n  \tc: 2", "f:3: yaml: tab character may not be used as indentation");
    check("a:\n \t- b", "f:2: yaml: tab character may not be used as indentation");
}

static void flow_collections_follow_yaml_1_2(void **state)
{
    (void)state;
    check("[::1, :80, ?x, a:?b, http://h/?q]", "(::1|:80|?x|a:?b|http://h/?q)");
    check("{a:, b:[1], \"c\":2, d\n e\n : 3, f: !reset}", "(a=~|b=(1)|c=2|d e=3|f=~)");
    check(": {: 1}", "(=(=1))");
}

static void all_characters_are_kept(void **state)
{
    (void)state;
    check("\ufeffa: \x1b\x7f\xc2\x85\u2028\ufeff # \x01", "(a=\x1b\x7f\xc2\x85\u2028\ufeff)");
    check("- \"\\ud83d\\ude00 \\ue00041 \ue00041\"", "(\U0001f600 \ue00041 \ue00041)");
    check("a: |\r\n  &x.y [::1] \"\r  -\t# c\nb: it's", "(a=&x.y [::1] \"\n-\t# c\n|b=it's)");
}

static void aliases_find_their_anchors(void **state)
{
    (void)state;
    check("[&a.b 1, &a_2eb 2, &é:[3], *a.b, *a_2eb, *é:]", "(1|2|(3)|1|2|(3))");
    check("[*y, &x 1, *x, &x 2, *x, &y 3]", "(3|1|1|2|2|3)");
    check("a: &x {<<: {k: [5, 6]}}\nb: [*x/k/0, */a/k/-1]", "(a=(k=(5|6))|b=(5|6))");
    check("a: &x {<<: [*x, *x]}\n<<: *x/k",
          "f:1: yaml: nested too deeply, or an anchor contains itself");
}

static void values_may_stand_in_the_column_of_their_key(void **state)
{
    (void)state;
    check("a:\n[1]\nb:\nx\nc:\n  d: >\n  sh -c\n  true\ne: 1",
          "(a=(1)|b=x|c=(d=sh -c true\n)|e=1)");
}

static void directives_and_document_ends_are_accepted(void **state)
{
    (void)state;
    check("%YAML 1.3\na: 1\n...\nb: 2", "(a=1)(b=2)");
    check("%TAG !e! x:\n%OTHER\n---\na: !e!t 1", "(a=1)");
}

static void long_keys_keep_the_line_numbers(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("- %02000d: {%02000d: x}\n  b: 2\n", 1, 2);
    SW_CLEANUP(sw_free_ptr) char *tree = sw_asprintf("((%02000d=(%02000d=x)|b=2))", 1, 2);
    SW_CLEANUP(sw_free_ptr) char *wrong = sw_asprintf("%s- *x", text);

    (void)state;
    check(text, tree);
    check(wrong, "f:3: 1: yaml: unknown anchor");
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
        { "%TAG !a", "! x\n", "~" },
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

static void long_indentation_takes_linear_time(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    sw_buf_printf(&text, "%2000000s\t", "");
    for (int i = 0; i < 2000000; i++)
        sw_buf_putc(&text, ',');
    check(sw_buf_str(&text), "f:1: yaml: tab character may not be used as indentation");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(layouts_of_docker_are_accepted),
        cmocka_unit_test(unusual_forms_of_earlier_releases_are_accepted),
        cmocka_unit_test(text_is_not_truncated_or_extended),
        cmocka_unit_test(tabs_separate_but_do_not_indent),
        cmocka_unit_test(flow_collections_follow_yaml_1_2),
        cmocka_unit_test(all_characters_are_kept),
        cmocka_unit_test(aliases_find_their_anchors),
        cmocka_unit_test(values_may_stand_in_the_column_of_their_key),
        cmocka_unit_test(directives_and_document_ends_are_accepted),
        cmocka_unit_test(long_keys_keep_the_line_numbers),
        cmocka_unit_test(errors_name_the_start_of_what_is_open),
        cmocka_unit_test(large_inputs_take_linear_time),
        cmocka_unit_test(long_indentation_takes_linear_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
