/* SPDX-License-Identifier: Apache-2.0
 * Which node reports a broken data path. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "agent/net/net_paths.h"
#include "agent/net/net_priv.h"
#include "proto/pb.h"

static struct net net = { .data_port = 4789 };

static bool reports(uint32_t reachable, uint32_t unreachable, uint32_t one_way)
{
    Swarm__V1__NetdPathSummary s = SWARM__V1__NETD_PATH_SUMMARY__INIT;

    s.reachable = reachable;
    s.unreachable = unreachable;
    s.one_way = one_way;
    net_paths_changed(&net, &s);
    return problem_is_set("data-path", 0);
}

static void a_closed_port_makes_the_node_the_last_choice_for_overlays(void **state)
{
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);

    (void)state;
    problem_reset();
    assert_true(reports(0, 4, 0));
    assert_true(problem_publish(1, 1));
    problem_describe(d);
    assert_int_equal(d->n_problems, 1);
    assert_int_equal(d->problems[0]->prevents, PROBLEM_AVOID_OVERLAYS);
    pb_free(d);
}

static void a_closed_port_is_reported_by_its_node_only(void **state)
{
    (void)state;
    assert_true(reports(0, 4, 0));
    assert_false(reports(3, 1, 1));
    assert_true(reports(0, 1, 0)); /* the same with two nodes */
    assert_false(reports(0, 1, 1));
}

static void a_node_that_cannot_send_reports_it(void **state)
{
    (void)state;
    assert_true(reports(0, 2, 2));
    assert_false(reports(1, 1, 0));
}

static void of_two_groups_the_smaller_one_reports(void **state)
{
    (void)state;
    assert_true(reports(1, 3, 0));
    assert_false(reports(2, 2, 0));
    assert_true(reports(1, 2, 0)); /* both, if they are equal */
}

static void the_problems_end_with_swarm_netd(void **state)
{
    Swarm__V1__NetdPathSummary s = SWARM__V1__NETD_PATH_SUMMARY__INIT;

    (void)state;
    s.unreachable = s.blocked = 1;
    net_paths_changed(&net, &s);
    assert_true(problem_is_set("data-path", 0) && problem_is_set("data-path-relayed", 0));
    net_paths_changed(&net, NULL);
    assert_false(problem_is_set("data-path", 0) || problem_is_set("data-path-relayed", 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_closed_port_is_reported_by_its_node_only),
        cmocka_unit_test(a_closed_port_makes_the_node_the_last_choice_for_overlays),
        cmocka_unit_test(a_node_that_cannot_send_reports_it),
        cmocka_unit_test(of_two_groups_the_smaller_one_reports),
        cmocka_unit_test(the_problems_end_with_swarm_netd),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
