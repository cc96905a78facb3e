/* SPDX-License-Identifier: Apache-2.0
 * Services that lack healthy tasks or fail slowly, and those that only seem to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/status/problems/verdict/outages.h"
#include "manager/view/rollout.h"
#include "proto/pb.h"
#include "tests/unit/manager/status/problems/outlets.h"

#define RESTART(x)      SWARM__V1__RESTART_POLICY__CONDITION__##x
#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

static uint64_t service;

static void create(Swarm__V1__Service *s, bool starts)
{
    world.nodes_obey = starts;
    service = model_create(&world.m, VIEW_SERVICE, s);
    outlets_pass(0);
}

static void report(Swarm__V1__TaskState state, int64_t then_s)
{
    model_report(&world.m, model_in_slot(&world.m, service, 1), state);
    outlets_pass(then_s);
}

static void deploy(const char *image)
{
    Swarm__V1__Service *s = model_edit(&world.m, service);

    build_image(s, image);
    model_update(&world.m, s);
}

static void failed_starts_are_an_error_after_10_minutes_and_a_restart_of_the_leader(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);

    (void)state;
    s->spec->task->container->health = pb_new(&swarm__v1__health_config__descriptor);
    s->spec->task->container->health->start_period_ns = MODEL_S(180);
    create(s, false);
    for (int i = 0; i < 10; i++) {
        report(TASK_STATE(STARTING), 189);
        assert_int_equal(outlets_showing("service-down"), i < 3 ? 0 : OUTLET_ALL);
        report(TASK_STATE(FAILED), 10);
        outlets_new_leader();
    }
    assert_int_equal(world.messages, 1);
    world.nodes_obey = true;
    outlets_pass(100);
    assert_int_equal(outlets_showing("service-down"), 0);
}

static void late_recount_of_a_follower_keeps_the_start_of_an_outage(void **state)
{
    struct sw_verdict_task in = { 0 };
    struct problem_monitor *follower;

    (void)state;
    create(build_service("web", 1), true);
    follower = problem_monitor_new(world.m.view);
    world.nodes_obey = false;
    report(TASK_STATE(FAILED), 300);
    report(TASK_STATE(FAILED), 10);
    assert_false(problem_monitor_recount(follower));
    outages_set_times(problem_monitor_failures(follower),
                      view_task(world.m.view, model_in_slot(&world.m, service, 1)), &in);
    problem_monitor_free(follower);
    assert_in_range(world.m.now_ns / MODEL_MS(1) - in.unavailable_ms, 300000, 320000);
}

static void deploys_that_delete_the_waiting_task_do_not_hide_an_outage(void **state)
{
    Swarm__V1__Service *s = build_service("web", 1);

    (void)state;
    build_constraint(s, "node.labels.absent==1");
    create(s, true);
    for (int i = 0; i < 7; i++) {
        assert_int_equal(outlets_showing("service-down"), 0);
        deploy(i % 2 == 0 ? "web:2" : "web:3");
        outlets_pass(90);
    }
    assert_int_equal(outlets_showing("service-down"), OUTLET_ALL);
    assert_non_null(strstr(outlets_detail("service-down"), "0 of 1 tasks running: no suitable"));
}

static void task_that_is_lost_and_not_replaced_is_an_outage(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);

    (void)state;
    build_restart(s, RESTART(NONE), 0, 0, 0);
    build_constraint(s, "node.hostname==n1");
    create(s, true);
    outlets_pass(3600);
    world.nodes_obey = false;
    model_node_state(&world.m, world.nodes[1], NODE_STATE(DOWN));
    outlets_pass(590);
    assert_int_equal(outlets_showing("service-down"), 0);
    outlets_pass(30);
    assert_int_equal(outlets_showing("service-down"), OUTLET_ALL);
}

static bool is_unavailable(struct problem_monitor *m)
{
    assert_int_equal(problem_monitor_update(m, world.m.now_ns / MODEL_MS(1)), 0);
    assert_int_equal(json_array_size(problem_monitor_list(m)), 1);
    return json_object_get(json_array_get(problem_monitor_list(m), 0), "unavailable") != NULL;
}

static void service_is_unavailable_until_a_replica_runs_outside_of_a_crash_loop(void **state)
{
    struct problem_monitor *m = problem_monitor_new(world.m.view);

    (void)state;
    create(build_service("web", 2), false);
    for (int i = 0; i < 3; i++)
        report(TASK_STATE(FAILED), 10);
    assert_true(is_unavailable(m));
    report(TASK_STATE(RUNNING), 1);
    assert_true(is_unavailable(m));
    model_report(&world.m, model_in_slot(&world.m, service, 2), TASK_STATE(RUNNING));
    assert_false(is_unavailable(m));
    problem_monitor_free(m);
}

static void slow_failures_are_one_crash_loop(void **state)
{
    (void)state;
    create(build_service("web", 1), true);
    for (int i = 0; i < 8; i++) {
        report(TASK_STATE(FAILED), 900);
        assert_int_equal(outlets_showing("crash-loop"), i < 3 ? 0 : OUTLET_ALL);
        if (i == 5)
            outlets_new_leader();
    }
    assert_int_equal(world.messages, 1);
    outlets_pass(960);
    assert_int_equal(outlets_showing("crash-loop"), 0);
}

static void periodic_service_is_not_down_between_its_runs(void **state)
{
    Swarm__V1__Service *s = build_service("hourly", 1);

    (void)state;
    build_restart(s, RESTART(ANY), MODEL_S(3600), 0, 0);
    create(s, true);
    for (int i = 0; i < 5; i++)
        report(TASK_STATE(COMPLETE), 3630);
    assert_int_equal(world.messages, 0);
    report(TASK_STATE(FAILED), 630);
    assert_int_equal(outlets_showing("service-down"), OUTLET_ALL);
}

static void completed_service_is_not_down_and_may_run_again(void **state)
{
    Swarm__V1__Service *s = build_service("migrate", 1);

    (void)state;
    build_restart(s, RESTART(ON_FAILURE), 0, 0, 0);
    create(s, true);
    report(TASK_STATE(COMPLETE), 3600);
    world.nodes_obey = false;
    deploy("migrate:2");
    outlets_new_leader();
    outlets_pass(500);
    assert_int_equal(world.messages, 0);
}

static void time_without_an_eligible_node_does_not_count(void **state)
{
    Swarm__V1__Service *s = build_global("agent");

    (void)state;
    build_constraint(s, "node.hostname==n1");
    create(s, false);
    model_node_availability(&world.m, world.nodes[1], AVAILABILITY(DRAIN));
    world.nodes_obey = true;
    outlets_pass(3600);
    world.nodes_obey = false;
    model_node_availability(&world.m, world.nodes[1], AVAILABILITY(ACTIVE));
    outlets_pass(300);
    outlets_new_leader();
    outlets_pass(200);
    assert_int_equal(world.messages, 0);
}

static void time_while_stopped_does_not_count(void **state)
{
    struct txn *x;

    (void)state;
    create(build_service("web", 1), false);
    report(TASK_STATE(FAILED), 300);
    x = model_begin(&world.m);
    rollout_stop(txn_edit_service(x, view_service(world.m.view, service)), world.m.now_ns);
    model_commit(&world.m, x);
    world.nodes_obey = true;
    outlets_pass(3600);
    world.nodes_obey = false;
    x = model_begin(&world.m);
    rollout_start(txn_edit_service(x, view_service(world.m.view, service)));
    model_commit(&world.m, x);
    assert_int_equal(problem_monitor_update(world.monitor, world.m.now_ns / MODEL_MS(1)), 0);
    assert_int_equal(outlets_showing("service-down"), 0); /* before it has a new task */
    outlets_pass(500);
    assert_int_equal(world.messages, 0);
}

