/* SPDX-License-Identifier: Apache-2.0
 * test_replicator.c - failures of nodes and disks, and the problems that they cause. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager/status/visualizer/volumes.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static void task_fails_over_and_the_node_returns_as_standby(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    power(0, false, 3);
    assert_volume("data", "single n1 n0");
    assert_int_equal(runs_on(db), 1);
    assert_string_equal(record("data")->degraded, "n0 is down");
    power(0, true, 5);
    assert_volume("data", "protected n1 n0");
}

static void failed_disk_of_the_primary_needs_no_timeout(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    world_fail_disk(&w, 0);
    world_run(&w, 2);
    assert_volume("data", "single n1 n0");
    world_run(&w, 610);
    assert_volume("data", "protected n1 n2");
    assert_int_equal(runs_on(db), 1);
}

static void standby_is_replaced_after_ten_minutes_without_a_restart(void **state)
{
    uint64_t db = deploy_db();
    uint64_t first = task(db)->meta->key;

    (void)state;
    power(1, false, 595);
    assert_volume("data", "single n0 n1");
    world_run(&w, 15);
    assert_volume("data", "protected n0 n2");
    assert_int_equal(task(db)->meta->key, first);
    power(1, true, 3);
    assert_false(has_files(1));
    assert_int_equal(record("data")->n_former, 0);
}

static void group_follows_a_volume_whose_standby_was_replaced(void **state)
{
    uint64_t index;

    (void)state;
    (void)deploy_db_whose_second_volume_loses_its_standby();
    world_run(&w, 630);
    assert_volume("logs", "protected n0 n2");
    assert_volume("data", "protected n0 n2");
    index = w.m.index;
    world_run(&w, 700);
    assert_int_equal(w.m.index, index);
}

static void old_copy_is_kept_while_there_is_only_one_current_copy(void **state)
{
    (void)state;
    (void)deploy_db();
    power(1, false, 610);
    power(2, false, 3);
    power(1, true, 10);
    assert_true(has_files(1));
}

static void stale_copy_is_used_only_after_a_promotion(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), SW_E_CONFLICT);
    power(1, false, 3);
    power(0, false, 3);
    power(1, true, 900);
    assert_contains(task(db)->status->err, "n0 is down, and no other copy is known to be current");
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 2, 0), SW_E_NOT_FOUND);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    drbd_accept_loss(&w.volumes[0].drbd, 1);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
    power(0, true, 5);
    assert_volume("data", "protected n1 n0");
}

static void partly_synchronized_copy_is_never_promoted(void **state)
{
    (void)state;
    (void)deploy_db();
    power(1, false, 3);
    power(0, false, 3);
    w.volumes[0].drbd.files[1].disk = REPLICA_DISK_INCONSISTENT;
    power(1, true, 3);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), SW_E_PRECONDITION);
}

static void after_a_power_failure_of_both_nodes_both_must_return(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    world_power(&w, 0, false);
    power(1, false, 3);
    power(0, true, 700);
    assert_int_equal(runs_on(db), -1);
    assert_contains(record("data")->unavailable, "n1 is down");
    power(1, true, 15);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
}

static void missing_image_is_not_created_again(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    power(1, false, 3);
    power(0, false, 1);
    w.volumes[0].drbd.files[0] = (struct drbd_files){ 0 };
    w.volumes[0].drbd.has_data = false;
    power(1, true, 1);
    power(0, true, 30);
    assert_int_equal(runs_on(db), -1);
    assert_false(has_files(0));
    assert_contains(record("data")->unavailable, "the copy on n0 is missing");
}

static void machine_that_joins_again_keeps_its_copy(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    power(1, false, 3);
    world_rejoin(&w, 0);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 0);
}

static void standby_whose_join_replaces_its_node_keeps_the_role_before_it_reports(void **)
{
    (void)deploy_db();
    world_replace(&w, 1);
    world_run(&w, 10);
    assert_int_equal(record("data")->config->standby, w.nodes[1].key);
    power(1, true, 30);
    assert_int_equal(record("data")->config->standby, w.nodes[1].key);
    assert_int_equal(record("data")->config->state, REPLICA_STATE(PROTECTED));
    assert_false(has_files(2));
}

static void problems_last_as_long_as_their_causes(void **state)
{
    (void)state;
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 10 * GIB), 0);
    (void)deploy_db();
    world_power(&w, 2, false);
    power(1, false, 10);
    assert_string_equal(problem_kinds(), "");
    w.used_percent = 90;
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 20);
    assert_string_equal(problem_kinds(), "degraded unmoved full");
    power(0, false, 20);
    assert_string_equal(problem_kinds(), "unavailable degraded full");
    w.used_percent = 84;
    world_repair(&w, 0);
    power(1, true, 10);
    assert_string_equal(problem_kinds(), "");
}

static void visualizer_gets_both_nodes_and_the_state(void **state)
{
    uint64_t db = deploy_db();
    json_auto_t *shown = json_object();
    json_auto_t *expected =
        json_pack("{s:[{s:s,s:s,s:s,s:i,s:i}]}", "volumes", "name", "data", "state", "protected",
                  "hostname", "n0", "node", (int)w.nodes[0].key, "standby", (int)w.nodes[1].key);

    (void)state;
    volumes_put(shown, w.m.view, NULL, view_service(w.m.view, db)->s);
    assert_true(json_equal(shown, expected));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(task_fails_over_and_the_node_returns_as_standby),
        TEST(failed_disk_of_the_primary_needs_no_timeout),
        TEST(standby_is_replaced_after_ten_minutes_without_a_restart),
        TEST(group_follows_a_volume_whose_standby_was_replaced),
        TEST(old_copy_is_kept_while_there_is_only_one_current_copy),
        TEST(stale_copy_is_used_only_after_a_promotion),
        TEST(partly_synchronized_copy_is_never_promoted),
        TEST(after_a_power_failure_of_both_nodes_both_must_return),
        TEST(missing_image_is_not_created_again),
        TEST(machine_that_joins_again_keeps_its_copy),
        TEST(standby_whose_join_replaces_its_node_keeps_the_role_before_it_reports),
        TEST(problems_last_as_long_as_their_causes),
        TEST(visualizer_gets_both_nodes_and_the_state),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
