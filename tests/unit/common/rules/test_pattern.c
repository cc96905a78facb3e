/* SPDX-License-Identifier: Apache-2.0
 * Regular expressions mean what they mean in Go, and expensive ones end with an error. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/rules/filter/pattern.h"

#define NAME "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct sw_err err;

/* Return: how many of @times attempts match, or the error. */
static int count(const char *expr, const char *text, int times)
{
    SW_CLEANUP(sw_patterns_free_ptr) struct sw_patterns *p = sw_patterns_new();
    int n = 0;

    while (times-- > 0)
        n += sw_patterns_match(p, expr, text);
    return sw_patterns_check(p, &err) < 0 ? err.code : n;
}

static void syntax_is_that_of_go(void **state)
{
    static const struct {
        const char *expr, *text;
        int matches;
    } cases[] = {
        { "^/web(-[0-9]+)?$", "/web-12", 1 },
        { "^(com|org)\\.example\\..+$", "org.example.a", 1 },
        { "[]+^$(]+[[:digit:]]+", "+(1", 1 },
        { "^web-\\d{2}$", "web-12", 1 },
        { "^web-\\d{2}$", "web-123", 0 },
        { "^\\D\\s[\\w-]+[\\W]$", "a b_-1!", 1 },
        { "^(?P<role>web|db)(?i)-A\\z", "db-a", 1 },
        { "^web$", "WEB", 0 },
        { "^web$", "web\n", 0 },
        { "(?m)^web$", "db\nweb\n", 1 },
        { "a.b", "a\nb", 0 },
        { "a.b", "a\rb", 1 },
        { "^a.b$", "a\u20acb", 1 },
        { "(?i)^[\u00e0-\u00e5]$", "\u00c4", 1 },
        { "\\w", "\u00e4", 0 },
        { "web", "\xff web", 1 },
        { "", "", 1 },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++)
        if (count(cases[i].expr, cases[i].text, 1) != cases[i].matches)
            fail_msg("%s on %s", cases[i].expr, cases[i].text);
}

static void malformed_expression_matches_nothing(void **state)
{
    static const char *const malformed[] = { "*web*", "a[b", "a\\", "(a", "a)", "[z-a]", "(a)\\1" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(malformed); i++)
        assert_int_equal(count(malformed[i], malformed[i], 2), 0);
}

static void unsupported_expression_is_an_error(void **state)
{
    char longest[SW_PATTERN_MAX + 2] = "";

    (void)state;
    assert_int_equal(count("[\\w-.]", "a", 1), SW_E_INVALID); /* valid in Go */
    assert_int_equal(count("((a{1000}){1000}){1000}", "a", 1), SW_E_INVALID);
    memset(longest, 'a', SW_PATTERN_MAX);
    assert_int_equal(count(longest, longest, 1), 1);
    longest[SW_PATTERN_MAX] = 'a';
    assert_int_equal(count(longest, longest, 1), SW_E_INVALID);
}

static void backtracking_ends_at_the_limit(void **state)
{
    (void)state;
    assert_int_equal(count("(.|.)*[xy]", NAME, 1), SW_E_INVALID);
    assert_string_equal(err.msg, "regular expression '(.|.)*[xy]': match limit exceeded");
    assert_int_equal(count("(*LIMIT_MATCH=999999999)(.|.)*[xy]", NAME, 1), SW_E_INVALID);
}

static void limit_is_shared_by_all_texts(void **state)
{
    (void)state;
    assert_int_equal(count("(.|.){8}[xy]", NAME, 1), 0);
    assert_int_equal(count("(.|.){8}[xy]", NAME, 1000), SW_E_INVALID);
    assert_int_equal(count("^[0-9a-f]{64}$", NAME, 100000), 100000);
    assert_int_equal(count(".*web.*", NAME, 10000), 0);
}

static void compilation_counts_towards_the_limit(void **state)
{
    static const char *const slow[] = { "(a?){3000}", "(?i)[ -\\x{10ffff}]x" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(slow); i++) {
        SW_CLEANUP(sw_patterns_free_ptr) struct sw_patterns *p = sw_patterns_new();
        char expr[64];

        for (int k = 0; k < 100; k++) {
            (void)snprintf(expr, sizeof(expr), "%d%s", k, slow[i]);
            assert_false(sw_patterns_match(p, expr, ""));
        }
        assert_int_equal(sw_patterns_check(p, &err), SW_E_INVALID);
        assert_false(sw_patterns_match(p, "a", "a"));
    }
}

static void memory_of_a_match_is_limited(void **state)
{
    SW_CLEANUP(sw_patterns_free_ptr) struct sw_patterns *p = sw_patterns_new();

    (void)state;
    assert_false(sw_patterns_match(p, "^((|){1000}.)*$", "abcdefghijklmnopqrstuvwxyz"));
    assert_int_equal(sw_patterns_check(p, &err), SW_E_INVALID);
    assert_null(strstr(err.msg, "match limit"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(syntax_is_that_of_go),
        cmocka_unit_test(malformed_expression_matches_nothing),
        cmocka_unit_test(unsupported_expression_is_an_error),
        cmocka_unit_test(backtracking_ends_at_the_limit),
        cmocka_unit_test(limit_is_shared_by_all_texts),
        cmocka_unit_test(compilation_counts_towards_the_limit),
        cmocka_unit_test(memory_of_a_match_is_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