static void create_while_the_clock_is_ahead(Swarm__V1__Service *s)
{
    world.nodes_obey = false;
    world.m.now_ns += MODEL_S(7200);
    service = model_create(&world.m, VIEW_SERVICE, s);
    model_settle(&world.m);
    world.m.now_ns -= MODEL_S(7200);
    outlets_new_leader();
}

static void failure_of_a_task_from_the_future_begins_an_outage(void **state)
{
    struct sw_verdict_task in = { 0 };
    uint64_t first;

    (void)state;
    create_while_the_clock_is_ahead(build_service("web", 1));
    outlets_pass(1);
    first = model_in_slot(&world.m, service, 1);
    model_report(&world.m, first, TASK_STATE(FAILED));
    world.m.now_ns += MODEL_S(7200);
    model_settle(&world.m);
    assert_int_not_equal(model_in_slot(&world.m, service, 1), first);
    outages_set_times(problem_monitor_failures(world.monitor),
                      view_task(world.m.view, model_in_slot(&world.m, service, 1)), &in);
    assert_int_equal(in.unavailable_ms,
                     model_task(&world.m, first)->status->applied_ns / MODEL_MS(1));
}

static void task_from_the_future_that_fits_nowhere_is_a_problem(void **state)
{
    Swarm__V1__Service *s = build_service("web", 1);

    (void)state;
    build_constraint(s, "node.labels.absent==1");
    create_while_the_clock_is_ahead(s);
    outlets_pass(300);
    assert_int_equal(outlets_showing("replicas-waiting"), OUTLET_ALL);
    outlets_pass(7200);
    assert_int_equal(world.messages, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, outlets_setup, outlets_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(failed_starts_are_an_error_after_10_minutes_and_a_restart_of_the_leader),
        TEST(late_recount_of_a_follower_keeps_the_start_of_an_outage),
        TEST(deploys_that_delete_the_waiting_task_do_not_hide_an_outage),
        TEST(task_that_is_lost_and_not_replaced_is_an_outage),
        TEST(service_is_unavailable_until_a_replica_runs_outside_of_a_crash_loop),
        TEST(slow_failures_are_one_crash_loop),
        TEST(periodic_service_is_not_down_between_its_runs),
        TEST(completed_service_is_not_down_and_may_run_again),
        TEST(time_without_an_eligible_node_does_not_count),
        TEST(time_while_stopped_does_not_count),
        TEST(failure_of_a_task_from_the_future_begins_an_outage),
        TEST(task_from_the_future_that_fits_nowhere_is_a_problem),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
