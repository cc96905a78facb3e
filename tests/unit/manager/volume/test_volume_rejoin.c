/* SPDX-License-Identifier: Apache-2.0
 * Recognizing a copy after a rejoin or an import. */
#include "manager/storage/move/transfer.h"
#include "manager/storage/move/volume_move.h"
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

static void rejoined_node_is_recognized_and_other_copies_are_not(void **state)
{
    uint64_t db = database("wait");
    uint64_t again;

    (void)state;
    report(n[1], "data", IDENTITY(.id = 101)); /* a cloned machine */
    report(n[2], "data", IDENTITY(.id = 7, .imported_ns = m.now_ns));
    pass(3600);
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(task(db, 1)->node, 0);
    again = join("renamed");
    report(again, "data", IDENTITY(.id = 101));
    run();
    assert_int_equal(task(db, 1)->node, again);
}

static uint64_t rejoin_n0(void)
{
    uint64_t again = join("n0");

    report(again, "data", IDENTITY(.id = 101));
    run();
    return again;
}

static void task_waits_for_the_move_from_a_rejoined_node_that_is_excluded(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db, again;

    (void)state;
    build_label(s, "swarm.drain-volume", "move");
    db = create(s, NULL);
    again = rejoin_n0();
    scale(db, 0);
    constrain(db, "node.hostname==n2", false);
    scale(db, 1);
    assert_int_equal(task(db, 1)->node, 0);
    model_node_remove(&m, n[0]);
    model_new_leader(&m); /* it examines the task in the step that recognizes the copy */
    run();
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(state_on(again), "current");
}

static void set_stage(Swarm__V1__VolumeMove__Stage stage)
{
    struct txn *x = model_begin(&m);

    if (stage == SWARM__V1__VOLUME_MOVE__STAGE__CLEANING)
        transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    edit_cluster(x)->volume_moves[0]->stage = stage;
    model_commit(&m, x);
}

static void new_replica_is_not_bound_to_the_source_of_a_move(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    set_state(n[2], NODE_STATE(DOWN));
    start_move(n[0], n[1]);
    set_stage(SWARM__V1__VOLUME_MOVE__STAGE__CLEANING);
    run();
    model_scale(&m, db, 2);
    model_settle(&m);
    assert_int_equal(task(db, 2)->node, n[0]);
    model_scale(&m, db, 1);
    model_settle(&m);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void new_service_on_the_source_of_a_move_does_not_wait_for_the_removed_copy(void **state)
{
    Swarm__V1__Service *s = mounting(build_service("other", 1), "data");
    uint64_t other;

    (void)state;
    (void)database("wait");
    start_move(n[0], n[1]);
    set_stage(SWARM__V1__VOLUME_MOVE__STAGE__CLEANING);
    run();
    vanish(n[0], false);
    build_constraint(s, "node.hostname==n0");
    build_label(s, "swarm.lost-volume", "wait");
    other = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    assert_int_equal(task(other, 1)->node, n[0]);
    model_report(&m, model_in_slot(&m, other, 1), TASK_STATE(REJECTED));
    set_stage(SWARM__V1__VOLUME_MOVE__STAGE__COMPLETE);
    run();
    assert_int_equal(status_state(task(other, 1)), TASK_STATE(RUNNING));
    assert_string_equal(state_on(n[0]), "current");
}

/* Return: the stage of the move after n0 has reported that it has removed its copy. */
static Swarm__V1__VolumeMove__Stage stage_after_removal(void)
{
    Swarm__V1__VolumeMoveReport removed = SWARM__V1__VOLUME_MOVE_REPORT__INIT;
    struct volume_moves *moves = volume_moves_new(m.sched);
    struct txn *x = model_begin(&m);

    removed.id = 1;
    removed.reached = SWARM__V1__VOLUME_MOVE_ORDER__STEP__REMOVE;
    assert_true(volume_moves_report(moves, m.view, n[0], &removed));
    (void)volume_moves_step(moves, m.view, m.now_ns, x);
    model_commit(&m, x);
    volume_moves_free(moves);
    return view_cluster(m.view)->volume_moves[0]->stage;
}

static void move_ends_when_its_target_has_rejoined(void **state)
{
    struct txn *x;

    (void)state;
    scale(database("wait"), 0);
    start_move(n[0], n[1]);
    x = model_begin(&m);
    transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__CLEANING;
    model_commit(&m, x);
    set_state(n[1], NODE_STATE(DOWN));
    assert_int_equal(stage_after_removal(), SWARM__V1__VOLUME_MOVE__STAGE__CLEANING);
    report(join("n1"), "data", IDENTITY(.id = 101, .move = 1));
    run();
    assert_int_equal(stage_after_removal(), SWARM__V1__VOLUME_MOVE__STAGE__COMPLETE);
}

static void rejoined_node_is_recognized_while_another_copy_is_moved(void **state)
{
    uint64_t db = database(NULL);
    uint64_t again = rejoin_n0();

    (void)state;
    report(n[1], "data", IDENTITY(.id = 7));
    start_move(n[1], n[2]);
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(task(db, 1)->node, again);
    assert_false(task(db, 1)->volume->left);
}

static void rejoined_node_is_recognized_before_its_move_is_committed(void **state)
{
    struct txn *x = model_begin(&m);

    (void)state;
    (void)database(NULL);
    start_move(rejoin_n0(), n[2]);
    assert_false(transfer_is_possible(m.view, view_cluster(m.view)->volume_moves[0], x));
    set_state(n[0], NODE_STATE(DOWN));
    assert_true(transfer_is_possible(m.view, view_cluster(m.view)->volume_moves[0], x));
    txn_free(x);
}

static void rejoined_node_is_recognized_after_a_decision_for_another_replica(void **state)
{
    uint64_t db = database("wait");
    uint64_t again;

    (void)state;
    scale(db, 2);
    again = rejoin_n0();
    assert_string_equal(use(task(db, 2)->node, NULL), "");
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(db, 1)->node, again);
}

