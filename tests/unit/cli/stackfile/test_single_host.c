/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/stackfile/single_host.h"

#define CONSTRAINTS "TaskTemplate.Placement.Constraints"
#define CONTAINER   "TaskTemplate.ContainerSpec."

static json_t *add_volume(json_t *spec, const char *name)
{
    json_t *m = json_pack("{s:s,s:s,s:s}", "Type", "volume", "Source", name, "Target", "/x");

    json_array_append_new(js_arr(spec, CONTAINER "Mounts"), m);
    return m;
}

static json_t *add_service(json_t *services, const char *name, const char *volume)
{
    json_t *spec = json_pack("{s:s,s:{s:{},s:[{s:[s,s]}]}}", "Name", name, "TaskTemplate",
                             "ContainerSpec", "Networks", "Aliases", "alias", name);

    if (volume != NULL)
        (void)add_volume(spec, volume);
    json_array_append_new(services, spec);
    return spec;
}

static const char *group_of(const json_t *spec)
{
    return js_text(json_object_get(js_get(spec, "Labels"), "swarm.volume-group"));
}

static void chain_gets_one_group_and_the_constraints_of_its_member(void **state)
{
    json_auto_t *all = json_array();
    json_t *a = add_service(all, "a", "v2"), *b = add_service(all, "b", "v1");
    json_t *alone = add_service(all, "alone", "v3"), *global = add_service(all, "global", "v1");
    json_t *files = add_service(all, "files", NULL);
    struct strv warnings = { 0 };

    (void)state;
    (void)add_volume(add_service(all, "c", "v1"), "v2");
    (void)js_obj(global, "Mode.Global");
    js_put(js_obj(add_volume(files, "conf"), "VolumeOptions.Labels"), "swarm.project.path",
           "./conf");
    js_append_str(js_arr(b, CONSTRAINTS), "node.role==manager");
    compose_group_volumes(all, NULL, &(struct strv){ 0 }, &warnings);
    assert_string_equal(group_of(a), "v1,v2");
    assert_string_equal(group_of(b), "v1,v2");
    assert_string_equal(group_of(alone), "");
    assert_string_equal(group_of(global), "");
    assert_string_equal(group_of(files), "");
    assert_true(js_array_has(js_get(a, CONSTRAINTS), "node.role==manager"));
    assert_int_equal(js_len(alone, CONSTRAINTS) + js_len(global, CONSTRAINTS) + warnings.n, 0);
}

static void different_constraints_and_spread_replicas_are_left_alone(void **state)
{
    json_auto_t *all = json_array();
    json_t *a = add_service(all, "a", "v"), *b = add_service(all, "b", "v");
    json_t *spread = add_service(all, "spread", "v");

    (void)state;
    js_append_str(js_arr(a, CONSTRAINTS), "node.hostname==n1");
    js_append_str(js_arr(b, CONSTRAINTS), "node.hostname==n2");
    js_set_int(spread, "Mode.Replicated.Replicas", 2);
    js_set_int(spread, "TaskTemplate.Placement.MaxReplicas", 1);
    compose_group_volumes(all, NULL, &(struct strv){ 0 }, &(struct strv){ 0 });
    assert_false(js_array_has(js_get(b, CONSTRAINTS), "node.hostname==n1"));
    assert_int_equal(js_len(spread, CONSTRAINTS), 0);
    assert_string_equal(group_of(spread), "");
}

static json_t *pair_with_one_constraint(void)
{
    json_t *all = json_array();

    (void)add_service(all, "a", "v");
    js_append_str(js_arr(add_service(all, "b", "v"), CONSTRAINTS), "node.hostname==n2");
    return all;
}

static void repeated_deploy_changes_no_service(void **state)
{
    (void)state;
    for (int was_grouped = 0; was_grouped < 2; was_grouped++) {
        json_auto_t *before = pair_with_one_constraint();
        json_auto_t *next = pair_with_one_constraint();
        json_auto_t *deployed =
            json_pack("{s:{s:O},s:{s:O}}", "a", "Spec", json_array_get(before, 0), "b", "Spec",
                      json_array_get(before, 1));

        if (was_grouped)
            compose_group_volumes(before, NULL, &(struct strv){ 0 }, &(struct strv){ 0 });
        compose_group_volumes(next, deployed, &(struct strv){ 0 }, &(struct strv){ 0 });
        assert_true(json_equal(before, next));
    }
}

static void replicated_volume_of_only_some_members_gets_a_warning(void **state)
{
    json_auto_t *all = json_array();
    json_t *a = add_service(all, "a", "v"), *b = add_service(all, "b", "v");
    struct strv warnings = { 0 };

    (void)state;
    js_put(js_obj(add_volume(b, "db"), "VolumeOptions.DriverConfig"), "Name", "replicated");
    compose_group_volumes(all, NULL, &(struct strv){ 0 }, &warnings);
    assert_int_equal(warnings.n, 1);
    js_put(js_obj(add_volume(a, "db"), "VolumeOptions.DriverConfig"), "Name", "replicated");
    compose_group_volumes(all, NULL, &(struct strv){ 0 }, &warnings);
    assert_int_equal(warnings.n, 1);
    strv_fini(&warnings);
}

static void own_names_are_added_where_a_health_check_may_use_them(void **state)
{
    json_auto_t *all = json_array();
    json_t *script = add_service(all, "script", NULL), *peer = add_service(all, "peer", NULL);
    json_t *plain = add_service(all, "plain", NULL);
    json_auto_t *of_script = json_pack("[s,s]", "192.0.2.1 alias", "self script");
    json_auto_t *of_peer = json_pack("[s]", "self alias");

    (void)state;
    js_set(script, CONTAINER "Healthcheck.Test", json_pack("[s,s]", "CMD", "/check"));
    js_append_str(js_arr(script, CONTAINER "Hosts"), "192.0.2.1 alias");
    js_set(peer, CONTAINER "Healthcheck.Test",
           json_pack("[s,s]", "CMD-SHELL", "wget http://alias:80/peers"));
    js_set_str(peer, "EndpointSpec.Mode", "dnsrr");
    compose_add_own_names(all);
    assert_true(json_equal(js_get(script, CONTAINER "Hosts"), of_script));
    assert_true(json_equal(js_get(peer, CONTAINER "Hosts"), of_peer));
    assert_null(js_get(plain, CONTAINER "Hosts"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chain_gets_one_group_and_the_constraints_of_its_member),
        cmocka_unit_test(different_constraints_and_spread_replicas_are_left_alone),
        cmocka_unit_test(repeated_deploy_changes_no_service),
        cmocka_unit_test(replicated_volume_of_only_some_members_gets_a_warning),
        cmocka_unit_test(own_names_are_added_where_a_health_check_may_use_them),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
