/* SPDX-License-Identifier: Apache-2.0
 * Tests the codec with small tables of its own. The API's tables are tested in
 * tests/unit/manager/api. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/json/table.h"
#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"
#include "tests/lib/test_heap.h"

typedef Swarm__V1__ContainerSpec Spec;
typedef Swarm__V1__Ulimit Limit;

static const struct codec_field limit_fields[] = {
    F(Limit, name, "Name", CODEC_STRING),
    F(Limit, soft, "Soft", CODEC_I64),
};
static const struct codec limit = CODEC("Limit", swarm__v1__ulimit__descriptor, limit_fields);

static const char *const colours[] = { "red", "green", NULL };
static const struct codec_field spec_fields[] = {
    F_ALWAYS(Spec, image, "Image", CODEC_STRING),
    F_LIST(Spec, env, "Env", CODEC_STRINGS),
    F_LIST(Spec, labels, "Labels", CODEC_LABELS),
    F(Spec, tty, "Tty", CODEC_BOOL),
    F(Spec, stop_grace_ns, "Grace", CODEC_OPT_I64),
    F(Spec, init, "Init", CODEC_OPT_BOOL),
    F_MSGS(Spec, ulimits, "Limits", limit),
    F_ONE_OF(Spec, isolation, "Colour", colours, "invalid Colour"),
    F_FORMER(Spec, user, "User", CODEC_STRING),
    F_REFUSED("Wings"),
};
static const struct codec spec = CODEC("Spec", swarm__v1__container_spec__descriptor, spec_fields);

static json_t *parse(const char *text)
{
    json_t *v = json_loads(text, 0, NULL);

    assert_non_null(v);
    return v;
}

static int decode(const char *text, Spec **out, struct sw_err *err)
{
    json_t *v = parse(text);
    int r = codec_decode(&spec, v, out, err);

    json_decref(v);
    return r;
}

static const char all[] = "{\"Image\":\"web\",\"Env\":[\"A=1\",\"B\"],\"Labels\":{\"a\":\"b\"},"
                          "\"Tty\":true,\"Grace\":0,\"Init\":false,"
                          "\"Limits\":[{\"Name\":\"nofile\",\"Soft\":5},{}],\"Colour\":\"green\"}";

static void each_kind_of_field_round_trips(void **state)
{
    static const char *const rows[][2] = {
        { all, all },
        { "{}", "{\"Image\":\"\"}" },
        { "{\"IMAGE\":\"a\",\"Env\":null,\"Nosuch\":1,\"Wings\":[{\"n\":0}]}",
          "{\"Image\":\"a\"}" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_t *want = parse(rows[i][1]);
        json_t *got;
        Spec *b = NULL;
        struct sw_err err;

        assert_int_equal(decode(rows[i][0], &b, &err), 0);
        got = codec_write(&spec, b);
        assert_true(json_equal(got, want));
        json_decref(got);
        json_decref(want);
        pb_free(b);
    }
}

static void refusals_name_the_member(void **state)
{
    static const struct {
        const char *text;
        int code;
        const char *said;
    } rows[] = {
        { "[]", SW_E_INVALID, "json: cannot unmarshal array into Go value of type Spec" },
        { "{\"Image\":1}", SW_E_INVALID,
          "json: cannot unmarshal number into Go struct field Spec.Image of type string" },
        { "{\"Limits\":[{\"Soft\":\"x\"}]}", SW_E_INVALID,
          "json: cannot unmarshal string into Go struct field Limit.Limits.Soft of type int64" },
        { "{\"Colour\":\"blue\"}", SW_E_INVALID, "invalid Colour: \"blue\"" },
        { "{\"Wings\":2}", SW_E_UNSUPPORTED, "Wings is not supported by swarmd" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        Spec *b = NULL;
        struct sw_err err;

        assert_int_equal(decode(rows[i].text, &b, &err), rows[i].code);
        assert_string_equal(err.msg, rows[i].said);
        assert_null(b);
    }
}

static void former_member_is_stored_only_if_unchanged(void **state)
{
    SW_CLEANUP(pb_free_ptr) Spec *was = pb_new(spec.desc);
    SW_CLEANUP(pb_free_ptr) Spec *b = pb_new(spec.desc);
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    json_t *v = parse("{\"User\":\"joe\"}");
    struct sw_err err;

    (void)state;
    assert_int_equal(codec_read_request(&spec, b, v, was, &warnings, &err), 0);
    assert_string_equal(b->user, "");
    assert_int_equal(warnings.n, 1);
    assert_non_null(strstr(warnings.v[0], "User is ignored"));
    assert_int_equal(codec_read(&spec, b, v, &err), SW_E_UNSUPPORTED);
    pb_set_string(&was->user, "joe");
    assert_int_equal(codec_read_request(&spec, b, v, was, &warnings, &err), 0);
    assert_string_equal(b->user, "joe");
    json_decref(v);
}

static void update_keeps_absent_members(void **state)
{
    json_t *change = parse("{\"Env\":[\"C\"],\"Tty\":false}");
    Spec *b = NULL;
    struct sw_err err;

    (void)state;
    assert_int_equal(decode(all, &b, &err), 0);
    assert_int_equal(codec_read(&spec, b, change, &err), 0);
    assert_int_equal(b->n_env, 1);
    assert_string_equal(b->env[0], "C");
    assert_false(b->tty);
    assert_string_equal(b->image, "web");
    assert_int_equal(b->n_ulimits, 2);
    pb_free(b);
    json_decref(change);
}

static void update_replaces_present_members(void **state)
{
    json_t *again = parse("{\"Image\":\"db\",\"Env\":[\"X\"],\"Labels\":{\"c\":\"d\"},\"Grace\":7,"
                          "\"Init\":true,\"Limits\":[{\"Name\":\"core\"}],\"Colour\":\"red\"}");
    struct test_heap heap;
    Spec *b = NULL;
    struct sw_err err;

    (void)state;
    test_heap_init(&heap);
    assert_int_equal(decode(all, &b, &err), 0);
    assert_int_equal(codec_read(&spec, b, again, &err), 0);
    assert_string_equal(b->image, "db");
    assert_string_equal(b->labels[0]->key, "c");
    assert_int_equal(b->stop_grace_ns->value, 7);
    assert_true(b->init->value);
    assert_int_equal(b->n_ulimits, 1);
    assert_string_equal(b->isolation, "red");
    pb_free(b);
    test_heap_check(&heap);
    test_heap_fini(&heap);
    json_decref(again);
}

static void nothing_leaks_when_a_later_member_is_invalid(void **state)
{
    const char *text = "{\"Env\":[\"A\"],\"Limits\":[{\"Name\":\"a\"},{\"Soft\":\"x\"}]}";
    struct test_heap heap;
    struct sw_err err;
    Spec *b = NULL;

    (void)state;
    test_heap_init(&heap);
    assert_int_equal(decode(text, &b, &err), SW_E_INVALID);
    assert_null(b);
    test_heap_check(&heap);
    test_heap_fini(&heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_field_round_trips),
        cmocka_unit_test(refusals_name_the_member),
        cmocka_unit_test(former_member_is_stored_only_if_unchanged),
        cmocka_unit_test(update_keeps_absent_members),
        cmocka_unit_test(update_replaces_present_members),
        cmocka_unit_test(nothing_leaks_when_a_later_member_is_invalid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
