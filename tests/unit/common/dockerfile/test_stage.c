/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/dockerfile/stage.h"

static struct dockerfile file;
static struct stages stages;
static struct sw_err err;

static int plan_with(const char *text, const struct sw_strs *contexts, const char *target)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs given = { 0 };
    unsigned line = 0;
    int r;

    stages_fini(&stages);
    dockerfile_fini(&file);
    sw_buf_puts(&b, text);
    sw_strs_add(&given, "BUILDPLATFORM=linux/amd64");
    sw_strs_add(&given, "V=2");
    r = dockerfile_read(&b, &file, &line, &err);
    if (r == 0)
        r = dockerfile_check(&file, &line, &err);
    return r == 0 ? stages_plan(&file, contexts, &given, target, &stages, &err) : r;
}

static int plan(const char *text, const char *target)
{
    return plan_with(text, NULL, target);
}

static void refuses(const char *text, const char *target, const char *why)
{
    assert_int_equal(plan(text, target), SW_E_INVALID);
    assert_string_equal(err.msg, why);
}

static void needs(const char *text, const char *target, const char *expected)
{
    char found[16] = "";

    if (plan(text, target) < 0)
        fail_msg("%s", err.msg);
    for (size_t i = 0; i < stages.n; i++)
        found[i] = stages.v[i].needed ? '1' : '0';
    assert_string_equal(found, expected);
}

static void from_expands_global_args(void **state)
{
    (void)state;
    assert_int_equal(plan("ARG V=1\nARG W=a-$V X\nFROM --platform=$BUILDPLATFORM base:$W AS One\n"
                          "RUN a\nFROM one\nFROM ${X:-scratch}\n",
                          NULL),
                     0);
    assert_int_equal(stages.n, 3);
    assert_string_equal(stages.v[0].base, "base:a-2");
    assert_string_equal(stages.v[0].platform, "linux/amd64");
    assert_string_equal(stages.v[0].name, "one");
    assert_int_equal(stages.v[0].end - stages.v[0].first, 1);
    assert_int_equal(stages.v[1].parent, 0);
    assert_string_equal(stages.v[2].base, "scratch");
    assert_true(stages.v[2].parent == STAGE_NONE);
    refuses("ARG N\nFROM ${N}\n", NULL, "base name (${N}) should not be blank");
}

static void only_dependencies_of_the_target_are_needed(void **state)
{
    static const char text[] = "FROM a AS one\nFROM a AS two\nFROM one\nCOPY --from=TWO x y\n"
                               "FROM a\nRUN --mount=type=bind,from=2,target=/x b\n"
                               "FROM a AS last\nCOPY --from=busybox x y\n";

    (void)state;
    needs(text, NULL, "00001");
    needs(text, "3", "11110");
    needs(text, "Two", "01000");
    refuses(text, "three", "failed to reach build target three in Dockerfile");
    refuses("FROM a AS b\nCOPY --from=b x y\n", NULL,
            "invalid from flag value b: refers to current build stage");
    refuses("FROM a\nCOPY --from=0 x y\n", NULL,
            "invalid from flag value 0: refers to current build stage");
}

static void stage_needed_later_brings_its_dependencies(void **state)
{
    static const char text[] =
        "FROM a\nFROM a AS one\nFROM a AS two\nCOPY --from=one x y\nFROM a\n";

    (void)state;
    needs(text, NULL, "0001");
    assert_int_equal(stages_need(&file, &stages, 2, &err), 0);
    assert_true(!stages.v[0].needed && stages.v[1].needed && stages.v[2].needed);
}

static void number_of_stages_is_limited(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    for (unsigned i = 0; i < STAGES_MAX; i++)
        sw_buf_puts(&text, "FROM a\n");
    assert_int_equal(plan(sw_buf_str(&text), NULL), 0);
    sw_buf_puts(&text, "FROM a\n");
    refuses(sw_buf_str(&text), NULL, "more than 2000 build stages");
}

static void named_contexts_override_stages_and_images(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs contexts = { 0 };

    (void)state;
    sw_strs_add(&contexts, "alpine=other:1");
    sw_strs_add(&contexts, "tools=");
    assert_int_equal(plan_with("FROM a AS tools\nFROM docker.io/library/alpine:latest AS b\n"
                               "COPY --from=tools x y\nFROM alpine:2\nCOPY --from=1 x y\n",
                               &contexts, NULL),
                     0);
    assert_string_equal(stages_context(&stages, stages.v[1].base), "other:1");
    assert_string_equal(stages_context(&stages, "tools"), "");
    assert_null(stages_context(&stages, stages.v[2].base));
    assert_true(stages_find(&stages, 2, "tools") == STAGE_NONE);
    assert_true(stages.v[1].needed && !stages.v[0].needed);
}

static void context_with_a_qualified_name_overrides_no_stage(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs contexts = { 0 };

    (void)state;
    sw_strs_add(&contexts, "docker.io/library/lib=other:1");
    assert_int_equal(plan_with("FROM lib AS lib\nFROM lib\n", &contexts, NULL), 0);
    assert_string_equal(stages_context(&stages, stages.v[0].base), "other:1");
    assert_true(stages.v[0].parent == STAGE_NONE && stages.v[1].parent == 0);
}

static void total_expansion_is_limited(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    sw_buf_printf(&text, "ARG A=%032768d\nARG B=$A$A$A$A$A$A$A$A\n", 0);
    for (int i = 0; i < 127; i++)
        sw_buf_puts(&text, "FROM $B$B$B$B\n"); /* 1 MiB */
    assert_int_equal(plan(sw_buf_str(&text), NULL), 0);
    sw_buf_puts(&text, "FROM $B$B$B$B\n");
    assert_int_equal(plan(sw_buf_str(&text), NULL), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "expands to more than 128 MiB at line 130"));
}

static int teardown(void **state)
{
    (void)state;
    stages_fini(&stages);
    dockerfile_fini(&file);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(from_expands_global_args),
        cmocka_unit_test(only_dependencies_of_the_target_are_needed),
        cmocka_unit_test(stage_needed_later_brings_its_dependencies),
        cmocka_unit_test(number_of_stages_is_limited),
        cmocka_unit_test(total_expansion_is_limited),
        cmocka_unit_test(named_contexts_override_stages_and_images),
        cmocka_unit_test(context_with_a_qualified_name_overrides_no_stage),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
