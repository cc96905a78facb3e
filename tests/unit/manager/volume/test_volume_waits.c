/* SPDX-License-Identifier: Apache-2.0
 * Why a task waits for a home, and the commands and labels that end the wait. */
#include "manager/storage/move/transfer.h"
#include "manager/volume/edit.h"
#include "manager/volume/moving_volume.h"
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/machines.h"

/* Return: db, which has left "rows" on machine 0, and runs with "newer" on machine 1. Both machines are up. */
static uint64_t diverged_db(void)
{
    const uint64_t db = deploy_db(NAMED, "new");

    switch_off(0);
    task_writes(db, 1, "newer");
    switch_on(0);
    update(labeled(model_edit(&m, db), LOST, NULL));
    return db;
}

/* ---- each reason ---- */

static void wait_for_a_down_node_ends_with_an_empty_volume_and_keeps_the_old_copy(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    switch_off(0);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm volume use --empty ");
    assert_int_equal(use_copy(2, "data", NULL, false), SW_E_NOT_FOUND);
    assert_int_equal(use_copy(2, "data", NULL, true), 0);
    assert_runs(db, 1, 2, "");
    switch_on(0);
    assert_runs(db, 1, 2, "");
    assert_string_equal(copy_state(0, "data"), "diverged");
}

static void import_during_an_outage_is_used_only_when_it_is_chosen(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    switch_off(0);
    create_volume(2, "data", "import");
    assert_waits(db, 1, REASON(HELD), 2, "swarm volume use ");
    assert_int_equal(use_copy(2, "data", NULL, false), 0);
    switch_on(0);
    assert_runs(db, 1, 2, "import");
    assert_string_equal(copy_state(0, "data"), "outdated");
}

static void first_placement_does_not_choose_between_two_copies(void **state)
{
    (void)state;
    create_volume(1, "data", "trial");
    create_volume(2, "data", "real");
    const uint64_t db = deploy(service("db", 1, NAMED));
    assert_waits(db, 1, REASON(HELD), 2, "swarm volume use ");
    assert_int_equal(use_copy(2, "data", NULL, false), 0);
    assert_runs(db, 1, 2, "real");
}

static void copy_of_a_standalone_container_holds_nothing(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);
    const uint64_t first = model_in_slot(&m, db, 1);

    (void)state;
    create_volume(1, "data", "");
    strcpy(on_disk(1, "data")->text, "other");
    elapse(60);
    assert_int_equal(model_in_slot(&m, db, 1), first);
    assert_string_equal(copy_state(1, "data"), "unused");
}

static void task_with_data_on_two_machines_waits_until_one_is_chosen(void **state)
{
    (void)state;
    (void)deploy_db(NAMED, NULL);
    (void)deploy(with(build_service("log", 1), NAMED, "wal"));
    strcpy(on_disk(1, "wal")->text, "segments");
    const uint64_t both = deploy(with(service("both", 1, NAMED), NAMED, "wal"));
    assert_waits(both, 1, REASON(SPLIT), 1, "swarm volume move wal n0");
    create_volume(0, "wal", "segments");
    assert_int_equal(use_copy(0, "wal", NULL, false), 0);
    assert_runs(both, 1, 0, "rows");
}

static void missing_directory_is_awaited_and_another_of_that_name_is_not_used(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);
    struct disk_volume aside = *on_disk(0, "data");

    (void)state;
    set_replicas(db, 0);
    aside.identity = pb_clone(aside.identity);
    delete_volume(0, "data", false);
    set_replicas(db, 1);
    assert_waits(db, 1, REASON(MISSING), 0, "swarm volume ");
    *on_disk(0, "") = (struct disk_volume){ "data", .identity = pb_clone(IDENTITY(.id = 7)) };
    elapse(3600);
    assert_waits(db, 1, REASON(MISSING), 0, "swarm volume ");
    delete_volume(0, "data", true);
    *on_disk(0, "") = aside;
    elapse(6);
    assert_runs(db, 1, 0, "rows");
}

