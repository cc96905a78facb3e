/* SPDX-License-Identifier: Apache-2.0
 * test_replicator.c - scenarios for the control loop. test_replicator_random.c has the random schedules. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "manager/control/replicated/mounts.h"
#include "manager/control/replicated/volume.h"
#include "manager/problems/resources.h"
#include "manager/view/resource/holds.h"
#include "manager/visualizer/volumes.h"
#include "manager/volume/edit.h"
#include "manager/volume/record.h"
#include "manager/volume/restore/restore.h"
#include "proto/pb.h"
#include "tests/unit/manager/volume/replicator/fixture.h"

#define assert_contains(text, part)                                                                \
    assert_string_equal(strstr(text, part) != NULL ? (part) : (text), part)
/* "protected n0 n1" */
#define assert_volume(name, expected) assert_string_equal(summary(name), expected)

static struct sw_err err;

static uint64_t deploy(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&w.m, VIEW_SERVICE, s);

    world_run(&w, 5);
    return key;
}

static bool has_files(int node)
{
    return w.volumes[0].drbd.files[node].size_mib != 0;
}

static uint64_t deploy_db(void)
{
    uint64_t db = deploy(service_with("db", "data"));

    assert_volume("data", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
    return db;
}

static void power(int node, bool on, unsigned seconds)
{
    world_power(&w, node, on);
    world_run(&w, seconds);
}

/* ---- placement ---- */

static void protected_volume_causes_no_writes_even_after_an_election(void **state)
{
    uint64_t index;

    (void)state;
    (void)deploy_db();
    index = w.m.index;
    world_new_leader(&w);
    world_run(&w, 60);
    assert_int_equal(w.m.index, index);
}

static void standby_is_asked_for_the_image_that_runs(void **state)
{
    Swarm__V1__Service *s = model_edit(&w.m, deploy_db());

    (void)state;
    build_image(s, "db:2");
    model_update(&w.m, s);
    world_run(&w, 10);
    assert_int_equal(w.nodes[1].orders->images->n_images, 1);
    assert_string_equal(w.nodes[1].orders->images->images[0]->reference, "db:2");
    assert_null(w.nodes[2].orders->images);
}

static void copies_are_in_different_zones(void **state)
{
    (void)state;
    for (int n = 0; n < DRBD_NODES; n++)
        model_node_label(&w.m, w.nodes[n].key, "zone", n < 2 ? "a" : "b");
    (void)deploy(service_with("db", "data"));
    assert_volume("data", "protected n0 n2");
}

static void copies_follow_the_constraints_of_the_service(void **state)
{
    Swarm__V1__Service *s = service_with("db", "data");
    uint64_t db;

    (void)state;
    build_constraint(s, "node.hostname != n0");
    db = deploy(s);
    assert_volume("data", "protected n1 n2");
    s = model_edit(&w.m, db);
    pb_set_string(&s->spec->task->placement->constraints[0], "node.hostname != n1");
    model_update(&w.m, s);
    world_run(&w, 20);
    assert_volume("data", "protected n2 n0");
    assert_int_equal(runs_on(db), 2);
}

static void nodes_without_drbd_or_space_are_named(void **state)
{
    uint64_t db;

    (void)state;
    w.nodes[0].unsupported = w.nodes[1].unsupported = "install drbd-utils";
    w.nodes[2].free_bytes = GIB;
    db = deploy(service_with("db", "data"));
    assert_string_equal(task(db)->status->err,
                        "waiting for replicated volume data: n0: install drbd-utils; n1: install "
                        "drbd-utils; n2 has less than 10240 MiB of free disk space");
    w.nodes[1].unsupported = NULL;
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
    assert_contains(record("data")->degraded, "it has no standby; n0: install drbd-utils");
    w.nodes[0].unsupported = NULL;
    world_run(&w, 5);
    assert_volume("data", "protected n1 n0");
}

static void volumes_of_slots_are_spread(void **state)
{
    Swarm__V1__Service *s = service_with("db", "data{{.Task.Slot}}");
    uint64_t db;

    (void)state;
    s->spec->replicated->replicas = 3;
    build_placement(s)->max_replicas = 1;
    db = deploy(s);
    assert_int_equal(model_count(&w.m, db, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 3);
}

static void volumes_that_one_task_mounts_are_brought_together(void **state)
{
    uint64_t db = deploy_db();
    uint64_t other = deploy(service_with("other", "logs"));
    Swarm__V1__Service *s = model_edit(&w.m, db);

    (void)state;
    assert_int_equal(runs_on(other), 2);
    (void)add_mount(s, "logs", true);
    model_update(&w.m, s);
    world_run(&w, 30);
    assert_volume("logs", "protected n0 n1");
    power(0, false, 3);
    assert_int_equal(runs_on(db), 1);
    assert_int_equal(runs_on(other), 1);
}

/* ---- failures ---- */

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

/* Its second volume, "logs", then fails on the standby n1. */
static uint64_t deploy_db_whose_second_volume_loses_its_standby(void)
{
    Swarm__V1__Service *s = model_edit(&w.m, deploy_db());
    uint64_t db = s->meta->key;

    (void)add_mount(s, "logs", true);
    model_update(&w.m, s);
    world_run(&w, 30);
    assert_volume("logs", "protected n0 n1");
    w.volumes[1].cannot_attach[1] = true;
    drbd_fail_disk(&w.volumes[1].drbd, 1);
    return db;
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

/* ---- moves ---- */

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
    assert_volume("logs", "protected n0 n2");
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

/* ---- local volumes of the same task ---- */

#define LOST_VOLUME_S 600 /* the default of swarm.lost-volume */

static uint64_t deploy_db_with_a_local_volume(void)
{
    Swarm__V1__Service *s = service_with("db", "data");
    uint64_t db;

    (void)add_mount(s, "files", false);
    db = deploy(s);
    world_list_local(&w, 0, "files");
    world_run(&w, 2);
    assert_int_equal(runs_on(db), 0);
    return db;
}

static void failover_waits_for_a_local_volume_as_long_as_its_policy_says(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    power(0, false, 30);
    assert_volume("data", "single n1 n0");
    assert_contains(task(db)->status->err, "waiting for volume files: it is on n0, which is down");
    world_run(&w, LOST_VOLUME_S);
    assert_int_equal(runs_on(db), 1);
}

static void failover_leaves_a_local_volume_at_once_if_the_label_allows_it(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    Swarm__V1__Service *s = model_edit(&w.m, db);

    (void)state;
    build_label(s, "swarm.lost-volume", "new");
    model_update(&w.m, s);
    power(0, false, 5);
    assert_int_equal(runs_on(db), 1);
}

static void volume_returns_to_the_node_of_the_local_volume(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    power(0, false, 30);
    world_new_leader(&w);
    power(0, true, 20);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(record("data")->n_failed_primaries, 0);
}

static void volume_does_not_return_once_the_task_has_left_its_local_volume(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    world_power(&w, 2, false);
    power(0, false, LOST_VOLUME_S + 30);
    power(0, true, 60);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(runs_on(db), 1);
}

static void failover_from_a_node_that_is_up_waits_for_a_local_volume(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    world_fail_disk(&w, 0);
    world_run(&w, 30);
    assert_contains(task(db)->status->err, "is no longer the primary");
    world_run(&w, LOST_VOLUME_S);
    assert_int_equal(runs_on(db), 1);
}

static void group_follows_a_failover_of_one_volume_despite_a_local_volume(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    Swarm__V1__Service *s = model_edit(&w.m, db);

    (void)state;
    (void)add_mount(s, "logs", true);
    model_update(&w.m, s);
    world_run(&w, 30);
    assert_volume("logs", "protected n0 n1");
    w.volumes[0].cannot_attach[0] = true;
    drbd_fail_disk(&w.volumes[0].drbd, 0);
    world_run(&w, 30);
    assert_volume("data", "single n1 n0");
    assert_int_equal(runs_on(db), -1);
    world_run(&w, LOST_VOLUME_S);
    assert_int_equal(runs_on(db), 1);
}

static void promotion_leaves_local_volumes_like_a_failover(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    power(1, false, 3);
    power(0, false, 3);
    power(1, true, 3);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    drbd_accept_loss(&w.volumes[0].drbd, 1);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), -1);
    world_run(&w, LOST_VOLUME_S);
    assert_int_equal(runs_on(db), 1);
}

static void drain_leaves_a_local_volume_only_if_the_label_allows_it(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    Swarm__V1__Service *s;
    uint64_t index;

    (void)state;
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 10);
    index = w.m.index;
    world_run(&w, 30);
    assert_int_equal(w.m.index, index);
    assert_int_equal(runs_on(db), 0);
    assert_int_not_equal(record("data")->drain_blocked_ns, 0);
    assert_contains(record("data")->move_error, "the local volume files would stay behind");
    s = model_edit(&w.m, db);
    build_label(s, "swarm.lost-volume", "new");
    model_update(&w.m, s);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
}

