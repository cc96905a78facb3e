/* SPDX-License-Identifier: Apache-2.0
 * What a restored store learns from the nodes. */
#include "manager/storage/move/transfer.h"
#include "manager/volume/recognize.h"
#include "manager/volume/restored.h"
#include "manager/volume/writers.h"
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

static void connect_node(uint64_t node)
{
    struct txn *x = model_begin(&m);

    txn_edit_node(x, view_node(m.view, node))->status->restored_ns =
        view_cluster(m.view)->restored_ns;
    model_commit(&m, x);
}

/* @absent: the key of a node that does not connect, or 0. @manager: the hostname of a removed one, or NULL. */
static void restore_without(uint64_t absent, const char *manager)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = edit_cluster(x);

    c->restored_ns = m.now_ns;
    if (manager != NULL)
        pb_add(&c->n_lost_managers, &c->lost_managers, sw_strdup(manager));
    model_commit(&m, x);
    for (size_t i = 0; i < 3; i++) {
        if (n[i] != absent && view_node(m.view, n[i]) != NULL)
            connect_node(n[i]);
    }
}

static void restore(void)
{
    restore_without(0, NULL);
}

/* Return: a service that was on n0 at the time of the backup, and whose task has ended since. */
static uint64_t restored_database(void)
{
    uint64_t db = database("wait");

    restore();
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(SHUTDOWN));
    run();
    assert_int_equal(task(db, 1)->node, 0);
    return db;
}

static void task_waits_for_a_manager_that_a_restore_has_removed(void **state)
{
    uint64_t db = database(NULL);
    uint64_t again;

    (void)state;
    restore();
    model_node_remove(&m, n[0]);
    run();
    pass(300);
    assert_int_equal(task(db, 1)->node, 0);
    again = join("n0");
    report(again, "data", IDENTITY(.id = 101));
    run();
    assert_int_equal(task(db, 1)->node, again);
}

static void report_later_choice(uint64_t node)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;

    stamp.lineage = 101;
    stamp.epoch = view_cluster(m.view)->restored_ns / 1000000;
    report(node, "data", IDENTITY(.id = 7, .stamp = &stamp));
    pass(30);
}

static void restored_store_learns_of_a_move(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    vanish(n[0], false);
    pass(60);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
}

/* Return: a restored service whose task is assigned to n0, after which n2 has reported a missed move. */
static uint64_t restored_database_on_source(void)
{
    uint64_t db = restored_database();

    model_advance(&m, MODEL_S(30));
    assert_int_equal(task(db, 1)->node, n[0]);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    model_settle(&m);
    assert_string_equal(state_on(n[2]), "diverged");
    return db;
}

static void move_is_learned_if_its_source_reports_after_a_task_was_placed_there(void **state)
{
    uint64_t db = restored_database_on_source();

    (void)state;
    vanish(n[0], false);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[2]), "current");
}

static void import_on_the_source_of_a_missed_move_takes_precedence(void **state)
{
    uint64_t db = restored_database_on_source();

    (void)state;
    vanish(n[0], false);
    report(n[0], "data", IDENTITY(.id = 7, .imported_ns = (uint64_t)m.now_ns));
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void target_stays_diverged_if_the_source_vanishes_after_a_task_has_run(void **state)
{
    uint64_t db = restored_database_on_source();

    (void)state;
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(RUNNING));
    run();
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
    vanish(n[0], false);
    pass(30);
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(state_on(n[2]), "diverged");
}

/* Reports a copy with the ID 101 whose only writer is @slot of the service "db". */
static void report_moved(uint64_t node, uint64_t move, uint64_t slot, uint64_t epoch)
{
    Swarm__V1__VolumeWriter writer = SWARM__V1__VOLUME_WRITER__INIT;
    Swarm__V1__VolumeWriter *writers[] = { &writer };

    writer.slot_hash = volume_writer_hash((struct volume_slot){ "db", slot });
    writer.epoch = epoch;
    report(node, "data", IDENTITY(.id = 101, .move = move, .n_writers = 1, .writers = writers));
    run();
}

/* Return: a restored service whose copy got to n0 by move 3, and was written there in epoch 4. */
static uint64_t restored_moved_database(void)
{
    uint64_t db = restored_database();

    vanish(n[0], false);
    report_moved(n[0], 3, 1, 4);
    return db;
}

static void missed_move_of_a_stale_copy_does_not_make_it_current(void **state)
{
    uint64_t db = restored_moved_database();

    (void)state;
    report_moved(n[2], 5, 1, 2);
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void later_run_of_another_slot_does_not_make_a_stale_copy_current(void **state)
{
    uint64_t db = restored_moved_database();

    (void)state;
    report_moved(n[2], 5, 2, 6);
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void task_waits_for_the_moved_copy_that_has_its_last_run(void **state)
{
    uint64_t db = restored_moved_database();

    (void)state;
    vanish(n[0], false);
    report_moved(n[2], 6, 1, 2);
    pass(30);
    assert_int_equal(task(db, 1)->node, 0);
    report_moved(n[1], 5, 1, 4);
    assert_int_equal(task(db, 1)->node, n[1]);
}

/* Return: a restored service that has followed move 5 from n0 to n2. Both were last written in epoch 2. */
static uint64_t restored_database_after_move(void)
{
    uint64_t db = restored_database();

    vanish(n[0], false);
    report_moved(n[0], 0, 1, 2);
    restore(); /* the task must stay pending during further reports */
    report_moved(n[2], 5, 1, 2);
    assert_string_equal(state_on(n[2]), "current");
    return db;
}

static void target_of_an_earlier_move_replaces_an_unused_stale_copy(void **state)
{
    uint64_t db = restored_database_after_move();

    (void)state;
    report_moved(n[1], 3, 1, 4);
    pass(30);
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void target_of_an_earlier_move_is_diverged_if_a_task_has_the_stale_copy(void **state)
{
    uint64_t db = restored_database_after_move();

    (void)state;
    pass(30);
    report_moved(n[1], 3, 1, 4);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[1]), "diverged");
    assert_string_equal(use(n[2], NULL), "");
    assert_string_equal(state_on(n[1]), "outdated");
}

static void recorded_copy_is_current_again_if_it_reports_a_later_run(void **state)
{
    uint64_t db = restored_database_after_move();

    (void)state;
    vanish(n[0], false);
    report_moved(n[0], 0, 1, 4);
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void stale_source_of_a_missed_move_is_not_diverged(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    report_moved(n[2], 5, 1, 4);
    report_moved(n[1], 3, 1, 4);
    pass(30);
    vanish(n[2], false);
    report_moved(n[2], 5, 1, task(db, 1)->volume->claims[0]->epoch);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[0]), "outdated");
    assert_string_equal(state_on(n[1]), "outdated");
}

