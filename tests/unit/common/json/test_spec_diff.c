/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/json/spec_diff.h"

#define TASK(x)      "{'TaskTemplate':{" x "}}"
#define CONTAINER(x) TASK("'ContainerSpec':{" x "}")

/* @text has single quotes in place of double ones. */
static json_t *parse(const char *text)
{
    char copy[512] = "";
    json_t *v;

    assert_true(strlen(text) < sizeof(copy));
    for (size_t i = 0; text[i] != '\0'; i++)
        copy[i] = text[i] == '\'' ? '"' : text[i];
    v = json_loads(copy, 0, NULL);
    assert_non_null(v);
    return v;
}

/* Return: spec_diff_replaces_tasks(). */
static bool expect(const char *before, const char *after, const char *lines)
{
    json_auto_t *a = parse(before);
    json_auto_t *b = parse(after);
    json_auto_t *changes = spec_diff(a, b);
    struct sw_buf out = SW_BUF_INIT;

    assert_non_null(changes);
    for (size_t i = 0; i < json_array_size(changes); i++) {
        spec_diff_format(&out, json_array_get(changes, i));
        sw_buf_putc(&out, '\n');
    }
    assert_string_equal(sw_buf_str(&out), lines);
    sw_buf_fini(&out);
    return spec_diff_replaces_tasks(changes);
}

static void change_has_full_path_and_both_values(void **state)
{
    json_auto_t *a = parse(CONTAINER("'Image':'web:1'"));
    json_auto_t *b = parse(CONTAINER("'Image':'web:2','Env':['A=1']"));
    json_auto_t *changes = spec_diff(a, b);
    json_auto_t *expected =
        parse("[{'Path':'TaskTemplate.ContainerSpec.Env[A]','New':'1'},"
              "{'Path':'TaskTemplate.ContainerSpec.Image','Old':'web:1','New':'web:2'}]");

    (void)state;
    assert_true(json_equal(changes, expected));
}

static void absent_equals_empty_unless_zero_has_a_meaning(void **state)
{
    (void)state;
    expect("{}", TASK("'Resources':{'Limits':{}},'ForceUpdate':0,'Networks':[],'Runtime':null"),
           "");
    expect("{'UpdateConfig':{'MaxFailureRatio':1}}", "{'UpdateConfig':{'MaxFailureRatio':1.0}}",
           "");
    expect("{}", CONTAINER("'StopGracePeriod':0"), "StopGracePeriod added: 0s\n");
    expect("{}", "{'Labels':{'a':''}}", "Labels[a] added\n");
    expect(CONTAINER("'Env':['A']"), CONTAINER("'Env':['A=']"), "Env[A] changed\n");
}

static void order_is_ignored_where_it_has_no_meaning(void **state)
{
    (void)state;
    expect(CONTAINER("'Env':['A=1','B=2'],'Mounts':[{'Target':'/b'},{'Target':'/a'}]"),
           CONTAINER("'Env':['B=2','A=1'],'Mounts':[{'Target':'/a'},{'Target':'/b'}]"), "");
    expect("{'EndpointSpec':{'Ports':[{'TargetPort':80,'Name':''},{'TargetPort':81}]}}",
           "{'EndpointSpec':{'Ports':[{'TargetPort':81},{'TargetPort':80}]}}", "");
    expect(CONTAINER("'Args':['a','b']"), CONTAINER("'Args':['b','a']"),
           "Args changed: argument 1, argument 2\n");
    expect(CONTAINER("'Env':['A=1','A=2']"), CONTAINER("'Env':['A=2','A=1']"), "Env[A] changed\n");
    expect(TASK("'Networks':[{'Target':'a'},{'Target':'b'}]"),
           TASK("'Networks':[{'Target':'b'},{'Target':'a'}]"),
           "Networks: [\"a\",\"b\"] -> [\"b\",\"a\"]\n");
}

static void list_entries_are_matched_by_key(void **state)
{
    (void)state;
    expect(CONTAINER("'Secrets':[{'File':{'Name':'key'},'SecretName':'old'}],'Env':['X=a\\nb']"),
           CONTAINER("'Secrets':[{'File':{'Name':'key'},'SecretName':'new'}],"
                     "'Mounts':[{'Target':'/a','ReadOnly':false}]"),
           "Env[X] removed\nMounts[/a] added: {\"Target\":\"/a\"}\n"
           "Secrets[key].SecretName: old -> new\n");
}

static void only_task_and_endpoint_changes_replace_tasks(void **state)
{
    (void)state;
    assert_false(expect("{'Mode':{'Replicated':{'Replicas':2}}}",
                        "{'Mode':{'Replicated':{'Replicas':0}}}", "Replicas: 2 -> 0\n"));
    assert_false(expect("{}", TASK("'Placement':{'Constraints':['a==b']}"),
                        "Placement.Constraints added: a==b\n"));
    assert_true(expect(CONTAINER("'Labels':{'a':'1'}"), "{}", "ContainerSpec.Labels[a] removed\n"));
    assert_true(expect("{}", "{'EndpointSpec':{'Ports':[{'TargetPort':80}]}}",
                       "EndpointSpec.Ports added: {\"TargetPort\":80}\n"));
}

static void values_that_may_be_passwords_are_not_shown(void **state)
{
    (void)state;
    expect(CONTAINER("'Args':['-v','--pass','old','--key=old']"),
           CONTAINER("'Args':['-v','--pass','new','--key=new']"),
           "Args changed: argument 3 (--pass), argument 4 (--key)\n");
    expect(CONTAINER("'Command':['db','--pass','old']"), CONTAINER("'Command':['db']"),
           "Command changed: from argument 2\n");
    expect("{}", CONTAINER("'Healthcheck':{'Test':['CMD','new'],'Retries':2},'User':'a\\nb'"),
           "Healthcheck.Retries added: 2\nHealthcheck.Test added\nUser added: a\\x0ab\n");
    expect("{}", TASK("'LogDriver':{'Name':'gelf','Options':{'token':'new'}}"),
           "LogDriver.Name added: gelf\nLogDriver.Options[token] added\n");
#define MOUNT(o)                                                                                   \
    CONTAINER("'Mounts':[{'Target':'/a','VolumeOptions':{'DriverConfig':{'Options':{'o':'" o       \
              "'}}}}]")
    expect(MOUNT("old"), MOUNT("new"),
           "Mounts[/a].VolumeOptions.DriverConfig.Options[o] changed\n");
    expect(MOUNT("old"), "{}",
           "Mounts[/a] removed: "
           "{\"Target\":\"/a\",\"VolumeOptions\":{\"DriverConfig\":{\"Options\":[\"o\"]}}}\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(change_has_full_path_and_both_values),
        cmocka_unit_test(absent_equals_empty_unless_zero_has_a_meaning),
        cmocka_unit_test(order_is_ignored_where_it_has_no_meaning),
        cmocka_unit_test(list_entries_are_matched_by_key),
        cmocka_unit_test(only_task_and_endpoint_changes_replace_tasks),
        cmocka_unit_test(values_that_may_be_passwords_are_not_shown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