static void rejection_for_a_missing_directory_is_not_followed_by_an_empty_start(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    machines[0].delays_reports = true;
    set_replicas(db, 0);
    delete_volume(0, "data", false);
    set_replicas(db, 1);
    for (int i = 0; i < 10; i++)
        elapse(6);
    assert_true(runs_on(db, 1) == NOWHERE && on_disk(0, "data") == NULL);
}

static void volume_rm_makes_the_task_wait_until_the_volume_is_created(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    set_replicas(db, 0);
    delete_volume(0, "data", true);
    set_replicas(db, 1);
    assert_waits(db, 1, REASON(MISSING), 0, "swarm volume ");
    create_volume(0, "data", "");
    assert_runs(db, 1, 0, "");
}

static void import_on_the_machine_of_a_missing_home_ends_the_wait(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    set_replicas(db, 0);
    delete_volume(0, "data", false);
    set_replicas(db, 1);
    create_volume(0, "data", "import");
    assert_runs(db, 1, 0, "import");
}

static void service_that_is_created_after_volume_rm_starts_empty(void **state)
{
    model_delete(&m, deploy_db(kind_of(state), NULL));
    elapse(6);
    delete_volume(0, volume_of(kind_of(state)), true);
    const uint64_t db = deploy(only_on(service("db", 1, kind_of(state)), 2));
    assert_runs(db, 1, 2, "");
}

static void new_replica_does_not_open_the_diverged_copy_of_another(void **state)
{
    const uint64_t db = diverged_db();

    (void)state;
    set_availability(2, AVAILABILITY(PAUSE));
    update(one_per_node(model_edit(&m, db)));
    set_replicas(db, 2);
    assert_waits(db, 2, REASON(OCCUPIED), 0, "swarm volume use n0/data");
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    assert_runs(db, 1, 1, "newer");
    assert_runs(db, 2, 0, "rows");
}

static void paused_or_full_home_is_awaited_whatever_the_label_says(void **state)
{
    Swarm__V1__Service *s = labeled(service("db", 1, NAMED), LOST, "new");
    uint64_t db, large;

    (void)state;
    build_reserve(s, 3000000000, 0);
    db = deploy(s);
    set_availability(0, AVAILABILITY(PAUSE));
    end_task(db, 1, TASK_STATE(FAILED));
    assert_waits(db, 1, REASON(NODE_REFUSES), 0, "swarm volume move data ");
    set_availability(0, AVAILABILITY(ACTIVE));
    assert_int_equal(runs_on(db, 1), 0);
    set_replicas(db, 0);
    build_reserve(s = only_on(build_service("large", 1), 0), 2000000000, 0);
    large = deploy(s);
    set_replicas(db, 1);
    elapse(3600);
    assert_waits(db, 1, REASON(NODE_REFUSES), 0, "swarm volume move data ");
    set_replicas(large, 0);
    assert_int_equal(runs_on(db, 1), 0);
}

static void disconnected_home_is_awaited_whatever_the_label_says(void **state)
{
    const uint64_t db = deploy_db(NAMED, "new");

    (void)state;
    set_replicas(db, 0);
    machines[0].is_off = true;
    model_node_state(&m, n[0], NODE_STATE(DISCONNECTED));
    set_replicas(db, 1);
    assert_int_equal(task(db, 1)->node, 0);
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

/* ---- swarm.lost-volume and swarm.drain-volume ---- */

static void limited_wait_ends_with_an_empty_home_and_a_diverged_copy(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), "10m");

    switch_off(0);
    elapse(580);
    assert_waits(db, 1, REASON(DOWN), 0, "10m");
    elapse(20);
    assert_runs(db, 1, 1, "");
    assert_true(task(db, 1)->volume->left);
    switch_on(0);
    assert_runs(db, 1, 1, "");
    assert_string_equal(copy_state(0, volume_of(kind_of(state))), "diverged");
    assert_int_equal(use_copy(0, volume_of(kind_of(state)), NULL, false), 0);
    assert_runs(db, 1, 0, "rows");
}