static void rejoined_node_is_recognized_after_another_replica_was_placed_there(void **state)
{
    uint64_t db = database("wait");
    uint64_t again = rejoin_n0();

    (void)state;
    scale(db, 2);
    assert_int_equal(task(db, 2)->node, again);
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(db, 1)->node, again);
}

static void import_during_an_outage_is_used_only_when_it_is_chosen(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    report(n[2], "data", IDENTITY(.id = 7, .imported_ns = m.now_ns));
    pass(3600);
    assert_int_equal(task(db, 1)->node, 0);
    model_node_remove(&m, n[0]);
    pass(3600);
    assert_int_equal(task(db, 1)->node, 0);
    assert_non_null(strstr(task(db, 1)->status->err, "run \"swarm volume use\""));
    assert_string_equal(use(n[2], NULL), "");
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void original_that_returns_after_its_clone_has_joined_is_diverged(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    report(join("n0"), "data", IDENTITY(.id = 101));
    run();
    set_state(n[0], NODE_STATE(READY));
    assert_int_not_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[0]), "diverged");
}

/* Both nodes of a committed move are removed. Then one of them joins again with its copy. */
static void check_rejoin_after_undone_move(const char *hostname, uint64_t move)
{
    uint64_t db = database("wait");
    uint64_t again;
    struct txn *x;

    scale(db, 0);
    start_move(n[0], n[1]);
    x = model_begin(&m);
    transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    model_commit(&m, x);
    model_node_remove(&m, n[0]);
    model_node_remove(&m, n[1]);
    run();
    x = model_begin(&m);
    transfer_undo(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__ABORTED;
    model_commit(&m, x);
    run();
    again = join(hostname);
    report(again, "data", IDENTITY(.id = 101, .move = move));
    scale(db, 1);
    assert_int_equal(task(db, 1)->node, again);
}

static void source_is_recognized_after_both_nodes_of_a_move_were_removed(void **state)
{
    (void)state;
    check_rejoin_after_undone_move("n0", 0);
}

static void target_is_recognized_after_both_nodes_of_a_move_were_removed(void **state)
{
    (void)state;
    check_rejoin_after_undone_move("n1", 1);
}

/* Return: a service that runs on n2, which has not reported the volume. */
static uint64_t unreported_database(void)
{
    uint64_t db = model_create(&m, VIEW_SERVICE, on_n2(mounting(build_service("db", 1), "data")));

    model_run(&m);
    return db;
}

static void empty_volume_of_a_replacement_is_not_recognized_by_its_hostname(void **state)
{
    uint64_t db = unreported_database();
    uint64_t again = join("n2");

    (void)state;
    allow_leaving_data(&m);
    model_node_remove(&m, n[2]);
    model_settle(&m);
    model_advance(&m, MODEL_S(600));
    assert_int_equal(task(db, 1)->node, again);
    report(again, "data", IDENTITY(.id = 7));
    model_settle(&m);
    run();
    assert_string_equal(volume_copy_state(volume_record(m.view, "data")->copies[0]), "diverged");
}

static void empty_volume_is_not_recognized_if_replicas_leave_for_several_nodes(void **state)
{
    uint64_t db = unreported_database();
    uint64_t again[2];

    (void)state;
    allow_leaving_data(&m);
    model_scale(&m, db, 2);
    model_run(&m);
    again[0] = join("n2");
    again[1] = join("n2");
    model_node_remove(&m, n[2]);
    model_settle(&m);
    model_advance(&m, MODEL_S(600));
    assert_int_not_equal(task(db, 1)->node, task(db, 2)->node);
    report(again[0], "data", IDENTITY(.id = 7));
    report(again[1], "data", IDENTITY(.id = 8));
    model_settle(&m);
    run();
    assert_string_equal(volume_copy_state(volume_record(m.view, "data")->copies[0]), "diverged");
}

static void move_waits_for_a_former_node_that_never_reported_the_volume(void **state)
{
    struct txn *x = model_begin(&m);
    uint64_t again;

    (void)state;
    (void)unreported_database();
    again = join("n2");
    report(again, "data", IDENTITY(.id = 101));
    start_move(again, n[0]);
    model_settle(&m);
    assert_false(transfer_is_possible(m.view, view_cluster(m.view)->volume_moves[0], x));
    model_node_remove(&m, n[2]);
    model_settle(&m);
    assert_string_equal(state_on(again), "current");
    assert_true(transfer_is_possible(m.view, view_cluster(m.view)->volume_moves[0], x));
    txn_free(x);
}

static void failover_that_is_reported_after_the_rejoin_leaves_a_diverged_copy(void **state)
{
    uint64_t db = database("new");
    uint64_t failover;

    (void)state;
    model_node_remove(&m, n[0]);
    model_advance(&m, MODEL_S(6));
    failover = model_in_slot(&m, db, 1);
    assert_int_equal(task(db, 1)->node, n[1]);
    report(join("n0"), "data", IDENTITY(.id = 101));
    model_settle(&m);
    model_report(&m, failover, TASK_STATE(RUNNING));
    model_settle(&m);
    assert_string_equal(state_on(n[1]), "diverged");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(rejoined_node_is_recognized_and_other_copies_are_not),
        T(task_waits_for_the_move_from_a_rejoined_node_that_is_excluded),
        T(new_replica_is_not_bound_to_the_source_of_a_move),
        T(new_service_on_the_source_of_a_move_does_not_wait_for_the_removed_copy),
        T(move_ends_when_its_target_has_rejoined),
        T(rejoined_node_is_recognized_while_another_copy_is_moved),
        T(rejoined_node_is_recognized_before_its_move_is_committed),
        T(rejoined_node_is_recognized_after_a_decision_for_another_replica),
        T(rejoined_node_is_recognized_after_another_replica_was_placed_there),
        T(import_during_an_outage_is_used_only_when_it_is_chosen),
        T(original_that_returns_after_its_clone_has_joined_is_diverged),
        T(source_is_recognized_after_both_nodes_of_a_move_were_removed),
        T(target_is_recognized_after_both_nodes_of_a_move_were_removed),
        T(empty_volume_of_a_replacement_is_not_recognized_by_its_hostname),
        T(empty_volume_is_not_recognized_if_replicas_leave_for_several_nodes),
        T(move_waits_for_a_former_node_that_never_reported_the_volume),
        T(failover_that_is_reported_after_the_rejoin_leaves_a_diverged_copy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
