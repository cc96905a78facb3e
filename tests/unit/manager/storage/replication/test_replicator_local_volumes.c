/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_local_volumes.c - tasks that also have a local volume. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/volume/decide.h"
#include "manager/volume/edit.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "tests/sim/model_reboot.h"
#include "tests/unit/manager/storage/replication/fixture.h"
#include "tests/unit/manager/volume/defaults.h"

static void failover_waits_for_a_local_volume_as_long_as_its_policy_says(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    allow_leaving_data(&w.m);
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
    assert_volume("data", "pinned n0 n1");
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(record("data")->n_failed_primaries, 0);
}

static void volume_does_not_return_once_the_task_has_left_its_local_volume(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();

    (void)state;
    allow_leaving_data(&w.m);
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
    allow_leaving_data(&w.m);
    world_fail_disk(&w, 0);
    world_run(&w, 30);
    assert_contains(task(db)->status->err, "is no longer the primary");
    world_run(&w, LOST_VOLUME_S);
    assert_int_equal(runs_on(db), 1);
}

static void report_hang(int node, const Swarm__V1__ReplicaOrder *order, Swarm__V1__ReplicaReport *r)
{
    (void)order;
    r->disk_hangs = w.nodes[node].stuck == REPLICA_ACCEPT;
}

static uint64_t deploy_db_whose_disk_hangs(void)
{
    uint64_t db = deploy_db_with_a_local_volume();

    w.edit_report = report_hang;
    w.nodes[0].stuck = REPLICA_ACCEPT;
    world_run(&w, 30);
    assert_volume("data", "single n1 n0");
    assert_contains(task(db)->status->err, "is no longer the primary");
    return db;
}

static void hanging_disk_fails_over_after_the_wait_for_a_local_volume(void **state)
{
    uint64_t db = deploy_db_whose_disk_hangs();

    (void)state;
    allow_leaving_data(&w.m);
    world_run(&w, LOST_VOLUME_S);
    assert_int_equal(runs_on(db), 1);
}

static void volume_returns_to_the_local_volume_if_the_disk_answers_again(void **state)
{
    uint64_t db = deploy_db_whose_disk_hangs();

    (void)state;
    w.nodes[0].stuck = REPLICA_WAIT;
    world_run(&w, 30);
    assert_volume("data", "pinned n0 n1");
    assert_int_equal(runs_on(db), 0);
}

