/* SPDX-License-Identifier: Apache-2.0
 * Tests platform names and the format of progress bars. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/image/platform.h"
#include "agent/image/progress.h"
#include "common/base/macro.h"

static void platforms_are_normalized_to_oci_names(void **state)
{
    static const char *const cases[][2] = {
        { "linux/amd64", "linux/amd64" },     { "linux/x86_64", "linux/amd64" },
        { "arm64", "linux/arm64" },           { "linux/arm64/v8", "linux/arm64" },
        { "linux/arm", "linux/arm/v7" },      { "linux/arm/v6", "linux/arm/v6" },
        { "linux/armhf", "linux/arm/v7" },    { "windows/amd64", "windows/amd64" },
        { "linux/ppc64le", "linux/ppc64le" },
    };
    static const char *const bad[] = { "", "/", "linux/", "linux//v7", "linux/arm/v7/x", "a b" };
    struct platform p;
    struct sw_err err;
    char text[96];

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(platform_parse(&p, cases[i][0], &err), 0);
        platform_text(&p, text);
        assert_string_equal(text, cases[i][1]);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(bad); i++)
        assert_int_equal(platform_parse(&p, bad[i], &err), SW_E_INVALID);
    platform_of_machine(&p, "armv7l");
    platform_text(&p, text);
    assert_string_equal(text, "linux/arm/v7");
}

static void older_variants_run_on_newer_machines(void **state)
{
    const struct platform v7 = { "linux", "arm", "v7" };
    const struct platform amd64 = { "linux", "amd64", "" };

    (void)state;
    assert_int_equal(platform_fit(&v7, "linux", "arm", "v7"), 0);
    assert_int_equal(platform_fit(&v7, "linux", "arm", NULL), 0);
    assert_int_equal(platform_fit(&v7, "linux", "arm", "v6"), 1);
    assert_int_equal(platform_fit(&v7, "linux", "arm", "v8"), -1);
    assert_int_equal(platform_fit(&v7, "linux", "arm64", ""), -1);
    assert_int_equal(platform_fit(&amd64, "linux", "amd64", ""), 0);
    assert_int_equal(platform_fit(&amd64, "linux", "amd64", "v2"), -1);
    assert_int_equal(platform_fit(&amd64, "unknown", "unknown", NULL), -1);
}

static void progress_bar_matches_dockers_format(void **state)
{
    char text[128];

    (void)state;
    progress_text(1200000, 3000000, text);
    assert_string_equal(text, "[====================>                              ]    1.2MB/3MB");
    progress_text(0, 512, text);
    assert_string_equal(text,
                        "[>                                                  ]       0B/512B");
    progress_text(3000, 3000, text);
    assert_string_equal(text, "[==================================================>]      3kB/3kB");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(platforms_are_normalized_to_oci_names),
        cmocka_unit_test(older_variants_run_on_newer_machines),
        cmocka_unit_test(progress_bar_matches_dockers_format),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
