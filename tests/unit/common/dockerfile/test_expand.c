/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/dockerfile/expand.h"

static struct sw_strs env;
static struct sw_err err;

static void becomes_with(unsigned flags, const char *word, const char *expected)
{
    const struct expand x = { &env, '\\', flags, NULL, NULL };
    SW_CLEANUP(sw_free_ptr) char *out = NULL;

    if (expand_word(&x, word, &out, &err) < 0)
        fail_msg("%s: %s", word, err.msg);
    assert_string_equal(out, expected);
}

static void becomes(const char *word, const char *expected)
{
    becomes_with(0, word, expected);
}

static void refuses(const char *word, const char *why)
{
    const struct expand x = { &env, '\\', 0, NULL, NULL };
    char *out = NULL;

    assert_int_equal(expand_word(&x, word, &out, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, why));
    assert_null(out);
}

static void variables_are_expanded(void **state)
{
    (void)state;
    becomes("$a", "one");
    becomes("x${a}y$a-$nothing.", "xoney"
                                  "one-.");
    becomes("$aa${a}a", "onea");
    becomes("100$", "100$");
    becomes("$ a", "$ a");
}

static void quotes_and_escapes_follow_shell_rules(void **state)
{
    (void)state;
    becomes("'$a'\"$a\"\\$a", "$aone$a");
    becomes("\"a\\\"b\\\\c\\n\"", "a\"b\\c\\n");
    becomes("a\\ b\\", "a b");
    becomes_with(EXPAND_KEEP_QUOTES, "'$a'\"$a\"\\ x", "'$a'\"one\"\\ x");
    becomes_with(EXPAND_IGNORE_QUOTES, "it's $a \"x", "it's one \"x");
    becomes_with(EXPAND_KEEP_UNSET, "$a$b${b:-$a}", "one$b${b:-$a}");
    refuses("'a", "failed to process \"'a\": unexpected end of statement while looking for "
                  "matching single-quote");
    refuses("\"a", "matching double-quote");
}

static void default_alternative_and_error_forms_are_expanded(void **state)
{
    (void)state;
    becomes("${a:-x}${b:-x y}${empty:-z}${empty-z}", "onex yz");
    becomes("${a:+x}${b:+x}${empty:+x}${empty+z}", "xz");
    becomes("${b:-${c:-$a}}", "one");
    becomes("${b:-\"}\"}", "}");
    becomes("${a:?no}", "one");
    refuses("${b:?not there}", "b: not there");
    refuses("${b?}", "b: is not allowed to be unset");
    refuses("${empty:?}", "empty: is not allowed to be empty");
    refuses("${a", "syntax error: missing '}'");
    refuses("${a:-b", "syntax error: missing '}'");
    refuses("${}", "syntax error: bad substitution");
    refuses("${a:x}", "unsupported modifier (:x) in substitution");
    refuses("${a^}", "unsupported modifier (^) in substitution");
}

static void patterns_remove_and_replace_text(void **state)
{
    (void)state;
    becomes("${path#*/}", "x/y.tar.gz");
    becomes("${path##*/}", "y.tar.gz");
    becomes("${path%.*}", "/x/y.tar");
    becomes("${path%%.*}", "/x/y");
    becomes("${path#?x}", "/y.tar.gz");
    becomes("${path#\\*}", "/x/y.tar.gz");
    becomes("${path/\\//-}", "-x/y.tar.gz");
    becomes("${path//\\//-}", "-x-y.tar.gz");
    becomes("${nothing%x}", "");
}

static void words_are_split_at_unquoted_whitespace(void **state)
{
    const struct expand x = { &env, '\\', 0, NULL, NULL };
    SW_CLEANUP(sw_strs_fini) struct sw_strs out = { 0 };

    (void)state;
    assert_int_equal(expand_words(&x, " $two \"$two\" d\\ e '' ", &out, &err), 0);
    assert_int_equal(out.n, 4);
    assert_string_equal(out.v[0], "b");
    assert_string_equal(out.v[1], "c");
    assert_string_equal(out.v[2], "b  c");
    assert_string_equal(out.v[3], "d e");
}

static void nesting_depth_is_limited(void **state)
{
    char deep[4 * 200 + 1];

    (void)state;
    for (size_t i = 0; i < 200; i++)
        memcpy(&deep[4 * i], "${b-", 5);
    refuses(deep, "nested more than 32 deep");
}

static void expanded_size_is_limited(void **state)
{
    const size_t n = 600 * 1024;
    char *big = sw_malloc(n + 1);

    (void)state;
    assert_non_null(big);
    memset(big, 'x', n);
    memcpy(big, "big=", 4);
    big[n] = '\0';
    sw_strs_take(&env, big);
    becomes("${big:+there}", "there");
    refuses("$big$big", "more than 1024 KB");
    refuses("\"$big$big\"", "more than 1024 KB");
    refuses("${none:-$big$big}", "more than 1024 KB");
    refuses("${big/x/y}", "too long for a pattern");
}

static int setup(void **state)
{
    (void)state;
    sw_strs_add(&env, "a=old");
    sw_strs_add(&env, "a=one");
    sw_strs_add(&env, "empty=");
    sw_strs_add(&env, "path=/x/y.tar.gz");
    sw_strs_add(&env, "two=b  c");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sw_strs_fini(&env);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(variables_are_expanded),
        cmocka_unit_test(quotes_and_escapes_follow_shell_rules),
        cmocka_unit_test(default_alternative_and_error_forms_are_expanded),
        cmocka_unit_test(patterns_remove_and_replace_text),
        cmocka_unit_test(words_are_split_at_unquoted_whitespace),
        cmocka_unit_test(nesting_depth_is_limited),
        cmocka_unit_test(expanded_size_is_limited),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