/* Changes the record and the nodes' lists as a completed move of the local volume does. */
static void move_local_volume(int to)
{
    struct txn *x = model_begin(&w.m);
    Swarm__V1__Volume *local =
        txn_edit(x, view_object(w.m.view, volume_record(w.m.view, "files")->meta->key));
    Swarm__V1__VolumeCopy *target =
        volume_edit_add_copy(local, view_node(w.m.view, w.nodes[to].key), w.m.now_ns);

    volume_edit_hand_over(
        local, volume_edit_add_copy(local, view_node(w.m.view, w.nodes[0].key), w.m.now_ns), target,
        w.m.now_ns);
    model_commit(&w.m, x);
    world_list_local(&w, to, "files");
    world_list_local(&w, 0, NULL);
}

static void drained_volume_follows_the_local_one(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 10);
    move_local_volume(2);
    for (int i = 0; i < 20; i++) {
        world_run(&w, 1);
        assert_true(task(db)->node == 0 || task(db)->node == w.nodes[2].key);
    }
    assert_int_equal(runs_on(db), 2);
}

static void task_waits_for_its_local_volume_after_a_move(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    assert_int_equal(request(REPLICATOR_MOVE, "data", 1, 0), 0);
    world_run(&w, 60);
    assert_volume("data", "protected n1 n0");
    assert_string_equal(task(db)->status->err,
                        "waiting for volume files: it is on n0, which is not the primary of its "
                        "replicated volume; run \"swarm volume move\"");
    move_local_volume(1);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
}

static void waiting_task_keeps_its_local_volume_when_that_node_goes_down(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    assert_int_equal(request(REPLICATOR_MOVE, "data", 1, 0), 0);
    world_run(&w, 10);
    power(0, false, 30);
    assert_volume("data", "single n1 n0");
    world_new_leader(&w);
    world_run(&w, 30);
    assert_int_equal(task(db)->node, 0);
    power(0, true, 30);
    assert_int_equal(task(db)->node, 0);
    assert_int_equal(request(REPLICATOR_MOVE, "data", 0, 0), 0);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 0);
}

static void new_task_keeps_its_local_volume_after_a_move_and_a_node_failure(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    Swarm__V1__Service *s;

    (void)state;
    assert_int_equal(request(REPLICATOR_MOVE, "data", 1, 0), 0);
    world_run(&w, 10);
    power(0, false, 30);
    s = model_edit(&w.m, db);
    build_image(s, "db:2");
    model_update(&w.m, s);
    world_run(&w, 30);
    assert_int_equal(task(db)->node, 0);
    assert_contains(task(db)->status->err, "waiting for volume files");
}

static void scale(uint64_t service, uint64_t replicas)
{
    Swarm__V1__Service *s = model_edit(&w.m, service);

    s->spec->replicated->replicas = replicas;
    model_update(&w.m, s);
    world_run(&w, 10);
}

static void local_volume_is_left_after_two_failovers_without_a_task(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    scale(db, 0);
    power(0, false, 620);
    assert_volume("data", "protected n1 n2");
    power(1, false, 5);
    scale(db, 1);
    assert_int_equal(runs_on(db), 2);
}

static void failover_no_longer_counts_once_the_node_has_returned(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    scale(db, 0);
    power(0, false, 5);
    power(0, true, 10);
    assert_volume("data", "protected n1 n0");
    power(0, false, 5);
    scale(db, 1);
    assert_contains(task(db)->status->err, "waiting for volume files");
}

