/* SPDX-License-Identifier: Apache-2.0
 * Moves of volumes, with the real orchestrator and scheduler. world.h has the oracle. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/rules/service/project_files.h"
#include "common/rules/task_status.h"
#include "manager/storage/move/forecast.h"
#include "manager/storage/move/left_behind.h"
#include "manager/view/spec_history.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/manager/storage/move/world.h"
#include "tests/unit/manager/volume/defaults.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x
#define CPU             1000000000ll
#define SEEDS           100 /* unless the variable VOLUME_MOVE_SEEDS says otherwise */

#define YET_TO_MOVE                                                                                \
    "the drain has yet to move volumes, and their tasks stay on the node until then: "
#define LEFT_BEHIND(volumes)                                                                       \
    "the drain leaves volumes behind, and their tasks start elsewhere without the data: " volumes  \
    "; to avoid that, set the service label swarm.drain-volume=move "                              \
    "before a drain"

static struct world w;
static struct sw_err err;

static int setup(void **state)
{
    (void)state;
    world_init(&w, 1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    world_fini(&w);
    return 0;
}

static void ticks(unsigned n)
{
    while (n-- > 0)
        world_tick(&w);
}

static void wait_s(unsigned seconds)
{
    model_advance(&w.m, MODEL_S(seconds));
    ticks(10);
}

static void set_availability(unsigned node, Swarm__V1__NodeAvailability a)
{
    model_node_availability(&w.m, w.nodes[node].key, a);
}

static uint64_t create_on_n0(Swarm__V1__Service *s, const char *volumes)
{
    uint64_t key;

    set_availability(1, AVAILABILITY(PAUSE));
    set_availability(2, AVAILABILITY(PAUSE));
    key = model_create(&w.m, VIEW_SERVICE, world_service(s, volumes));
    ticks(5);
    set_availability(1, AVAILABILITY(ACTIVE));
    set_availability(2, AVAILABILITY(ACTIVE));
    return key;
}

static uint64_t database(const char *label)
{
    Swarm__V1__Service *s = build_service("db", 1);

    if (label != NULL)
        build_label(s, "swarm.drain-volume", label);
    return create_on_n0(s, "a");
}

static const Swarm__V1__Task *task_of(uint64_t service)
{
    return model_task(&w.m, model_in_slot(&w.m, service, 1));
}

static void assert_runs_on(uint64_t service, unsigned node)
{
    assert_non_null(task_of(service));
    if (task_of(service)->node == 0)
        fail_msg("the task is pending: %s", task_of(service)->status->err);
    assert_int_equal(task_of(service)->node, w.nodes[node].key);
    assert_int_equal(status_state(task_of(service)), TASK_STATE(RUNNING));
}

static void assert_only_copy_on(unsigned volume, unsigned node)
{
    for (unsigned i = 0; i < NODES; i++) {
        assert_int_equal(w.nodes[i].copies[volume].exists, i == node);
        assert_int_equal(w.nodes[i].copies[volume].frozen_by, 0);
        assert_int_equal(w.nodes[i].copies[volume].hidden_for, 0);
    }
    assert_int_equal(w.nodes[node].copies[volume].writes, w.writes[volume]);
}

static void until_stage(Swarm__V1__VolumeMove__Stage stage)
{
    for (unsigned i = 0;
         i < 40 && (world_last_move(&w) == NULL || world_last_move(&w)->stage != stage); i++)
        ticks(1);
    assert_non_null(world_last_move(&w));
    assert_int_equal(world_last_move(&w)->stage, stage);
}

static void move_until(unsigned from, unsigned to, Swarm__V1__VolumeMove__Stage stage)
{
    assert_int_equal(world_move(&w, "a", from, to, &err), 0);
    until_stage(stage);
}

static void assert_refused(unsigned to, const char *text)
{
    assert_true(world_move(&w, "a", 0, to, &err) < 0);
    if (strstr(err.msg, text) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", err.msg, text);
}

static void assert_drain_warning(const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    left_behind_describe(w.m.view, view_node(w.m.view, w.nodes[0].key), &out);
    assert_string_equal(sw_buf_str(&out), text);
}

static void fail_node(unsigned node)
{
    world_kill(&w, &w.nodes[node]);
    model_node_state(&w.m, w.nodes[node].key, NODE_STATE(DOWN));
}

/* ---- moves ----------------------------------------------------------------------------------- */

static void task_follows_without_restart_policy_or_delay(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;
    uint64_t first;

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__NONE, MODEL_S(3600), 0, 0);
    db = create_on_n0(s, "a");
    first = task_of(db)->meta->key;
    w.nodes[1].slow = true;
    move_until(0, 1, MOVE_STAGE(COPYING));
    wait_s(60);
    assert_int_equal(task_of(db)->meta->key, first);
    assert_int_equal(w.nodes[1].orders->moves[0]->n_images, 1);
    assert_true(volume_move_needs_image(w.m.view, w.nodes[1].key, view_task(w.m.view, first)));
    assert_false(volume_move_needs_image(w.m.view, w.nodes[2].key, view_task(w.m.view, first)));
    w.nodes[1].slow = false;
    until_stage(MOVE_STAGE(FINISHING));
    assert_string_equal(task_of(db)->status->err, "moving volume a from n0 to n1");
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 1);
    assert_only_copy_on(0, 1);
    assert_true(model_is_quiet(&w.m));
}

static void volumes_of_the_same_tasks_move_together(void **state)
{
    uint64_t db = create_on_n0(build_service("db", 1), "ab");
    uint64_t backup = create_on_n0(build_service("backup", 1), "bc");

    (void)state;
    move_until(0, 2, MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
    assert_runs_on(backup, 2);
    for (unsigned v = 0; v < VOLUMES; v++)
        assert_only_copy_on(v, 2);
}

static void service_without_tasks_finds_its_volume_after_many_moves(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    model_scale(&w.m, db, 0);
    ticks(5);
    for (unsigned i = 0; i < 2 * VOLUME_MOVES_KEPT; i++)
        move_until(i % NODES, (i + 1) % NODES, MOVE_STAGE(COMPLETE));
    assert_int_equal(view_cluster(w.m.view)->n_volume_moves, VOLUME_MOVES_KEPT + 1);
    world_new_leader(&w);
    model_scale(&w.m, db, 1);
    ticks(5);
    assert_runs_on(db, 2 * VOLUME_MOVES_KEPT % NODES);
}

static void running_job_delays_the_stop(void **state)
{
    uint64_t db = database(NULL);
    uint64_t job = create_on_n0(build_job("dump", 1, 1), "a");
    struct volume_move_progress progress;

    (void)state;
    move_until(0, 1, MOVE_STAGE(COPYING));
    ticks(10);
    volume_moves_progress(w.moves, w.m.view, world_last_move(&w), &progress);
    assert_string_equal(progress.waiting, "the job dump is using the volume");
    assert_runs_on(db, 0);
    model_report(&w.m, model_on_node(&w.m, job, w.nodes[0].key), TASK_STATE(COMPLETE));
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 1);
}

static void unsuitable_targets_and_users_are_refused(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    struct txn *x;
    uint64_t other;

    (void)state;
    build_constraint(s, "node.hostname!=n2");
    (void)create_on_n0(s, "a");
    assert_refused(0, "volume a is already on n0");
    assert_refused(2, "service db cannot run on n2 (constraints)");
    set_availability(1, AVAILABILITY(DRAIN));
    assert_refused(1, "the node is drained");

    s = build_service("copy", 1);
    build_label(s, "swarm.follow-volume", "false");
    other = create_on_n0(s, "a");
    assert_refused(1, "service copy would not follow");
    model_delete(&w.m, other);
    ticks(5);

    s = build_global("agent");
    build_constraint(s, "node.hostname==n0");
    other = create_on_n0(s, "a");
    assert_refused(1, "the global service agent uses the volume");
    model_delete(&w.m, other);
    ticks(5);

    w.nodes[1].copies[0].exists = true;
    ticks(1);
    assert_refused(1, "node n1 already has a volume named a");

    x = model_begin(&w.m);
    txn_edit_node(x, view_node(w.m.view, w.nodes[0].key))->description->volumes[0]->mounted = true;
    model_commit(&w.m, x);
    assert_refused(1, "volume a has driver options");
    assert_null(world_last_move(&w));
}

static void target_must_have_the_volumes_with_driver_options(void **state)
{
    Swarm__V1__NodeDescription *source;
    Swarm__V1__NodeDescription *target;
    struct txn *x;

    (void)state;
    (void)create_on_n0(build_service("db", 1), "ab");
    x = model_begin(&w.m);
    source = txn_edit_node(x, view_node(w.m.view, w.nodes[0].key))->description;
    target = txn_edit_node(x, view_node(w.m.view, w.nodes[2].key))->description;
    source->volumes[1]->mounted = true;
    assert_int_equal(pb_add(&target->n_volumes, &target->volumes, pb_clone(source->volumes[1])), 0);
    model_commit(&w.m, x);
    model_settle(&w.m);
    assert_refused(1, "service db also uses volume b, whose driver options");
    assert_int_equal(world_move(&w, "a", 0, 2, &err), 0);
    assert_int_equal(world_last_move(&w)->n_volumes, 1);
}

