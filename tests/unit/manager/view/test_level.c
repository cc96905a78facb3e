/* SPDX-License-Identifier: Apache-2.0
 * Feature levels: which nodes block a feature, and which cannot become managers once it is used. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "manager/view/level.h"
#include "tests/sim/model.h"

static const struct level_feature of_managers = { "this", SW_LEVEL_ROTATION, false };
static const struct level_feature of_all = { "that", SW_LEVEL_ROTATION, true };
static struct model m;
static struct sw_err err;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    return 0;
}

static const Swarm__V1__NodeDescription *add(const char *name, bool manager, uint32_t level)
{
    uint64_t key = model_node(&m, name, 1, 1);
    struct txn *x = model_begin(&m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(m.view, key));

    n->spec->desired_role = manager ? SWARM__V1__NODE_ROLE__MANAGER : SWARM__V1__NODE_ROLE__WORKER;
    n->description->feature_level = level;
    model_commit(&m, x);
    return view_node(m.view, key)->n->description;
}

static void the_nodes_to_upgrade_are_named(void **state)
{
    (void)state;
    add("new", true, 1);
    add("old", true, 0);
    for (char c = 'a'; c <= 'e'; c++)
        add((char[]){ c, 0 }, false, 0);
    assert_int_equal(level_check(m.view, &of_managers, &err), SW_E_PRECONDITION);
    assert_string_equal(err.msg, "this needs a newer version of swarm (feature level 1) on every "
                                 "manager: upgrade or remove old");
    assert_int_equal(level_check(m.view, &of_all, &err), SW_E_PRECONDITION);
    assert_non_null(strstr(err.msg, "every node: upgrade or remove old, a, b, c and 2 more"));
}

static void the_first_use_keeps_earlier_builds_from_managing(void **state)
{
    const Swarm__V1__NodeDescription *new = add("new", true, 1);
    const Swarm__V1__NodeDescription *old = add("old", false, 0);
    struct txn *x = model_begin(&m);

    (void)state;
    assert_int_equal(level_admit_manager(m.view, old, &err), 0);
    assert_int_equal(level_use(m.view, &of_managers, x, &err), 0);
    model_commit(&m, x);
    assert_int_equal(level_admit_manager(m.view, new, &err), 0);
    assert_int_equal(level_admit_manager(m.view, old, &err), SW_E_PRECONDITION);
    assert_int_equal(level_admit_manager(m.view, NULL, &err), SW_E_PRECONDITION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_nodes_to_upgrade_are_named, setup, teardown),
        cmocka_unit_test_setup_teardown(the_first_use_keeps_earlier_builds_from_managing, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