static void new_volume_waits_for_the_node_of_the_local_one(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    (void)add_mount(s, "files", false);
    world_list_local(&w, 2, "files");
    w.nodes[2].unsupported = "install drbd-utils";
    db = deploy(s);
    s = model_edit(&w.m, db);
    (void)add_mount(s, "data", true);
    model_update(&w.m, s);
    world_run(&w, 60);
    assert_contains(task(db)->status->err, "the local volume files: n2: install drbd-utils");
    w.nodes[2].unsupported = NULL;
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 2);
}

/* ---- other requests ---- */

static void volume_outlives_its_service_until_it_is_removed(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), SW_E_CONFLICT);
    model_delete(&w.m, db);
    power(1, false, 30);
    assert_true(has_files(0));
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_false(has_files(0));
    power(1, true, 5);
    assert_false(has_files(1));
    assert_null(replicator_orders(w.replicator, w.nodes[0].key));
}

static void file_system_grows_after_both_images(void **state)
{
    (void)state;
    (void)deploy_db();
    w.used_percent = 90;
    world_run(&w, 3);
    assert_int_not_equal(record("data")->nearly_full_ns, 0);
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, GIB), SW_E_INVALID);
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 200 * GIB), SW_E_PRECONDITION);
    w.nodes[1].disk_full = true;
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 20 * GIB), 0);
    world_run(&w, 5);
    assert_int_equal(w.volumes[0].file_system_bytes, 10 * GIB);
    w.nodes[1].disk_full = false;
    world_run(&w, 5);
    assert_int_equal(w.volumes[0].file_system_bytes, 20 * GIB);
}

static void resize_alone(void)
{
    assert_volume("data", "single n0 n1");
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 20 * GIB), 0);
    world_run(&w, 2);
    assert_int_equal(w.volumes[0].file_system_bytes, 20 * GIB);
}

static void single_volume_grows_and_its_standby_follows_before_it_connects(void **state)
{
    (void)state;
    (void)deploy_db();
    w.nodes[1].free_bytes = GIB;
    world_run(&w, 1);
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 20 * GIB), SW_E_PRECONDITION);
    power(1, false, 5);
    resize_alone();
    power(1, true, 8);
    assert_volume("data", "protected n0 n1");
}

/* The standby is attached and has reported READY, but the leader takes it to be down. */
static void standby_that_was_ready_before_a_resize_is_not_paired_until_it_has_grown(void **state)
{
    (void)state;
    (void)deploy_db();
    model_node_state(&w.m, w.nodes[1].key, NODE_STATE(DOWN));
    drbd_break_link(&w.volumes[0].drbd, 1);
    world_run(&w, 5);
    world_isolate(&w, 1, true);
    resize_alone();
    model_node_state(&w.m, w.nodes[1].key, NODE_STATE(READY));
    world_run(&w, 5);
    assert_volume("data", "single n0 n1");
    world_isolate(&w, 1, false);
    world_run(&w, 5);
    assert_volume("data", "protected n0 n1");
}

static void standby_without_space_for_a_missed_resize_is_replaced(void **state)
{
    (void)state;
    (void)deploy_db();
    power(1, false, 5);
    resize_alone();
    w.nodes[1].disk_full = true;
    power(1, true, 610);
    assert_volume("data", "protected n0 n2");
}

static void copy_that_missed_a_resize_is_promoted_on_a_full_disk(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    power(1, false, 5);
    resize_alone();
    power(0, false, 3);
    w.nodes[1].disk_full = true;
    power(1, true, 3);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    drbd_accept_loss(&w.volumes[0].drbd, 1);
    w.volumes[0].file_system_bytes = 10 * GIB;
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 1);
}

static void set_replicated(uint64_t service, bool replicated)
{
    Swarm__V1__Service *s = model_edit(&w.m, service);

    s->spec->task->container->mounts[0]->replicated = replicated;
    model_update(&w.m, s);
}

static void local_volume_is_converted_on_request_and_back(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db, first;

    (void)state;
    (void)add_mount(s, "data", false);
    world_list_local(&w, 2, "data");
    db = deploy(s);
    first = task(db)->meta->key;
    set_replicated(db, true);
    world_run(&w, 60);
    assert_null(record("data"));
    assert_contains(task(db)->status->err, "swarm volume convert data replicated");
    assert_int_equal(status_state(model_task(&w.m, first)), TASK_STATE(RUNNING));
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 2);
    world_list_local(&w, 2, NULL);

    assert_int_equal(request(REPLICATOR_MOVE, "data", 0, 0), 0);
    world_run(&w, 10);
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
    set_replicated(db, false);
    world_run(&w, 5);
    assert_contains(task(db)->status->err, "it is being converted");
    world_list_local(&w, 0, "data");
    world_run(&w, 5);
    assert_null(record("data"));
    assert_string_equal(task(db)->status->err, "");
    assert_int_equal(runs_on(db), 0);
}

static void volume_does_not_become_local_on_a_drained_primary(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    world_power(&w, 2, false);
    power(1, false, 10);
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), SW_E_PRECONDITION);
    assert_contains(request_err.msg, "n0, which is drained");
    world_repair(&w, 0);
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
}

static void volume_is_not_removed_while_it_becomes_local(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
    set_replicated(db, false);
    world_run(&w, 5);
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), SW_E_CONFLICT);
    assert_contains(request_err.msg, "is being converted");
}

/* The service runs with a local volume on n2, and then gets the driver "replicated". */
static uint64_t deploy_db_that_awaits_conversion(void)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)add_mount(s, "data", false);
    world_list_local(&w, 2, "data");
    db = deploy(s);
    set_replicated(db, true);
    world_run(&w, 5);
    return db;
}

static void lost_local_volume_is_replaced_by_an_empty_one_only_on_request(void **state)
{
    uint64_t db = deploy_db_that_awaits_conversion();

    (void)state;
    power(2, false, 5);
    model_node_remove(&w.m, w.nodes[2].key);
    world_run(&w, 60);
    assert_null(record("data"));
    assert_contains(task(db)->status->err, "its data was in a local volume on n2");
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 0), 0);
    world_run(&w, 60);
    assert_int_equal(runs_on(db), 0);
}