static void full_list_of_writers_may_lack_only_older_runs(void **state)
{
    Swarm__V1__VolumeWriter entries[9];
    Swarm__V1__VolumeWriter *writers[9];
    const Swarm__V1__VolumeIdentity *full = IDENTITY(.n_writers = 8, .writers = writers);
    const Swarm__V1__VolumeIdentity *part = IDENTITY(.n_writers = 1, .writers = &writers[8]);

    (void)state;
    for (size_t i = 0; i < 9; i++) {
        entries[i] = (Swarm__V1__VolumeWriter)SWARM__V1__VOLUME_WRITER__INIT;
        entries[i].slot_hash = i + 1;
        entries[i].epoch = i == 3 ? 10 : 20;
        writers[i] = &entries[i];
    }
    entries[8].epoch = 10;
    assert_true(volume_writers_include(full, part));
    assert_false(volume_writers_include(IDENTITY(.n_writers = 7, .writers = writers), part));
    entries[8].epoch = 11;
    assert_false(volume_writers_include(full, part));
}

static void rejected_target_of_a_move_is_diverged_although_it_is_in_use(void **state)
{
    uint64_t db = restored_moved_database();

    (void)state;
    pass(30);
    (void)model_create(&m, VIEW_SERVICE, mounting(on_n2(build_global("agent")), "data"));
    run();
    assert_true(local_volume_is_in_use(view_node(m.view, n[2]), "data"));
    report_moved(n[2], 5, 1, 6);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void restored_store_learns_of_a_choice(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    report_later_choice(n[2]);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[0]), "outdated");
}

static void failover_and_return_that_a_restore_has_lost_leave_a_diverged_copy(void **state)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;
    uint64_t db = restored_database();

    (void)state;
    stamp.lineage = 101;
    stamp.failover = true;
    stamp.epoch = volume_record(m.view, "data")->epoch + 2;
    vanish(n[0], false);
    report(n[0], "data", IDENTITY(.id = 101, .stamp = &stamp));
    stamp.epoch--;
    report(n[2], "data", IDENTITY(.id = 7, .stamp = &stamp));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_string_equal(state_on(n[2]), "outdated");
}

