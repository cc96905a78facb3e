/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/provision/skew.h"

#define OLD      "1.9.0+git20270101"
#define PREVIOUS "2.0.0+git20270104"
#define OURS     "3.0.0+git20270105"

static struct sw_err err;

/* Each version makes a node n1, n2 ..., which is down if the version begins with "-". */
static json_t *nodes_of(const char *const *versions)
{
    json_t *nodes = json_array();

    for (size_t i = 0; versions[i] != NULL; i++) {
        const bool down = versions[i][0] == '-';

        json_array_append_new(nodes, json_pack("{s:{s:s},s:{s:o,s:{s:s}}}", "Status", "State",
                                               down ? "down" : "ready", "Description", "Hostname",
                                               json_sprintf("n%zu", i + 1), "Engine",
                                               "EngineVersion", versions[i] + down));
    }
    return nodes;
}
#define NODES(...) nodes_of((const char *[]){ __VA_ARGS__, NULL })

/* @words: of the refusal; NULL if there is none */
static void expect(int r, const char *words)
{
    assert_int_equal(r, words != NULL ? SW_E_PRECONDITION : 0);
    if (words != NULL && strstr(err.msg, words) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", words, err.msg);
}

static void deploy_waits_for_every_node_including_those_that_are_down(void **state)
{
    json_auto_t *mixed = NODES(PREVIOUS, OURS, ("-" OLD), "");
    json_auto_t *upgraded = NODES(OURS, "3.1.0");

    (void)state;
    expect(skew_check_deploy(mixed, &err), "missing on n1, n3, n4:");
    expect(skew_check_deploy(upgraded, &err), NULL);
}

static void node_moves_by_one_release_at_a_time(void **state)
{
    (void)state;
    expect(skew_check_node("n", PREVIOUS, OURS, &err), NULL);
    expect(skew_check_node("n", OURS, PREVIOUS, &err), NULL);
    expect(skew_check_node("n", OURS, "3.1.0", &err), NULL);
    expect(skew_check_node("n", OLD, PREVIOUS, &err), NULL);
    expect(skew_check_node("n", "", OURS, &err), NULL);
    expect(skew_check_node("n", OLD, OURS, &err), "n runs a release before swarm 2.0");
    expect(skew_check_node("n", PREVIOUS, "3.1.0", &err), "2.0.0, and 3.1.0 is more than one");
    expect(skew_check_node("n", "3.1.0", PREVIOUS, &err), "more than one release away");
}

static void package_must_work_with_the_other_nodes_unless_they_are_down(void **state)
{
    json_auto_t *with_old = NODES(PREVIOUS, OLD);
    json_auto_t *old_is_down = NODES(PREVIOUS, "-" OLD);

    (void)state;
    expect(skew_check_package(with_old, NULL, OURS, &err), "n2 runs a release before swarm 2.0");
    expect(skew_check_package(with_old, NULL, PREVIOUS, &err), NULL);
    expect(skew_check_package(old_is_down, NULL, OURS, &err), NULL);
    expect(skew_check_package(NULL, NULL, OLD, &err), "installs only swarm 2.0 or later");
}

static void downgrade_needs_a_node_that_still_has_the_previous_release(void **state)
{
    json_auto_t *mixed = NODES(OURS, "-" PREVIOUS);
    json_auto_t *upgraded = NODES(OURS, OURS);
    json_auto_t *later = NODES("3.2.0");
    json_auto_t *cluster = json_pack("{s:i}", "Release", 16);

    (void)state;
    expect(skew_check_package(mixed, cluster, PREVIOUS, &err), NULL);
    expect(skew_check_package(upgraded, cluster, PREVIOUS, &err), "no longer accepts");
    js_set_int(cluster, "Release", 17);
    expect(skew_check_package(mixed, cluster, PREVIOUS, &err), "no longer accepts");
    expect(skew_check_package(upgraded, cluster, "3.0.0", &err), NULL);
    js_set_int(cluster, "Release", 19);
    expect(skew_check_package(later, cluster, OURS, &err), "no longer accepts");
    expect(skew_check_package(later, cluster, "3.3.0", &err), NULL);
}

static void machine_with_an_installed_version_gets_the_message_of_a_join(void **state)
{
    json_auto_t *mixed = NODES(OURS, PREVIOUS);
    json_auto_t *upgraded = NODES(OURS);

    (void)state;
    expect(skew_check_machine(NULL, OLD, &err), "the machine runs a release before swarm 2.0");
    expect(skew_check_machine(upgraded, PREVIOUS, &err), "but this cluster needs 3.0");
    expect(skew_check_machine(mixed, PREVIOUS, &err), NULL);
    expect(skew_check_machine(mixed, "3.1.0", &err), "n2 runs swarm 2.0.0");
}

static void only_the_step_to_this_release_is_the_upgrade(void **state)
{
    (void)state;
    assert_true(skew_is_upgrade(PREVIOUS, OURS));
    assert_false(skew_is_upgrade(OLD, PREVIOUS));
    assert_false(skew_is_upgrade(OURS, "3.0.1"));
    assert_false(skew_is_upgrade(OURS, PREVIOUS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(deploy_waits_for_every_node_including_those_that_are_down),
        cmocka_unit_test(node_moves_by_one_release_at_a_time),
        cmocka_unit_test(package_must_work_with_the_other_nodes_unless_they_are_down),
        cmocka_unit_test(downgrade_needs_a_node_that_still_has_the_previous_release),
        cmocka_unit_test(machine_with_an_installed_version_gets_the_message_of_a_join),
        cmocka_unit_test(only_the_step_to_this_release_is_the_upgrade),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
