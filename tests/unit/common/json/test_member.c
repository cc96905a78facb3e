/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/json/member.h"

static void keys_of_bodies_are_found_in_any_case(void **state)
{
    json_t *o = json_loads("{\"replicated\":{\"replicas\":3},\"Name\":\"a\",\"NAME\":\"b\","
                           "\"Labels\":null,\"On\":true}",
                           0, NULL);
    struct sw_err err;

    (void)state;
    assert_int_equal(docker_json_int(docker_json_get(o, "Replicated"), "Replicas", 1), 3);
    assert_string_equal(docker_json_str(o, "Name"), "a"); /* exact first */
    assert_null(docker_json_get(o, "Labels"));            /* null is not given */
    assert_null(docker_json_str(o, "On"));
    assert_true(docker_json_bool(o, "on", false));
    assert_int_equal(docker_json_check(o, "On", JSON_FALSE, "X.On", &err), 0);
    assert_int_equal(docker_json_check(o, "absent", JSON_STRING, "X", &err), 0);
    assert_int_equal(docker_json_check(o, "Name", JSON_INTEGER, "ServiceSpec.Name", &err),
                     SW_E_INVALID);
    assert_string_equal(err.msg, "json: cannot unmarshal string into Go struct field "
                                 "ServiceSpec.Name of type int64");
    json_decref(o);
}

static void absent_or_mistyped_members_read_as_empty(void **state)
{
    json_auto_t *o = json_pack("{s:s,s:I,s:n}", "Name", "a", "Size", (json_int_t)1 << 40, "Null");

    (void)state;
    assert_string_equal(sw_json_text(o, "Name"), "a");
    assert_string_equal(sw_json_text(o, "name"), "");
    assert_string_equal(sw_json_text(o, "Size"), "");
    assert_string_equal(sw_json_text(NULL, "Name"), "");
    assert_string_equal(docker_json_text(o, "name"), "a");
    assert_string_equal(docker_json_text(o, "Null"), "");
    assert_int_equal(sw_json_int(o, "Size"), (int64_t)1 << 40);
    assert_int_equal(sw_json_int(o, "size"), 0);
    assert_int_equal(sw_json_int(o, "Name"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_of_bodies_are_found_in_any_case),
        cmocka_unit_test(absent_or_mistyped_members_read_as_empty),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