static void conversion_changes_the_rollback_target_if_the_driver_was_named_first(void **state)
{
    uint64_t db = deploy_db_that_awaits_conversion();
    const Swarm__V1__Service *s = view_service(w.m.view, db)->s;
    struct txn *x = model_begin(&w.m);

    (void)state;
    assert_false(s->previous_spec->task->container->mounts[0]->replicated);
    assert_int_equal(control_convert_services(w.m.view, "data", true, x, &err), 0);
    model_commit(&w.m, x);
    s = view_service(w.m.view, db)->s;
    assert_true(s->previous_spec->task->container->mounts[0]->replicated);
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 2);
}

/* ---- what users see ---- */

static const char *problem_kinds(void)
{
    static char kinds[100];
    struct resource_problems *p = resource_problems_new(w.m.view);
    json_auto_t *list = NULL;
    int64_t due_ms;

    while (list == NULL)
        list = resource_problems_step(p, w.m.now_ns / MODEL_MS(1), &due_ms);
    resource_problems_free(p);
    kinds[0] = '\0';
    for (size_t i = 0, at = 0; i < json_array_size(list); i++)
        at += snprintf(kinds + at, sizeof(kinds) - at, "%s%s", i > 0 ? " " : "",
                       json_string_value(json_object_get(json_array_get(list, i), "kind")));
    return kinds;
}

static void problems_last_as_long_as_their_causes(void **state)
{
    (void)state;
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
    volumes_put(shown, w.m.view, view_service(w.m.view, db)->s);
    assert_true(json_equal(shown, expected));
}

/* ---- restores ---- */

static void restored_record_waits_for_the_node_that_took_over(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = pb_clone(record("data"));

    (void)state;
    world_isolate(&w, 0, true);
    world_run(&w, 5);
    world_power(&w, 1, false);
    world_restore(&w, "data", backup);
    world_isolate(&w, 0, false);
    world_run(&w, 60);
    assert_volume("data", "verifying n0 n1");
    assert_true(w.volumes[0].drbd.kernel[0].suspended);
    power(1, true, 15);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(runs_on(db), 1);
}

/* The second restore needs only the primary's report, which shows nothing of the first one. */
static void standby_gets_no_epoch_that_the_next_restore_would_miss(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = NULL;

    (void)state;
    world_power(&w, 2, false);
    power(1, false, 3);
    backup = pb_clone(record("data"));
    world_fail_disk(&w, 0);
    world_power(&w, 1, true);
    for (int i = 0; i < 2; i++) {
        world_restore(&w, "data", backup);
        world_run(&w, 3);
        assert_volume("data", "single n0 n1");
    }
    world_power(&w, 1, false);
    world_restore(&w, "data", backup);
    world_repair(&w, 0);
    world_run(&w, 3);
    power(1, true, 15);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
}

/* The model knows only one history, so a test says which copy the tasks may use. */
static void accept_data_of(int node)
{
    drbd_accept_loss(&w.volumes[0].drbd, node);
}

/* n1 is promoted and takes writes, and is switched off. Then the record from before is restored, and n0
 * takes writes. n2 stays off. Return: that record, for pb_free(). */
static Swarm__V1__ReplicatedVolume *restore_from_before_a_promotion(uint64_t db)
{
    Swarm__V1__ReplicatedVolume *backup;

    world_power(&w, 2, false);
    power(1, false, 3);
    assert_volume("data", "single n0 n1");
    backup = pb_clone(record("data"));
    power(0, false, 3);
    power(1, true, 3);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    accept_data_of(1);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 1);
    world_power(&w, 1, false);
    world_restore(&w, "data", backup);
    accept_data_of(0);
    power(0, true, 15);
    assert_int_equal(runs_on(db), 0);
    return backup;
}

static void assert_copy_is_kept(int node, unsigned seconds)
{
    const struct drbd_files before = w.volumes[0].drbd.files[node];

    power(node, true, seconds);
    assert_true(has_files(node));
    assert_int_equal(w.volumes[0].drbd.files[node].paired, before.paired);
    assert_int_equal(w.volumes[0].drbd.files[node].accepted.epoch, before.accepted.epoch);
    assert_false(w.volumes[0].drbd.kernel[node].up);
}

static void promoted_copy_is_kept_after_a_restore_until_the_primary_is_chosen(void **state)
{
    uint64_t db = deploy_db();
    uint64_t index;

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 30);
    assert_contains(record("data")->degraded, "n1 has a diverged copy");
    world_power(&w, 2, true);
    assert_copy_is_kept(1, 700);
    assert_volume("data", "protected n0 n2");
    assert_int_equal(request(REPLICATOR_MOVE, "data", 1, 0), SW_E_PRECONDITION);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 2, 0), SW_E_CONFLICT);
    index = w.m.index;
    world_new_leader(&w);
    world_run(&w, 30);
    assert_int_equal(w.m.index, index);
    assert_string_equal(problem_kinds(), "conflict");

    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 0, 0), 0);
    world_run(&w, 30);
    assert_volume("data", "protected n0 n2");
    assert_int_equal(runs_on(db), 0);
    assert_false(has_files(1));
    assert_string_equal(problem_kinds(), "");
}

static void diverged_copy_can_be_promoted_while_the_primary_works(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    w.volumes[0].drbd.kernel[0].in_use = false;
    accept_data_of(1);
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(runs_on(db), 1);
    assert_string_equal(problem_kinds(), "");
}

static void second_restore_that_finds_the_promoted_copy_keeps_the_other(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicatedVolume *backup = restore_from_before_a_promotion(db);

    (void)state;
    world_power(&w, 0, false);
    world_restore(&w, "data", backup);
    accept_data_of(1);
    power(1, true, 15);
    assert_int_equal(runs_on(db), 1);
    assert_copy_is_kept(0, 30);
    assert_contains(record("data")->degraded, "n0 has a diverged copy");
}

static bool is_orphan(int node)
{
    const Swarm__V1__ReplicaReport *copy =
        replicator_copy(w.replicator, w.nodes[node].key, w.volumes[0].id);

    return copy != NULL && replicator_is_orphan(w.replicator, copy);
}