static void reservations_of_all_users_must_fit_together(void **state)
{
    Swarm__V1__Service *s[3] = { build_service("db", 1), build_service("backup", 1),
                                 build_service("other", 1) };

    (void)state;
    for (unsigned i = 0; i < 3; i++)
        build_reserve(s[i], 3 * CPU / 2, 0);
    (void)create_on_n0(s[0], "a");
    (void)create_on_n0(s[1], "a");
    build_constraint(s[2], "node.hostname==n1");
    (void)model_create(&w.m, VIEW_SERVICE, s[2]);
    ticks(5);
    assert_refused(1, "cannot run on n1 (resources)");
    move_until(0, 2, MOVE_STAGE(COPYING));
    assert_refused(1, "the move of volume a from n0 to n2 has not ended");
    until_stage(MOVE_STAGE(COMPLETE));
}

/* ---- aborts ---------------------------------------------------------------------------------- */

static void cancel_works_until_the_commit(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    move_until(0, 1, MOVE_STAGE(FINISHING));
    assert_int_equal(world_cancel(&w), 0);
    until_stage(MOVE_STAGE(ABORTED));
    assert_runs_on(db, 0);
    assert_only_copy_on(0, 0);
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    assert_int_equal(world_cancel(&w), SW_E_CONFLICT);
}

static void error_and_deadlines_abort(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    w.nodes[1].error = "no space left on device";
    move_until(0, 1, MOVE_STAGE(ABORTED));
    assert_string_equal(world_last_move(&w)->error, "n1: no space left on device");
    w.nodes[1].error = NULL;

    move_until(0, 1, MOVE_STAGE(FINISHING));
    w.nodes[1].slow = true;
    wait_s(290);
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(FINISHING));
    wait_s(10);
    assert_string_equal(world_last_move(&w)->error, "the pause reached its limit of 300 s");
    assert_runs_on(db, 0);
    w.nodes[1].slow = false;
    until_stage(MOVE_STAGE(ABORTED));

    w.nodes[1].slow = true;
    move_until(0, 1, MOVE_STAGE(COPYING));
    wait_s(1800);
    assert_string_equal(world_last_move(&w)->error, "there was no progress for 30 minutes");
}

static void stall_is_measured_from_the_last_progress(void **state)
{
    Swarm__V1__VolumeMoveReport report = SWARM__V1__VOLUME_MOVE_REPORT__INIT;
    int64_t reported_ns;

    (void)state;
    (void)database(NULL);
    w.nodes[1].slow = true;
    move_until(0, 1, MOVE_STAGE(COPYING));
    wait_s(100);
    report.id = world_last_move(&w)->id;
    report.copied_bytes = 4096;
    assert_false(volume_moves_report(w.moves, w.m.view, w.nodes[1].key, &report));
    /* Progress causes no step, so the next one is the one that the loop has asked for. */
    reported_ns = w.m.now_ns;
    w.m.now_ns = w.m.wake_ns;
    model_advance(&w.m, reported_ns + MODEL_S(1799) - w.m.now_ns);
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(COPYING));
    model_advance(&w.m, MODEL_S(61));
    assert_string_equal(world_last_move(&w)->error, "there was no progress for 30 minutes");
}

/* The store has the stage COMMITTED, but the nodes have ended the move and forgotten it. */
static void restored_move_ends_if_only_the_target_has_the_volume(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    w.nodes[1].copies[0] = (struct copy){ .exists = true, .writes = w.writes[0] };
    w.nodes[0].copies[0] = (struct copy){ 0 };
    w.nodes[0].error = "the source node has no volume named a";
    w.nodes[0].slow = true;
    world_new_leader(&w);
    wait_s(60);
    assert_int_equal(world_last_move(&w)->stage,
                     MOVE_STAGE(COMMITTED)); /* it may have been aborted */
    w.nodes[0].slow = false;
    until_stage(MOVE_STAGE(COMPLETE));
    assert_int_not_equal(world_last_move(&w)->resumed_ns, 0);
    ticks(5);
    assert_runs_on(db, 1);
    assert_only_copy_on(0, 1);
}

/* The user then chooses the copy. */
static void restored_move_ends_if_the_volume_was_moved_again(void **state)
{
    const uint64_t db = database(NULL);

    (void)state;
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    w.nodes[2].copies[0] = w.nodes[0].copies[0];
    w.nodes[0].copies[0] = w.nodes[1].copies[0] = (struct copy){ 0 };
    w.nodes[0].error = "the source node has no volume named a";
    w.nodes[2].copies[0].installed_by = world_last_move(&w)->id + 1;
    until_stage(MOVE_STAGE(COMPLETE));
    wait_s(30);
    assert_int_equal(task_of(db)->status->reason, SW_REASON_VOLUME_HELD);
}

/* The node to which it was moved afterwards is lost. */
static void restored_move_ends_if_no_node_has_the_volume(void **state)
{
    (void)state;
    (void)database(NULL);
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    w.nodes[0].copies[0] = w.nodes[1].copies[0] = (struct copy){ 0 };
    w.nodes[0].error = "the source node has no volume named a";
    until_stage(MOVE_STAGE(COMPLETE));
}

/* The end of the move would delete the only copy. */
static void move_waits_for_a_target_that_fails_to_install_the_last_copy(void **state)
{
    const uint64_t db = database(NULL);

    (void)state;
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    w.nodes[0].copies[0] = (struct copy){ 0 };
    w.nodes[0].error = "the source node has no volume named a";
    w.nodes[1].error = "rename: Input/output error";
    wait_s(300);
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(COMMITTED));
    w.nodes[0].error = w.nodes[1].error = NULL;
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 1);
}

/* The target has not heard of the abort, and still has its final copy. */
static void restored_move_is_aborted_if_its_source_was_released(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    move_until(0, 1, MOVE_STAGE(FINISHING));
    world_new_leader(&w);
    w.nodes[0].slow = true;
    ticks(5);
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(FINISHING));
    w.nodes[0].copies[0].frozen_by = 0;
    w.nodes[0].slow = false;
    until_stage(MOVE_STAGE(ABORTED));
    assert_runs_on(db, 0);
    assert_only_copy_on(0, 0);
}

static void restored_commit_is_undone_if_its_source_was_released(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    world_kill(&w, &w.nodes[1]);
    w.nodes[0].copies[0].frozen_by = 0;
    until_stage(MOVE_STAGE(DISCARDING));
    world_restart(&w, &w.nodes[1]);
    until_stage(MOVE_STAGE(ABORTED));
    assert_string_equal(world_last_move(&w)->error, "n0: this move has already ended");
    assert_runs_on(db, 0);
    assert_only_copy_on(0, 0);
}

/* The move had completed, a task has written on the target, and the source has got another volume of that name. */
static void target_holds_the_volume_after_a_restored_commit_was_undone(void **state)
{
    const uint64_t db = database(NULL);

    (void)state;
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    w.nodes[1].slow = true;
    w.nodes[0].copies[0].frozen_by = 0;
    until_stage(MOVE_STAGE(DISCARDING));
    ticks(5);
    assert_runs_on(db, 0);
    w.nodes[1].copies[0] = w.nodes[0].copies[0];
    w.nodes[1].copies[0].installed_by = world_last_move(&w)->id;
    w.nodes[1].copies[0].token++;
    ticks(10);
    assert_int_equal(task_of(db)->status->reason, SW_REASON_VOLUME_HELD);
}

/* It may have a final copy from before an abort that a restore has lost. */
static void target_confirms_its_step_to_a_new_leader_before_the_final_pass(void **state)
{
    (void)state;
    (void)database(NULL);
    move_until(0, 1, MOVE_STAGE(STOPPING));
    world_new_leader(&w);
    w.nodes[1].slow = true;
    ticks(20);
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(STOPPING));
    w.nodes[1].slow = false;
    until_stage(MOVE_STAGE(COMPLETE));
}

static void report_of_a_third_node_is_ignored(void **state)
{
    Swarm__V1__VolumeMoveReport report = SWARM__V1__VOLUME_MOVE_REPORT__INIT;

    (void)state;
    (void)database(NULL);
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    report.id = world_last_move(&w)->id;
    report.reached = MOVE_STEP(INSTALL);
    assert_false(volume_moves_report(w.moves, w.m.view, w.nodes[2].key, &report));
    (void)volume_moves_report(w.moves, w.m.view, w.nodes[0].key, &report);
    model_settle(&w.m);
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(COMMITTED));
}

static void removing_the_target_before_it_has_installed_returns_the_task(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    fail_node(1);
    wait_s(3600);
    assert_int_equal(task_of(db)->node, 0);
    model_node_remove(&w.m, w.nodes[1].key);
    until_stage(MOVE_STAGE(ABORTED));
    assert_runs_on(db, 0);
}

