/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <stdio.h>

#include "cli/yaml/print.h"
#include "cli/yaml/yaml.h"
#include "common/base/macro.h"
#include "common/base/text.h"

static struct yn *load(const char *text)
{
    struct yn *n = NULL, *first;
    struct sw_err err;

    if (yaml_parse("f.yml", text, strlen(text), &n, &err) < 0)
        fail_msg("%s", err.msg);
    first = sw_steal(n->items[0].value);
    yn_free(n);
    return first;
}

static void scalars_have_types(void **state)
{
    static const struct {
        const char *text;
        enum yn_kind kind;
    } rows[] = {
        { "x", YN_STRING },        { "'1'", YN_STRING },
        { "\"true\"", YN_STRING }, { "1", YN_INT },
        { "0x1f", YN_INT },        { "0o17", YN_INT },
        { "017", YN_INT },         { "1_000", YN_INT },
        { "1.5", YN_FLOAT },       { "1e3", YN_FLOAT },
        { ".inf", YN_FLOAT },      { "true", YN_BOOL },
        { "False", YN_BOOL },      { "yes", YN_STRING },
        { "~", YN_NULL },          { "null", YN_NULL },
        { "1.2.3", YN_STRING },    { "1a", YN_STRING },
        { "-", YN_STRING },        { "2001-01-01", YN_STRING },
        { "!!str 5", YN_STRING },  { "9223372036854775808", YN_FLOAT },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        char *text = cli_printf("k: %s\n", rows[i].text);
        struct yn *n = NULL;

        if (strcmp(rows[i].text, "-") != 0) { /* that one begins a list */
            n = load(text);
            if (yn_get(n, "k")->kind != rows[i].kind)
                fail_msg("%s: kind %d", rows[i].text, yn_get(n, "k")->kind);
        }
        yn_free(n);
        sw_free(text);
    }
}

static void numbers_have_values(void **state)
{
    struct yn *n = load("a: 0x1f\nb: 017\nc: 0o17\nd: 0b101\ne: -1_000\n");

    (void)state;
    assert_int_equal(yn_number(yn_get(n, "a")), 31);
    assert_int_equal(yn_number(yn_get(n, "b")), 15);
    assert_int_equal(yn_number(yn_get(n, "c")), 15);
    assert_int_equal(yn_number(yn_get(n, "d")), 5);
    assert_int_equal(yn_number(yn_get(n, "e")), -1000);
    yn_free(n);
}

static void values_know_their_line(void **state)
{
    struct yn *n = load("a: 1\n\nb:\n  - x\n  - y\nc:\n  d: {e: f}\n");

    (void)state;
    assert_int_equal(yn_get(n, "a")->line, 1);
    assert_int_equal(yn_get(n, "b")->line, 3);
    assert_int_equal(yn_get(n, "b")->items[1].value->line, 5);
    assert_int_equal(yn_at(n, "c.d.e")->line, 7);
    assert_string_equal(yn_get(n, "a")->file, "f.yml");
    yn_free(n);
}

static void anchors_and_merge_keys(void **state)
{
    struct yn *n = load("base: &b {x: 1, y: 2}\nother: &o {y: 3, z: 4}\n"
                        "one: {<<: *b, x: 9}\ntwo: {<<: [*o, *b], w: 5}\nthree: *b\n");

    (void)state;
    assert_int_equal(yn_number(yn_at(n, "one.x")), 9);
    assert_int_equal(yn_number(yn_at(n, "one.y")), 2);
    assert_int_equal(yn_number(yn_at(n, "two.y")), 3); /* the first of the list wins */
    assert_int_equal(yn_number(yn_at(n, "two.x")), 1);
    assert_int_equal(yn_number(yn_at(n, "two.z")), 4);
    assert_int_equal(yn_number(yn_at(n, "three.y")), 2);
    yn_free(n);
}