static void remove_volume_of(uint64_t service)
{
    model_delete(&w.m, service);
    world_run(&w, 10);
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), 0);
    world_run(&w, 10);
}

static void assert_orphan_is_deleted_only_by_its_id(int node)
{
    assert_true(has_files(node) && is_orphan(node));
    assert_int_equal(request(REPLICATOR_REMOVE, w.volumes[0].id, -1, 0), 0);
    world_run(&w, 10);
    assert_false(has_files(node));
}

static void removal_of_the_volume_keeps_a_diverged_copy_that_was_away(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    remove_volume_of(db);
    assert_false(has_files(0));
    assert_copy_is_kept(1, 30);
    assert_null(record("data"));
    assert_int_equal(request(REPLICATOR_CREATE, "data", -1, 0), 0);
    world_run(&w, 10);
    assert_string_not_equal(record("data")->id, w.volumes[0].id);
    assert_orphan_is_deleted_only_by_its_id(1);
}

static void diverged_copy_is_an_orphan_while_the_removal_waits_for_another_node(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    world_power(&w, 0, false);
    remove_volume_of(db);
    assert_orphan_is_deleted_only_by_its_id(1);
    power(0, true, 10);
    assert_false(has_files(0));
    assert_int_equal(replicated_volumes_count(w.m.view), 0);
}

static void conversion_to_a_local_volume_keeps_a_diverged_copy(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    assert_int_equal(request(REPLICATOR_TO_LOCAL, "data", -1, 0), 0);
    set_replicated(db, false);
    world_run(&w, 5);
    world_list_local(&w, 0, "data");
    world_run(&w, 10);
    assert_null(record("data"));
    assert_false(has_files(0));
    assert_orphan_is_deleted_only_by_its_id(1);
}

static uint32_t created_epoch(int node)
{
    return w.volumes[0].drbd.files[node].created;
}

/* Promotes the diverged copy on @node while a task runs on n0. */
static void promote_diverged(int node)
{
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", node, 0), 0);
    w.volumes[0].drbd.kernel[0].in_use = false;
    accept_data_of(node);
}

/* The model of DRBD has no bitmaps, so these tests check that the images are new. */
static void standby_is_recreated_once_the_promoted_copy_is_mounted(void **state)
{
    uint64_t db = deploy_db();
    const uint32_t created = created_epoch(0);

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    w.volumes[0].cannot_attach[1] = true;
    promote_diverged(1);
    world_run(&w, 30);
    assert_volume("data", "single n1 n0");
    assert_int_equal(created_epoch(0), created);

    w.volumes[0].cannot_attach[1] = false;
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
    assert_true(created_epoch(0) > created);
}

static void superseded_copy_is_kept_while_the_promoted_node_is_down(void **state)
{
    uint64_t db = deploy_db();
    const uint32_t created = created_epoch(0);

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    world_power(&w, 0, false);
    promote_diverged(1);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 1);
    world_power(&w, 1, false);
    power(0, true, 30);
    assert_int_equal(created_epoch(0), created);
}

static void superseded_copy_is_recreated_when_it_becomes_the_standby_later(void **state)
{
    uint64_t db = deploy_db();
    uint32_t created;

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    world_power(&w, 2, true);
    assert_copy_is_kept(1, 700);
    assert_volume("data", "protected n0 n2");
    created = created_epoch(2);
    world_power(&w, 2, false);
    promote_diverged(1);
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");

    power(0, false, 10);
    power(2, true, 610);
    assert_volume("data", "protected n1 n2");
    assert_true(created_epoch(2) > created);
}

/* The primary's only bitmap then describes the node that was to replace it. */
static void replaced_standby_gets_a_whole_copy_when_it_is_chosen_again(void **state)
{
    uint32_t created;

    (void)state;
    (void)deploy_db();
    created = created_epoch(1);
    power(1, false, 10);
    assert_int_equal(request(REPLICATOR_MOVE, "data", 2, 0), 0);
    for (int i = 0; i < 100 && record("data")->config->state != REPLICA_STATE(SYNCING); i++)
        world_tick(&w);
    assert_volume("data", "syncing n0 n2");
    world_power(&w, 2, false);
    power(1, true, 700);
    assert_volume("data", "protected n0 n1");
    assert_true(created_epoch(1) > created);
}

static void failover_after_a_promotion_reuses_the_images(void **state)
{
    uint64_t db = deploy_db();
    uint32_t created[2];

    (void)state;
    pb_free(restore_from_before_a_promotion(db));
    assert_copy_is_kept(1, 10);
    promote_diverged(1);
    world_run(&w, 30);
    created[0] = created_epoch(0);
    created[1] = created_epoch(1);
    world_isolate(&w, 1, true);
    world_run(&w, 10);
    world_isolate(&w, 1, false);
    world_run(&w, 30);
    assert_volume("data", "protected n0 n1");
    world_isolate(&w, 0, true);
    world_run(&w, 10);
    world_isolate(&w, 0, false);
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(created_epoch(0), created[0]);
    assert_int_equal(created_epoch(1), created[1]);
}

/* n1 is promoted while n0 is off, and becomes protected with n2.
 * Return: the record from before, for pb_free(). */
static Swarm__V1__ReplicatedVolume *promote_and_protect(void)
{
    Swarm__V1__ReplicatedVolume *backup;

    power(1, false, 3);
    backup = pb_clone(record("data"));
    power(0, false, 3);
    power(1, true, 3);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 1, 0), 0);
    accept_data_of(1);
    world_run(&w, 620);
    assert_volume("data", "protected n1 n2");
    return backup;
}

/* Restores @backup while only n0 is on. Then n1 and n2 return with diverged copies. */
static void restore_on_the_former_primary(uint64_t db, const Swarm__V1__ReplicatedVolume *backup)
{
    world_power(&w, 1, false);
    world_power(&w, 2, false);
    world_restore(&w, "data", backup);
    accept_data_of(0);
    power(0, true, 15);
    assert_int_equal(runs_on(db), 0);
    world_power(&w, 1, true);
    power(2, true, 10);
}

static void assert_only_promotable_copy(int current, int stale)
{
    assert_int_equal(world_index(&w, record("data")->diverged_node), current);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", stale, 0), SW_E_CONFLICT);
    assert_contains(request_err.msg, current == 1 ? "n1/data" : "n2/data");
    promote_diverged(current);
}

