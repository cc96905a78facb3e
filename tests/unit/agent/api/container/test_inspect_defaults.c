/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/api/container/inspect.h"

static void assert_field(const char *host, const char *member, const char *want)
{
    json_t *have = json_loads(host, 0, NULL);
    json_t *value = json_loads(want, JSON_DECODE_ANY, NULL);

    inspect_defaults_add(have);
    assert_non_null(json_object_get(have, member));
    assert_true(json_equal(json_object_get(have, member), value));
    json_decref(have);
    json_decref(value);
}

static void missing_fields_get_defaults(void **state)
{
    (void)state;
    assert_field("{}", "PidMode", "\"\"");
    assert_field("{}", "CpuShares", "0");
    assert_field("{}", "Devices", "[]");
    assert_field("{}", "Links", "null");
    assert_field("{}", "PublishAllPorts", "false");
}

static void given_fields_are_kept(void **state)
{
    (void)state;
    assert_field("{\"PidMode\":\"host\"}", "PidMode", "\"host\"");
    assert_field("{\"CpuShares\":7}", "CpuShares", "7");
    assert_field("{\"LogConfig\":{\"Type\":\"none\"}}", "LogConfig", "{\"Type\":\"none\"}");
}

static void empty_log_driver_is_shown_as_json_file(void **state)
{
    (void)state;
    assert_field("{\"LogConfig\":{\"Type\":\"\",\"Config\":{}}}", "LogConfig",
                 "{\"Type\":\"json-file\",\"Config\":{}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(missing_fields_get_defaults),
        cmocka_unit_test(given_fields_are_kept),
        cmocka_unit_test(empty_log_driver_is_shown_as_json_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
