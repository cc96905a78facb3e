/* SPDX-License-Identifier: Apache-2.0
 * Which nodes hold back a release, and which are admitted before and after that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "manager/view/node/release.h"
#include "tests/sim/model.h"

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

static uint64_t add(const char *name, uint32_t release)
{
    uint64_t key = model_node(&m, name, 1, 1);
    struct txn *x = model_begin(&m);

    txn_edit_node(x, view_node(m.view, key))->description->release = release;
    model_commit(&m, x);
    return key;
}

static int admit(uint32_t release)
{
    Swarm__V1__NodeDescription d = SWARM__V1__NODE_DESCRIPTION__INIT;

    d.release = release;
    return release_admit(m.view, &d, &err);
}

static void node_that_is_down_is_named_until_it_is_removed(void **state)
{
    const uint64_t gone = add("gone", 16);

    (void)state;
    add("new", 17);
    model_node_state(&m, gone, NODE_STATE(DOWN));
    assert_int_equal(release_check(m.view, "a deploy", &err), SW_E_PRECONDITION);
    assert_non_null(
        strstr(err.msg, "a deploy needs swarm 3.0 on every node, and it is missing on gone:"));
    model_node_remove(&m, gone);
    assert_int_equal(release_check(m.view, "a deploy", &err), 0);
}

static void previous_release_is_admitted_only_while_deploys_wait(void **state)
{
    const uint64_t old = add("old", 16);

    (void)state;
    add("new", 17);
    assert_int_equal(admit(16), 0);
    assert_int_equal(admit(15), SW_E_PRECONDITION);
    assert_int_equal(release_admit(m.view, NULL, &err), SW_E_PRECONDITION);
    model_node_remove(&m, old);
    assert_int_equal(admit(16), SW_E_PRECONDITION);
    assert_int_equal(admit(17), 0);
    assert_int_equal(admit(18), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(node_that_is_down_is_named_until_it_is_removed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(previous_release_is_admitted_only_while_deploys_wait, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
