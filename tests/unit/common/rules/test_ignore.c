/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/rules/ignore.h"

/* @out lists the paths that must be excluded and @in those that must not, one per line. */
static void check(const char *patterns, const char *out, const char *in)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *lists[] = { out, in };
    struct sw_ignore *g = NULL;
    struct sw_err err;

    sw_buf_puts(&text, patterns);
    if (sw_ignore_parse(&g, &text, &err) < 0)
        fail_msg("%s", err.msg);
    for (size_t i = 0; i < 2; i++) {
        for (const char *s = lists[i]; *s != '\0'; s += strcspn(s, "\n") + 1) {
            SW_CLEANUP(sw_free_ptr) char *path = sw_strndup(s, strcspn(s, "\n"));

            if (sw_ignore_has(g, path) != (i == 0))
                fail_msg("'%s' of %s", path, patterns);
        }
    }
    sw_ignore_free(g);
}

static void patterns_match_files_and_directories(void **state)
{
    (void)state;
    check("node_modules\n/dist/\n./a/../b\n", "node_modules\nnode_modules/x/y\ndist/a\nb\n",
          "sub/node_modules\na\ndistant\n");
    check("*.md\nsrc/?.c\n", "README.md\nsrc/a.c\n", "docs/x.md\nsrc/ab.c\nsrc/sub/a.c\n");
    check("*/temp*\n*/*/temp*\n", "a/temporary.txt\na/b/temp\na/temp/x\n", "temp\na/b/c/temp\n");
    check("a\\*b\n[xy]1\n", "a*b\nx1\n", "aab\nz1\n");
    check(".\n\n!\n", "", "a\nb/c\n");
}

static void double_star_matches_any_depth(void **state)
{
    (void)state;
    check("**/*.go\n", "a.go\nx/y/b.go\n", "a.goo\n");
    check("a/**/z\n", "a/z\na/b/c/z\na/z/deep\n", "z\nb/a/z\n");
    check("a/**\n", "a/b\na/b/c\n", "a\nb\n");
    check("**/tmp/**\n", "tmp/x\na/tmp/tmp\n", "tmp\na/tmp\n");
    check("**\n!keep/**/x\n", "a\nkeep/y\n", "keep/x\nkeep/a/x\n");
}

static void last_matching_line_wins(void **state)
{
    (void)state;
    check("*.md\n!README*.md\nREADME-secret.md\n", "x.md\nREADME-secret.md\n",
          "README.md\nREADME-2.md\n");
    check("*.md\nREADME-secret.md\n!README*.md\n", "x.md\n", "README-secret.md\n");
    check("logs\n! logs/keep\n", "logs\nlogs/a\n", "logs/keep\nlogs/keep/b\n");
}

static void file_may_have_a_bom_crlf_and_blanks(void **state)
{
    (void)state;
    check("\xef\xbb\xbf# comment\r\n  a \r\n#b\r\n\r\nc\t\r\n", "a\nc\n", "b\n#b\n");
}

static void excluded_directory_is_entered_only_for_exceptions(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_ignore *g = NULL;
    struct sw_err err;

    (void)state;
    sw_buf_puts(&text, "*\n!a/b/c\n!d*/x\n");
    assert_int_equal(sw_ignore_parse(&g, &text, &err), 0);
    assert_true(sw_ignore_enters(g, "a"));
    assert_true(sw_ignore_enters(g, "a/b"));
    assert_false(sw_ignore_enters(g, "a/c"));
    assert_true(sw_ignore_enters(g, "dd"));
    assert_false(sw_ignore_enters(g, "node_modules"));
    sw_ignore_free(g);
}

static void patterns_are_exported_in_normal_form(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs lines = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_ignore *g = NULL;
    struct sw_err err;

    (void)state;
    sw_buf_puts(&text, "# all\n/a/./b/\r\n! a/b/c\n.\n**/*.log\n");
    assert_int_equal(sw_ignore_parse(&g, &text, &err), 0);
    assert_int_equal(sw_ignore_lines(g, &lines), 0);
    assert_int_equal(lines.n, 3);
    assert_string_equal(lines.v[0], "a/b");
    assert_string_equal(lines.v[1], "!a/b/c");
    assert_string_equal(lines.v[2], "**/*.log");
    sw_ignore_free(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(patterns_match_files_and_directories),
        cmocka_unit_test(double_star_matches_any_depth),
        cmocka_unit_test(last_matching_line_wins),
        cmocka_unit_test(file_may_have_a_bom_crlf_and_blanks),
        cmocka_unit_test(excluded_directory_is_entered_only_for_exceptions),
        cmocka_unit_test(patterns_are_exported_in_normal_form),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