static void task_continues_after_an_outage_that_is_shorter_than_the_limit(void **state)
{
    const uint64_t db = deploy_db(NAMED, "10m");
    const uint64_t first = model_in_slot(&m, db, 1);

    (void)state;
    for (int i = 0; i < 2; i++) {
        switch_off(0);
        elapse(500);
        switch_on(0);
    }
    assert_int_equal(model_in_slot(&m, db, 1), first);
}

static void removal_of_a_down_node_neither_ends_nor_restarts_the_wait(void **state)
{
    const uint64_t db = deploy_db(NAMED, "10m");

    (void)state;
    switch_off(0);
    elapse(400);
    remove_node(0);
    elapse(100);
    assert_waits(db, 1, REASON(DOWN), 0, "10m");
    elapse(100);
    assert_runs(db, 1, 1, "");
}

static void time_without_a_leader_and_clock_jumps_do_not_end_the_wait(void **state)
{
    const uint64_t db = deploy_db(NAMED, "10m");

    (void)state;
    switch_off(0);
    m.now_ns += MODEL_S(3600);
    model_new_leader(&m);
    elapse(60);
    m.now_ns += MODEL_S(3600);
    scheduler_note_clock_jump(m.sched);
    elapse(60);
    assert_int_equal(runs_on(db, 1), NOWHERE);
    elapse(600);
    assert_int_equal(runs_on(db, 1), 1);
}

static void default_of_the_cluster_applies_unless_a_user_of_the_home_has_the_label(void **state)
{
    const uint64_t db = deploy_db(NAMED, "wait");
    const uint64_t web = deploy(service("web", 1, NAMED));

    (void)state;
    set_cluster_default(&m, LOST, "new");
    switch_off(0);
    assert_true(runs_on(db, 1) == NOWHERE && runs_on(web, 1) == NOWHERE);
    update(labeled(model_edit(&m, db), LOST, NULL));
    assert_true(runs_on(db, 1) == 1 && runs_on(web, 1) == 1);
}

static void readers_and_jobs_go_along_when_the_writer_leaves(void **state)
{
    (void)state;
    const uint64_t db = deploy_db(NAMED, "new");
    const uint64_t web = deploy(service("web", 1, READ_ONLY));
    const uint64_t job = deploy(with(build_job("dump", 1, 1), NAMED, "data"));
    end_task(job, 0, TASK_STATE(COMPLETE));
    switch_off(0);
    task_writes(db, 1, "newer");
    elapse(6);
    assert_runs(web, 1, 1, "newer");
    switch_on(0);
    update(model_edit(&m, job));
    assert_runs(job, 0, 1, "newer");
}

static void lost_volume_new_leaves_a_missing_directory(void **state)
{
    const uint64_t db = deploy_db(NAMED, "new");

    (void)state;
    set_replicas(db, 0);
    delete_volume(0, "data", false);
    set_replicas(db, 1);
    assert_int_not_equal(runs_on(db, 1), NOWHERE);
}

static void limited_wait_starts_empty_at_once_after_volume_rm(void **state)
{
    const uint64_t db = deploy_db(NAMED, "10m");

    (void)state;
    set_replicas(db, 0);
    delete_volume(0, "data", true);
    set_replicas(db, 1);
    assert_int_not_equal(runs_on(db, 1), NOWHERE);
    assert_false(task(db, 1)->volume->left);
}

static void late_write_is_diverged_at_once_with_a_limited_wait(void **state)
{
    const uint64_t db = deploy(labeled(service("db", 1, PROJECT), LOST, "10m"));

    (void)state;
    switch_off(0);
    strcpy(on_disk(0, "data")->text, "late");
    const uint64_t second = model_in_slot(&m, db, 1);
    switch_on(0);
    assert_int_equal(model_in_slot(&m, db, 1), second);
    assert_string_equal(copy_state(0, "data"), "diverged");
}

