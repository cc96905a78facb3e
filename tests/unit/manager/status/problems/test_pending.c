/* SPDX-License-Identifier: Apache-2.0
 * Conditions that are expected for a while: when they send no alert, and when they do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/volume/replicated/record.h"
#include "proto/pb.h"
#include "tests/sim/model_reboot.h"
#include "tests/unit/manager/status/problems/outlets.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

static void drain_and_stop(uint64_t node)
{
    model_node_availability(&world.m, node, AVAILABILITY(DRAIN));
    outlets_pass(10);
    model_node_state(&world.m, node, NODE_STATE(DOWN));
}

static void drained_node_may_be_down_for_30_minutes(void **state)
{
    (void)state;
    (void)model_create(&world.m, VIEW_SERVICE, build_service("web", 2));
    (void)model_create(&world.m, VIEW_SERVICE, build_global("agent"));
    outlets_pass(10);
    drain_and_stop(world.nodes[0]);
    outlets_pass(1799);
    assert_int_equal(outlets_showing("node-down"), OUTLET_PENDING);
    assert_int_equal(world.messages, 0);
    outlets_pass(10);
    assert_int_equal(outlets_showing("node-down"), OUTLET_ALL);
}

static void activating_a_node_that_is_down_ends_its_maintenance(void **state)
{
    (void)state;
    drain_and_stop(world.nodes[0]);
    outlets_pass(60);
    model_node_availability(&world.m, world.nodes[0], AVAILABILITY(ACTIVE));
    outlets_pass(10);
    assert_int_equal(outlets_showing("node-down"), OUTLET_ALL);
}

static void draining_a_failed_node_does_not_resolve_its_alert(void **state)
{
    (void)state;
    model_node_state(&world.m, world.nodes[0], NODE_STATE(DOWN));
    outlets_pass(10);
    model_node_availability(&world.m, world.nodes[0], AVAILABILITY(DRAIN));
    outlets_pass(600);
    assert_int_equal(outlets_showing("node-down"), OUTLET_PENDING | OUTLET_ALERT);
    assert_int_equal(world.messages, 1);
}

static void drained_standby_may_be_away(void **state)
{
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    struct txn *x;

    (void)state;
    drain_and_stop(world.nodes[1]);
    config.primary = world.nodes[0];
    config.standby = world.nodes[1];
    record.config = &config;
    record.degraded_ns = (uint64_t)world.m.now_ns;
    x = model_begin(&world.m);
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, "data", &record);
    model_commit(&world.m, x);
    outlets_pass(600);
    assert_int_equal(outlets_showing("volume-degraded"), OUTLET_PENDING);
    assert_int_equal(world.messages, 0);
    model_node_availability(&world.m, world.nodes[1], AVAILABILITY(ACTIVE));
    outlets_pass(10);
    assert_int_equal(outlets_showing("volume-degraded"), OUTLET_ALL);
}

static void another_machine_with_the_same_hostname_is_no_successor(void **state)
{
    (void)state;
    (void)model_node(&world.m, "n0", 4000000000, 1LL << 33);
    model_node_state(&world.m, world.nodes[0], NODE_STATE(DOWN));
    outlets_pass(10);
    assert_int_equal(outlets_showing("node-down"), OUTLET_ALL);
    assert_int_equal(outlets_showing("node-left"), 0);
}

static void new_leader_does_not_resolve_what_is_pending_again(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        pb_set_string(&edit_node(world.nodes[i])->description->engine_version,
                      i == 0 ? "1.7" : "1.6");
        commit();
    }
    outlets_pass(6 * 86400);
    assert_int_equal(world.messages, 0);
    outlets_pass(2 * 86400);
    assert_int_equal(world.messages, 1);
    outlets_new_leader();
    outlets_pass(3600);
    assert_int_equal(world.messages, 1);
}

static void task_that_does_not_start_is_a_problem_after_10_minutes(void **state)
{
    uint64_t web;

    (void)state;
    outlets_pass(10);
    world.nodes_obey = false;
    web = model_create(&world.m, VIEW_SERVICE, build_service("web", 1));
    outlets_pass(1);
    model_report(&world.m, model_in_slot(&world.m, web, 1), TASK_STATE(PREPARING));
    outlets_pass(590);
    assert_int_equal(outlets_showing("replicas-waiting"), 0);
    outlets_pass(80);
    assert_int_equal(outlets_showing("replicas-waiting"), OUTLET_ALL);
    assert_non_null(strstr(outlets_detail("replicas-waiting"), "pulling the image"));
    world.nodes_obey = true;
    outlets_pass(30);
    assert_int_equal(outlets_showing("replicas-waiting"), 0);
}

static void start_period_of_a_health_check_is_not_counted(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    s->spec->task->container->health = pb_new(&swarm__v1__health_config__descriptor);
    s->spec->task->container->health->start_period_ns = MODEL_S(1800);
    world.nodes_obey = false;
    db = model_create(&world.m, VIEW_SERVICE, s);
    outlets_pass(1);
    model_report(&world.m, model_in_slot(&world.m, db, 1), TASK_STATE(STARTING));
    outlets_pass(2390);
    assert_int_equal(world.messages, 0);
    outlets_pass(80);
    assert_int_equal(outlets_showing("replicas-waiting"), OUTLET_ALL);
}

static void set_version(size_t node, const char *version)
{
    pb_set_string(&edit_node(world.nodes[node])->description->engine_version, version);
    commit();
}

static void pending_time_follows_the_state_while_nobody_asks(void **state)
{
    (void)state;
    set_version(0, "1.6");
    set_version(1, "1.7");
    outlets_pass(1);
    set_version(0, "1.7");
    model_advance(&world.m, MODEL_S(30 * 86400));
    set_version(1, "1.8");
    model_advance(&world.m, MODEL_S(6 * 86400));
    outlets_pass(10);
    assert_int_equal(outlets_showing("versions-mixed") & OUTLET_API, 0);
    outlets_pass(86400);
    assert_int_equal(outlets_showing("versions-mixed") & OUTLET_API, OUTLET_API);
}

static void rollback_by_a_user_is_no_problem(void **state)
{
    uint64_t web = model_create(&world.m, VIEW_SERVICE, build_service("web", 2));
    Swarm__V1__Service *s;

    (void)state;
    outlets_pass(10);
    s = model_edit(&world.m, web);
    build_image(s, "web:2");
    model_update(&world.m, s);
    outlets_pass(30);
    model_rollback(&world.m, web);
    outlets_pass(3600);
    assert_int_equal(outlets_showing("update-rolled-back"), 0);
    assert_int_equal(world.messages, 0);
}

static void paused_update_is_not_resolved_while_it_awaits_promotion(void **state)
{
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t web;
    struct txn *x;

    (void)state;
    s->update_status = pb_new(&swarm__v1__update_status__descriptor);
    s->update_status->state = SWARM__V1__UPDATE_STATUS__STATE__PAUSED;
    web = model_create(&world.m, VIEW_SERVICE, s);
    outlets_pass(30);
    assert_int_equal(outlets_showing("update-paused"), OUTLET_ALL);
    x = model_begin(&world.m);
    s = txn_edit(x, view_object(world.m.view, web));
    s->update_status->awaits_promotion = true;
    model_commit(&world.m, x);
    outlets_new_leader();
    outlets_pass(600);
    assert_int_equal(outlets_showing("update-paused"), OUTLET_ALERT);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, outlets_setup, outlets_teardown)

static void reboot_and_stop(uint64_t node)
{
    model_reboot_plan(&world.m, node, MODEL_S(900));
    outlets_pass(10);
    model_reboot_stop(&world.m, node);
    model_node_state(&world.m, node, NODE_STATE(DOWN));
}

static void planned_reboot_sends_no_alert_until_it_expires(void **state)
{
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__Service *s = build_service("db", 1);
    struct txn *x;

    (void)state;
    reboot_and_stop(world.nodes[1]);
    build_constraint(s, "node.hostname==n1");
    (void)model_create(&world.m, VIEW_SERVICE, s);
    config.primary = world.nodes[0];
    config.standby = world.nodes[1];
    record.config = &config;
    record.degraded_ns = (uint64_t)world.m.now_ns;
    x = model_begin(&world.m);
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, "data", &record);
    model_commit(&world.m, x);
    outlets_pass(400);
    outlets_new_leader();
    outlets_pass(480);
    assert_int_equal(outlets_showing("node-down"), OUTLET_PENDING);
    assert_int_equal(outlets_showing("volume-degraded"), OUTLET_PENDING);
    assert_int_equal(outlets_showing("replicas-waiting"), OUTLET_PENDING);
    assert_int_equal(world.messages, 0);
    outlets_pass(30);
    assert_int_equal(outlets_showing("node-down"), OUTLET_ALL);
    assert_int_equal(outlets_showing("volume-degraded"), OUTLET_ALL);
    assert_int_equal(outlets_showing("replicas-waiting"), OUTLET_ALL);
}

static void planned_reboot_hides_no_failure_of_another_node(void **state)
{
    (void)state;
    model_reboot_plan(&world.m, world.nodes[1], MODEL_S(900));
    model_node_state(&world.m, world.nodes[0], NODE_STATE(DOWN));
    outlets_pass(10);
    assert_int_equal(outlets_showing("node-down"), OUTLET_ALL);
}

static void canceling_a_reboot_sends_the_alert_at_once(void **state)
{
    (void)state;
    reboot_and_stop(world.nodes[1]);
    outlets_pass(60);
    model_reboot_end(&world.m, world.nodes[1]);
    outlets_pass(10);
    assert_int_equal(outlets_showing("node-down"), OUTLET_ALL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(drained_node_may_be_down_for_30_minutes),
        TEST(activating_a_node_that_is_down_ends_its_maintenance),
        TEST(draining_a_failed_node_does_not_resolve_its_alert),
        TEST(drained_standby_may_be_away),
        TEST(another_machine_with_the_same_hostname_is_no_successor),
        TEST(new_leader_does_not_resolve_what_is_pending_again),
        TEST(task_that_does_not_start_is_a_problem_after_10_minutes),
        TEST(start_period_of_a_health_check_is_not_counted),
        TEST(pending_time_follows_the_state_while_nobody_asks),
        TEST(rollback_by_a_user_is_no_problem),
        TEST(paused_update_is_not_resolved_while_it_awaits_promotion),
        TEST(planned_reboot_sends_no_alert_until_it_expires),
        TEST(planned_reboot_hides_no_failure_of_another_node),
        TEST(canceling_a_reboot_sends_the_alert_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
