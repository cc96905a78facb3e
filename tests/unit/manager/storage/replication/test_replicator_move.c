/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_move.c - drains, moves on request, and jobs during them. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "manager/view/job/one_off.h"
#include "tests/sim/model_reboot.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static void drain_swaps_the_roles_without_a_resynchronization(void **state)
{
    uint64_t db = deploy_db();
    uint64_t pairing = record("data")->config->pairing;

    (void)state;
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 3);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(record("data")->config->pairing, pairing);
    assert_int_equal(runs_on(db), 1);
}

static void task_stays_on_a_drained_node_until_the_volume_can_leave(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    world_power(&w, 2, false);
    power(1, false, 3);
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 60);
    assert_int_equal(runs_on(db), 0);
    assert_int_not_equal(record("data")->drain_blocked_ns, 0);
    assert_string_equal(record("data")->move_error, "n1 is down");
    power(1, true, 10);
    assert_int_equal(runs_on(db), 1);
    assert_int_equal(record("data")->drain_blocked_ns, 0);
}

static void move_to_a_third_node_synchronizes_it_first(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    assert_int_equal(request(REPLICATOR_MOVE, "data", 0, 0), SW_E_CONFLICT);
    assert_int_equal(request(REPLICATOR_MOVE, "data", 2, 0), 0);
    world_run(&w, 10);
    assert_volume("data", "protected n2 n0");
    assert_int_equal(runs_on(db), 2);
    assert_false(has_files(1));
}

static void move_continues_after_many_breaks_of_the_link(void **state)
{
    uint64_t db = deploy_db();
    struct drbd *d = &w.volumes[0].drbd;
    uint32_t created;

    (void)state;
    w.long_resync = true;
    assert_int_equal(request(REPLICATOR_MOVE, "data", 2, 0), 0);
    world_run(&w, 10);
    created = d->files[2].created;
    for (int i = 0; i < 10; i++) {
        const uint64_t pairing = record("data")->config->pairing;

        assert_volume("data", "syncing n0 n2");
        drbd_break_link(d, 2);
        world_run(&w, 70);
        assert_true(record("data")->config->pairing > pairing);
        assert_string_equal(record("data")->move_error, "");
        assert_int_equal(d->files[2].created, created);
    }
    w.long_resync = false;
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 2);
}

/* The breaks of the link in between do not reset the count. */
static void target_whose_disk_keeps_failing_is_replaced(void **state)
{
    struct drbd *d = &w.volumes[0].drbd;

    (void)state;
    (void)deploy_db();
    w.long_resync = true;
    assert_int_equal(request(REPLICATOR_MOVE, "data", 2, 0), 0);
    world_run(&w, 10);
    for (int i = 0; i < 6; i++) {
        assert_volume("data", "syncing n0 n2");
        if (i < 5) {
            drbd_break_link(d, 2);
            world_run(&w, 70);
        }
        drbd_fail_disk(d, 2);
        world_run(&w, 70);
    }
    assert_string_equal(record("data")->move_error, "n2 could not be synchronized");
    w.long_resync = false;
    world_run(&w, 10);
    assert_volume("data", "protected n0 n1");
}

static void volume_moves_on_if_its_task_does_not_fit_after_a_failover(void **state)
{
    Swarm__V1__Service *s = service_with("db", "data");
    Swarm__V1__Service *large = build_service("large", 1);
    uint64_t db;

    (void)state;
    build_reserve(s, 3000000000, 0);
    db = deploy(s);
    build_reserve(large, 3000000000, 0);
    build_constraint(large, "node.hostname == n1");
    (void)deploy(large);
    power(0, false, 5);
    assert_contains(task(db)->status->err, "is on n1, which has insufficient resources");
    world_run(&w, 20);
    assert_int_equal(runs_on(db), 2);
}

static void group_moves_as_soon_as_the_obstacle_of_one_volume_is_gone(void **state)
{
    uint64_t db = deploy_db_whose_second_volume_loses_its_standby();

    (void)state;
    w.volumes[1].cannot_attach[2] = true;
    world_run(&w, 610);
    w.nodes[2].free_bytes = GIB;
    w.volumes[1].cannot_attach[2] = false;
    world_run(&w, 10);
    assert_volume("logs", "pinned n0 n2");
    assert_int_equal(request(REPLICATOR_MOVE, "logs", 2, 0), 0);
    world_run(&w, 5);
    assert_string_equal(record("logs")->move_error, "volume data can't be moved");
    w.nodes[2].free_bytes = 100 * GIB;
    world_run(&w, 10);
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 2);
}