static void drain_volume_leave_waits_or_leaves_as_lost_volume_says(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    update(labeled(model_edit(&m, db), DRAIN, "leave"));
    set_availability(0, AVAILABILITY(DRAIN));
    elapse(3600);
    assert_waits(db, 1, REASON(NODE_REFUSES), 0, "swarm volume move data ");
    update(labeled(model_edit(&m, db), LOST, "10m"));
    assert_runs(db, 1, 1, "");
    assert_string_equal(copy_state(0, "data"), "diverged");
}

static void lost_volume_new_leaves_the_data_in_a_drain(void **state)
{
    const uint64_t db = deploy_db(NAMED, "new");

    (void)state;
    set_availability(0, AVAILABILITY(DRAIN));
    assert_runs(db, 1, 1, "");
    assert_string_equal(copy_state(0, "data"), "diverged");
}

/* ---- constraints ---- */

static void new_constraint_keeps_the_old_task_until_the_move_and_a_rollback_ends_that(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    update(only_on(model_edit(&m, db), 2));
    elapse(3600);
    assert_null(on_disk(2, "data"));
    assert_int_equal(model_count(&m, db, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
    model_rollback(&m, db);
    elapse(6);
    assert_runs(db, 1, 0, "rows");
}

static void constraint_does_not_choose_a_diverged_copy(void **state)
{
    const uint64_t db = diverged_db();

    (void)state;
    update(only_on(model_edit(&m, db), 0));
    elapse(3600);
    assert_string_equal(copy_state(0, "data"), "diverged");
    assert_int_not_equal(runs_on(db, 1), 0);
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    assert_runs(db, 1, 0, "rows");
}

static void new_service_that_its_constraints_keep_from_the_home_gets_no_copy(void **state)
{
    (void)state;
    (void)deploy_db(NAMED, NULL);
    const uint64_t editor = deploy(only_on(service("editor", 1, NAMED), 2));
    assert_waits(editor, 1, REASON(NODE_REFUSES), 0, "swarm volume move data ");
}

/* ---- swarm volume use ---- */

static void use_of_the_home_accepts_a_failover_and_restarts_nothing(void **state)
{
    const uint64_t db = diverged_db();
    const uint64_t running = model_in_slot(&m, db, 1);

    (void)state;
    assert_int_equal(use_copy(1, "data", "n2", false), SW_E_PRECONDITION);
    assert_int_equal(use_copy(1, "data", "n1", false), 0);
    assert_int_equal(model_in_slot(&m, db, 1), running);
    assert_string_equal(copy_state(0, "data"), "outdated");
}

static void use_stops_the_former_task_before_the_next_starts_and_can_be_undone(void **state)
{
    const uint64_t db = diverged_db();

    (void)state;
    machines[1].delays_stops = true;
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    assert_int_equal(runs_on(db, 1), NOWHERE);
    model_new_leader(&m);
    machines[1].delays_stops = false;
    elapse(6);
    assert_runs(db, 1, 0, "rows");
    assert_string_equal(copy_state(1, "data"), "outdated");
    assert_int_equal(use_copy(1, "data", NULL, false), 0);
    assert_runs(db, 1, 1, "newer");
}

static void use_needs_all_volumes_of_the_task_and_switches_them(void **state)
{
    const uint64_t db = deploy(with(service("db", 1, NAMED), NAMED, "wal"));

    (void)state;
    task_writes(db, 1, "rows");
    strcpy(on_disk(0, "wal")->text, "segments");
    create_volume(2, "data", "import");
    assert_int_equal(use_copy(2, "data", NULL, false), SW_E_PRECONDITION);
    create_volume(2, "wal", "import");
    assert_int_equal(use_copy(2, "wal", NULL, false), 0);
    assert_runs(db, 1, 2, "import");
    assert_string_equal(copy_state(0, "data"), "outdated");
    assert_string_equal(copy_state(0, "wal"), "outdated");
}

static void use_with_from_changes_only_that_replica(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));

    (void)state;
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    create_volume(2, "data", "import");
    assert_int_equal(use_copy(2, "data", NULL, false), SW_E_PRECONDITION);
    assert_int_not_equal(use_copy(2, "data", "n9", false), 0);
    assert_int_equal(use_copy(2, "data", "n1", false), 0);
    assert_runs(db, 1, 0, "one");
    assert_runs(db, 2, 2, "import");
}