static void error_says_that_the_target_has_joined_again(void **)
{
    Swarm__V1__ReplacedNode former = SWARM__V1__REPLACED_NODE__INIT;
    Swarm__V1__Node *successor;
    struct txn *x;

    (void)database(NULL);
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    fail_node(1);
    former.key = w.nodes[1].key;
    x = model_begin(&w.m);
    successor = txn_edit_node(x, view_node(w.m.view, w.nodes[2].key));
    pb_add(&successor->n_replaced, &successor->replaced, pb_clone(&former));
    model_commit(&w.m, x);
    model_node_remove(&w.m, former.key);
    until_stage(MOVE_STAGE(ABORTED));
    assert_string_equal(world_last_move(&w)->error, "node n1 has joined again as a new node");
}

static void source_keeps_its_old_copy_if_the_target_was_removed(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);

    (void)state;
    build_label(s, "swarm.lost-volume", "wait");
    (void)create_on_n0(s, "a");
    move_until(0, 1, MOVE_STAGE(COMMITTED));
    fail_node(0);
    until_stage(MOVE_STAGE(CLEANING));
    fail_node(1);
    model_node_remove(&w.m, w.nodes[1].key);
    ticks(5);
    world_restart(&w, &w.nodes[0]);
    ticks(5);
    assert_true(w.nodes[0].copies[0].exists);
    assert_int_equal(w.nodes[0].copies[0].frozen_by, 0);
}

static void stopped_task_does_not_wait_for_a_disconnected_target(void **state)
{
    uint64_t db = database(NULL);
    struct txn *x;

    (void)state;
    move_until(0, 1, MOVE_STAGE(STOPPING));
    world_kill(&w, &w.nodes[1]);
    x = model_begin(&w.m);
    txn_edit_node(x, view_node(w.m.view, w.nodes[1].key))->status->state = NODE_STATE(DISCONNECTED);
    model_commit(&w.m, x);
    ticks(20);
    assert_runs_on(db, 0);
}

static void task_waits_for_a_node_that_died_after_its_last_report(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    set_cluster_default(&w.m, "swarm.lost-volume", "10m");
    move_until(0, 1, MOVE_STAGE(COMPLETE));
    wait_s(15);
    fail_node(1);
    wait_s(3600);
    assert_string_equal(task_of(db)->status->err,
                        "waiting for volume a: it is on n1, which is down, and its move had only "
                        "just ended; if that "
                        "node will not return, run \"swarm node rm --force n1\"");
    world_restart(&w, &w.nodes[1]);
    ticks(10);
    assert_runs_on(db, 1);
    fail_node(1);
    model_advance(&w.m, MODEL_S(601));
    assert_true(task_of(db)->volume->left);
}

/* ---- drains ---------------------------------------------------------------------------------- */

static void drain_moves_the_volume_while_all_its_users_run(void **state)
{
    uint64_t db = database("move");
    uint64_t backup = create_on_n0(build_service("backup", 1), "a");

    (void)state;
    w.nodes[1].slow = true;
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(30);
    assert_runs_on(db, 0);
    assert_runs_on(backup, 0);
    assert_drain_warning(YET_TO_MOVE "a (service db)");
    model_report(&w.m, task_of(db)->meta->key, TASK_STATE(FAILED));
    wait_s(6);
    assert_runs_on(db, 0);
    w.nodes[1].slow = false;
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 1);
    assert_runs_on(backup, 1);
    assert_drain_warning("");
}

static void drain_waits_for_a_target_and_tries_another_after_a_failure(void **state)
{
    uint64_t db = database("move");

    (void)state;
    set_availability(1, AVAILABILITY(PAUSE));
    set_availability(2, AVAILABILITY(PAUSE));
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(600);
    assert_runs_on(db, 0);
    assert_int_equal(view_cluster(w.m.view)->n_volume_moves, 1);
    assert_drain_warning(YET_TO_MOVE
                         "a (service db); the last attempt failed: no other node is active");
    set_availability(1, AVAILABILITY(ACTIVE));
    set_availability(2, AVAILABILITY(ACTIVE));
    until_stage(MOVE_STAGE(FINISHING));
    w.nodes[1].error = "input/output error";
    until_stage(MOVE_STAGE(ABORTED));
    wait_s(50);
    assert_runs_on(db, 0);
    wait_s(10);
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
}

static uint64_t run_on(Swarm__V1__Service *s, const char *constraint)
{
    uint64_t key;

    build_constraint(s, constraint);
    key = model_create(&w.m, VIEW_SERVICE, s);
    ticks(5);
    return key;
}

static void ended_tasks_are_no_load_of_a_target(void **state)
{
    const uint64_t db = database(NULL);
    const uint64_t job = run_on(build_job("ended", 4, 4), "node.hostname==n2");

    (void)state;
    (void)run_on(build_service("busy", 2), "node.hostname==n1");
    sw_list_each(l, &view_service(w.m.view, job)->tasks) model_report(
        &w.m, sw_list_entry(l, struct view_task, of_service)->o->key, TASK_STATE(COMPLETE));
    set_availability(0, AVAILABILITY(DRAIN));
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
}

static void tasks_that_another_move_brings_are_load_of_a_target(void **state)
{
    const uint64_t other = model_node(&w.m, "n3", 4 * CPU, 1ll << 33);
    const struct volume_move_request request = { "b", other, w.nodes[1].key, 0, w.m.now_ns };
    struct txn *x;
    uint64_t id;

    (void)state;
    model_node_availability(&w.m, other, AVAILABILITY(PAUSE));
    (void)database(NULL);
    model_node_availability(&w.m, other, AVAILABILITY(ACTIVE));
    for (unsigned i = 0; i < NODES; i++)
        set_availability(i, AVAILABILITY(PAUSE));
    (void)model_create(&w.m, VIEW_SERVICE, world_service(build_service("queue", 1), "b"));
    model_run(&w.m);
    for (unsigned i = 1; i < NODES; i++)
        set_availability(i, AVAILABILITY(ACTIVE));
    x = model_begin(&w.m);
    assert_int_equal(volume_moves_start(w.moves, w.m.view, &request, x, &id, &err), 0);
    model_commit(&w.m, x);
    set_availability(0, AVAILABILITY(DRAIN));
    model_advance(&w.m, MODEL_S(2));
    assert_int_equal(world_last_move(&w)->source, w.nodes[0].key);
    assert_int_equal(world_last_move(&w)->target, w.nodes[2].key);
}

static void blocked_drain_names_the_writer_and_the_copy_on_the_eligible_node(void **state)
{
    Swarm__V1__Service *reader = world_service(build_service("backup", 1), "a");
    Swarm__V1__Service *db = build_service("db", 1);

    (void)state;
    reader->spec->task->container->mounts[0]->read_only = true;
    (void)create_on_n0(reader, "");
    build_label(db, "swarm.drain-volume", "move");
    build_constraint(db, "node.hostname!=n1");
    (void)create_on_n0(db, "a");
    w.nodes[1].copies[0].exists = w.nodes[2].copies[0].exists = true;
    ticks(5);
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(30);
    assert_drain_warning(
        YET_TO_MOVE
        "a (service db); the last attempt failed: no suitable node: node n2 already has a volume "
        "named a: if you do not need its data, run \"swarm volume rm n2/a\"");
}

static void drain_of_a_down_node_says_that_it_cannot_move_volumes(void **state)
{
    (void)state;
    (void)database("move");
    fail_node(0);
    set_availability(0, AVAILABILITY(DRAIN));
    assert_drain_warning("the drain cannot move volumes while the node is down: a (service db)");
}

#define MANY_VOLUMES (VOLUME_MOVES_KEPT + 4)

/* The model nodes do not know these volumes, so a test that uses them must not call ticks(). */
static void drain_many_volumes_without_a_target(void)
{
    set_availability(1, AVAILABILITY(PAUSE));
    set_availability(2, AVAILABILITY(PAUSE));
    for (char name[] = "a"; name[0] < 'a' + MANY_VOLUMES; name[0]++) {
        Swarm__V1__Service *s = build_service(name, 1);
        uint64_t key;

        build_label(s, "swarm.drain-volume", "move");
        key = model_create(&w.m, VIEW_SERVICE, world_service(s, name));
        model_settle(&w.m);
        model_report(&w.m, task_of(key)->meta->key, TASK_STATE(RUNNING));
    }
    set_availability(0, AVAILABILITY(DRAIN));
}

static void drain_without_a_target_stops_writing_refusals(void **state)
{
    uint64_t last;

    (void)state;
    drain_many_volumes_without_a_target();
    for (unsigned i = 0; i < 30; i++)
        model_advance(&w.m, MODEL_S(1));
    last = world_last_move(&w)->id;
    model_advance(&w.m, MODEL_S(5));
    assert_int_equal(world_last_move(&w)->id, last);
}

static void report_step(unsigned node, Swarm__V1__VolumeMoveOrder__Step reached, char *error)
{
    Swarm__V1__VolumeMoveReport report = SWARM__V1__VOLUME_MOVE_REPORT__INIT;

    report.id = world_last_move(&w)->id;
    report.reached = reached;
    report.error = error;
    (void)volume_moves_report(w.moves, w.m.view, w.nodes[node].key, &report);
    model_settle(&w.m);
}

