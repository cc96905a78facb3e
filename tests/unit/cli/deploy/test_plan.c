/* SPDX-License-Identifier: Apache-2.0
 * JSON is written with single quotes here. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "cli/deploy/plan/plan.h"
#include "common/base/macro.h"

#define REPLICATED "'Name':'s_a','Mode':{'Replicated':{}}"
#define PORT       "'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':80}]}"
#define MOUNT(m)   "'TaskTemplate':{'ContainerSpec':{'Mounts':[" m "]}}"
#define FIRST      "TaskTemplate.ContainerSpec.Mounts"

static json_t *parse(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(text);
    json_t *json;

    for (char *c = copy; (c = strchr(c, '\'')) != nullptr;)
        *c = '"';
    json = json_loads(copy, JSON_DECODE_ANY, nullptr);
    assert_non_null(json);
    return json;
}

static void assert_json(const json_t *found, const char *expected)
{
    json_auto_t *wanted = parse(expected);
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_calloc(1, json_dumpb(found, nullptr, 0, JSON_ENCODE_ANY) + 1);

    (void)json_dumpb(found, text, SIZE_MAX, JSON_ENCODE_ANY);
    if (!json_equal(found != nullptr ? found : json_null(), wanted))
        fail_msg("%s instead of %s", text, expected);
}

static const struct args no_options;
static const struct deploy_choices no_choices;
static const struct deploy_mode project_mode = { .is_project = true, .prunes = true };
static const struct deploy_command command = { .mode = &project_mode,
                                               .stack = "s",
                                               .args = &no_options };

static void defaults_follow_from_the_file_and_the_deployed_service(void **)
{
    static const struct {
        const char *spec, *deployed, *member, *expected;
    } cases[] = {
        { REPLICATED, nullptr, "Mode.Replicated.Replicas", "null" },
        { REPLICATED, "'Mode':{'Replicated':{'Replicas':3}}", "Mode.Replicated.Replicas", "3" },
        { "'Name':'s_a','Mode':{'Replicated':{'Replicas':1}}",
          "'Mode':{'Replicated':{'Replicas':3}}", "Mode.Replicated.Replicas", "1" },
        /* Only a service that takes requests and has no data may run twice. */
        { REPLICATED "," PORT, nullptr, "UpdateConfig.Order", "'start-first'" },
        { REPLICATED, nullptr, "UpdateConfig.Order", "null" },
        { REPLICATED "," PORT "," MOUNT("{'Type':'volume','Source':'v','Target':'/v'}"), nullptr,
          "UpdateConfig.Order", "null" },
        { REPLICATED "," PORT
                     "," MOUNT("{'Type':'volume','Source':'v','Target':'/v','ReadOnly':true}"),
          nullptr, "UpdateConfig.Order", "'start-first'" },
        { REPLICATED "," PORT ",'UpdateConfig':{'Order':'stop-first'}", nullptr, "RollbackConfig",
          "null" },
        /* A host path is created, unless it belongs to the system or is deployed without that. */
        { REPLICATED "," MOUNT("{'Type':'bind','Source':'/srv','Target':'/v'}"), nullptr, FIRST,
          "[{'Type':'bind','Source':'/srv','Target':'/"
          "v','BindOptions':{'CreateMountpoint':true}}]" },
        { REPLICATED "," MOUNT("{'Type':'bind','Source':'/dev/x','Target':'/v'}"), nullptr, FIRST,
          "[{'Type':'bind','Source':'/dev/x','Target':'/v'}]" },
        { REPLICATED "," MOUNT("{'Type':'bind','Source':'/srv','Target':'/v'}"),
          MOUNT("{'Type':'bind','Source':'/srv','Target':'/v/'}"), FIRST,
          "[{'Type':'bind','Source':'/srv','Target':'/v/'}]" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr) char *text = cli_printf("[{%s}]", cases[i].spec);
        SW_CLEANUP(sw_free_ptr)
        char *stored = cases[i].deployed != nullptr
                           ? cli_printf("{'s_a':{'Spec':{%s}}}", cases[i].deployed)
                           : cli_strdup("{}");
        json_auto_t *services = parse(text), *deployed = parse(stored);
        json_auto_t *inputs = json_object(), *creatable = parse("{'s_a':['/v']}");
        const struct deploy_source source = { .command = &command,
                                              .project.inputs = inputs,
                                              .creatable = creatable };
        const struct deploy_cluster cluster = { .is_swarmd = true,
                                                .uses_leader = true,
                                                .services = deployed };
        const struct deploy_mounts mounts = {
            .source = &source, .cluster = &cluster, .choices = &no_choices, .services = services
        };
        SW_CLEANUP(plan_fini)
        struct deploy_plan plan =
            plan_project(&mounts, &(struct deploy_files){ 0 }, &(struct deploy_imports){ 0 });

        assert_json(js_get(json_array_get(plan.services, 0), cases[i].member), cases[i].expected);
        assert_json(services, text); /* the result of an earlier stage */
    }
}

static struct strv list_of(char **path)
{
    return (struct strv){ .v = path, .n = *path != nullptr };
}

static void stack_remembers_what_later_deploys_need(void **)
{
    struct {
        const char *typed;
        char *spent, *untracked, *excluded;
        const char *expected;
    } cases[] = {
        { "{'./a':true}", .expected = "{'./a':true}" },
        { "{'./a':true}", .spent = (char[]){ "/p/a" }, .expected = "{}" },
        { "{'./a':false,'./b':false}", .untracked = (char[]){ "/p/a" },
          .expected = "{'./b':false}" },
        { "{}", .excluded = (char[]){ "/p/a" }, .expected = "{'./a':false}" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        json_auto_t *inputs = json_pack("{s:o}", "Uploads", parse(cases[i].typed));
        const struct deploy_source source = { .command = &command,
                                              .dir = (char[]){ "/p" },
                                              .project.inputs = inputs };
        const struct deploy_mounts mounts = { .source = &source,
                                              .cluster = &(struct deploy_cluster){ 0 },
                                              .choices = &no_choices,
                                              .excluded = list_of(&cases[i].excluded) };
        const struct deploy_files files = { .spent = list_of(&cases[i].spent),
                                            .untracked = list_of(&cases[i].untracked) };
        SW_CLEANUP(plan_fini)
        struct deploy_plan plan = plan_project(&mounts, &files, &(struct deploy_imports){ 0 });

        assert_json(js_get(plan.inputs, "Uploads"), cases[i].expected);
    }
}

static void project_prunes_only_what_has_left_its_files(void **)
{
    json_auto_t *wanted = parse("{'s_a':{}}");
    char *inactive = (char[]){ "s_b" };
    const struct deploy_source source = { .by_name = wanted,
                                          .project.inactive = list_of(&inactive) };
    struct deploy_cluster cluster = { .is_swarmd = true };
    const struct deploy_plan plan = { .command = &command, .source = &source, .cluster = &cluster };

    assert_false(plan_prunes(&plan, "s_a"));
    assert_false(plan_prunes(&plan, "s_b"));
    assert_true(plan_prunes(&plan, "s_c"));
    cluster.is_swarmd = false;
    assert_false(plan_prunes(&plan, "s_c"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_follow_from_the_file_and_the_deployed_service),
        cmocka_unit_test(stack_remembers_what_later_deploys_need),
        cmocka_unit_test(project_prunes_only_what_has_left_its_files),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