static void use_refuses_a_node_that_another_replica_fills(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));

    (void)state;
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    elapse(6);
    assert_int_equal(use_copy(1, "data", "n0", false), SW_E_PRECONDITION);
    set_replicas(db, 1);
    assert_int_equal(use_copy(1, "data", "n0", false), SW_E_PRECONDITION);
    assert_runs(db, 1, 0, "one");
}

static void copy_of_a_second_replica_replaces_that_of_the_first_only_with_from(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 1, NAMED)));

    (void)state;
    task_writes(db, 1, "one");
    elapse(6);
    back_up_state();
    set_replicas(db, 2);
    task_writes(db, 2, "two");
    restore_state();
    for (int i = 0; i < 3; i++)
        switch_on(i);
    assert_int_equal(use_copy(1, "data", NULL, false), SW_E_PRECONDITION);
    assert_runs(db, 1, 0, "one");
    assert_int_equal(use_copy(1, "data", "n0", false), 0);
    assert_runs(db, 1, 1, "two");
}

static void copy_that_holds_one_replica_is_not_given_to_a_new_one(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 1, NAMED)));

    (void)state;
    task_writes(db, 1, "old");
    elapse(6);
    back_up_state();
    create_volume(1, "data", "new");
    assert_int_equal(use_copy(1, "data", NULL, false), 0);
    restore_state();
    set_availability(2, AVAILABILITY(DRAIN));
    for (int i = 0; i < 3; i++)
        switch_on(i);
    set_replicas(db, 2);
    assert_int_equal(use_copy(1, "data", NULL, false), 0);
    assert_runs(db, 1, 1, "new");
}

/* The record is that of a backup from the time when only one node was active. */
static void choose_copies_of_replicas_that_share_a_home(int first)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));
    Swarm__V1__VolumeCopy *shared;
    Swarm__V1__Volume *record;
    struct txn *x;

    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    set_replicas(db, 0);
    x = model_begin(&m);
    record = txn_edit(x, view_object(m.view, volume_record(m.view, "data")->meta->key));
    shared = volume_edit_add_copy(record, view_node(m.view, n[2]), m.now_ns);
    shared->token = shared->slot = 1;
    volume_edit_bind_all(record->copies[0], shared);
    volume_edit_bind_all(record->copies[1], shared);
    model_commit(&m, x);
    set_replicas(db, 2);
    assert_int_equal(use_copy(first, "data", NULL, false), 0);
    assert_waits(db, 2 - first, REASON(HELD), 1 - first, "swarm volume use ");
    assert_int_equal(use_copy(1 - first, "data", NULL, false), 0);
    assert_runs(db, 1, 0, "one");
    assert_runs(db, 2, 1, "two");
}

static void copy_of_the_first_replica_in_a_shared_home_is_chosen_only_for_it(void **state)
{
    (void)state;
    choose_copies_of_replicas_that_share_a_home(0);
}

static void copy_of_the_second_replica_in_a_shared_home_is_chosen_only_for_it(void **state)
{
    (void)state;
    choose_copies_of_replicas_that_share_a_home(1);
}

static void use_is_refused_if_it_cannot_start_empty_as_asked_and_during_a_move(void **state)
{
    const uint64_t db = diverged_db();

    (void)state;
    assert_int_equal(use_copy(0, "data", NULL, true), SW_E_PRECONDITION);
    start_move(n[1], n[2]);
    assert_int_equal(use_copy(0, "data", NULL, false), SW_E_CONFLICT);
    assert_runs(db, 1, 1, "newer");
}