static void choice_that_is_reported_too_late_after_a_restore_is_diverged(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    pass(30);
    report_later_choice(n[2]);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void move_that_is_reported_long_after_a_restore_stops_no_task(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    restore();
    pass(3600);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void outdated_entry_does_not_make_the_target_of_a_later_move_outdated(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    report(n[1], "data", IDENTITY(.id = 101, .move = 5));
    model_settle(&m);
    assert_string_equal(state_on(n[0]), "outdated");
    report(n[2], "data", IDENTITY(.id = 101, .move = 6));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void missed_move_is_found_while_one_of_its_copies_is_being_moved(void **state)
{
    const Swarm__V1__Volume *record;

    (void)state;
    (void)restored_database();
    start_move(n[0], n[1]);
    assert_null(volume_recognize_missed_move(volume_record(m.view, "data"), n[0]));
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    record = volume_record(m.view, "data");
    assert_int_equal(volume_recognize_missed_move(record, n[0])->node, n[2]);
    assert_int_equal(volume_recognize_missed_move(record, n[2])->node, n[2]);
}

static void task_that_is_placed_after_a_restore_may_have_written_already(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    model_advance(&m, MODEL_S(30));
    assert_int_equal(task(db, 1)->node, n[0]);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    model_settle(&m);
    assert_string_equal(state_on(n[0]), "current");
    assert_string_equal(state_on(n[2]), "diverged");
}

static void task_waits_if_only_one_of_its_volumes_was_moved(void **state)
{
    uint64_t db = create(mounting(build_service("db", 1), "wal"), NULL);

    (void)state;
    restore();
    vanish(n[0], false);
    report(n[2], "data", IDENTITY(.id = 102, .move = 5));
    run();
    pass(3600);
    assert_non_null(strstr(task(db, 1)->status->err, "n2, which lacks the task's other volumes"));
}

static void volume_that_the_backup_lacks_is_used_if_it_is_reported_soon(void **state)
{
    uint64_t db;

    (void)state;
    allow_leaving_data(&m);
    restore();
    db = database(NULL);
    assert_non_null(strstr(task(db, 1)->status->err, "a node may still report it"));
    report(n[2], "data", IDENTITY(.id = 7));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void stamped_copy_that_the_backup_lacks_is_diverged_if_it_is_reported_late(void **state)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;

    (void)state;
    allow_leaving_data(&m);
    stamp.lineage = 6;
    stamp.epoch = m.now_ns / 1000000;
    restore();
    (void)database(NULL);
    pass(30);
    report(n[2], "data", IDENTITY(.id = 7, .stamp = &stamp));
    run();
    assert_string_equal(state_on(n[2]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_string_equal(state_on(n[2]), "outdated");
}

static void constraint_does_not_bypass_a_stamped_copy_that_the_backup_lacks(void **state)
{
    (void)state;
    restore();
    report_later_choice(n[0]);
    assert_int_equal(task(create(on_n2(build_service("db", 1)), "wait"), 1)->node, 0);
}

static void move_is_learned_from_the_unlisted_target_of_an_unfinished_move(void **state)
{
    struct txn *x;

    (void)state;
    (void)restored_database();
    start_move(n[0], n[1]);
    x = model_begin(&m);
    transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__CLEANING;
    model_commit(&m, x);
    model_advance(&m, MODEL_S(30));
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    model_settle(&m);
    assert_string_equal(state_on(n[2]), "current");
}

static void slot_that_never_ran_on_the_target_is_not_bound_to_the_moved_data(void **state)
{
    const struct volume_slot second = { "db", 2 };
    uint64_t db = database(NULL);
    struct txn *x;

    (void)state;
    start_move(n[0], n[1]);
    model_scale(&m, db, 2);
    model_settle(&m);
    assert_int_equal(volume_copy_of(volume_record(m.view, "data"), second)->node, n[1]);
    x = model_begin(&m);
    transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    model_commit(&m, x);
    assert_null(volume_copy_of(volume_record(m.view, "data"), second));
    run();
    assert_int_equal(volume_copy_of(volume_record(m.view, "data"), second)->node, n[1]);
}

/* The source is n0 after a rejoin. It has left again, and so never releases the volume. */
static void move_is_learned_from_its_target_while_it_is_being_aborted(void **state)
{
    uint64_t source;
    struct txn *x;

    (void)state;
    (void)restored_database();
    source = join("n0");
    report(source, "data", IDENTITY(.id = 101));
    start_move(source, n[1]);
    x = model_begin(&m);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__ABORTING;
    model_commit(&m, x);
    report(n[1], "data", IDENTITY(.id = 101, .move = 1));
    model_settle(&m);
    assert_string_equal(state_on(n[1]), "current");
}

static void new_replica_on_the_source_of_an_unfinished_move_keeps_its_volume(void **state)
{
    uint64_t db = database(NULL);
    struct txn *x;

    (void)state;
    set_state(n[2], NODE_STATE(DOWN));
    start_move(n[0], n[1]);
    x = model_begin(&m);
    transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__CLEANING;
    model_commit(&m, x);
    run();
    vanish(n[0], false);
    scale(db, 2);
    assert_int_equal(task(db, 2)->node, n[0]);
    x = model_begin(&m);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__COMPLETE;
    model_commit(&m, x);
    run();
    assert_string_equal(state_on(n[0]), "current");
}

static void new_replica_on_the_source_of_a_move_whose_commit_was_lost_keeps_its_volume(void **state)
{
    uint64_t db = database(NULL);
    struct txn *x;

    (void)state;
    allow_leaving_data(&m);
    restore();
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(SHUTDOWN));
    set_state(n[2], NODE_STATE(DOWN));
    start_move(n[0], n[1]);
    vanish(n[0], false);
    x = model_begin(&m);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__DISCARDING;
    model_commit(&m, x);
    report(n[1], "data", IDENTITY(.id = 101, .move = 1));
    pass(30);
    assert_string_equal(state_on(n[0]), "outdated");
    scale(db, 2);
    assert_int_equal(task(db, 2)->node, n[0]);
    x = model_begin(&m);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__ABORTED;
    model_commit(&m, x);
    run();
    assert_string_equal(state_on(n[0]), "current");
}

static void source_of_an_undone_move_is_recognized_after_a_rejoin(void **state)
{
    uint64_t again;
    struct txn *x;

    (void)state;
    (void)restored_database();
    report_moved(n[0], 0, 1, 4);
    x = model_begin(&m);
    volume_copy_on(txn_edit(x, view_object(m.view, volume_record(m.view, "data")->meta->key)), n[0])
        ->last_move = 1;
    model_commit(&m, x);
    again = join("n0");
    report_moved(again, 0, 1, 4);
    set_state(n[0], NODE_STATE(DOWN));
    assert_string_equal(state_on(again), "current");
}

static void earlier_copy_on_the_target_of_an_uncommitted_move_is_recorded(void **state)
{
    uint64_t db = database(NULL);

    (void)state;
    start_move(n[0], n[1]);
    model_scale(&m, db, 2);
    model_settle(&m);
    assert_int_equal(task(db, 2)->node, n[1]);
    report(n[1], "data", IDENTITY(.id = 7));
    model_settle(&m);
    assert_int_equal(volume_copy_id(volume_copy_on(volume_record(m.view, "data"), n[1])), 7);
}

static void chosen_target_of_a_missed_move_does_not_become_outdated(void **state)
{
    uint64_t again;

    (void)state;
    restore();
    report_moved(n[0], 0, 1, 4);
    report_moved(n[1], 5, 1, 4);
    again = join("n1");
    report_moved(again, 5, 1, 4);
    assert_string_equal(use(again, NULL), "");
    run();
    assert_string_equal(state_on(again), "unused");
    assert_string_equal(state_on(n[0]), "outdated");
}

static void run_on_the_target_of_an_unfinished_move_is_recorded(void **state)
{
    struct txn *x;

    (void)state;
    (void)restored_database();
    start_move(n[0], n[1]);
    x = model_begin(&m);
    transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__CLEANING;
    model_commit(&m, x);
    report_moved(n[1], 1, 1, 4);
    report_moved(n[2], 5, 1, 2);
    assert_string_equal(state_on(n[1]), "current");
    assert_string_equal(state_on(n[2]), "diverged");
}

static void restored_constraint_does_not_take_a_task_from_its_moved_volume(void **state)
{
    uint64_t db = create(on_n2(build_service("db", 1)), NULL);

    (void)state;
    (void)model_create(&m, VIEW_SERVICE, reader());
    run();
    restore();
    vanish(n[2], false);
    report(n[0], "data", IDENTITY(.id = 101, .move = 5));
    run();
    pass(3600);
    assert_int_equal(task(db, 1)->node, 0);
    constrain(db, NULL, false);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void task_of_the_backup_on_a_dead_node_does_not_count_as_a_later_use(void **state)
{
    uint64_t db = database("wait");

    (void)state;
    restore();
    pass(30);
    set_state(n[0], NODE_STATE(DOWN));
    pass(600);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void move_is_not_attributed_to_a_lost_copy_without_an_identity(void **state)
{
    (void)state;
    allow_leaving_data(&m);
    (void)model_create(&m, VIEW_SERVICE, mounting(build_service("db", 1), "data"));
    model_settle(&m);
    model_node_remove(&m, n[0]);
    run();
    pass(700);
    restore();
    vanish(n[1], false);
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    run();
    assert_string_equal(state_on(n[2]), "current");
}

static void target_that_the_restore_has_removed_returns_with_the_moved_volume(void **state)
{
    uint64_t db = restored_database();
    uint64_t again;
    struct txn *x;

    (void)state;
    start_move(n[0], n[1]);
    x = model_begin(&m);
    transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    model_commit(&m, x);
    model_node_remove(&m, n[1]);
    x = model_begin(&m);
    transfer_undo(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__ABORTED;
    model_commit(&m, x);
    vanish(n[0], false);
    again = join("n1");
    report(again, "data", IDENTITY(.id = 101, .move = 1));
    pass(30);
    assert_int_equal(task(db, 1)->node, again);
}

static void choice_before_the_first_report_holds_for_the_copy_that_the_node_has(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    assert_string_equal(use(n[0], NULL), "");
    vanish(n[0], false);
    report_later_choice(n[0]);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(task(db, 1)->volume->claims[0]->id, 7);
}

static void move_is_learned_after_another_replica_was_placed_on_its_target(void **state)
{
    uint64_t db = database(NULL);
    struct txn *x;

    (void)state;
    allow_leaving_data(&m);
    restore();
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(SHUTDOWN));
    run();
    start_move(n[0], n[2]);
    vanish(n[0], false);
    report(n[2], "data", IDENTITY(.id = 101, .move = 1));
    scale(db, 2);
    pass(30);
    assert_int_equal(task(db, 2)->node, n[2]);
    x = model_begin(&m);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__DISCARDING;
    model_commit(&m, x);
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
}

/* @node connects with a copy that @slot of the service "db" has written to. */
static void report_written(uint64_t node, uint64_t slot, uint64_t epoch)
{
    Swarm__V1__VolumeWriter writer = SWARM__V1__VOLUME_WRITER__INIT;
    Swarm__V1__VolumeWriter *writers[] = { &writer };

    writer.slot_hash = volume_writer_hash((struct volume_slot){ "db", slot });
    writer.epoch = epoch;
    report(node, "data", IDENTITY(.id = node, .n_writers = 1, .writers = writers));
    connect_node(node);
    run();
}

static void hash_of_a_slot_is_stable(void **state)
{
    (void)state;
    assert_int_equal(volume_writer_hash((struct volume_slot){ "db", 1 }), 0xb1f99d02);
}

static void unknown_volume_is_awaited_until_all_nodes_have_reported(void **state)
{
    uint64_t db;

    (void)state;
    restore_without(n[2], NULL);
    db = database("wait");
    pass(200000);
    assert_non_null(strstr(task(db, 1)->status->err, "may be on n2, which has not connected"));
    report_written(n[2], 1, 5);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_true(task(db, 1)->volume->claims[0]->must_exist);
}

static void removal_of_the_node_ends_the_wait_for_its_report(void **state)
{
    uint64_t db;

    (void)state;
    allow_leaving_data(&m);
    restore_without(n[2], NULL);
    db = database(NULL);
    pass(30);
    model_node_remove(&m, n[2]);
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void machine_that_joined_after_the_backup_is_awaited(void **state)
{
    uint64_t late;
    uint64_t db;

    (void)state;
    restore();
    db = database("wait");
    pass(30 * 86400);
    assert_string_equal(task(db, 1)->status->err,
                        "waiting for volume data: it may be on a machine that has not rejoined "
                        "since the restore (swarm.lost-volume=wait); to start empty, run "
                        "\"swarm volume create\" on a node");
    late = join("late");
    report_written(late, 1, 5);
    assert_int_equal(task(db, 1)->node, late);
}

static void further_replica_that_can_only_share_a_copy_does_not_wait(void **state)
{
    uint64_t db = create(on_n2(build_service("db", 1)), "wait");

    (void)state;
    restore();
    pass(60);
    scale(db, 2);
    assert_int_equal(task(db, 2)->node, n[2]);
}

static void choice_of_another_replicas_copy_does_not_start_a_task_on_a_third(void **state)
{
    Swarm__V1__VolumeWriter writer = SWARM__V1__VOLUME_WRITER__INIT;
    Swarm__V1__VolumeWriter *writers[] = { &writer };
    uint64_t db;

    (void)state;
    restore_without(n[2], NULL);
    writer.epoch = 4;
    writer.slot_hash = volume_writer_hash((struct volume_slot){ "db", 2 });
    report(n[0], "data", IDENTITY(.id = 7, .n_writers = 1, .writers = writers));
    writer.slot_hash = volume_writer_hash((struct volume_slot){ "db", 3 });
    report(n[1], "data", IDENTITY(.id = 8, .n_writers = 1, .writers = writers));
    db = create(build_service("db", 3), "wait");
    pass(60);
    scale(db, 2);
    assert_int_equal(task(db, 2)->node, n[0]);
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(use(n[0], NULL), "");
    run();
    assert_int_equal(task(db, 1)->node, 0);
}

static void unused_volume_from_before_the_restore_must_be_chosen(void **state)
{
    uint64_t db;

    (void)state;
    report(n[1], "data", IDENTITY(.id = 7, .requested = true));
    restore();
    db = database("wait");
    pass(3600);
    assert_non_null(strstr(task(db, 1)->status->err, "run \"swarm volume use\""));
    assert_string_equal(use(n[1], NULL), "");
    run();
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void task_that_was_starting_in_the_backup_creates_no_volume(void **state)
{
    Swarm__V1__Service *s = mounting(build_service("db", 1), "data");
    struct txn *x;
    uint64_t db;

    (void)state;
    build_label(s, "swarm.lost-volume", "wait");
    db = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    assert_false(task(db, 1)->volume->claims[0]->must_exist);
    x = model_begin(&m);
    volume_restored_require_volumes(m.view, x);
    model_commit(&m, x);
    assert_true(task(db, 1)->volume->claims[0]->must_exist);
    model_advance(&m, MODEL_S(1));
    restore();
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    pass(60);
    pass(60);
    assert_true(task(db, 1)->node == 0 || task(db, 1)->volume->claims[0]->must_exist);
}

static void starting_task_without_the_label_is_rejected_only_if_its_volume_has_moved(void **state)
{
    uint64_t db = model_create(&m, VIEW_SERVICE, mounting(build_service("db", 1), "data"));
    struct txn *x;

    (void)state;
    allow_leaving_data(&m);
    model_settle(&m);
    x = model_begin(&m);
    volume_restored_require_volumes(m.view, x);
    model_commit(&m, x);
    assert_false(task(db, 1)->volume->claims[0]->must_exist);
    assert_string_equal(task(db, 1)->volume->expected, "data");
}

static void removed_manager_is_awaited_until_the_volume_is_created(void **state)
{
    uint64_t db;

    (void)state;
    restore_without(0, "m2");
    db = database("wait");
    pass(200000);
    assert_non_null(strstr(task(db, 1)->status->err, "may be on m2, which has not rejoined"));
    report(n[1], "data", IDENTITY(.id = 7, .requested = true));
    run();
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void restore_does_not_delay_new_services_a_week_later(void **state)
{
    (void)state;
    restore_without(0, "m2");
    pass(7 * 86400 + 1);
    assert_int_equal(task(database("wait"), 1)->node, n[0]);
}

static void first_copy_that_is_reported_after_the_wait_is_diverged(void **state)
{
    uint64_t db;

    (void)state;
    allow_leaving_data(&m);
    restore_without(n[2], NULL);
    db = database(NULL);
    pass(500);
    assert_int_equal(task(db, 1)->node, 0);
    pass(100);
    assert_int_equal(task(db, 1)->node, n[0]);
    report_written(n[2], 1, 5);
    assert_string_equal(state_on(n[2]), "diverged");
    assert_string_equal(use(n[0], NULL), "");
    assert_string_equal(state_on(n[2]), "outdated");
}

static void lost_choice_for_one_replica_does_not_give_up_the_late_copy_of_another(void **state)
{
    Swarm__V1__VolumeStamp choice = SWARM__V1__VOLUME_STAMP__INIT;
    Swarm__V1__VolumeWriter writer = SWARM__V1__VOLUME_WRITER__INIT;
    Swarm__V1__VolumeWriter *writers[] = { &writer };
    Swarm__V1__Service *s = build_service("db", 2);
    uint64_t db;

    (void)state;
    restore_without(n[2], NULL);
    choice.lineage = 7;
    choice.epoch = writer.epoch = 9;
    writer.slot_hash = volume_writer_hash((struct volume_slot){ "db", 1 });
    report(n[0], "data", IDENTITY(.id = 7, .stamp = &choice, .n_writers = 1, .writers = writers));
    build_constraint(s, "node.hostname==n0");
    db = create(s, "new");
    pass(30);
    assert_int_equal(task(db, 2)->node, n[0]);
    report_written(n[2], 2, 5);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void update_returns_to_a_late_copy_if_no_task_has_started_without_it(void **state)
{
    Swarm__V1__VolumeWriter writer = SWARM__V1__VOLUME_WRITER__INIT;
    Swarm__V1__VolumeWriter *writers[] = { &writer };
    Swarm__V1__Service *edited;
    uint64_t db;

    (void)state;
    allow_leaving_data(&m);
    restore_without(n[2], NULL);
    db = database(NULL);
    model_advance(&m, MODEL_S(600));
    assert_int_equal(task(db, 1)->node, n[0]);
    writer.slot_hash = volume_writer_hash((struct volume_slot){ "db", 1 });
    writer.epoch = 5;
    report(n[2], "data", IDENTITY(.id = 7, .n_writers = 1, .writers = writers));
    connect_node(n[2]);
    model_settle(&m);
    edited = model_edit(&m, db);
    build_image(edited, "db:2");
    model_update(&m, edited);
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_true(task(db, 1)->volume->claims[0]->must_exist);
    assert_string_equal(state_on(n[2]), "current");
}

static void replicas_that_the_backup_lacks_get_their_own_latest_copies(void **state)
{
    uint64_t db;

    (void)state;
    restore();
    report_written(n[0], 2, 5);
    report_written(n[1], 1, 4);
    report_written(n[2], 1, 6);
    db = create(build_service("db", 2), NULL);
    pass(30);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_int_equal(task(db, 2)->node, n[0]);
    assert_string_equal(state_on(n[1]), "diverged");
}

static void constraint_does_not_bypass_the_first_copy(void **state)
{
    (void)state;
    restore();
    report_written(n[0], 1, 5);
    pass(30);
    assert_int_equal(task(create(on_n2(build_service("db", 1)), NULL), 1)->node, 0);
}

static void pending_slot_keeps_its_latest_copy_when_that_node_is_removed(void **state)
{
    uint64_t db;

    (void)state;
    restore();
    report_written(n[1], 1, 4);
    db = database("wait");
    assert_string_equal(state_on(n[1]), "current");
    report_written(n[2], 1, 6);
    assert_string_equal(state_on(n[1]), "diverged");
    model_node_remove(&m, n[2]);
    pass(3600);
    assert_non_null(strstr(task(db, 1)->status->err, "n2, which was removed"));
}

static void choice_for_one_replica_does_not_take_the_data_of_another(void **state)
{
    uint64_t db;

    (void)state;
    restore();
    report_written(n[1], 2, 5);
    report_written(n[2], 1, 6);
    assert_string_equal(use(n[1], NULL), "");
    db = create(build_service("db", 2), NULL);
    pass(30);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_int_equal(task(db, 2)->node, n[1]);
}

static void restored_task_that_starts_on_the_source_of_a_missed_move_diverges_it(void **state)
{
    uint64_t db = database(NULL);
    uint64_t next;

    (void)state;
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
    model_advance(&m, MODEL_S(10));
    next = model_in_slot(&m, db, 1);
    model_advance(&m, MODEL_S(1));
    restore();
    model_advance(&m, MODEL_S(1));
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    model_settle(&m);
    assert_string_equal(state_on(n[0]), "outdated");
    model_report(&m, next, TASK_STATE(RUNNING));
    model_settle(&m);
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(state_on(n[2]), "current");
}

static void choice_among_two_shared_copies_ends_the_wait_of_a_new_service(void **state)
{
    uint64_t db;

    (void)state;
    restore_without(n[1], NULL);
    pass(30);
    constrain(create(build_service("app", 1), "new"), "node.hostname==n0", false);
    (void)create(on_n2(build_service("other", 1)), "new");
    db = database("wait");
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(use(n[2], NULL), "");
    pass(30);
    assert_int_equal(task(db, 1)->node, n[2]);
}

/* Return: a new service that waits for the report of n1. Its constraint excludes n2, where another service runs. */
static uint64_t database_apart_from_shared_copy(void)
{
    uint64_t db = create(build_service("db", 0), "wait");

    constrain(db, "node.hostname!=n2", false);
    scale(db, 1);
    pass(60);
    assert_non_null(strstr(task(db, 1)->status->err, "may be on n1, which has not connected"));
    return db;
}

static void choice_of_an_excluded_copy_does_not_start_a_new_service_empty(void **state)
{
    Swarm__V1__ServiceSpec *spec;
    struct txn *x;
    uint64_t db;

    (void)state;
    restore_without(n[1], NULL);
    (void)create(on_n2(build_service("other", 1)), "new");
    pass(30);
    db = database_apart_from_shared_copy();
    assert_string_equal(use(n[2], NULL), "");
    pass(30);
    assert_int_equal(task(db, 1)->node, 0);
    assert_non_null(strstr(task(db, 1)->status->err,
                           "set swarm.lost-volume=new until it runs; meanwhile, no replica"));
    x = model_begin(&m);
    spec = txn_edit_service(x, view_service(m.view, db))->spec;
    pb_set_string(&spec->annotations->labels[0]->value, "new");
    model_commit(&m, x);
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void second_volume_from_the_backup_ends_the_wait_for_an_excluded_one(void **state)
{
    Swarm__V1__Service *third = mounting(build_service("third", 1), "files");
    Swarm__V1__Service *s = mounting(mounting(build_service("db", 1), "data"), "files");
    uint64_t db;

    (void)state;
    (void)create(on_n2(build_service("other", 1)), NULL);
    build_constraint(third, "node.hostname==n0");
    (void)model_create(&m, VIEW_SERVICE, third);
    run();
    pass(30);
    restore_without(n[1], NULL);
    build_constraint(s, "node.hostname!=n2");
    db = model_create(&m, VIEW_SERVICE, s);
    pass(60);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void excluded_copy_from_the_backup_does_not_start_a_new_service_empty(void **state)
{
    uint64_t db;

    (void)state;
    (void)create(on_n2(build_service("other", 1)), NULL);
    pass(30);
    restore_without(n[1], NULL);
    db = database_apart_from_shared_copy();
    report_written(n[1], 1, 5);
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void shared_copy_on_a_drained_node_does_not_end_the_wait_for_reports(void **state)
{
    Swarm__V1__Service *other = on_n2(build_service("other", 1));
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    allow_leaving_data(&m);
    build_label(other, "swarm.drain-volume", "leave");
    (void)create(other, NULL);
    pass(30);
    restore_without(n[1], NULL);
    model_node_availability(&m, n[2], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    build_label(s, "swarm.drain-volume", "leave");
    db = create(s, NULL);
    pass(500);
    assert_int_equal(task(db, 1)->node, 0);
    pass(100);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void choice_does_not_start_a_replica_on_another_copy(void **state)
{
    uint64_t db;

    (void)state;
    restore_without(n[2], NULL);
    report_written(n[0], 2, 5);
    report_written(n[1], 3, 6);
    db = create(build_service("db", 3), "wait");
    assert_string_equal(use(n[1], NULL), "");
    pass(30);
    assert_int_equal(task(db, 2)->node, n[0]);
    assert_int_equal(task(db, 3)->node, n[1]);
    assert_int_not_equal(task(db, 1)->node, n[0]);
}

static void move_from_before_the_restore_does_not_overrule_a_choice(void **state)
{
    uint64_t db = restored_database();

    (void)state;
    assert_string_equal(use(n[0], NULL), "");
    report(n[2], "data", IDENTITY(.id = 101, .move = 5));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void rejoin_ends_the_wait_for_the_former_node(void **state)
{
    uint64_t db;

    (void)state;
    allow_leaving_data(&m);
    restore_without(n[2], NULL);
    db = database(NULL);
    connect_node(join("n2"));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void created_copy_of_another_replica_does_not_end_the_wait(void **state)
{
    Swarm__V1__VolumeWriter writer = SWARM__V1__VOLUME_WRITER__INIT;
    Swarm__V1__VolumeWriter *writers[] = { &writer };
    uint64_t db;

    (void)state;
    writer.slot_hash = volume_writer_hash((struct volume_slot){ "db", 2 });
    writer.epoch = 5;
    restore_without(n[2], NULL);
    report(n[1], "data", IDENTITY(.id = 7, .requested = true, .n_writers = 1, .writers = writers));
    db = create(build_service("db", 2), "wait");
    pass(3600);
    assert_int_equal(task(db, 2)->node, n[1]);
    assert_int_equal(task(db, 1)->node, 0);
    report_written(n[2], 1, 6);
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void constraint_applies_to_a_copy_that_was_written_after_the_restore(void **state)
{
    (void)state;
    allow_leaving_data(&m);
    restore();
    pass(3600);
    report_written(n[0], 1, m.now_ns / 1000000);
    assert_int_equal(task(create(on_n2(build_service("db", 1)), NULL), 1)->node, n[2]);
}

static void constraint_chooses_among_the_copies_of_a_removed_service(void **state)
{
    (void)state;
    report_written(n[0], 1, 6);
    report_written(n[2], 2, 5);
    assert_int_equal(task(create(on_n2(build_service("other", 1)), "wait"), 1)->node, n[2]);
}

static void newer_copy_that_is_reported_after_a_run_on_the_stale_one_is_diverged(void **state)
{
    uint64_t db = restored_database_after_move();

    (void)state;
    pass(30);
    vanish(n[2], false);
    report_moved(n[2], 5, 1, task(db, 1)->volume->claims[0]->epoch);
    report_moved(n[1], 3, 1, 4);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[1]), "diverged");
}

static void report_writer(uint64_t node, uint64_t id, const char *service, uint64_t epoch)
{
    Swarm__V1__VolumeWriter writer = SWARM__V1__VOLUME_WRITER__INIT;
    Swarm__V1__VolumeWriter *writers[] = { &writer };

    writer.slot_hash = volume_writer_hash((struct volume_slot){ service, 1 });
    writer.epoch = epoch;
    report(node, "data", IDENTITY(.id = id, .n_writers = 1, .writers = writers));
    model_settle(&m);
}

/* Return: the service "db". Its task is assigned to the copy that "app" uses on n0, and has no status yet. */
static uint64_t database_assigned_to_shared_copy(void)
{
    uint64_t app;
    uint64_t db;

    allow_leaving_data(&m);
    restore();
    pass(60);
    app = create(build_service("app", 1), "new");
    report_writer(n[0], 101, "app", task(app, 1)->volume->claims[0]->epoch);
    db = model_create(&m, VIEW_SERVICE, mounting(build_service("db", 1), "data"));
    model_settle(&m);
    assert_int_equal(task(db, 1)->node, n[0]);
    return db;
}

static void slot_returns_to_its_lost_run_if_it_never_started_with_a_shared_copy(void **state)
{
    uint64_t db = database_assigned_to_shared_copy();

    (void)state;
    report_writer(n[2], 7, "db", 5);
    assert_string_equal(state_on(n[2]), "diverged");
    for (int i = 0; i < 2; i++) { /* a failed start there does not send it back */
        model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
        model_settle(&m);
        assert_int_equal(task(db, 1)->node, n[2]);
    }
    pass(30);
    assert_int_equal(task(db, 1)->volume->claims[0]->id, 7);
    assert_string_equal(state_on(n[2]), "current");
}

static void slot_that_waits_for_a_shared_copy_returns_to_its_lost_run(void **state)
{
    uint64_t db = database_assigned_to_shared_copy();

    (void)state;
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    model_node_state(&m, n[0], NODE_STATE(DISCONNECTED));
    model_settle(&m);
    assert_int_equal(task(db, 1)->node, 0);
    report_writer(n[2], 7, "db", 5);
    pass(2);
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void slot_returns_to_its_lost_run_if_its_new_volume_was_moved_before_a_start(void **state)
{
    const struct volume_slot first = { "db", 1 };
    struct txn *x;
    uint64_t web;
    uint64_t db;

    (void)state;
    allow_leaving_data(&m);
    restore();
    pass(60);
    db = model_create(&m, VIEW_SERVICE, mounting(build_service("db", 1), "data"));
    model_settle(&m);
    web = model_create(&m, VIEW_SERVICE, reader());
    model_settle(&m);
    assert_int_equal(task(web, 1)->node, n[0]);
    report(n[0], "data", IDENTITY(.id = 101));
    start_move(n[0], n[1]);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(SHUTDOWN));
    model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(SHUTDOWN));
    model_scale(&m, db, 0);
    model_scale(&m, web, 0);
    x = model_begin(&m);
    transfer_commit(m.view, view_cluster(m.view)->volume_moves[0], m.now_ns, x);
    edit_cluster(x)->volume_moves[0]->stage = SWARM__V1__VOLUME_MOVE__STAGE__COMPLETE;
    model_commit(&m, x);
    report(n[1], "data", IDENTITY(.id = 101, .move = 1));
    model_settle(&m);
    assert_int_equal(volume_copy_of(volume_record(m.view, "data"), first)->node, n[1]);
    report_writer(n[2], 7, "db", 5);
    scale(db, 1);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_string_equal(state_on(n[2]), "current");
    scale(web, 1);
    assert_int_equal(task(web, 1)->node, n[2]);
}

static void slot_that_never_started_beside_a_reader_waits_for_its_lost_run(void **state)
{
    Swarm__V1__Service *s = mounting(build_service("db", 1), "data");
    struct txn *x;
    uint64_t web;
    uint64_t db;

    (void)state;
    restore_without(n[2], NULL);
    pass(60);
    report(n[0], "data", IDENTITY(.id = 101));
    build_label(s, "swarm.lost-volume", "new");
    db = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    s = reader();
    build_label(s, "swarm.lost-volume", "new");
    web = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    assert_int_equal(task(web, 1)->node, n[0]);
    model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(RUNNING));
    x = model_begin(&m);
    pb_set_string(
        &txn_edit_service(x, view_service(m.view, db))->spec->annotations->labels[0]->value,
        "wait");
    model_commit(&m, x);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    pass(30);
    assert_int_equal(task(db, 1)->node, 0);
    report_writer(n[2], 7, "db", 5);
    connect_node(n[2]);
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void slot_keeps_a_shared_copy_that_a_user_has_imported(void **state)
{
    uint64_t db = database_assigned_to_shared_copy();
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, n[0]);

    (void)state;
    d->volumes[d->n_volumes - 1]->identity->imported_ns = m.now_ns;
    model_commit(&m, x);
    report_writer(n[2], 7, "db", 5);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void slot_keeps_a_shared_copy_that_does_not_list_its_run_yet(void **state)
{
    uint64_t db = database_assigned_to_shared_copy();

    (void)state;
    report_writer(n[2], 7, "db", 5);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(RUNNING));
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
    model_settle(&m);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    pass(30);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(state_on(n[2]), "diverged");
}

static void job_joins_a_service_whose_first_run_the_restore_has_lost(void **state)
{
    uint64_t job = create(build_job("backup", 1, 1), NULL);

    (void)state;
    assert_int_equal(task(job, 0)->node, n[0]);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    restore();
    report_written(n[2], 1, 5);
    (void)database(NULL);
    pass(30);
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[2]);
}

static void new_leader_asks_for_a_choice_of_the_volume_that_was_created_before(void **state)
{
    uint64_t db;

    (void)state;
    restore();
    pass(60);
    report(n[1], "data", IDENTITY(.id = 7, .requested = true));
    model_new_leader(&m);
    db = database("wait");
    assert_non_null(strstr(task(db, 1)->status->err, "run \"swarm volume use\""));
    assert_string_equal(use(n[1], NULL), "");
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void reported_run_does_not_silently_replace_a_chosen_copy(void **state)
{
    (void)state;
    scale(restored_database(), 0);
    report_written(n[1], 1, 5);
    assert_string_equal(use(n[1], NULL), "");
    pass(30);
    report_written(n[2], 1, m.now_ns / 1000000);
    assert_string_equal(state_on(n[1]), "current");
    assert_string_equal(state_on(n[2]), "diverged");
}

static void reader_waits_for_a_restored_copy_whose_node_is_removed(void **state)
{
    uint64_t service = model_create(&m, VIEW_SERVICE, reader());

    (void)state;
    run();
    assert_int_equal(task(service, 1)->node, n[0]);
    restore();
    model_advance(&m, MODEL_S(1));
    model_node_remove(&m, n[0]);
    run();
    assert_int_equal(task(service, 1)->node, 0);
}

/* Return: a job that had run on n0 at the time of the backup, before anything had written to its volume. */
static uint64_t restored_job(void)
{
    uint64_t job = create(build_job("backup", 1, 1), NULL);

    assert_int_equal(task(job, 0)->node, n[0]);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    report(n[0], "data", IDENTITY(.id = n[0]));
    restore();
    return job;
}

static void run_whose_status_is_still_to_come_is_not_taken_for_a_lost_one(void **state)
{
    uint64_t job = create(build_job("dump", 1, 1), "new");

    (void)state;
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    report_writer(n[0], 101, "dump", 5);
    restore();
    pass(30);
    model_update(&m, on_n2(model_edit(&m, job)));
    model_settle(&m);
    assert_int_equal(task(job, 0)->node, n[2]);
    assert_string_equal(state_on(n[0]), "current");
    report_writer(n[2], 7, "dump", task(job, 0)->volume->claims[0]->epoch);
    assert_string_equal(state_on(n[0]), "current");
    run();
    assert_string_equal(state_on(n[0]), "diverged");
}

static void job_finds_the_last_lost_run_if_an_earlier_one_is_reported_first(void **state)
{
    uint64_t job = restored_job();

    (void)state;
    report_written(n[1], 1, 5);
    report_written(n[2], 1, 7);
    pass(30);
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[2]);
}

static void job_that_has_read_an_earlier_lost_run_follows_the_last_one(void **state)
{
    uint64_t job = restored_job();

    (void)state;
    report_written(n[1], 1, 5);
    pass(30);
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[1]);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    report_written(n[2], 1, 7);
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[2]);
}

static void job_finds_the_lost_run_of_a_service_without_tasks(void **state)
{
    uint64_t job = restored_job();

    (void)state;
    report_written(n[2], 1, 5);
    pass(30);
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[2]);
    assert_int_equal(task(database(NULL), 1)->node, n[2]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(task_waits_for_a_manager_that_a_restore_has_removed),
        T(restored_store_learns_of_a_move),
        T(move_is_learned_if_its_source_reports_after_a_task_was_placed_there),
        T(import_on_the_source_of_a_missed_move_takes_precedence),
        T(target_stays_diverged_if_the_source_vanishes_after_a_task_has_run),
        T(missed_move_of_a_stale_copy_does_not_make_it_current),
        T(later_run_of_another_slot_does_not_make_a_stale_copy_current),
        T(task_waits_for_the_moved_copy_that_has_its_last_run),
        T(target_of_an_earlier_move_replaces_an_unused_stale_copy),
        T(target_of_an_earlier_move_is_diverged_if_a_task_has_the_stale_copy),
        T(recorded_copy_is_current_again_if_it_reports_a_later_run),
        T(stale_source_of_a_missed_move_is_not_diverged),
        T(full_list_of_writers_may_lack_only_older_runs),
        T(rejected_target_of_a_move_is_diverged_although_it_is_in_use),
        T(restored_store_learns_of_a_choice),
        T(failover_and_return_that_a_restore_has_lost_leave_a_diverged_copy),
        T(choice_that_is_reported_too_late_after_a_restore_is_diverged),
        T(move_that_is_reported_long_after_a_restore_stops_no_task),
        T(outdated_entry_does_not_make_the_target_of_a_later_move_outdated),
        T(missed_move_is_found_while_one_of_its_copies_is_being_moved),
        T(task_that_is_placed_after_a_restore_may_have_written_already),
        T(task_waits_if_only_one_of_its_volumes_was_moved),
        T(volume_that_the_backup_lacks_is_used_if_it_is_reported_soon),
        T(stamped_copy_that_the_backup_lacks_is_diverged_if_it_is_reported_late),
        T(constraint_does_not_bypass_a_stamped_copy_that_the_backup_lacks),
        T(move_is_learned_from_the_unlisted_target_of_an_unfinished_move),
        T(slot_that_never_ran_on_the_target_is_not_bound_to_the_moved_data),
        T(move_is_learned_from_its_target_while_it_is_being_aborted),
        T(new_replica_on_the_source_of_an_unfinished_move_keeps_its_volume),
        T(new_replica_on_the_source_of_a_move_whose_commit_was_lost_keeps_its_volume),
        T(source_of_an_undone_move_is_recognized_after_a_rejoin),
        T(earlier_copy_on_the_target_of_an_uncommitted_move_is_recorded),
        T(chosen_target_of_a_missed_move_does_not_become_outdated),
        T(run_on_the_target_of_an_unfinished_move_is_recorded),
        T(restored_constraint_does_not_take_a_task_from_its_moved_volume),
        T(task_of_the_backup_on_a_dead_node_does_not_count_as_a_later_use),
        T(move_is_not_attributed_to_a_lost_copy_without_an_identity),
        T(target_that_the_restore_has_removed_returns_with_the_moved_volume),
        T(choice_before_the_first_report_holds_for_the_copy_that_the_node_has),
        T(move_is_learned_after_another_replica_was_placed_on_its_target),
        T(hash_of_a_slot_is_stable),
        T(unknown_volume_is_awaited_until_all_nodes_have_reported),
        T(removal_of_the_node_ends_the_wait_for_its_report),
        T(machine_that_joined_after_the_backup_is_awaited),
        T(further_replica_that_can_only_share_a_copy_does_not_wait),
        T(choice_of_another_replicas_copy_does_not_start_a_task_on_a_third),
        T(unused_volume_from_before_the_restore_must_be_chosen),
        T(task_that_was_starting_in_the_backup_creates_no_volume),
        T(starting_task_without_the_label_is_rejected_only_if_its_volume_has_moved),
        T(removed_manager_is_awaited_until_the_volume_is_created),
        T(restore_does_not_delay_new_services_a_week_later),
        T(first_copy_that_is_reported_after_the_wait_is_diverged),
        T(lost_choice_for_one_replica_does_not_give_up_the_late_copy_of_another),
        T(update_returns_to_a_late_copy_if_no_task_has_started_without_it),
        T(replicas_that_the_backup_lacks_get_their_own_latest_copies),
        T(constraint_does_not_bypass_the_first_copy),
        T(pending_slot_keeps_its_latest_copy_when_that_node_is_removed),
        T(choice_for_one_replica_does_not_take_the_data_of_another),
        T(restored_task_that_starts_on_the_source_of_a_missed_move_diverges_it),
        T(choice_among_two_shared_copies_ends_the_wait_of_a_new_service),
        T(choice_of_an_excluded_copy_does_not_start_a_new_service_empty),
        T(second_volume_from_the_backup_ends_the_wait_for_an_excluded_one),
        T(excluded_copy_from_the_backup_does_not_start_a_new_service_empty),
        T(shared_copy_on_a_drained_node_does_not_end_the_wait_for_reports),
        T(choice_does_not_start_a_replica_on_another_copy),
        T(move_from_before_the_restore_does_not_overrule_a_choice),
        T(rejoin_ends_the_wait_for_the_former_node),
        T(created_copy_of_another_replica_does_not_end_the_wait),
        T(constraint_applies_to_a_copy_that_was_written_after_the_restore),
        T(constraint_chooses_among_the_copies_of_a_removed_service),
        T(newer_copy_that_is_reported_after_a_run_on_the_stale_one_is_diverged),
        T(slot_returns_to_its_lost_run_if_it_never_started_with_a_shared_copy),
        T(slot_that_waits_for_a_shared_copy_returns_to_its_lost_run),
        T(slot_returns_to_its_lost_run_if_its_new_volume_was_moved_before_a_start),
        T(slot_that_never_started_beside_a_reader_waits_for_its_lost_run),
        T(slot_keeps_a_shared_copy_that_a_user_has_imported),
        T(slot_keeps_a_shared_copy_that_does_not_list_its_run_yet),
        T(job_joins_a_service_whose_first_run_the_restore_has_lost),
        T(reported_run_does_not_silently_replace_a_chosen_copy),
        T(reader_waits_for_a_restored_copy_whose_node_is_removed),
        T(run_whose_status_is_still_to_come_is_not_taken_for_a_lost_one),
        T(job_finds_the_last_lost_run_if_an_earlier_one_is_reported_first),
        T(job_that_has_read_an_earlier_lost_run_follows_the_last_one),
        T(job_finds_the_lost_run_of_a_service_without_tasks),
        T(new_leader_asks_for_a_choice_of_the_volume_that_was_created_before),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
