/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/dockerfile/lint.h"

static struct dockerfile file;
static struct sw_buf notes;
static struct sw_err err;

static void on_note(void *arg, const char *text, unsigned line)
{
    assert_null(arg);
    assert_true(line > 0);
    sw_buf_printf(&notes, "%s\n", text);
}

static int lint(const char *text)
{
    struct sw_buf b = SW_BUF_INIT;
    unsigned line = 0;
    int r;

    sw_buf_clear(&notes);
    dockerfile_fini(&file);
    sw_buf_puts(&b, text);
    r = dockerfile_read(&b, &file, &line, &err);
    if (r == 0)
        r = dockerfile_check(&file, &line, &err);
    sw_buf_fini(&b);
    if (r < 0)
        fail_msg("line %u: %s", line, err.msg);
    return dockerfile_lint(&file, on_note, NULL, &err);
}

static void says(const char *text, const char *expected)
{
    assert_int_equal(lint(text), 0);
    assert_string_equal(sw_buf_str(&notes), expected);
}

static void clean_dockerfile_has_no_warnings(void **state)
{
    (void)state;
    says("ARG V=1\nFROM --platform=$BUILDPLATFORM a:${V} AS one\nARG PUBLIC_KEY MONKEY\n"
         "WORKDIR /a\nWORKDIR b\nEXPOSE 80/tcp $P\nRUN x \\\n  # why\n  y\nCMD [\"a\"]\n"
         "FROM --platform=linux/arm64 b AS for_arm64\nENV A=b\nENTRYPOINT [\"b\"]\n",
         "");
    says("from a as b\ncmd [\"a\"]\n", "");
    says("FROM a\nSHELL [\"/bin/bash\", \"-c\"]\nCMD x\nFROM ${X:-b}\nCMD y\n", "");
}

static void casing_stage_names_and_from_are_checked(void **state)
{
    (void)state;
    says(
        "FROM a as Build\nfrom b AS build\nRUN c\n",
        "ConsistentInstructionCasing: Command 'from' should match the case of the command majority "
        "(uppercase) (line 2)\n"
        "FromAsCasing: 'as' and 'FROM' keywords' casing do not match (line 1)\n"
        "StageNameCasing: Stage name 'Build' should be lowercase (line 1)\n"
        "FromAsCasing: 'AS' and 'from' keywords' casing do not match (line 2)\n"
        "DuplicateStageName: Duplicate stage name \"build\", stage names should be unique (line "
        "2)\n");
    says("FROM a AS scratch\nMAINTAINER me\n",
         "ReservedStageName: Stage name should not use the same name as reserved stage \"scratch\" "
         "(line 1)\n"
         "MaintainerDeprecated: Maintainer instruction is deprecated in favor of using label (line "
         "2)\n");
    says("FROM a:$V\n", "UndefinedArgInFrom: FROM argument 'V' is not declared (line 1)\n");
    says("FROM --platform=$TARGETPLATFORM a\nFROM --platform=linux/amd64 a\n",
         "RedundantTargetPlatform: Setting platform to predefined $TARGETPLATFORM in FROM is "
         "redundant as this is the default behavior (line 1)\n"
         "FromPlatformFlagConstDisallowed: FROM --platform flag should not use constant value "
         "\"linux/amd64\" (line 2)\n");
}

static void instructions_are_checked(void **state)
{
    (void)state;
    says("FROM a\nCMD x\nCMD y\n",
         "JSONArgsRecommended: JSON arguments recommended for CMD to prevent unintended behavior "
         "related to OS signals (line 2)\n"
         "MultipleInstructionsDisallowed: Multiple CMD instructions should not be used in the same "
         "stage because only the last one will be used (line 2)\n"
         "JSONArgsRecommended: JSON arguments recommended for CMD to prevent unintended behavior "
         "related to OS signals (line 3)\n");
    says("FROM a\nENV A b\nARG GIT_TOKEN\nENV MY_PASSWORD=x\n",
         "LegacyKeyValueFormat: \"ENV key=value\" should be used instead of legacy \"ENV key "
         "value\" format (line 2)\n"
         "SecretsUsedInArgOrEnv: Do not use ARG or ENV instructions for sensitive data (ARG "
         "\"GIT_TOKEN\") (line 3)\n"
         "SecretsUsedInArgOrEnv: Do not use ARG or ENV instructions for sensitive data (ENV "
         "\"MY_PASSWORD\") (line 4)\n");
    says(
        "FROM a\nWORKDIR b\nEXPOSE 80/TCP 1:2\nRUN x \\\n\n y\n",
        "WorkdirRelativePath: Relative workdir \"b\" can have unexpected results if the base image "
        "changes (line 2)\n"
        "ExposeProtoCasing: Defined protocol '80/TCP' in EXPOSE instruction should be lowercase "
        "(line 3)\n"
        "ExposeInvalidFormat: EXPOSE instruction should not define an IP address or host-port "
        "mapping, found '1:2' (line 3)\n"
        "NoEmptyContinuation: Empty continuation line (line 4)\n");
}

static void check_directive_skips_rules_or_makes_them_errors(void **state)
{
    (void)state;
    says("# check=skip=LegacyKeyValueFormat, jsonargsrecommended\nFROM a\nENV A b\nCMD x\n", "");
    says("# check=skip=all\nFROM a\nENV A b\nCMD x\n", "");
    assert_int_equal(lint("# check=skip=JSONArgsRecommended;error=true\nFROM a\nENV A b\nCMD x\n"),
                     SW_E_INVALID);
    assert_string_equal(err.msg, "lint violation found for rules: LegacyKeyValueFormat");
    assert_int_equal(lint("# check=error=true\nFROM a\n"), 0);
}

static int teardown(void **state)
{
    (void)state;
    dockerfile_fini(&file);
    sw_buf_fini(&notes);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clean_dockerfile_has_no_warnings),
        cmocka_unit_test(casing_stage_names_and_from_are_checked),
        cmocka_unit_test(instructions_are_checked),
        cmocka_unit_test(check_directive_skips_rules_or_makes_them_errors),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