static void expect_error(const char *text, const char *message)
{
    struct yn *n = NULL;
    struct sw_err err = { 0 };

    if (yaml_parse("f.yml", text, strlen(text), &n, &err) == 0)
        fail_msg("accepted: %s", text);
    if (strcmp(err.msg, message) != 0)
        fail_msg("%s: %s", text, err.msg);
}

static void mistakes_name_their_line(void **state)
{
    (void)state;
    expect_error("a:\n\tb: 1\n", "f.yml:2: yaml: tab character may not be used as indentation");
    expect_error("a: 1\nb: *x\n", "f.yml:2: b: yaml: unknown anchor");
    expect_error("a: &x [*x]\n", "f.yml:1: yaml: nested too deeply, or an anchor contains itself");
    expect_error("a: 1\nb:\n  c:\n\n    - 1\n  d:\n  c: 2\n",
                 "f.yml:7: b: yaml: the key \"c\" occurs twice, first on line 3");
    expect_error("<<: 3\n",
                 "f.yml:1: yaml: map merge requires map or sequence of maps as the value");
    expect_error("a: 1\n%foo", "f.yml:2: yaml: found unknown directive name");
    expect_error("a: \xff\n", "f.yml:1: yaml: " SW_TEXT_NOT_UTF8);
    expect_error("a: 1\n? [a]\n: b\n",
                 "f.yml:2: yaml: a key must be a scalar; a value with {{...}} needs quotes");
    expect_error("a:\n  b: {{.Node.Hostname}}\n",
                 "f.yml:2: a.b: yaml: a key must be a scalar; a value with {{...}} needs quotes");
}

static void a_file_cannot_blow_up(void **state)
{
    struct sw_buf b = SW_BUF_INIT;
    struct yn *n = NULL;
    struct sw_err err;

    (void)state;
    sw_buf_puts(&b, "a0: &a0 [x,x,x,x,x,x,x,x,x]\n");
    for (int i = 1; i < 12; i++)
        sw_buf_printf(&b, "a%d: &a%d [*a%d,*a%d,*a%d,*a%d,*a%d,*a%d,*a%d,*a%d,*a%d]\n", i, i, i - 1,
                      i - 1, i - 1, i - 1, i - 1, i - 1, i - 1, i - 1, i - 1);
    assert_int_equal(yaml_parse("f", sw_buf_str(&b), b.len, &n, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "document is too large: more than "));
    sw_buf_clear(&b);
    for (int i = 0; i < 5000; i++)
        sw_buf_putc(&b, '[');
    assert_int_equal(yaml_parse("f", sw_buf_str(&b), b.len, &n, &err), SW_E_INVALID);
    sw_buf_fini(&b);
}

static void nothing_is_null(void **state)
{
    static const char *const rows[] = { "", "\n", "# c\n", "~" };

    (void)state;
    for (size_t i = 0; i < 4; i++) {
        struct yn *n = load(rows[i]);

        assert_int_equal(n->kind, YN_NULL);
        yn_free(n);
    }
}

static void aliases_of_a_long_text_are_limited_in_bytes(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct yn *n = NULL;
    struct sw_err err;

    (void)state;
    sw_buf_printf(&b, "a: &a %0100000dx\nb: [", 0);
    for (int i = 0; i < 400; i++)
        sw_buf_puts(&b, "*a,");
    sw_buf_puts(&b, "]");
    assert_int_equal(yaml_parse("f", sw_buf_str(&b), b.len, &n, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "more than 32 MiB"));
}

static void every_document_that_is_not_empty_is_read(void **state)
{
    static const char text[] = "---\n---\na: 1\n...\n---\nb: 2\n---\n# c\n";
    SW_CLEANUP(yn_free_ptr) struct yn *n = NULL;
    struct sw_err err;

    (void)state;
    assert_int_equal(yaml_parse("f", text, strlen(text), &n, &err), 0);
    assert_int_equal(n->n, 2);
    assert_int_equal(yn_get(n->items[1].value, "b")->line, 6);
    expect_error("a: 1\n---\nb: *x\n", "f.yml:3: b: yaml: unknown anchor");
    expect_error("a: 1\n---\nb:\n\tc: 1\n",
                 "f.yml:4: yaml: tab character may not be used as indentation");
}

