/* SPDX-License-Identifier: Apache-2.0
 * depends_on in stack files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/stackfile/dependencies.h"
#include "common/base/macro.h"
#include "tests/unit/cli/stackfile/world.h"

/* Return: the converted stack. @warning gets the last one. @second may be NULL. */
static json_t *convert(const char *first, const char *second, struct sw_err *warning)
{
    const struct compose_world w = world_with_warnings(warning);
    const char *texts[] = { first, second };
    json_auto_t *wanted = NULL;
    struct compose c;
    struct sw_err err;

    assert_int_equal(world_load(&c, &err, second != NULL ? 2 : 1, texts), 0);
    assert_int_equal(compose_convert(&c, "st", &w, &wanted, &err), 0);
    compose_dependencies(&c, "st", &w, wanted);
    compose_fini(&c);
    return json_incref(wanted);
}

static const json_t *service(const json_t *wanted, size_t i)
{
    return json_array_get(js_get(wanted, "services"), i);
}

static const char *label(const json_t *spec)
{
    return js_text(json_object_get(js_get(spec, "Labels"), "swarm.depends-on"));
}

static void services_follow_their_dependencies_and_get_the_label(void **state)
{
    struct sw_err err;
    json_auto_t *wanted = convert("services:\n"
                                  "  app:\n"
                                  "    image: x\n"
                                  "    deploy: {labels: {swarm.depends-on: other_proxy}}\n"
                                  "    depends_on:\n"
                                  "      migrate: {condition: service_completed_successfully}\n"
                                  "      db: {condition: service_healthy, restart: $YES}\n"
                                  "      debug: {required: false}\n"
                                  "  migrate: {image: x, depends_on: [db]}\n"
                                  "  db: {image: x}\n",
                                  NULL, &err);

    (void)state;
    assert_string_equal(js_str(service(wanted, 0), "Name"), "st_db");
    assert_null(js_get(service(wanted, 0), "TaskTemplate.RestartPolicy"));
    assert_string_equal(label(service(wanted, 1)), "st_db:started");
    assert_string_equal(js_str(service(wanted, 1), "TaskTemplate.RestartPolicy.Condition"),
                        "on-failure");
    assert_string_equal(js_str(service(wanted, 1), "UpdateConfig.FailureAction"), "continue");
    assert_string_equal(js_str(service(wanted, 1), "RollbackConfig.FailureAction"), "continue");
    assert_string_equal(label(service(wanted, 2)),
                        "other_proxy,st_db:healthy,st_debug:started:optional,st_migrate:completed");
    assert_int_equal(js_len(wanted, "restart_with.st_app"), 1);
    assert_true(js_array_has(js_get(wanted, "restart_with.st_app"), "st_db"));
}

static void list_and_mapping_of_two_files_are_merged(void **state)
{
    struct sw_err err;
    json_auto_t *wanted =
        convert("services: {a: {image: x}, b: {image: x}, c: {image: x, depends_on: [a, b]}}",
                "services: {c: {depends_on: {b: {condition: service_healthy}}}}", &err);

    (void)state;
    assert_string_equal(label(service(wanted, 2)), "st_a:started,st_b:healthy");
}

static void unusable_entries_are_ignored_with_a_warning(void **state)
{
    static const char *const cases[][2] = {
        { "depends_on: [b]\n  b: {image: x, depends_on: [a]}",
          "one.yml:5: services.b.depends_on: dependency cycle: a -> b -> a" },
        { "depends_on: [a]",
          "one.yml:4: services.a.depends_on.0: label swarm.depends-on: dependency "
          "cycle: st_a -> st_a" },
        { "depends_on:\n      - dbb",
          "one.yml:5: services.a.depends_on.0: depends on undefined service \"dbb\"" },
        { "depends_on:\n      b: {condition: healthy}\n  b: {image: x}",
          "one.yml:5: services.a.depends_on.b.condition: \"healthy\" is not supported; valid "
          "values: "
          "service_started, service_healthy, service_completed_successfully" },
    };
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *text = cli_printf("services:\n  a:\n    image: x\n    %s\n", cases[i][0]);
        json_auto_t *wanted = convert(text, NULL, &err);
        SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

        if (strstr(err.msg, cases[i][1]) == NULL)
            fail_msg("%s", err.msg);
        compose_dependency_names(service(wanted, 0), &names);
        assert_int_equal(names.n, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(services_follow_their_dependencies_and_get_the_label),
        cmocka_unit_test(list_and_mapping_of_two_files_are_merged),
        cmocka_unit_test(unusable_entries_are_ignored_with_a_warning),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