static void backoff_and_cancel_are_kept_when_many_moves_of_a_drain_fail(void **state)
{
    unsigned attempts[MANY_VOLUMES] = { 0 };

    (void)state;
    drain_many_volumes_without_a_target();
    set_availability(1, AVAILABILITY(ACTIVE));
    for (unsigned seconds = 0; seconds < 600; seconds++) {
        const Swarm__V1__VolumeMove *move;

        model_advance(&w.m, MODEL_S(1));
        move = world_last_move(&w);
        if (move == NULL || move->stage != MOVE_STAGE(COPYING))
            continue;
        attempts[move->volumes[0][0] - 'a']++;
        if (move->volumes[0][0] == 'a')
            assert_int_equal(world_cancel(&w), 0);
        report_step(1, MOVE_STEP(NONE), (char[]){ "input/output error" });
        report_step(0, MOVE_STEP(RELEASE), (char[]){ "" });
        report_step(1, MOVE_STEP(DISCARD), (char[]){ "" });
    }
    assert_int_equal(attempts[0], 1);
    for (unsigned v = 1; v < MANY_VOLUMES; v++)
        assert_int_equal(attempts[v], 4); /* at once, and after 1, 3 and 7 minutes */
    assert_in_range(view_cluster(w.m.view)->n_volume_moves, MANY_VOLUMES, MANY_VOLUMES + 1);
}

static void canceled_drain_move_is_not_repeated(void **state)
{
    uint64_t db = database("move");

    (void)state;
    set_availability(0, AVAILABILITY(DRAIN));
    until_stage(MOVE_STAGE(STOPPING));
    assert_int_equal(world_cancel(&w), 0);
    until_stage(MOVE_STAGE(ABORTED));
    wait_s(7200);
    assert_int_equal(view_cluster(w.m.view)->n_volume_moves, 1);
    assert_runs_on(db, 0);
}

static void drain_with_leave_names_the_volume_that_stays(void **state)
{
    (void)state;
    allow_leaving_data(&w.m);
    (void)database(NULL);
    assert_drain_warning("");
    set_availability(0, AVAILABILITY(DRAIN));
    model_settle(&w.m);
    assert_drain_warning(LEFT_BEHIND("a (service db)"));
    assert_null(world_last_move(&w));
}

static void task_that_waits_for_a_drained_node_follows_a_later_move(void **state)
{
    Swarm__V1__Service *s[2] = { build_service("db", 1), build_service("queue", 1) };
    uint64_t db;
    uint64_t queue;

    (void)state;
    allow_leaving_data(&w.m);
    for (unsigned i = 0; i < 2; i++)
        build_label(s[i], "swarm.lost-volume", "wait");
    db = create_on_n0(s[0], "a");
    queue = create_on_n0(s[1], "b");
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(30);
    assert_int_equal(task_of(db)->node, 0);
    assert_drain_warning("the drain leaves volumes behind, and their tasks stay pending: "
                         "a (service db), b (service queue); to move them, set the service label "
                         "swarm.drain-volume=move, or run "
                         "\"swarm volume move\"");
    move_until(0, 2, MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
    s[1] = model_edit(&w.m, queue);
    build_label(s[1], "swarm.drain-volume", "move");
    model_update(&w.m, s[1]);
    wait_s(30);
    wait_s(30);
    assert_runs_on(queue, 1);
    assert_drain_warning("");
}

static void drain_includes_services_that_are_scaled_to_zero(void **state)
{
    uint64_t db = database("move");
    uint64_t cache = create_on_n0(build_service("cache", 1), "b");

    (void)state;
    allow_leaving_data(&w.m);
    model_scale(&w.m, db, 0);
    model_scale(&w.m, cache, 0);
    ticks(5);
    assert_int_equal(view_node(w.m.view, w.nodes[0].key)->n_tasks, 0);
    set_availability(0, AVAILABILITY(DRAIN));
    assert_drain_warning(LEFT_BEHIND("b (service cache)") "; " YET_TO_MOVE "a (service db)");
    until_stage(MOVE_STAGE(COMPLETE));
    assert_only_copy_on(0, 1);
    assert_only_copy_on(1, 0);
}

/* ---- the default ----------------------------------------------------------------------------- */

static uint64_t labeled(const char *name, const char *volume, const char *key, const char *value)
{
    Swarm__V1__Service *s = build_service(name, 1);

    build_label(s, key, value);
    return create_on_n0(s, volume);
}

static bool append_forecast(void *arg, const struct drain_forecast *f)
{
    static const char *const outcomes[] = { "moves", "stays", "waits", "leaves", "unknown" };

    sw_buf_printf(arg, "%s/%s %s%s%s;", f->service->o->name, f->volume, outcomes[f->outcome],
                  f->reason[0] != '\0' ? ": " : "", f->reason);
    return false;
}

/* For n0 without labels, and with @availability. */
static void assert_forecast(Swarm__V1__NodeAvailability availability, const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    Swarm__V1__NodeSpec next = SWARM__V1__NODE_SPEC__INIT;

    next.availability = availability;
    drain_forecast(&(struct drain_query){ .view = w.m.view,
                                          .node = view_node(w.m.view, w.nodes[0].key),
                                          .next = &next,
                                          .visit = append_forecast,
                                          .arg = &out });
    assert_string_equal(sw_buf_str(&out), text);
}

static void drain_by_default_moves_volumes(void **state)
{
    uint64_t db;

    (void)state;
    db = database(NULL);
    set_availability(0, AVAILABILITY(DRAIN));
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 1);
    assert_only_copy_on(0, 1);
}

static void drain_by_default_leaves_the_volumes_of_services_that_ask_for_it(void **state)
{
    Swarm__V1__Service *reader = world_service(build_service("backup", 1), "a");

    (void)state;
    (void)database("leave");
    (void)labeled("cache", "b", "swarm.lost-volume", "new");
    (void)labeled("queue", "c", "swarm.lost-volume", "wait");
    reader->spec->task->container->mounts[0]->read_only = true;
    (void)create_on_n0(reader, "");
    assert_forecast(AVAILABILITY(PAUSE), "");
    assert_forecast(AVAILABILITY(DRAIN), "db/a waits;cache/b leaves;queue/c moves;backup/a waits;");
}

static void drain_of_a_down_node_does_not_start_the_task_empty(void **state)
{
    uint64_t db;

    (void)state;
    db = database(NULL);
    fail_node(0);
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(3600);
    assert_int_equal(task_of(db)->node, 0);
    world_restart(&w, &w.nodes[0]);
    wait_s(30);
    wait_s(30);
    assert_runs_on(db, 1);
    assert_only_copy_on(0, 1);
}

static void report_folder(bool is_written)
{
    struct txn *x = model_begin(&w.m);
    Swarm__V1__NodeDescription *d =
        txn_edit_node(x, view_node(w.m.view, w.nodes[0].key))->description;
    Swarm__V1__NodeMount *m = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&m->service, "db");
    pb_set_string(&m->target, "/files");
    pb_set_string(&m->host_path, "/srv/files");
    m->unchanged = !is_written;
    m->content = SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA;
    while (d->n_mounts > 0)
        pb_free(d->mounts[--d->n_mounts]);
    pb_add(&d->n_mounts, &d->mounts, m);
    model_commit(&w.m, x);
    model_settle(&w.m);
}

static Swarm__V1__Service *with_host_path(Swarm__V1__Service *s)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    m->type = SWARM__V1__MOUNT__TYPE__BIND;
    pb_set_string(&m->source, "/srv/files");
    pb_set_string(&m->target, "/files");
    pb_add(&c->n_mounts, &c->mounts, m);
    return s;
}

#define IN_FOLDER                                                                                  \
    "service db has data in a folder: give it up with the label swarm.mount./files=disposable, "   \
    "or "                                                                                          \
    "stop the service, copy the path to another node and run \"swarm volume use NODE//srv/files\""

static void task_stays_with_a_written_folder_until_that_is_given_up(void **state)
{
    Swarm__V1__Service *s = with_host_path(build_service("db", 1));
    const uint64_t db = create_on_n0(s, "a");
    const uint64_t first = task_of(db)->meta->key;

    (void)state;
    report_folder(false);
    assert_forecast(AVAILABILITY(DRAIN), "db/a moves;");
    report_folder(true);
    assert_forecast(AVAILABILITY(DRAIN),
                    "db/a stays: " IN_FOLDER ";db//srv/files stays: " IN_FOLDER ";");
    assert_refused(1, IN_FOLDER);
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(3600);
    assert_int_equal(task_of(db)->meta->key, first);
    assert_string_equal(world_last_move(&w)->error, IN_FOLDER);
    s = model_edit(&w.m, db);
    build_label(s, "swarm.mount./files", "disposable");
    model_update(&w.m, s);
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 1);
}

static void drain_reports_the_written_folder_of_a_service_without_tasks(void **state)
{
    const uint64_t db = create_on_n0(with_host_path(build_service("db", 1)), "");

    (void)state;
    report_folder(true);
    model_scale(&w.m, db, 0);
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(10);
    assert_drain_warning(YET_TO_MOVE
                         "/srv/files (service db); the last attempt failed: " IN_FOLDER);
}