static void folder_that_a_user_has_copied_and_chosen_ties_although_no_task_wrote_to_it(void **state)
{
    const uint64_t db = deploy_db(BIND, NULL);

    (void)state;
    assert_int_equal(use_copy(2, FOLDER, NULL, false), 0);
    assert_int_equal(runs_on(db, 1), 2);
    switch_off(2);
    assert_waits(db, 1, REASON(DOWN), 2, "swarm volume use ");
}

static void outdated_copy_is_diverged_again_when_the_service_starts_empty(void **state)
{
    const uint64_t db = diverged_db();

    (void)state;
    assert_int_equal(use_copy(1, "data", NULL, false), 0);
    switch_off(1);
    assert_waits(db, 1, REASON(DOWN), 1, "swarm volume use --empty ");
    assert_int_equal(use_copy(2, "data", NULL, true), 0);
    assert_runs(db, 1, 2, "");
    assert_string_equal(copy_state(0, "data"), "diverged");
}

static void task_does_not_ask_for_a_choice_while_a_move_waits_for_a_node(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    start_move(n[0], n[1]);
    switch_off(0);
    assert_waits(db, 1, REASON(MOVE_FAILED), 0, "swarm node rm --force n0");
}

static void task_whose_home_is_paused_says_so_and_stops_no_other_task(void **state)
{
    uint64_t web, db;

    (void)state;
    create_volume(2, "data", "rows");
    web = deploy(with(build_service("web", 1), PROJECT, "conf"));
    set_availability(2, AVAILABILITY(PAUSE));
    db = deploy(with(service("db", 1, NAMED), PROJECT, "conf"));
    assert_waits(db, 1, REASON(NODE_REFUSES), 2, "swarm volume move ");
    assert_int_equal(runs_on(web, 1), 0);
}

static void write_in_the_last_status_ties_although_the_clock_was_set_back(void **state)
{
    const uint64_t db = deploy(service("db", 1, PROJECT));

    (void)state;
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    m.clock_lead_ns = MODEL_S(3600);
    machines[0].delays_reports = true;
    task_writes(db, 1, "rows");
    end_task(db, 1, TASK_STATE(FAILED));
    assert_true(volume_copy_on(volume_record(m.view, "data"), n[0])->has_data);
}

static void first_home_on_the_target_of_a_move_has_the_id_of_the_moved_copy(void **state)
{
    struct txn *x;

    (void)state;
    create_volume(0, "data", "");
    start_move(n[0], n[1]);
    elapse(6);
    transfer_commit(m.view, moving_volume_at(m.view, 0), m.now_ns, x = model_begin(&m));
    model_commit(&m, x);
    machines[1].delays_starts = true;
    const uint64_t db = deploy(only_on(service("db", 1, NAMED), 1));
    assert_int_equal(task(db, 1)->volume->claims[0]->id, on_disk(0, "data")->identity->id);
}

static void task_names_the_stalled_move_of_a_volume_that_a_choice_would_switch_too(void **state)
{
    (void)state;
    (void)deploy(with(service("db", 1, NAMED), NAMED, "log"));
    const uint64_t logs = deploy(with(build_service("logs", 1), NAMED, "log"));
    start_move(n[0], n[1]);
    switch_off(0);
    assert_waits(logs, 1, REASON(MOVE_FAILED), 0, "swarm node rm --force n0");
}

static void wait_of_one_replica_names_the_home_to_replace(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));

    (void)state;
    switch_off(0);
    switch_off(1);
    assert_waits(db, 2, REASON(DOWN), 1, "swarm volume use --empty --from n1 NODE/data");
    assert_int_equal(use_copy(2, "data", "n1", true), 0);
    assert_runs(db, 2, 2, "");
}