static void group_follows_a_failover_of_one_volume_despite_a_local_volume(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    Swarm__V1__Service *s = model_edit(&w.m, db);

    (void)state;
    allow_leaving_data(&w.m);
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
    allow_leaving_data(&w.m);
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
    assert_contains(record("data")->move_error, "to leave it, also in later outages, set");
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

    volume_decide_move(&(struct volume_batch){ .view = w.m.view, .now_ns = w.m.now_ns, .txn = x },
                       volume_copy_on(local, w.nodes[0].key), target, 0);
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
    allow_leaving_data(&w.m);
    assert_int_equal(request(REPLICATOR_MOVE, "data", 1, 0), 0);
    world_run(&w, 60);
    assert_volume("data", "protected n1 n0");
    assert_string_equal(
        task(db)->status->err,
        "waiting for volume files: it is on n0, which is not the primary of its "
        "replicated volume; to run elsewhere, run \"swarm volume move files NODE\"");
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

static void explanation_after_a_failover_names_the_local_volume(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    struct inspect_volume awaited;

    (void)state;
    power(0, false, 30);
    assert_volume("data", "single n1 n0");
    awaited =
        inspect_volume(w.m.sched, w.m.view, view_task(w.m.view, task(db)->meta->key), w.m.now_ns);
    assert_string_equal(awaited.name, "files");
    assert_int_equal(awaited.node, w.nodes[0].key);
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
    allow_leaving_data(&w.m);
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

static void planned_reboot_keeps_the_task_with_its_local_volume_despite_the_label(void **state)
{
    uint64_t db = deploy_db_with_a_local_volume();
    Swarm__V1__Service *s = model_edit(&w.m, db);

    (void)state;
    build_label(s, "swarm.lost-volume", "new");
    model_update(&w.m, s);
    model_reboot_plan(&w.m, w.nodes[0].key, MODEL_S(900));
    world_run(&w, 10);
    assert_volume("data", "protected n0 n1");
    assert_true(record("data")->stays_for_reboot);
    model_reboot_stop(&w.m, w.nodes[0].key);
    power(0, false, 120);
    assert_contains(task(db)->status->err, "waiting for volume files");
    world_power(&w, 0, true);
    model_reboot_return(&w.m, w.nodes[0].key);
    world_run(&w, 20);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
}

static uint64_t deploy_db_with_a_bind_mount(void)
{
    Swarm__V1__Service *s = service_with("db", "data");
    Swarm__V1__Mount *m = add_mount(s, "/srv/uploads", false);

    m->type = SWARM__V1__MOUNT__TYPE__BIND;
    pb_set_string(&m->target, "/uploads");
    return deploy(s);
}

static void write_to_the_bind_mount(void)
{
    struct txn *x = model_begin(&w.m);
    Swarm__V1__NodeDescription *d =
        txn_edit_node(x, view_node(w.m.view, w.nodes[0].key))->description;
    Swarm__V1__NodeMount *m = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&m->service, "db");
    pb_set_string(&m->target, "/uploads");
    pb_set_string(&m->host_path, "/srv/uploads");
    m->content = SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA;
    pb_add(&d->n_mounts, &d->mounts, m);
    model_commit(&w.m, x);
    world_run(&w, 2);
}

static void written_folder_pins_the_volume_until_the_wait_is_limited(void **state)
{
    uint64_t db = deploy_db_with_a_bind_mount();
    Swarm__V1__Service *s;

    (void)state;
    world_run(&w, 20);
    assert_volume("data", "protected n0 n1");
    write_to_the_bind_mount();
    assert_volume("data", "pinned n0 n1");
    assert_int_not_equal(record("data")->no_failover_ns, 0);
    assert_contains(record("data")->next_step, "would wait for folder /srv/uploads on n0");
    s = model_edit(&w.m, db);
    build_label(s, "swarm.lost-volume", "new");
    model_update(&w.m, s);
    world_run(&w, 5);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(record("data")->no_failover_ns, 0);
    power(0, false, 5);
    assert_int_equal(runs_on(db), 1);
}

static void local_volume_pins_the_volume_until_the_default_wait_is_limited(void **state)
{
    (void)state;
    (void)deploy_db_with_a_local_volume();
    world_run(&w, 20);
    assert_volume("data", "pinned n0 n1");
    assert_contains(record("data")->next_step, "would wait for volume files on n0");
    allow_leaving_data(&w.m);
    world_run(&w, 5);
    assert_volume("data", "protected n0 n1");
}

static void drain_says_how_to_continue_with_a_copy_of_a_folder(void **state)
{
    uint64_t db = deploy_db_with_a_bind_mount();

    (void)state;
    write_to_the_bind_mount();
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    world_run(&w, 10);
    assert_int_equal(runs_on(db), 0);
    assert_contains(record("data")->move_error, "folder /srv/uploads would stay behind; copy it "
                                                "and run \"swarm volume use NODE//srv/uploads\"");
}

static void planned_reboot_leaves_an_unwritten_folder(void **state)
{
    uint64_t db = deploy_db_with_a_bind_mount();

    (void)state;
    model_reboot_plan(&w.m, w.nodes[0].key, MODEL_S(900));
    world_run(&w, 30);
    assert_int_equal(runs_on(db), 1);
}

static void planned_reboot_keeps_the_task_with_its_written_folder(void **state)
{
    uint64_t db = deploy_db_with_a_bind_mount();

    (void)state;
    write_to_the_bind_mount();
    model_reboot_plan(&w.m, w.nodes[0].key, MODEL_S(900));
    world_run(&w, 10);
    assert_true(record("data")->stays_for_reboot);
    model_reboot_stop(&w.m, w.nodes[0].key);
    power(0, false, 120);
    world_power(&w, 0, true);
    model_reboot_return(&w.m, w.nodes[0].key);
    world_run(&w, 60);
    assert_int_equal(runs_on(db), 0);
}

static Swarm__V1__Service *with_project_volume(Swarm__V1__Service *s)
{
    Swarm__V1__Mount *m = add_mount(s, "conf", false);

    pb_add(&m->n_volume_labels, &m->volume_labels, pb_new(&swarm__v1__label__descriptor));
    pb_set_string(&m->volume_labels[0]->key, "swarm.project.path");
    pb_set_string(&m->volume_labels[0]->value, "./conf");
    return s;
}

static void unwritten_home_is_not_taken_from_a_task_with_a_replicated_volume(void **state)
{
    const uint64_t db = deploy(with_project_volume(service_with("db", "data")));
    const uint64_t running = task(db)->meta->key;
    Swarm__V1__Service *s = with_project_volume(build_service("web", 1));

    (void)state;
    build_constraint(s, "node.hostname==n2");
    const uint64_t web = deploy(s);
    assert_int_equal(task(db)->meta->key, running);
    assert_contains(task(web)->status->err, "waiting for volume conf: it is on n0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(failover_waits_for_a_local_volume_as_long_as_its_policy_says),
        TEST(failover_leaves_a_local_volume_at_once_if_the_label_allows_it),
        TEST(volume_returns_to_the_node_of_the_local_volume),
        TEST(volume_does_not_return_once_the_task_has_left_its_local_volume),
        TEST(failover_from_a_node_that_is_up_waits_for_a_local_volume),
        TEST(hanging_disk_fails_over_after_the_wait_for_a_local_volume),
        TEST(volume_returns_to_the_local_volume_if_the_disk_answers_again),
        TEST(group_follows_a_failover_of_one_volume_despite_a_local_volume),
        TEST(promotion_leaves_local_volumes_like_a_failover),
        TEST(drain_leaves_a_local_volume_only_if_the_label_allows_it),
        TEST(drained_volume_follows_the_local_one),
        TEST(task_waits_for_its_local_volume_after_a_move),
        TEST(waiting_task_keeps_its_local_volume_when_that_node_goes_down),
        TEST(explanation_after_a_failover_names_the_local_volume),
        TEST(new_task_keeps_its_local_volume_after_a_move_and_a_node_failure),
        TEST(local_volume_is_left_after_two_failovers_without_a_task),
        TEST(failover_no_longer_counts_once_the_node_has_returned),
        TEST(new_volume_waits_for_the_node_of_the_local_one),
        TEST(unwritten_home_is_not_taken_from_a_task_with_a_replicated_volume),
        TEST(written_folder_pins_the_volume_until_the_wait_is_limited),
        TEST(local_volume_pins_the_volume_until_the_default_wait_is_limited),
        TEST(drain_says_how_to_continue_with_a_copy_of_a_folder),
        TEST(planned_reboot_leaves_an_unwritten_folder),
        TEST(planned_reboot_keeps_the_task_with_its_written_folder),
        TEST(planned_reboot_keeps_the_task_with_its_local_volume_despite_the_label),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