static void task_leaves_an_unwritten_folder_with_its_volume(void **state)
{
    const uint64_t db = create_on_n0(with_host_path(build_service("db", 1)), "a");

    (void)state;
    report_folder(false);
    set_availability(0, AVAILABILITY(DRAIN));
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 1);
}

static void drain_is_aborted_if_a_task_begins_to_write_to_a_folder(void **state)
{
    const uint64_t db = create_on_n0(with_host_path(build_service("db", 1)), "a");

    (void)state;
    w.nodes[1].slow = w.nodes[2].slow = true;
    set_availability(0, AVAILABILITY(DRAIN));
    until_stage(MOVE_STAGE(COPYING));
    report_folder(true);
    w.nodes[1].slow = w.nodes[2].slow = false;
    until_stage(MOVE_STAGE(ABORTED));
    assert_string_equal(world_last_move(&w)->error, IN_FOLDER);
    assert_runs_on(db, 0);
}

/* ---- volumes that tie their tasks only when they are written --------------------------------- */

/* The model nodes do not know these volumes, so these tests must not call ticks(). */
static uint64_t run_on_n0(Swarm__V1__Service *s)
{
    uint64_t key;

    set_availability(1, AVAILABILITY(PAUSE));
    set_availability(2, AVAILABILITY(PAUSE));
    key = model_create(&w.m, VIEW_SERVICE, s);
    model_run(&w.m);
    set_availability(1, AVAILABILITY(ACTIVE));
    set_availability(2, AVAILABILITY(ACTIVE));
    return key;
}

static Swarm__V1__Mount *add_mount(Swarm__V1__Service *s, const char *source, const char *target)
{
    Swarm__V1__ContainerSpec *c = world_service(s, "a")->spec->task->container;
    Swarm__V1__Mount *m = c->mounts[c->n_mounts - 1];

    pb_set_string(&m->source, source);
    pb_set_string(&m->target, target);
    return m;
}

static void report_volume(unsigned node, const char *name, bool is_written)
{
    const Swarm__V1__VolumeCopy *home =
        volume_copy_on(volume_record(w.m.view, name), w.nodes[node].key);
    struct txn *x = model_begin(&w.m);
    Swarm__V1__NodeDescription *d =
        txn_edit_node(x, view_node(w.m.view, w.nodes[node].key))->description;
    Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

    pb_set_string(&v->name, name);
    v->content = is_written ? SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA
                            : SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY;
    v->identity = pb_new(&swarm__v1__volume_identity__descriptor);
    v->identity->id = home != NULL ? home->id : 1;
    v->identity->token = home != NULL ? home->token : 1;
    pb_add(&d->n_volumes, &d->volumes, v);
    model_commit(&w.m, x);
    model_settle(&w.m);
}

static void unwritten_project_volumes_do_not_count_towards_the_limit(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    char names[VOLUME_MOVE_VOLUMES_MAX + 8][16];

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        Swarm__V1__Mount *m;
        Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

        (void)snprintf(names[i], sizeof(names[i]), "/conf%zu", i);
        m = add_mount(s, names[i] + 1, names[i]);
        pb_set_string(&label->key, SW_LABEL_PROJECT_PATH);
        pb_set_string(&label->value, "files");
        pb_add(&m->n_volume_labels, &m->volume_labels, label);
    }
    (void)run_on_n0(s);
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++)
        report_volume(0, names[i] + 1, i >= 38);
    set_availability(0, AVAILABILITY(DRAIN));
    model_advance(&w.m, MODEL_S(2));
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(COPYING));
    assert_int_equal(world_last_move(&w)->n_volumes, VOLUME_MOVE_VOLUMES_MAX);
    assert_true(moving_volume_includes(world_last_move(&w), "conf38"));
    assert_true(moving_volume_includes(world_last_move(&w), "conf39"));
}

static uint64_t database_with_a_slot_volume(void)
{
    Swarm__V1__Service *s = world_service(build_service("db", 1), "a");
    uint64_t db;

    (void)add_mount(s, "", "/queue");
    db = run_on_n0(s);
    report_volume(0, "a", true);
    return db;
}

static void drain_takes_a_written_slot_volume_along(void **state)
{
    (void)state;
    (void)database_with_a_slot_volume();
    assert_forecast(AVAILABILITY(DRAIN), "db/a moves;");
    report_volume(0, "db.queue.1", true);
    set_availability(0, AVAILABILITY(DRAIN));
    model_advance(&w.m, MODEL_S(2));
    assert_int_equal(world_last_move(&w)->n_volumes, 2);
    assert_true(moving_volume_includes(world_last_move(&w), "db.queue.1"));
}

static void move_is_aborted_if_a_task_first_writes_to_its_slot_volume_while_it_stops(void **state)
{
    const uint64_t task = task_of(database_with_a_slot_volume())->meta->key;
    Swarm__V1__TaskStatus *status;
    struct txn *x;

    (void)state;
    assert_int_equal(world_move(&w, "a", 0, 1, &err), 0);
    report_step(0, MOVE_STEP(SERVE), (char[]){ "" });
    report_step(1, MOVE_STEP(COPY), (char[]){ "" });
    report_step(0, MOVE_STEP(FREEZE), (char[]){ "" });
    report_step(1, MOVE_STEP(FINISH), (char[]){ "" });
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(FINISHING));
    x = model_begin(&w.m);
    status = txn_edit_task(x, view_task(w.m.view, task))->status;
    status->state = TASK_STATE(SHUTDOWN);
    status->applied_ns = (uint64_t)w.m.now_ns;
    status->data = pb_new(&swarm__v1__task_data__descriptor);
    pb_add(&status->data->n_written, &status->data->written, sw_strdup("/queue"));
    model_commit(&w.m, x);
    model_settle(&w.m);
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(ABORTING));
    assert_string_equal(world_last_move(&w)->error,
                        "service db now has data in volume db.queue.1 too");
}

/* ---- data that may not be current ------------------------------------------------------------ */

static void held_volume_is_not_moved_nor_is_the_copy_that_holds_it(void **state)
{
    (void)state;
    (void)database_with_a_slot_volume();
    report_volume(2, "a", true);
    assert_refused(
        1,
        "n2 has other data in volume a; to keep the current copy, run \"swarm volume use n0/a\"");
    assert_int_equal(world_move(&w, "a", 2, 1, &err), SW_E_PRECONDITION);
    assert_string_equal(err.msg, "the copy of volume a on n2 is not the current one");
}

static void move_waits_for_the_reports_of_all_nodes_after_a_restore(void **state)
{
    struct txn *x;

    (void)state;
    (void)database(NULL);
    x = model_begin(&w.m);
    ((Swarm__V1__Cluster *)txn_edit(x, view_object(w.m.view, view_cluster(w.m.view)->meta->key)))
        ->restored_ns = (uint64_t)w.m.now_ns;
    for (unsigned i = 0; i < 2; i++)
        txn_edit_node(x, view_node(w.m.view, w.nodes[i].key))->status->restored_ns =
            (uint64_t)w.m.now_ns;
    model_commit(&w.m, x);
    assert_refused(1, "node n2 has not reported its volumes since the restore");
    model_node_remove(&w.m, w.nodes[2].key);
    assert_int_equal(world_move(&w, "a", 0, 1, &err), 0);
}

/* ---- nodes that lose a label ----------------------------------------------------------------- */

static void set_label(unsigned node, bool present)
{
    struct txn *x = model_begin(&w.m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(w.m.view, w.nodes[node].key));
    Swarm__V1__Label *label;

    pb_free(n->spec->annotations);
    n->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    n->spec_base = n->meta->version;
    if (present) {
        label = pb_new(&swarm__v1__label__descriptor);
        pb_set_string(&label->key, "db");
        pb_set_string(&label->value, "yes");
        pb_add(&n->spec->annotations->n_labels, &n->spec->annotations->labels, label);
    }
    model_commit(&w.m, x);
}

static uint64_t constrained_database(void)
{
    Swarm__V1__Service *s = build_service("db", 1);

    set_label(0, true);
    build_constraint(s, "node.labels.db==yes");
    return create_on_n0(s, "a");
}

static void task_stays_on_an_excluded_node_until_its_volume_can_move(void **state)
{
    uint64_t db = constrained_database();
    uint64_t first = task_of(db)->meta->key;

    (void)state;
    assert_forecast(AVAILABILITY(ACTIVE),
                    "db/a stays: no suitable node: the constraints of service db exclude n1;");
    set_label(0, false);
    wait_s(3600);
    assert_int_equal(task_of(db)->meta->key, first);
    assert_non_null(strstr(world_last_move(&w)->error, "no suitable node"));
    model_report(&w.m, first, TASK_STATE(FAILED));
    wait_s(30);
    wait_s(30);
    assert_runs_on(db, 0);
    set_label(2, true);
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
    assert_only_copy_on(0, 2);
}