static void replicas_do_not_spread_from_a_shared_home_that_is_held(void **state)
{
    Swarm__V1__Service *s = service("db", 2, PROJECT);

    (void)state;
    build_spread(s, "node.labels.zone");
    set_availability(1, AVAILABILITY(PAUSE));
    set_availability(2, AVAILABILITY(PAUSE));
    const uint64_t db = deploy(s);
    set_availability(1, AVAILABILITY(ACTIVE));
    create_volume(2, "data", "rows");
    assert_waits(db, 1, REASON(HELD), 2, "swarm volume use ");
    assert_waits(db, 2, REASON(HELD), 2, "swarm volume use ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        M(wait_for_a_down_node_ends_with_an_empty_volume_and_keeps_the_old_copy),
        M(import_during_an_outage_is_used_only_when_it_is_chosen),
        M(first_placement_does_not_choose_between_two_copies),
        M(copy_of_a_standalone_container_holds_nothing),
        M(task_with_data_on_two_machines_waits_until_one_is_chosen),
        M(missing_directory_is_awaited_and_another_of_that_name_is_not_used),
        M(rejection_for_a_missing_directory_is_not_followed_by_an_empty_start),
        M(volume_rm_makes_the_task_wait_until_the_volume_is_created),
        M(import_on_the_machine_of_a_missing_home_ends_the_wait),
        WITH(NAMED, service_that_is_created_after_volume_rm_starts_empty),
        WITH(PROJECT, service_that_is_created_after_volume_rm_starts_empty),
        WITH(IMAGE, service_that_is_created_after_volume_rm_starts_empty),
        M(new_replica_does_not_open_the_diverged_copy_of_another),
        M(paused_or_full_home_is_awaited_whatever_the_label_says),
        M(disconnected_home_is_awaited_whatever_the_label_says),
        ALL_KINDS(limited_wait_ends_with_an_empty_home_and_a_diverged_copy),
        M(task_continues_after_an_outage_that_is_shorter_than_the_limit),
        M(removal_of_a_down_node_neither_ends_nor_restarts_the_wait),
        M(time_without_a_leader_and_clock_jumps_do_not_end_the_wait),
        M(default_of_the_cluster_applies_unless_a_user_of_the_home_has_the_label),
        M(readers_and_jobs_go_along_when_the_writer_leaves),
        M(lost_volume_new_leaves_a_missing_directory),
        M(limited_wait_starts_empty_at_once_after_volume_rm),
        M(late_write_is_diverged_at_once_with_a_limited_wait),
        M(drain_volume_leave_waits_or_leaves_as_lost_volume_says),
        M(lost_volume_new_leaves_the_data_in_a_drain),
        M(new_constraint_keeps_the_old_task_until_the_move_and_a_rollback_ends_that),
        M(constraint_does_not_choose_a_diverged_copy),
        M(new_service_that_its_constraints_keep_from_the_home_gets_no_copy),
        M(use_of_the_home_accepts_a_failover_and_restarts_nothing),
        M(use_stops_the_former_task_before_the_next_starts_and_can_be_undone),
        M(use_needs_all_volumes_of_the_task_and_switches_them),
        M(use_with_from_changes_only_that_replica),
        M(use_refuses_a_node_that_another_replica_fills),
        M(copy_of_a_second_replica_replaces_that_of_the_first_only_with_from),
        M(copy_that_holds_one_replica_is_not_given_to_a_new_one),
        M(copy_of_the_first_replica_in_a_shared_home_is_chosen_only_for_it),
        M(copy_of_the_second_replica_in_a_shared_home_is_chosen_only_for_it),
        M(use_is_refused_if_it_cannot_start_empty_as_asked_and_during_a_move),
        M(folder_that_a_user_has_copied_and_chosen_ties_although_no_task_wrote_to_it),
        M(outdated_copy_is_diverged_again_when_the_service_starts_empty),
        M(task_does_not_ask_for_a_choice_while_a_move_waits_for_a_node),
        M(write_in_the_last_status_ties_although_the_clock_was_set_back),
        M(first_home_on_the_target_of_a_move_has_the_id_of_the_moved_copy),
        M(task_names_the_stalled_move_of_a_volume_that_a_choice_would_switch_too),
        M(wait_of_one_replica_names_the_home_to_replace),
        M(replicas_do_not_spread_from_a_shared_home_that_is_held),
        M(task_whose_home_is_paused_says_so_and_stops_no_other_task),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