static void diverged_standby_that_dropped_out_is_not_promoted(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    power(2, false, 10);
    restore_on_the_former_primary(db, backup);
    assert_only_promotable_copy(1, 2);
}

static void diverged_primary_that_was_replaced_in_a_failover_is_not_promoted(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    power(1, false, 10);
    assert_volume("data", "single n2 n1");
    restore_on_the_former_primary(db, backup);
    assert_only_promotable_copy(2, 1);
}

static void diverged_standby_in_a_resynchronization_is_not_promoted(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();
    struct drbd_files *standby = &w.volumes[0].drbd.files[2];

    (void)state;
    power(2, false, 10);
    /* The standby has stored the next epoch before the primary. */
    standby->accepted = w.volumes[0].drbd.files[1].accepted;
    standby->accepted.epoch++;
    standby->accepted.state = REPLICA_STATE(SYNCING);
    standby->disk = REPLICA_DISK_INCONSISTENT;
    restore_on_the_former_primary(db, backup);
    assert_only_promotable_copy(1, 2);
}

static void stale_diverged_copy_is_not_promoted_after_an_election(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    power(2, false, 10);
    restore_on_the_former_primary(db, backup);
    world_power(&w, 1, false);
    world_new_leader(&w);
    world_run(&w, 10);
    assert_int_equal(request(REPLICATOR_PROMOTE, "data", 2, 0), SW_E_CONFLICT);

    /* Without a working primary, it may be the only copy that is left. */
    power(0, false, 10);
    promote_diverged(2);
}

static void conflict_names_the_diverged_primary_and_its_standby_can_be_promoted(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    assert_int_equal(request(REPLICATOR_MOVE, "data", 2, 0), 0);
    world_run(&w, 20);
    assert_volume("data", "protected n2 n1");
    restore_on_the_former_primary(db, backup);
    assert_int_equal(world_index(&w, record("data")->diverged_node), 2);
    promote_diverged(1);
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
}

static void diverged_copy_that_was_resized_gets_a_standby_after_its_promotion(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = promote_and_protect();

    (void)state;
    assert_int_equal(request(REPLICATOR_RESIZE, "data", -1, 20 * GIB), 0);
    world_run(&w, 5);
    w.volumes[0].file_system_bytes = 10 * GIB; /* that of n0 */
    restore_on_the_former_primary(db, backup);
    promote_diverged(1);
    w.volumes[0].file_system_bytes = 20 * GIB;
    world_run(&w, 30);
    assert_volume("data", "protected n1 n0");
    assert_int_equal(record("data")->size_bytes, 20 * GIB);
}

static void restored_move_of_one_volume_causes_no_writes_for_another(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = NULL;
    uint64_t index;

    (void)state;
    (void)deploy_db_whose_second_volume_loses_its_standby();
    world_run(&w, 5);
    assert_volume("logs", "single n0 n1");
    backup = pb_clone(record("data"));
    backup->move_to = w.nodes[0].key;
    world_power(&w, 1, false);
    world_restore(&w, "data", backup);
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 20);
    assert_volume("data", "verifying n0 n1");
    index = w.m.index;
    world_run(&w, 20);
    assert_int_equal(w.m.index, index);
}

static void volume_that_the_backup_lacks_is_adopted(void **state)
{
    uint64_t db = deploy_db();

    (void)state;
    world_power(&w, 0, false);
    world_power(&w, 1, false);
    world_restore(&w, "data", NULL);
    world_run(&w, 60);
    assert_contains(task(db)->status->err, "n0 may have a copy");
    world_power(&w, 0, true);
    power(1, true, 20);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(w.n_volumes, 1);
}

/* Converts the local volume of a service on n2, and restores the store from before that.
 * @is_listed: n2 then has a local volume of that name again. */
static uint64_t restore_from_before_a_conversion(bool is_listed)
{
    Swarm__V1__Service *s = build_service("db", 1);
    Swarm__V1__Service *restored;
    Swarm__V1__Volume *local;
    uint64_t db;

    (void)add_mount(s, "data", false);
    restored = pb_clone(s);
    world_list_local(&w, 2, "data");
    db = deploy(s);
    local = pb_clone(volume_record(w.m.view, "data"));
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    set_replicated(db, true);
    world_run(&w, 5);
    world_list_local(&w, 2, NULL);
    world_run(&w, 5);
    assert_volume("data", "protected n2 n0");
    model_delete(&w.m, db);
    world_run(&w, 5);
    world_restore(&w, "data", NULL);
    if (is_listed)
        world_list_local(&w, 2, "data");
    pb_free(sw_steal(local->meta));
    (void)model_create(&w.m, VIEW_VOLUME, local);
    return model_create(&w.m, VIEW_SERVICE, restored);
}

static void mount_without_the_driver_waits_for_a_volume_that_the_backup_lacks(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db = deploy_db();

    (void)state;
    model_delete(&w.m, db);
    world_run(&w, 5);
    world_restore(&w, "data", NULL);
    (void)add_mount(s, "data", false);
    db = deploy(s);
    world_run(&w, 120);
    assert_int_equal(runs_on(db), -1);
    assert_contains(task(db)->status->err, "the task mounts it as a local volume");
    set_replicated(db, true);
    world_run(&w, 15);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(w.n_volumes, 1);
}

static void task_waits_if_the_backup_is_from_before_the_conversion(void **state)
{
    uint64_t db = restore_from_before_a_conversion(false);

    (void)state;
    world_run(&w, 1500);
    assert_int_equal(runs_on(db), -1);
    assert_contains(task(db)->status->err, "the task mounts it as a local volume");
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), 0);
    set_replicated(db, true);
    world_run(&w, 15);
    assert_int_equal(runs_on(db), 2);
    assert_volume("data", "protected n2 n0");
    assert_int_equal(w.n_volumes, 1);
}

static void orphan_does_not_replace_a_local_volume_that_exists(void **state)
{
    uint64_t db = restore_from_before_a_conversion(true);

    (void)state;
    world_run(&w, 60);
    assert_null(record("data"));
    assert_int_equal(runs_on(db), 2);
}

