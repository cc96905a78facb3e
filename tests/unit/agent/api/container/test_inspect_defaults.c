/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/api/container/inspect_defaults.h"

static void becomes(const char *host, const char *member, const char *want)
{
    json_t *have = json_loads(host, 0, NULL);
    json_t *value = json_loads(want, JSON_DECODE_ANY, NULL);

    inspect_defaults_add(have);
    assert_non_null(json_object_get(have, member));
    assert_true(json_equal(json_object_get(have, member), value));
    json_decref(have);
    json_decref(value);
}

static void what_nobody_asked_for_is_there(void **state)
{
    (void)state;
    becomes("{}", "PidMode", "\"\"");
    becomes("{}", "CpuShares", "0");
    becomes("{}", "Devices", "[]");
    becomes("{}", "Links", "null");
    becomes("{}", "PublishAllPorts", "false");
}

static void what_somebody_asked_for_stays(void **state)
{
    (void)state;
    becomes("{\"PidMode\":\"host\"}", "PidMode", "\"host\"");
    becomes("{\"CpuShares\":7}", "CpuShares", "7");
    becomes("{\"LogConfig\":{\"Type\":\"none\"}}", "LogConfig", "{\"Type\":\"none\"}");
}

static void a_log_driver_has_a_name(void **state)
{
    (void)state;
    becomes("{\"LogConfig\":{\"Type\":\"\",\"Config\":{}}}", "LogConfig",
            "{\"Type\":\"json-file\",\"Config\":{}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_nobody_asked_for_is_there),
        cmocka_unit_test(what_somebody_asked_for_stays),
        cmocka_unit_test(a_log_driver_has_a_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