static void volume_follows_a_constraint_that_is_newer_than_its_task(void **state)
{
    Swarm__V1__Service *s;
    uint64_t first;
    uint64_t db;

    (void)state;
    set_label(0, true);
    set_label(2, true);
    db = database(NULL);
    first = task_of(db)->meta->key;
    s = model_edit(&w.m, db);
    build_constraint(s, "node.labels.db==yes");
    model_update(&w.m, s);
    ticks(3);
    assert_int_equal(task_of(db)->meta->key, first);
    set_label(0, false);
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
    assert_only_copy_on(0, 2);
}

static void volume_of_a_service_without_tasks_leaves_an_excluded_node(void **state)
{
    uint64_t db = constrained_database();

    (void)state;
    model_scale(&w.m, db, 0);
    ticks(5);
    set_label(2, true);
    assert_forecast(AVAILABILITY(ACTIVE), "db/a moves;");
    set_label(0, false);
    until_stage(MOVE_STAGE(COMPLETE));
    assert_only_copy_on(0, 2);
}

/* ---- what blocks a move ---------------------------------------------------------------------- */

static void commit_update(Swarm__V1__Service *s, int64_t requested_ns)
{
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;

    change.time_ns = (uint64_t)requested_ns;
    spec_history_record(s, view_service(w.m.view, s->meta->key)->s, &change);
    model_update(&w.m, s);
}

static void update(Swarm__V1__Service *s)
{
    commit_update(s, ++w.m.now_ns);
}

static void touch(uint64_t service)
{
    Swarm__V1__Service *s = model_edit(&w.m, service);

    build_label(s, "touched", "yes");
    update(s);
}

static const char *blocked_by(uint64_t service)
{
    static char text[512];
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    bool is_blocked = drain_is_blocked(w.m.view, view_node(w.m.view, w.nodes[0].key),
                                       view_service(w.m.view, service), &why);

    assert_int_equal(is_blocked, why.len > 0);
    (void)snprintf(text, sizeof(text), "%s", sw_buf_str(&why));
    return text;
}

/* @text: "" if the volumes of @service can leave n0. */
static void assert_blocked(uint64_t service, const char *text)
{
    assert_string_equal(blocked_by(service), text);
}

static void empty_copy_on_the_target_does_not_block_a_drain(void **state)
{
    const uint64_t db = database("move");

    (void)state;
    w.nodes[1].copies[0].exists = w.nodes[2].copies[0].exists = true;
    ticks(2);
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(30);
    assert_runs_on(db, 0);
    w.nodes[2].finds_empty = true;
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
}

static void empty_copy_that_a_task_uses_blocks_a_move(void **state)
{
    Swarm__V1__Service *s = world_service(build_global("agent"), "a");

    (void)state;
    (void)database(NULL);
    w.nodes[1].copies[0].exists = w.nodes[1].finds_empty = true;
    ticks(2);
    build_constraint(s, "node.hostname==n1");
    (void)model_create(&w.m, VIEW_SERVICE, s);
    model_settle(&w.m);
    assert_refused(1, "node n1 already has a volume named a");
}

static void drain_moves_volumes_that_the_node_cannot_list(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);

    (void)state;
    build_label(s, "swarm.drain-volume", "move");
    w.nodes[0].lists_nothing = true;
    model_scale(&w.m, create_on_n0(s, "ab"), 0);
    ticks(5);
    assert_forecast(AVAILABILITY(DRAIN), "db/a moves;db/b moves;");
    set_availability(0, AVAILABILITY(DRAIN));
    assert_drain_warning(YET_TO_MOVE "a (service db), b (service db)");
    until_stage(MOVE_STAGE(COMPLETE));
    assert_int_equal(world_last_move(&w)->n_volumes, 2);
    assert_only_copy_on(0, 1);
    assert_only_copy_on(1, 1);
    assert_drain_warning("");
}

static void canceled_move_is_repeated_after_an_update_of_the_service(void **state)
{
    const uint64_t db = database("move");

    (void)state;
    set_availability(0, AVAILABILITY(DRAIN));
    assert_blocked(db, "");
    until_stage(MOVE_STAGE(STOPPING));
    assert_blocked(db, "");
    assert_int_equal(world_cancel(&w), 0);
    until_stage(MOVE_STAGE(ABORTED));
    assert_blocked(db, "volume a cannot be moved: the last attempt failed: canceled");
    touch(db);
    assert_blocked(db, "");
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
}

static void lack_of_room_is_reported_again_after_an_update_of_the_service(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    Swarm__V1__Service *large = build_global("large");
    uint64_t db;

    (void)state;
    build_label(s, "swarm.drain-volume", "move");
    build_reserve(s, 3 * CPU, 0);
    db = create_on_n0(s, "a");
    build_reserve(large, 3 * CPU, 0);
    (void)model_create(&w.m, VIEW_SERVICE, large);
    ticks(5);
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(30);
    touch(db);
    assert_blocked(db, "");
    wait_s(10);
    assert_non_null(strstr(blocked_by(db), "service db cannot run on n1"));
    assert_int_equal(view_cluster(w.m.view)->n_volume_moves, 1);
}

static void remove_constraints(uint64_t service, int64_t requested_ns)
{
    Swarm__V1__Service *s = model_edit(&w.m, service);

    pb_free(sw_steal(s->spec->task->placement));
    commit_update(s, requested_ns);
}

static void refusal_between_the_request_and_the_commit_of_an_update_is_outdated(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    int64_t requested_ns;
    uint64_t db;

    (void)state;
    build_label(s, "swarm.drain-volume", "move");
    build_constraint(s, "node.hostname==n0");
    db = create_on_n0(s, "a");
    requested_ns = w.m.now_ns;
    set_availability(0, AVAILABILITY(DRAIN));
    wait_s(2);
    assert_int_equal(world_last_move(&w)->stage, MOVE_STAGE(ABORTED));
    remove_constraints(db, requested_ns);
    assert_blocked(db, "");
    until_stage(MOVE_STAGE(COMPLETE));
}

static void move_that_began_before_the_commit_of_an_update_is_repeated_at_once(void **state)
{
    const uint64_t db = database("move");
    const int64_t requested_ns = w.m.now_ns;
    Swarm__V1__Service *s;

    (void)state;
    set_availability(0, AVAILABILITY(DRAIN));
    until_stage(MOVE_STAGE(FINISHING));
    w.nodes[1].error = "input/output error";
    until_stage(MOVE_STAGE(ABORTED));
    s = model_edit(&w.m, db);
    build_label(s, "touched", "yes");
    commit_update(s, requested_ns);
    assert_blocked(db, "");
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 2);
}

/* The model nodes do not know these volumes, so a test that uses them must not call ticks(). */
static uint64_t create_with_unlisted_volumes(const char *name, uint64_t slots,
                                             const char *constraint)
{
    Swarm__V1__Service *s = world_service(build_service(name, slots), "abc");
    uint64_t key;

    w.nodes[0].lists_nothing = true;
    world_describe(&w, &w.nodes[0]);
    set_availability(1, AVAILABILITY(PAUSE));
    set_availability(2, AVAILABILITY(PAUSE));
    for (unsigned i = 0; i < VOLUMES; i++) {
        Swarm__V1__Mount *m = s->spec->task->container->mounts[i];

        sw_free(m->source);
        m->source = sw_asprintf("%s{{.Task.Slot}}%c", name, 'a' + i);
    }
    build_label(s, "swarm.drain-volume", "move");
    build_constraint(s, constraint);
    key = model_create(&w.m, VIEW_SERVICE, s);
    model_run(&w.m);
    set_availability(1, AVAILABILITY(ACTIVE));
    set_availability(2, AVAILABILITY(ACTIVE));
    return key;
}

static bool count_outcome(void *arg, const struct drain_forecast *f)
{
    ((unsigned *)arg)[f->outcome]++;
    return false;
}

static void forecast_of_too_many_volumes_is_unknown(void **state)
{
    unsigned counts[DRAIN_UNKNOWN + 1] = { 0 };

    (void)state;
    (void)create_with_unlisted_volumes("pinned", 700, "node.hostname==n0");
    set_availability(0, AVAILABILITY(DRAIN));
    drain_forecast(&(struct drain_query){ .view = w.m.view,
                                          .node = view_node(w.m.view, w.nodes[0].key),
                                          .visit = count_outcome,
                                          .arg = counts });
    assert_int_equal(counts[DRAIN_STAYS], 2001);
    assert_int_equal(counts[DRAIN_UNKNOWN], 99);
}

static void drain_reaches_a_service_after_many_blocked_volumes(void **state)
{
    uint64_t blocked;

    (void)state;
    (void)create_with_unlisted_volumes("pinned", 700, "node.hostname==n0");
    blocked = create_with_unlisted_volumes("late", 1, "node.hostname==n0");
    (void)create_with_unlisted_volumes("free", 1, "node.hostname!=n1");
    set_availability(0, AVAILABILITY(DRAIN));
    for (unsigned i = 0; i < 20; i++)
        model_advance(&w.m, MODEL_S(1));
    assert_string_equal(world_last_move(&w)->volumes[0], "free1a");
    assert_int_equal(world_last_move(&w)->target, w.nodes[2].key);
    assert_blocked(blocked, "volume late1a cannot be moved: no suitable node: the constraints of "
                            "service late exclude n1");
}