static void rebuilt_cluster_converts_the_restored_local_volume(void **state)
{
    uint64_t db = deploy_db();
    struct txn *x = model_begin(&w.m);

    (void)state;
    replicated_volumes_reset(w.m.view, x);
    model_commit(&w.m, x);
    memset(&w.volumes[0].drbd, 0, sizeof(struct drbd));
    world_new_leader(&w);
    world_run(&w, 30);
    assert_contains(task(db)->status->err, "the local volume data, which no node has");
    world_list_local(&w, 2, "data");
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 2);
}

static void rebuilt_cluster_prefers_the_backup_to_copies_on_reused_machines(void **state)
{
    Swarm__V1__Holds holds = SWARM__V1__HOLDS__INIT;
    uint64_t db = deploy_db();
    struct txn *x = model_begin(&w.m);

    (void)state;
    holds.held = SW_BIT(HOLD_TASKS);
    resource_put(x, w.m.view, RESOURCE_HOLD, "", &holds);
    replicated_volumes_reset(w.m.view, x);
    model_commit(&w.m, x);
    world_new_leader(&w);
    world_run(&w, 30);
    world_list_local(&w, 2, "data");
    x = model_begin(&w.m);
    resource_delete(x, resource_find(w.m.view, RESOURCE_HOLD, ""));
    model_commit(&w.m, x);
    world_run(&w, 15);
    assert_string_not_equal(record("data")->id, w.volumes[0].id);
    assert_int_equal(runs_on(db), 2);
    assert_true(has_files(0));

    world_list_local(&w, 2, NULL);
    model_delete(&w.m, db);
    world_run(&w, 5);
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), 0);
    (void)deploy(service_with("db", "data"));
    assert_string_not_equal(record("data")->id, w.volumes[0].id);
    assert_true(has_files(0));
}

#define DIGEST "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

/* Takes the volume's nodes down, and restores it from a backup up to the last stage. */
static Swarm__V1__VolumeRestore *restore_after_losing_both_nodes(void)
{
    Swarm__V1__VolumeRestore *r = pb_new(&swarm__v1__volume_restore__descriptor);
    json_auto_t *manifest = json_pack("{s:[{s:s,s:s,s:s,s:s,s:s,s:i}]}", "Volumes", "Name", "data",
                                      "Driver", "replicated", "Snapshot", DIGEST, "SHA256", DIGEST,
                                      "File", "/data.tar", "Size", 1);

    world_power(&w, 0, false);
    power(1, false, 5);
    pb_add(&r->n_references, &r->references, sw_strdup("data"));
    assert_int_equal(volume_restore_plan(w.m.view, manifest, r, &err), 0);
    assert_string_equal(r->hostname, "n2");
    world_list_local(&w, 2, "data");
    return r;
}

static int activate(Swarm__V1__VolumeRestore *r)
{
    struct txn *x = model_begin(&w.m);
    int result = volume_restore_activate(w.m.view, r, w.m.now_ns, x, &err);

    model_commit(&w.m, x);
    return result;
}

static void lost_volume_is_restored_on_another_node_and_its_copies_are_kept(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = restore_after_losing_both_nodes();

    (void)state;
    assert_int_equal(activate(r), 0);
    world_run(&w, 5);
    assert_int_equal(runs_on(db), 2);
    world_list_local(&w, 2, NULL);
    power(0, true, 10);
    assert_volume("data", "protected n2 n0");
    assert_true(has_files(0));
    assert_int_equal(request(REPLICATOR_REMOVE, w.volumes[0].id, -1, 0), 0);
    world_run(&w, 5);
    assert_false(has_files(0));
    assert_volume("data", "protected n2 n0");
}

static void restore_of_a_lost_volume_leaves_local_volumes_like_a_failover(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = restore_after_losing_both_nodes();

    (void)state;
    assert_int_equal(activate(r), 0);
    world_run(&w, LOST_VOLUME_S);
    assert_int_equal(runs_on(db), 2);
}

static void copies_that_a_restore_replaced_are_not_adopted_after_a_removal(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = restore_after_losing_both_nodes();

    (void)state;
    assert_int_equal(activate(r), 0);
    world_run(&w, 5);
    world_list_local(&w, 2, NULL);
    model_delete(&w.m, db);
    world_run(&w, 5);
    assert_int_equal(request(REPLICATOR_REMOVE, "data", -1, 0), 0);
    world_new_leader(&w);
    world_power(&w, 0, true);
    power(1, true, 10);
    db = deploy(service_with("db", "data"));
    world_run(&w, 20);
    assert_string_not_equal(record("data")->id, w.volumes[0].id);
    assert_int_not_equal(runs_on(db), -1);
    assert_true(has_files(0) && has_files(1));
    assert_int_equal(request(REPLICATOR_REMOVE, w.volumes[0].id, -1, 0), 0);
    world_run(&w, 5);
    assert_false(has_files(0) || has_files(1));
    assert_int_equal(replicated_volumes_count(w.m.view), 1);
}

static void volume_that_returns_during_a_restore_is_not_replaced(void **state)
{
    uint64_t db = deploy_db();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = restore_after_losing_both_nodes();

    (void)state;
    world_power(&w, 0, true);
    power(1, true, 15);
    assert_int_equal(activate(r), SW_E_CONFLICT);
    assert_int_equal(runs_on(db), 0);
}

/* ---- mounts ---- */

/* Return: whether the first mount is replicated. err.msg gets the first warning. */
static bool resolves(Swarm__V1__Service *s, const Swarm__V1__Service *was)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    replicated_mounts_resolve(w.m.view, s->spec, was != NULL ? was->spec : NULL, &warnings);
    (void)snprintf(err.msg, sizeof(err.msg), "%s", warnings.n > 0 ? warnings.v[0] : "");
    return s->spec->task->container->mounts[0]->replicated;
}

static void service_of_an_earlier_release_keeps_its_plugin(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *was = service_with("db", "data");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = pb_clone(was);

    (void)state;
    assert_true(resolves(s, was));
    was->spec->task->container->mounts[0]->replicated = false;
    assert_false(resolves(s, was));
    assert_contains(err.msg, "uses a plugin");
}

