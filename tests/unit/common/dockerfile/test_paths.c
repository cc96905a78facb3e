/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/dockerfile/paths.h"

/* An @expected of "" means the whole context. */
static void needs(const char *text, const char *from, const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf in = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf found = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    struct dockerfile file = { 0 };
    struct stages stages = { 0 };
    struct sw_err err;
    unsigned line;

    sw_buf_puts(&in, text);
    assert_int_equal(dockerfile_read(&in, &file, &line, &err), 0);
    assert_int_equal(dockerfile_check(&file, &line, &err), 0);
    assert_int_equal(stages_plan(&file, NULL, NULL, NULL, &stages, &err), 0);
    (void)stages_paths(&file, &stages, from, &paths);
    for (size_t i = 0; i < paths.n; i++)
        sw_buf_printf(&found, i > 0 ? " %s" : "%s", paths.v[i]);
    assert_string_equal(sw_buf_str(&found), expected);
    stages_fini(&stages);
    dockerfile_fini(&file);
}

static void only_the_used_paths_are_requested(void **state)
{
    (void)state;
    needs("FROM a\nCOPY x.txt /src/ ./c/*.md /to/\nADD d/. https://e/f /\n", "",
          "x.txt src c/*.md d");
    needs("FROM a\nRUN --mount=target=/x,source=m make\nRUN --mount=type=cache,target=/y z\n", "",
          "m");
    needs("FROM a\nCOPY --from=other b c\nCOPY d e\n", "other", "b");
    needs("FROM a AS unused\nCOPY b c\nFROM a\nCOPY d e\n", "", "d");
    needs("FROM a\nCOPY [\"two words\", \"/x\"]\n", "", "two words");
}

static void unresolved_sources_request_the_enclosing_directory(void **state)
{
    (void)state;
    needs("FROM a\nCOPY b/$NAME/c /\n", "", "b");
    needs("FROM a\nCOPY b $NAME /\n", "", "");
    needs("FROM a\nCOPY b . /\n", "", "");
    needs("FROM a\nCOPY b/../.. /\n", "", "");
    needs("FROM a\nRUN --mount=target=/x make\n", "", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_used_paths_are_requested),
        cmocka_unit_test(unresolved_sources_request_the_enclosing_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
