/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/rules/image_ref.h"

#define HEX32  "0123456789abcdef0123456789abcdef"
#define FORMAT "invalid reference format"

/* @want is "domain|path|tag|digest" or the error message. */
static void check(const char *text, const char *want)
{
    struct sw_image_ref r;
    struct sw_err err;
    char copy[256];
    char got[512];

    (void)snprintf(copy, sizeof(copy), "%s", text);
    if (sw_image_ref_split(copy, &r, &err) < 0)
        (void)snprintf(got, sizeof(got), "%s", err.msg);
    else
        (void)snprintf(got, sizeof(got), "%s|%s%s|%s|%s", r.domain, r.library, r.path,
                       r.tag != NULL ? r.tag : "", r.digest != NULL ? r.digest : "");
    if (strcmp(got, want) != 0)
        fail_msg("%s: %s", text, got);
}

static void references_are_split_and_normalized(void **state)
{
    (void)state;
    check("web", "docker.io|library/web||");
    check("index.docker.io/web:V_1.0-a", "docker.io|library/web|V_1.0-a|");
    check("user/a.b_c__d---e", "docker.io|user/a.b_c__d---e||");
    check("localhost/web", "localhost|web||");
    check("localhost:5000", "docker.io|library/localhost|5000|");
    check("Host/web", "Host|web||");
    check("[::1]:5000/a/b:1@sha256:" HEX32 HEX32, "[::1]:5000|a/b|1|sha256:" HEX32 HEX32);
    check("a_b.c/d-.e@md5:" HEX32, "a_b.c|d-.e||md5:" HEX32); /* left to swarmd to refuse */
}

static void malformed_references_get_dockers_messages(void **state)
{
    static const char *const rows[] = {
        "",   "/a",  "a/", "a//b", "a..b", "a___b", "a-",          "a-/b",       "a.-b",
        "-a", "a b", "a:", "a:-x", "a:.x", "a@",    "a@sha256:12", ("a@:" HEX32)
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++)
        check(rows[i], FORMAT);
    check("Web", FORMAT ": repository name (library/Web) must be lowercase");
    check(HEX32 HEX32,
          "invalid repository name (" HEX32 HEX32 "), cannot specify 64-byte hexadecimal strings");
}

static void familiar_name_refers_to_the_same_image(void **state)
{
    (void)state;
    assert_string_equal(sw_image_name_familiar("docker.io/library/web:1"), "web:1");
    assert_string_equal(sw_image_name_familiar("docker.io/library/a/b"), "library/a/b");
    assert_string_equal(sw_image_name_familiar("docker.io/a.b/c"), "docker.io/a.b/c");
    assert_string_equal(sw_image_name_familiar("x.y/library/web"), "x.y/library/web");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(references_are_split_and_normalized),
        cmocka_unit_test(malformed_references_get_dockers_messages),
        cmocka_unit_test(familiar_name_refers_to_the_same_image),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