static void earlier_releases_get_no_copy_and_block_the_feature_as_managers(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = service_with("other", "logs");
    struct txn *x = model_begin(&w.m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(w.m.view, w.nodes[0].key));

    (void)state;
    n->description->feature_level = SW_LEVEL_PLUGINS;
    n->role = SWARM__V1__NODE_ROLE__MANAGER;
    model_commit(&w.m, x);
    (void)deploy(service_with("db", "data"));
    assert_volume("data", "protected n1 n2");
    assert_false(resolves(s, NULL));
    assert_contains(err.msg, "upgrade or remove n0");
    assert_int_equal(request(REPLICATOR_CREATE, "logs", -1, 0), SW_E_PRECONDITION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(protected_volume_causes_no_writes_even_after_an_election),
        TEST(standby_is_asked_for_the_image_that_runs),
        TEST(copies_are_in_different_zones),
        TEST(copies_follow_the_constraints_of_the_service),
        TEST(nodes_without_drbd_or_space_are_named),
        TEST(volumes_of_slots_are_spread),
        TEST(volumes_that_one_task_mounts_are_brought_together),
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
        TEST(drain_swaps_the_roles_without_a_resynchronization),
        TEST(task_stays_on_a_drained_node_until_the_volume_can_leave),
        TEST(move_to_a_third_node_synchronizes_it_first),
        TEST(volume_moves_on_if_its_task_does_not_fit_after_a_failover),
        TEST(group_moves_as_soon_as_the_obstacle_of_one_volume_is_gone),
        TEST(move_waits_for_a_running_job),
        TEST(job_follows_a_failover),
        TEST(failover_waits_for_a_local_volume_as_long_as_its_policy_says),
        TEST(failover_leaves_a_local_volume_at_once_if_the_label_allows_it),
        TEST(volume_returns_to_the_node_of_the_local_volume),
        TEST(volume_does_not_return_once_the_task_has_left_its_local_volume),
        TEST(failover_from_a_node_that_is_up_waits_for_a_local_volume),
        TEST(group_follows_a_failover_of_one_volume_despite_a_local_volume),
        TEST(promotion_leaves_local_volumes_like_a_failover),
        TEST(drain_leaves_a_local_volume_only_if_the_label_allows_it),
        TEST(drained_volume_follows_the_local_one),
        TEST(task_waits_for_its_local_volume_after_a_move),
        TEST(waiting_task_keeps_its_local_volume_when_that_node_goes_down),
        TEST(new_task_keeps_its_local_volume_after_a_move_and_a_node_failure),
        TEST(local_volume_is_left_after_two_failovers_without_a_task),
        TEST(failover_no_longer_counts_once_the_node_has_returned),
        TEST(new_volume_waits_for_the_node_of_the_local_one),
        TEST(volume_outlives_its_service_until_it_is_removed),
        TEST(file_system_grows_after_both_images),
        TEST(single_volume_grows_and_its_standby_follows_before_it_connects),
        TEST(standby_that_was_ready_before_a_resize_is_not_paired_until_it_has_grown),
        TEST(standby_without_space_for_a_missed_resize_is_replaced),
        TEST(copy_that_missed_a_resize_is_promoted_on_a_full_disk),
        TEST(local_volume_is_converted_on_request_and_back),
        TEST(volume_does_not_become_local_on_a_drained_primary),
        TEST(volume_is_not_removed_while_it_becomes_local),
        TEST(lost_local_volume_is_replaced_by_an_empty_one_only_on_request),
        TEST(conversion_changes_the_rollback_target_if_the_driver_was_named_first),
        TEST(problems_last_as_long_as_their_causes),
        TEST(visualizer_gets_both_nodes_and_the_state),
        TEST(restored_record_waits_for_the_node_that_took_over),
        TEST(standby_gets_no_epoch_that_the_next_restore_would_miss),
        TEST(promoted_copy_is_kept_after_a_restore_until_the_primary_is_chosen),
        TEST(diverged_copy_can_be_promoted_while_the_primary_works),
        TEST(second_restore_that_finds_the_promoted_copy_keeps_the_other),
        TEST(removal_of_the_volume_keeps_a_diverged_copy_that_was_away),
        TEST(diverged_copy_is_an_orphan_while_the_removal_waits_for_another_node),
        TEST(conversion_to_a_local_volume_keeps_a_diverged_copy),
        TEST(standby_is_recreated_once_the_promoted_copy_is_mounted),
        TEST(superseded_copy_is_kept_while_the_promoted_node_is_down),
        TEST(superseded_copy_is_recreated_when_it_becomes_the_standby_later),
        TEST(replaced_standby_gets_a_whole_copy_when_it_is_chosen_again),
        TEST(failover_after_a_promotion_reuses_the_images),
        TEST(diverged_standby_that_dropped_out_is_not_promoted),
        TEST(diverged_primary_that_was_replaced_in_a_failover_is_not_promoted),
        TEST(diverged_standby_in_a_resynchronization_is_not_promoted),
        TEST(stale_diverged_copy_is_not_promoted_after_an_election),
        TEST(conflict_names_the_diverged_primary_and_its_standby_can_be_promoted),
        TEST(diverged_copy_that_was_resized_gets_a_standby_after_its_promotion),
        TEST(restored_move_of_one_volume_causes_no_writes_for_another),
        TEST(volume_that_the_backup_lacks_is_adopted),
        TEST(mount_without_the_driver_waits_for_a_volume_that_the_backup_lacks),
        TEST(task_waits_if_the_backup_is_from_before_the_conversion),
        TEST(orphan_does_not_replace_a_local_volume_that_exists),
        TEST(rebuilt_cluster_converts_the_restored_local_volume),
        TEST(rebuilt_cluster_prefers_the_backup_to_copies_on_reused_machines),
        TEST(lost_volume_is_restored_on_another_node_and_its_copies_are_kept),
        TEST(restore_of_a_lost_volume_leaves_local_volumes_like_a_failover),
        TEST(copies_that_a_restore_replaced_are_not_adopted_after_a_removal),
        TEST(volume_that_returns_during_a_restore_is_not_replaced),
        TEST(service_of_an_earlier_release_keeps_its_plugin),
        TEST(earlier_releases_get_no_copy_and_block_the_feature_as_managers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