/* ---- constraints that exclude the node ------------------------------------------------------- */

static void constrain(uint64_t service, const char *constraint)
{
    Swarm__V1__Service *s = model_edit(&w.m, service);

    pb_free(sw_steal(s->spec->task->placement));
    if (constraint != NULL)
        build_constraint(s, constraint);
    update(s);
}

static void assert_moves_to(uint64_t service, unsigned node)
{
    wait_s(1);
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(service, node);
    assert_only_copy_on(0, node);
}

static void new_constraint_and_its_rollback_move_the_volume(void **state)
{
    const uint64_t db = constrained_database();
    const uint64_t first = task_of(db)->meta->key;

    (void)state;
    w.nodes[2].slow = true;
    constrain(db, "node.hostname==n2");
    wait_s(60);
    assert_int_equal(task_of(db)->meta->key, first);
    assert_runs_on(db, 0);
    w.nodes[2].slow = false;
    assert_moves_to(db, 2);
    assert_int_equal(view_service(w.m.view, db)->n_tasks, 2);
    model_rollback(&w.m, db);
    assert_moves_to(db, 0);
}

static void update_of_image_and_constraint_moves_the_volume(void **state)
{
    const uint64_t db = database("move");
    Swarm__V1__Service *s = model_edit(&w.m, db);

    (void)state;
    build_image(s, "db:2");
    build_constraint(s, "node.hostname==n2");
    update(s);
    assert_moves_to(db, 2);
    assert_int_equal(task_of(db)->spec_version, 2);
}

static void task_keeps_running_if_its_new_constraint_allows_no_target(void **state)
{
    const uint64_t db = database("move");
    const uint64_t first = task_of(db)->meta->key;

    (void)state;
    constrain(db, "node.hostname==n9");
    assert_blocked(
        db, "volume a cannot be moved: no suitable node: the constraints of service db exclude n1");
    wait_s(3600);
    assert_int_equal(task_of(db)->meta->key, first);
    assert_runs_on(db, 0);
}

static uint64_t reader_on_n0(void)
{
    Swarm__V1__Service *s = world_service(build_service("reader", 1), "a");

    s->spec->task->container->mounts[0]->read_only = true;
    return create_on_n0(s, "");
}

static void reader_with_a_new_constraint_stays_until_the_writer_can_move_too(void **state)
{
    const uint64_t db = constrained_database();
    const uint64_t reader = reader_on_n0();

    (void)state;
    constrain(reader, "node.hostname==n2");
    wait_s(3600);
    assert_runs_on(reader, 0);
    assert_non_null(strstr(blocked_by(reader), "volume a cannot be moved"));
    set_label(2, true);
    assert_moves_to(reader, 2);
    assert_runs_on(db, 2);
}

static void reader_does_not_move_the_volume_of_a_writer_that_asks_to_leave_it(void **state)
{
    uint64_t db, reader;

    (void)state;
    set_cluster_default(&w.m, "swarm.lost-volume", "10m");
    db = database("leave");
    reader = reader_on_n0();
    constrain(reader, "node.hostname==n2");
    model_run(&w.m); /* ticks() allows only one copy of a volume */
    assert_int_equal(task_of(reader)->status->reason, SW_REASON_VOLUME_NODE_REFUSES);
    assert_runs_on(db, 0);
    assert_null(world_last_move(&w));
}

static void label_that_excludes_only_a_job_moves_the_volume_that_it_shares(void **state)
{
    Swarm__V1__Service *s = build_job("dump", 1, 1);
    uint64_t db, job;

    (void)state;
    db = database(NULL);
    set_label(0, true);
    set_label(2, true);
    build_constraint(s, "node.labels.db==yes");
    job = create_on_n0(s, "a");
    model_report(&w.m, model_on_node(&w.m, job, w.nodes[0].key), TASK_STATE(COMPLETE));
    assert_forecast(AVAILABILITY(DRAIN), "db/a moves;");
    assert_forecast(AVAILABILITY(ACTIVE), "dump/a moves;");
    set_label(0, false);
    assert_moves_to(db, 2);
}

static void new_constraint_leaves_the_volumes_of_services_that_ask_for_it(void **state)
{
    uint64_t services[2];

    (void)state;
    set_cluster_default(&w.m, "swarm.lost-volume", "10m");
    services[0] = database("leave");
    services[1] = labeled("cache", "b", "swarm.lost-volume", "new");
    for (unsigned i = 0; i < 2; i++) {
        constrain(services[i], "node.hostname==n2");
        model_run(&w.m); /* ticks() allows only one copy of a volume */
        assert_runs_on(services[i], 2);
    }
    assert_null(world_last_move(&w));
}

static void service_that_is_created_again_with_a_constraint_gets_its_volume(void **state)
{
    Swarm__V1__Service *s = world_service(build_service("db", 1), "a");

    (void)state;
    model_delete(&w.m, database(NULL));
    wait_s(30);
    build_constraint(s, "node.hostname==n2");
    assert_moves_to(model_create(&w.m, VIEW_SERVICE, s), 2);
}

static void move_follows_a_change_of_the_constraint_that_caused_it(void **state)
{
    const uint64_t db = database("move");
    const uint64_t first = task_of(db)->meta->key;

    (void)state;
    w.nodes[1].slow = w.nodes[2].slow = true;
    constrain(db, "node.hostname==n1");
    until_stage(MOVE_STAGE(COPYING));
    constrain(db, "node.hostname==n2");
    until_stage(MOVE_STAGE(DISCARDING));
    w.nodes[1].slow = false;
    until_stage(MOVE_STAGE(COPYING));
    assert_int_equal(world_last_move(&w)->target, w.nodes[2].key);
    constrain(db, NULL);
    until_stage(MOVE_STAGE(DISCARDING));
    assert_string_equal(world_last_move(&w)->error, "no service has to leave n0 any more");
    assert_int_equal(task_of(db)->meta->key, first);
}

static void copy_of_another_replica_blocks_a_move(void **state)
{
    Swarm__V1__Service *s = world_service(build_service("db", 3), "a");
    uint64_t db;

    (void)state;
    build_spread(s, "node.hostname");
    db = model_create(&w.m, VIEW_SERVICE, s);
    model_run(&w.m);
    for (unsigned i = 0; i < NODES; i++) {
        w.nodes[i].copies[0].exists = w.nodes[i].finds_empty = true;
        world_describe(&w, &w.nodes[i]);
    }
    constrain(db, "node.hostname==n1");
    assert_blocked(db, "volume a cannot be moved: no suitable node: node n1 already has another "
                       "replica's volume; to give up this one and let both write to that, run "
                       "\"swarm volume use --from n0 n1/a\"");
}

/* ---- random schedules ------------------------------------------------------------------------ */

enum victim { SOURCE, TARGET, LEADER, VICTIMS };

static unsigned kills[MOVE_STAGE(ABORTED) + 1][VICTIMS];

static unsigned holder_of(unsigned volume)
{
    unsigned node = 0;

    while (node < NODES && !w.nodes[node].copies[volume].exists)
        node++;
    assert_in_range(node, 0, NODES - 1);
    return node;
}

/* Apart from moves, the task of a node that is down starts with an empty volume by design. So nodes
 * are killed only during a move, and declared down then or within the usual time. */
static void inject_fault(const Swarm__V1__VolumeMove *move, struct node *n, uint64_t service)
{
    uint64_t choice = model_below(&w.m, 8);

    if (choice < 2 && !n->dead) {
        kills[move->stage][SOURCE] += n->key == move->source;
        kills[move->stage][TARGET] += n->key == move->target;
        world_kill(&w, n);
    } else if (choice < 4 && n->dead) {
        model_node_state(&w.m, n->key, NODE_STATE(DOWN));
    } else if (choice == 4) {
        kills[move->stage][LEADER]++;
        w.lose_round = true;
        (void)model_round(&w.m);
        world_new_leader(&w);
    } else if (choice == 5 && model_below(&w.m, 3) == 0) {
        (void)world_cancel(&w);
    } else if (choice == 6 && task_of(service) != NULL && task_of(service)->node == n->key &&
               !n->dead) {
        model_report(&w.m, task_of(service)->meta->key, TASK_STATE(FAILED));
    } else if (choice == 7 && model_below(&w.m, 3) == 0) {
        Swarm__V1__Service *s = model_edit(&w.m, service);

        s->spec->task->force_update++;
        model_update(&w.m, s);
    }
}

static bool all_are_up(void)
{
    return !w.nodes[0].dead && !w.nodes[1].dead && !w.nodes[2].dead;
}