static void move_waits_for_a_running_job(void **state)
{
    Swarm__V1__Service *s = build_job("dump", 1, 1);
    uint64_t db = deploy_db();
    uint64_t job;

    (void)state;
    (void)add_mount(s, "data", true);
    job = deploy(s);
    assert_int_equal(request(REPLICATOR_MOVE, "data", 1, 0), 0);
    world_run(&w, 100);
    assert_int_equal(runs_on(db), 0);
    model_report(&w.m, model_on_node(&w.m, job, w.nodes[0].key), TASK_STATE(COMPLETE));
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
}

static void move_waits_for_a_one_off_command(void **state)
{
    SW_CLEANUP(one_off_request_fini)
    struct one_off_request r = { .user = sw_strdup(""), .dir = sw_strdup("") };
    uint64_t db = deploy_db();
    struct txn *x = model_begin(&w.m);
    char id[SW_ID_CHARS + 1];
    struct sw_err err;
    uint64_t task;

    (void)state;
    assert_int_equal(one_off_create(x, w.m.view, view_service(w.m.view, db), &r, id, &err), 0);
    model_commit(&w.m, x);
    task = view_by_id(w.m.view, VIEW_TASK, id)->key;
    world_run(&w, 3);
    assert_int_equal(request(REPLICATOR_MOVE, "data", 1, 0), 0);
    world_run(&w, 100);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(status_state(model_task(&w.m, task)), TASK_STATE(RUNNING));
    model_report(&w.m, task, TASK_STATE(COMPLETE));
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
}

static void job_follows_a_failover(void **state)
{
    Swarm__V1__Service *s = build_job("dump", 1, 1);
    uint64_t job;

    (void)state;
    (void)add_mount(s, "data", true);
    job = deploy(s);
    power(0, false, 15);
    assert_int_equal(status_state(model_task(&w.m, model_on_node(&w.m, job, w.nodes[1].key))),
                     TASK_STATE(RUNNING));
}

static void planned_reboot_swaps_the_roles_but_uses_no_third_node(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    model_node_availability(&w.m, w.nodes[1].key, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    model_reboot_plan(&w.m, w.nodes[0].key, MODEL_S(900));
    world_run(&w, 30);
    assert_volume("data", "protected n0 n1");
    assert_string_equal(record("data")->move_error, "n1 is drained or paused");
    assert_false(record("data")->stays_for_reboot);
    model_node_availability(&w.m, w.nodes[1].key,
                            SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    world_run(&w, 3);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(runs_on(db), 1);
    model_reboot_stop(&w.m, w.nodes[0].key);
    power(0, false, 120);
    assert_volume("data", "single n1 n0");
    world_power(&w, 0, true);
    model_reboot_return(&w.m, w.nodes[0].key);
    world_run(&w, 20);
    assert_volume("data", "protected n1 n0");
}

static void reboot_that_expires_during_a_job_moves_nothing_later(void **state)
{
    Swarm__V1__Service *s = build_job("dump", 1, 1);
    uint64_t db = deploy_db();
    uint64_t job;

    (void)state;
    (void)add_mount(s, "data", true);
    job = deploy(s);
    model_reboot_plan(&w.m, w.nodes[0].key, MODEL_S(60));
    world_run(&w, 100);
    model_report(&w.m, model_on_node(&w.m, job, w.nodes[0].key), TASK_STATE(COMPLETE));
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(drain_swaps_the_roles_without_a_resynchronization),
        TEST(task_stays_on_a_drained_node_until_the_volume_can_leave),
        TEST(move_to_a_third_node_synchronizes_it_first),
        TEST(move_continues_after_many_breaks_of_the_link),
        TEST(target_whose_disk_keeps_failing_is_replaced),
        TEST(volume_moves_on_if_its_task_does_not_fit_after_a_failover),
        TEST(group_moves_as_soon_as_the_obstacle_of_one_volume_is_gone),
        TEST(move_waits_for_a_running_job),
        TEST(move_waits_for_a_one_off_command),
        TEST(job_follows_a_failover),
        TEST(reboot_that_expires_during_a_job_moves_nothing_later),
        TEST(planned_reboot_swaps_the_roles_but_uses_no_third_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
