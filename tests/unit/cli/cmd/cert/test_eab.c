/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/base/js.h"
#include "cli/cmd/cert/files.h"
#include "common/base/macro.h"

static int parse(const char *file, json_t *settings, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, file);
    return cert_file_parse_eab(&text, settings, err);
}

static void common_forms_give_the_same_credentials(void **state)
{
    static const char *const files[] = {
        "id-1\nc2VjcmV0cw==",
        "\xef\xbb\xbf# CA\r\nexport EAB_HMAC_KEY=\"c2VjcmV0cw==\"\r\n\r\nEAB_KID='id-1' # ours\r\n",
        "eab-kid = id-1\neab-hmac-key = c2VjcmV0cw==\nemail = ann@example.com\nkey-type = ecdsa\n",
        "{\"success\":true,\"eab_kid\":\"id-1\",\"eab_hmac_key\":\"c2VjcmV0cw==\"}",
        "[b64MacKey: c2VjcmV0cw==\nkeyId: id-1]\n",
        "---\neab:\n  kid: id-1\n  hmacEncoded: 'c2VjcmV0cw=='\n",
    };
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        json_auto_t *settings = json_object();

        assert_int_equal(parse(files[i], settings, &err), 0);
        assert_string_equal(js_str(settings, "EABKeyID"), "id-1");
        assert_string_equal(js_str(settings, "EABKey"), "c2VjcmV0cw==");
    }
}

static void incomplete_and_ambiguous_files_are_refused_without_quoting(void **state)
{
    static const char *const files[] = { "", "SECRET", "kid=a\nhmac=SECRET\nkid=b", "a\nb\nSECRET",
                                         "eab_kid=\neab_hmac_key=SECRET" };
    json_auto_t *settings = json_object();
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        assert_int_equal(parse(files[i], settings, &err), SW_E_INVALID);
        assert_null(strstr(err.msg, "SECRET"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(common_forms_give_the_same_credentials),
        cmocka_unit_test(incomplete_and_ambiguous_files_are_refused_without_quoting),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
