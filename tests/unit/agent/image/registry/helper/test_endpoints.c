/* SPDX-License-Identifier: Apache-2.0
 * The system's CAs remain trusted beside those of certs.d, however libcurl was configured. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <curl/curl.h>

#include "agent/image/registry/helper/endpoints.h"
#include "common/io/file.h"

#define CONFIG SWARM_SOURCE_DIR "/tests/unit/agent/image/registry/helper/config"

static curl_version_info_data info;

curl_version_info_data *fake_version_info(CURLversion age) __asm__("__wrap_curl_version_info");
curl_version_info_data *fake_version_info(CURLversion age)
{
    (void)age;
    return &info;
}

static void expect_ca_file(const char *bundle, const char *directory, const char *expected)
{
    json_t *setup = json_pack("{s:s,s:s}", "registry", "registry.test", "config", CONFIG);
    struct endpoints s = { .n_ends = 0 };
    struct sw_buf text = SW_BUF_INIT;
    struct sw_err err;

    info.cainfo = bundle;
    info.capath = directory;
    assert_int_equal(endpoints_open(&s, setup, &err), 0);
    assert_int_equal(sw_file_read(s.ends[0].ca_file, 100, &text, &err), 0);
    assert_string_equal(sw_buf_str(&text), expected);
    sw_buf_fini(&text);
    json_decref(setup);
}

static void bundle_is_appended_only_if_libcurl_has_no_ca_directory(void **state)
{
    (void)state;
    expect_ca_file(CONFIG "/bundle", NULL, "private CA\n\nsystem CAs\n");
    expect_ca_file(CONFIG "/bundle", "/etc/ssl/certs", "private CA\n\n");
}

static void missing_bundle_is_no_error(void **state)
{
    (void)state;
    expect_ca_file(CONFIG "/absent", NULL, "private CA\n\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bundle_is_appended_only_if_libcurl_has_no_ca_directory),
        cmocka_unit_test(missing_bundle_is_no_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
