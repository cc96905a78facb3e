/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/client/api_fields.h"
#include "common/base/macro.h"

#define SUBPATH      "\"Mounts\":[{},{\"VolumeOptions\":{\"Subpath\":\"a\"}}]"
#define OPTION(name) "{\"DriverOpts\":{\"com.docker.network.endpoint." name "\":\"a\"}}"

static void a_field_needs_the_version_that_introduced_it(void **state)
{
    static const struct {
        const char *before, *since, *path, *body;
        bool refused;
    } rows[] = {
        { "1.44", "1.45", "/containers/create?name=a", "{\"HostConfig\":{" SUBPATH "}}", true },
        { "1.9", "1.45", "/services/create", "{\"TaskTemplate\":{\"ContainerSpec\":{" SUBPATH "}}}",
          false },
        { "1.44", "1.45", "/services/s/update",
          "{\"TaskTemplate\":{\"ContainerSpec\":{" SUBPATH "}}}", false },
        { "1.47", "1.48", "/containers/create",
          "{\"HostConfig\":{\"Mounts\":[{\"Type\":\"image\"}]}}", true },
        { "1.47", "1.48", "/networks/create", "{\"EnableIPv4\":false}", true },
        { "1.47", "1.48", "/networks/n/connect", "{\"EndpointConfig\":{\"GwPriority\":-1}}",
          false },
        { "1.45", "1.46", "/networks/n/connect", "{\"EndpointConfig\":" OPTION("sysctls") "}",
          false },
        { "1.47", "1.48", "/containers/create",
          "{\"NetworkingConfig\":{\"EndpointsConfig\":{\"a.b\":" OPTION("ifname") "}}}", false },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_auto_t *body = json_loads(rows[i].body, 0, NULL);
        SW_CLEANUP(strv_fini) struct strv warnings = { 0 };
        struct sw_err err;

        assert_int_equal(api_fields_check(rows[i].since, rows[i].path, body, &warnings, &err), 0);
        assert_int_equal(warnings.n, 0);
        assert_int_equal(api_fields_check(rows[i].before, rows[i].path, body, &warnings, &err),
                         rows[i].refused ? SW_E_UNSUPPORTED : 0);
        assert_non_null(strstr(rows[i].refused ? err.msg : warnings.v[0], rows[i].since));
    }
}

static void default_values_pass_with_any_version(void **state)
{
    json_auto_t *body =
        json_loads("{\"EnableIPv4\":true,\"EndpointConfig\":{\"GwPriority\":0}}", 0, NULL);
    struct strv warnings = { 0 };
    struct sw_err err;

    (void)state;
    assert_int_equal(api_fields_check("1.41", "/networks/create", body, &warnings, &err), 0);
    assert_int_equal(warnings.n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_field_needs_the_version_that_introduced_it),
        cmocka_unit_test(default_values_pass_with_any_version),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