static void a_large_mapping_finds_its_keys_after_every_change(void **state)
{
    SW_CLEANUP(yn_free_ptr) struct yn *map = yn_new(YN_MAP, NULL);
    SW_CLEANUP(yn_free_ptr) struct yn *copy = NULL;
    char keys[200][4];

    (void)state;
    for (int i = 0; i < 200; i++) {
        (void)snprintf(keys[i], sizeof(keys[i]), "%d", i);
        yn_set(map, keys[i], yn_int(i, NULL));
        if (i % 3 == 2)
            yn_del(map, keys[i - 2]);
        if (i == 100)
            yn_sort_keys(map);
    }
    copy = yn_copy(map);
    for (int i = 0; i < 198; i++) {
        assert_int_equal(yn_get(map, keys[i]) == NULL, i % 3 == 0);
        assert_int_equal(yn_number(yn_get(map, keys[i])), i % 3 == 0 ? 0 : i);
        assert_int_equal(yn_number(yn_get(copy, keys[i])), i % 3 == 0 ? 0 : i);
    }
}

static void printed_values_keep_their_type_under_yaml_1_1(void **state)
{
    static const char *const rows[][2] = {
        { "2001-01-01", "\"2001-01-01\"" },
        { "2001-1-1 10:00:00 +1", "\"2001-1-1 10:00:00 +1\"" },
        { "12:30:00", "\"12:30:00\"" },
        { "22:22", "\"22:22\"" },
        { "1_0.5", "\"1_0.5\"" },
        { "0xffffffffffffffffff", "\"0xffffffffffffffffff\"" },
        { "'<<'", "\"<<\"" },
        { "\"a\\u2028b\\x85\"", "\"a\\u2028b\\u0085\"" },
        { "\"a\\n  \"", "\"a\\n  \"" },
        { "1e3", "1.0e+03" },
        { "8080:80", "8080:80" },
        { "1.2.3", "1.2.3" },
        { "2001-01-01x", "2001-01-01x" },
        { "{\"a\\nb\": 1}", "\n  \"a\\nb\": 1" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr) char *text = cli_printf("k: %s", rows[i][0]);
        SW_CLEANUP(sw_free_ptr)
        char *expected = cli_printf("k:%s%s\n", *rows[i][1] == '\n' ? "" : " ", rows[i][1]);
        SW_CLEANUP(yn_free_ptr) struct yn *n = load(text);
        SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

        yaml_print(n, &out);
        assert_string_equal(sw_buf_str(&out), expected);
    }
}

static void unquoted_schedule_gets_a_hint(void **state)
{
    static const char *const texts[] = { "a: 1\ncron: */5 * * * *\nb: 2", "cron: * * * * *",
                                         "cron: @daily", "- */5 * * * *" };
    struct yn *n = NULL;
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++) {
        assert_int_equal(yaml_parse("f.yml", texts[i], strlen(texts[i]), &n, &err), SW_E_INVALID);
        if (strstr(err.msg, "put quotes around a value") == NULL)
            fail_msg("%s", err.msg);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(aliases_of_a_long_text_are_limited_in_bytes),
        cmocka_unit_test(every_document_that_is_not_empty_is_read),
        cmocka_unit_test(a_large_mapping_finds_its_keys_after_every_change),
        cmocka_unit_test(printed_values_keep_their_type_under_yaml_1_1),
        cmocka_unit_test(scalars_have_types),
        cmocka_unit_test(numbers_have_values),
        cmocka_unit_test(values_know_their_line),
        cmocka_unit_test(anchors_and_merge_keys),
        cmocka_unit_test(mistakes_name_their_line),
        cmocka_unit_test(a_file_cannot_blow_up),
        cmocka_unit_test(nothing_is_null),
        cmocka_unit_test(unquoted_schedule_gets_a_hint),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