static void random_step(const uint64_t services[2], bool drains)
{
    const Swarm__V1__VolumeMove *move = world_last_move(&w);
    bool active = move != NULL && moving_volume_is_active(move);
    struct node *n = &w.nodes[model_below(&w.m, NODES)];
    uint64_t choice = model_below(&w.m, 100);

    if (choice < 20) {
        (void)model_round(&w.m);
    } else if (choice < 38) {
        world_send_orders(&w, n);
    } else if (choice < 56) {
        world_carry_out(&w, n);
    } else if (choice < 74) {
        world_run_tasks(&w, n);
    } else if (choice < 80) {
        world_describe(&w, n);
    } else if (choice < 86) {
        w.m.now_ns += MODEL_MS(model_below(&w.m, 4000));
    } else if (choice < 91) {
        world_restart(&w, n);
    } else if (!active && n->dead && w.m.now_ns - n->killed_ns < MODEL_S(20)) {
        model_node_state(&w.m, n->key, NODE_STATE(DOWN));
    } else if (active) {
        inject_fault(move, n, services[model_below(&w.m, 2)]);
    } else if (drains) {
        for (unsigned i = 0; i < NODES; i++)
            set_availability(i, i == holder_of(0) ? AVAILABILITY(DRAIN) : AVAILABILITY(ACTIVE));
    } else if (all_are_up()) {
        (void)world_move(&w, "a", holder_of(0), (unsigned)(n - w.nodes), &err);
    }
}

static void run_seed(uint64_t seed)
{
    Swarm__V1__Service *db = build_service("db", 1);
    bool drains = seed % 3 == 0;
    uint64_t services[2];

    world_fini(&w);
    world_init(&w, seed);
    if (drains)
        build_label(db, "swarm.drain-volume", "move");
    services[0] = create_on_n0(db, "ab");
    services[1] = create_on_n0(build_service("backup", 1), "b");
    for (unsigned i = 0; i < 1500; i++)
        random_step(services, drains);
    for (unsigned i = 0; i < NODES; i++) {
        world_restart(&w, &w.nodes[i]);
        set_availability(i, AVAILABILITY(ACTIVE));
    }
    for (unsigned i = 0; i < 4; i++)
        wait_s(40);
    assert_true(world_last_move(&w) == NULL || !moving_volume_is_active(world_last_move(&w)));
    for (unsigned i = 0; i < 2; i++) {
        assert_only_copy_on(i, holder_of(0));
        assert_runs_on(services[i], holder_of(0));
    }
}

static uint64_t current_seed;

static void kills_at_every_stage_lose_no_write(void **state)
{
    const char *text = getenv("VOLUME_MOVE_SEEDS");
    uint64_t seeds = sw_uint_or(text, TEST_ROUNDS(SEEDS));

    (void)state;
    for (current_seed = 1; current_seed <= seeds; current_seed++)
        run_seed(current_seed);
    current_seed = 0;
    for (unsigned stage = 0; stage < MOVE_STAGE(ABORTED); stage++) {
        for (unsigned victim = 0; victim < VICTIMS && stage != MOVE_STAGE(COMPLETE); victim++)
            assert_true(kills[stage][victim] > 0);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

static void move_does_not_spread_an_update_that_has_failed(void **state)
{
    const uint64_t db = database("move");
    const uint64_t version = task_of(db)->spec_version;
    Swarm__V1__Service *s = model_edit(&w.m, db);
    struct txn *x;

    (void)state;
    build_image(s, "db:2");
    model_update(&w.m, s);
    x = model_begin(&w.m); /* as if the first of several replicas had failed */
    s = txn_edit_service(x, view_service(w.m.view, db));
    s->update_status = pb_new(&swarm__v1__update_status__descriptor);
    s->update_status->state = SWARM__V1__UPDATE_STATUS__STATE__PAUSED;
    model_commit(&w.m, x);
    set_availability(0, AVAILABILITY(DRAIN));
    until_stage(MOVE_STAGE(COMPLETE));
    assert_runs_on(db, 1);
    assert_int_equal(task_of(db)->spec_version, version);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(task_follows_without_restart_policy_or_delay),
        TEST(volumes_of_the_same_tasks_move_together),
        TEST(service_without_tasks_finds_its_volume_after_many_moves),
        TEST(running_job_delays_the_stop),
        TEST(unsuitable_targets_and_users_are_refused),
        TEST(target_must_have_the_volumes_with_driver_options),
        TEST(reservations_of_all_users_must_fit_together),
        TEST(cancel_works_until_the_commit),
        TEST(error_and_deadlines_abort),
        TEST(stall_is_measured_from_the_last_progress),
        TEST(restored_move_ends_if_only_the_target_has_the_volume),
        TEST(restored_move_ends_if_the_volume_was_moved_again),
        TEST(restored_move_ends_if_no_node_has_the_volume),
        TEST(move_waits_for_a_target_that_fails_to_install_the_last_copy),
        TEST(restored_move_is_aborted_if_its_source_was_released),
        TEST(restored_commit_is_undone_if_its_source_was_released),
        TEST(target_holds_the_volume_after_a_restored_commit_was_undone),
        TEST(target_confirms_its_step_to_a_new_leader_before_the_final_pass),
        TEST(report_of_a_third_node_is_ignored),
        TEST(removing_the_target_before_it_has_installed_returns_the_task),
        TEST(error_says_that_the_target_has_joined_again),
        TEST(source_keeps_its_old_copy_if_the_target_was_removed),
        TEST(stopped_task_does_not_wait_for_a_disconnected_target),
        TEST(task_waits_for_a_node_that_died_after_its_last_report),
        TEST(drain_moves_the_volume_while_all_its_users_run),
        TEST(drain_waits_for_a_target_and_tries_another_after_a_failure),
        TEST(ended_tasks_are_no_load_of_a_target),
        TEST(tasks_that_another_move_brings_are_load_of_a_target),
        TEST(blocked_drain_names_the_writer_and_the_copy_on_the_eligible_node),
        TEST(drain_of_a_down_node_says_that_it_cannot_move_volumes),
        TEST(drain_without_a_target_stops_writing_refusals),
        TEST(backoff_and_cancel_are_kept_when_many_moves_of_a_drain_fail),
        TEST(canceled_drain_move_is_not_repeated),
        TEST(drain_with_leave_names_the_volume_that_stays),
        TEST(task_that_waits_for_a_drained_node_follows_a_later_move),
        TEST(drain_includes_services_that_are_scaled_to_zero),
        TEST(drain_by_default_moves_volumes),
        TEST(drain_by_default_leaves_the_volumes_of_services_that_ask_for_it),
        TEST(drain_of_a_down_node_does_not_start_the_task_empty),
        TEST(task_stays_with_a_written_folder_until_that_is_given_up),
        TEST(drain_reports_the_written_folder_of_a_service_without_tasks),
        TEST(task_leaves_an_unwritten_folder_with_its_volume),
        TEST(unwritten_project_volumes_do_not_count_towards_the_limit),
        TEST(drain_takes_a_written_slot_volume_along),
        TEST(move_is_aborted_if_a_task_first_writes_to_its_slot_volume_while_it_stops),
        TEST(held_volume_is_not_moved_nor_is_the_copy_that_holds_it),
        TEST(move_waits_for_the_reports_of_all_nodes_after_a_restore),
        TEST(task_stays_on_an_excluded_node_until_its_volume_can_move),
        TEST(volume_follows_a_constraint_that_is_newer_than_its_task),
        TEST(volume_of_a_service_without_tasks_leaves_an_excluded_node),
        TEST(empty_copy_on_the_target_does_not_block_a_drain),
        TEST(empty_copy_that_a_task_uses_blocks_a_move),
        TEST(drain_moves_volumes_that_the_node_cannot_list),
        TEST(canceled_move_is_repeated_after_an_update_of_the_service),
        TEST(lack_of_room_is_reported_again_after_an_update_of_the_service),
        TEST(refusal_between_the_request_and_the_commit_of_an_update_is_outdated),
        TEST(move_that_began_before_the_commit_of_an_update_is_repeated_at_once),
        TEST(forecast_of_too_many_volumes_is_unknown),
        TEST(drain_reaches_a_service_after_many_blocked_volumes),
        TEST(new_constraint_and_its_rollback_move_the_volume),
        TEST(update_of_image_and_constraint_moves_the_volume),
        TEST(task_keeps_running_if_its_new_constraint_allows_no_target),
        TEST(reader_with_a_new_constraint_stays_until_the_writer_can_move_too),
        TEST(reader_does_not_move_the_volume_of_a_writer_that_asks_to_leave_it),
        TEST(label_that_excludes_only_a_job_moves_the_volume_that_it_shares),
        TEST(new_constraint_leaves_the_volumes_of_services_that_ask_for_it),
        TEST(service_that_is_created_again_with_a_constraint_gets_its_volume),
        TEST(move_follows_a_change_of_the_constraint_that_caused_it),
        TEST(copy_of_another_replica_blocks_a_move),
        TEST(kills_at_every_stage_lose_no_write),
        TEST(drain_is_aborted_if_a_task_begins_to_write_to_a_folder),
        TEST(move_does_not_spread_an_update_that_has_failed),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    if (current_seed != 0)
        (void)fprintf(stderr, "the seed that failed is %llu\n", (unsigned long long)current_seed);
    return failed;
}
