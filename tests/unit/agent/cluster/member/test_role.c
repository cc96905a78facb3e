/* SPDX-License-Identifier: Apache-2.0
 * Tests for the decision to start or end a manager, or to renew the certificate first. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/cluster/member/role.h"

static const struct sw_cert worker = { .role = SW_ROLE_WORKER, .serial = 5 };
static const struct sw_cert manager = { .role = SW_ROLE_MANAGER, .serial = 5 };

static Swarm__V1__SessionInfo says(Swarm__V1__NodeRole role, uint64_t min_serial)
{
    Swarm__V1__SessionInfo i = SWARM__V1__SESSION_INFO__INIT;

    i.role = role;
    i.min_serial = min_serial;
    return i;
}

static void certificate_role_starts_or_ends_the_manager(void **state)
{
    (void)state;
    assert_int_equal(role_by_certificate(&worker, false), ROLE_STAYS);
    assert_int_equal(role_by_certificate(&manager, true), ROLE_STAYS);
    assert_int_equal(role_by_certificate(&manager, false), ROLE_MANAGER_BEGINS);
    assert_int_equal(role_by_certificate(&worker, true), ROLE_MANAGER_ENDS);
}

static void matching_role_changes_nothing(void **state)
{
    const Swarm__V1__SessionInfo w = says(SWARM__V1__NODE_ROLE__WORKER, 5);
    const Swarm__V1__SessionInfo m = says(SWARM__V1__NODE_ROLE__MANAGER, 5);
    struct role_news n = role_by_leader(&worker, false, &w);

    (void)state;
    assert_false(n.renew || n.manager_ends);
    n = role_by_leader(&manager, true, &m);
    assert_false(n.renew || n.manager_ends);
}

/* The manager keeps running until a new certificate has the worker role. */
static void role_change_renews_the_certificate(void **state)
{
    const Swarm__V1__SessionInfo w = says(SWARM__V1__NODE_ROLE__WORKER, 5);
    const Swarm__V1__SessionInfo m = says(SWARM__V1__NODE_ROLE__MANAGER, 5);
    struct role_news n = role_by_leader(&manager, true, &w);

    (void)state;
    assert_true(n.renew);
    assert_false(n.manager_ends);
    n = role_by_leader(&worker, false, &m);
    assert_true(n.renew);
    assert_false(n.manager_ends);
}

/* The node was demoted and promoted again while it was down, so its Raft state is obsolete. */
static void manager_from_before_a_demotion_is_ended(void **state)
{
    const Swarm__V1__SessionInfo m = says(SWARM__V1__NODE_ROLE__MANAGER, 6);
    struct role_news n = role_by_leader(&manager, true, &m);

    (void)state;
    assert_true(n.renew);
    assert_true(n.manager_ends);
    n = role_by_leader(&manager, false, &m);
    assert_true(n.renew);
    assert_false(n.manager_ends);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(certificate_role_starts_or_ends_the_manager),
        cmocka_unit_test(matching_role_changes_nothing),
        cmocka_unit_test(role_change_renews_the_certificate),
        cmocka_unit_test(manager_from_before_a_demotion_is_ended),
    };

    return cmocka_run_group_tests_name("role", tests, NULL, NULL);
}
