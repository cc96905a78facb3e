/* SPDX-License-Identifier: Apache-2.0
 * Machines that join again, restores of an older state, and the records of 1.9. */
#include "manager/migrate/migrate.h"
#include "tests/unit/manager/volume/machines.h"

static void switch_all_on(void)
{
    for (int i = 0; i < 3; i++)
        switch_on(i);
}

/* ---- rejoins ---- */

static void home_is_the_machine_and_outlasts_its_membership(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);

    remove_node(0);
    elapse(3600);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm ");
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void
folder_whose_first_write_was_never_reported_holds_when_its_machine_joins_again(void **state)
{
    const uint64_t db = deploy(service("db", 1, BIND));

    (void)state;
    task_writes(db, 1, "rows");
    remove_node(0);
    assert_runs(db, 1, 1, "");
    switch_on(0);
    assert_waits(db, 1, REASON(HELD), 0, "swarm volume use ");
    assert_int_equal(use_copy(0, FOLDER, NULL, false), 0);
    assert_runs(db, 1, 0, "rows");
}

static void transaction_of_a_join_passes_the_home_on(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), "new");

    join_again(0, false);
    assert_int_equal(volume_record(m.view, volume_of(kind_of(state)))->n_copies, 1);
    assert_string_equal(copy_state(0, volume_of(kind_of(state))), "current");
    elapse(6);
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void machine_that_joins_again_gets_no_second_home(void **)
{
    const uint64_t db = deploy(one_per_node(service("db", 3, NAMED)));
    const int machine = runs_on(db, 1);

    task_writes(db, 1, "one");
    elapse(6);
    join_again(machine, false);
    switch_on(machine);
    set_replicas(db, 4);
    assert_runs(db, 1, machine, "one");
    assert_int_equal(volume_count_homes(volume_record(m.view, "data")), 3);
}

static void home_follows_a_join_that_was_repeated(void **)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    switch_off(0);
    join_again(0, false);
    elapse(6);
    join_again(0, false);
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void data_of_a_clone_with_a_new_identity_is_diverged_and_stops_no_task(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);
    const char *name = volume_of(kind_of(state));
    const uint64_t before = task(db, 1)->meta->key;

    remove_node(1);
    machines[1].disk[0] = *on_disk(0, name);
    if (machines[1].disk[0].identity != nullptr)
        machines[1].disk[0].identity = pb_clone(machines[1].disk[0].identity);
    join_again(1, true);
    switch_on(1);
    assert_string_equal(copy_state(1, name), "diverged");
    assert_runs(db, 1, 0, "rows");
    assert_int_equal(task(db, 1)->meta->key, before);
}

static void home_is_down_and_not_missing_if_a_clone_of_its_machine_is_up(void **state)
{
    machines[1].is_clone = true;
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));

    (void)state;
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    elapse(6);
    switch_off(0);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm ");
}

static void other_machine_with_the_same_hostname_is_not_the_home(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    remove_node(0);
    (void)join("n0");
    elapse(3600);
    assert_int_equal(task(db, 1)->node, 0);
}

static void machine_that_joins_again_after_a_failover_has_a_diverged_copy(void **state)
{
    const uint64_t db = deploy_db(NAMED, "new");

    (void)state;
    remove_node(0);
    switch_on(0);
    assert_runs(db, 1, 1, "");
    assert_string_equal(copy_state(0, "data"), "diverged");
}

/* ---- restores ---- */

static void running_task_survives_a_restore_and_its_node_stores_a_new_token(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);
    const uint64_t running = model_in_slot(&m, db, 1), token = on_disk(0, "data")->identity->token;

    (void)state;
    back_up_state();
    restore_state();
    switch_all_on();
    assert_int_equal(model_in_slot(&m, db, 1), running);
    assert_int_not_equal(on_disk(0, "data")->identity->token, token);
}

static void nothing_is_placed_until_each_node_has_reported_or_is_removed(void **state)
{
    (void)state;
    back_up_state();
    restore_state();
    switch_on(0);
    switch_on(1);
    switch_off(2);
    const uint64_t db = deploy(service("db", 1, NAMED));
    assert_int_not_equal(runs_on(deploy(build_service("stateless", 1)), 1), NOWHERE);
    model_new_leader(&m);
    elapse(30 * 86400);
    assert_waits(db, 1, REASON(NOT_REPORTED), 2, "swarm node rm --force n2");
    remove_node(2);
    assert_int_not_equal(runs_on(db, 1), NOWHERE);
}

static void limited_wait_also_limits_the_wait_for_reports(void **state)
{
    (void)state;
    back_up_state();
    restore_state();
    switch_on(0);
    const uint64_t db = deploy(labeled(service("db", 1, NAMED), LOST, "new"));
    assert_waits(db, 1, REASON(NOT_REPORTED), 1, "");
    elapse(10);
    assert_int_equal(runs_on(db, 1), 0);
}

static void task_with_data_on_two_machines_names_the_node_that_prevents_a_move(void **state)
{
    (void)state;
    (void)deploy_db(NAMED, "5s");
    create_volume(1, "wal", "segments");
    back_up_state();
    restore_state();
    switch_on(0);
    switch_on(1);
    switch_off(2);
    const uint64_t both =
        deploy(labeled(with(service("both", 1, NAMED), NAMED, "wal"), LOST, "5s"));
    elapse(30);
    assert_waits(both, 1, REASON(MOVE_FAILED), 2, "swarm node rm --force n2");
    remove_node(2);
    assert_waits(both, 1, REASON(SPLIT), 1, "swarm volume move wal n0");
}

static void service_that_the_backup_lacks_returns_to_its_data(void **state)
{
    back_up_state();
    (void)deploy_db(kind_of(state), NULL);
    restore_state();
    switch_on(1);
    const uint64_t db = deploy(service("db", 1, kind_of(state)));
    switch_on(2);
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void task_waits_for_reports_if_its_image_turns_out_to_have_a_volume(void **state)
{
    (void)state;
    back_up_state();
    (void)deploy_db(IMAGE, NULL);
    restore_state();
    switch_on(1);
    switch_on(2);
    switch_off(0);
    const uint64_t db = deploy(service("db", 1, IMAGE));
    assert_waits(db, 1, REASON(NOT_REPORTED), 0, "swarm node rm --force n0");
    for (uint64_t key = db; key < m.next_key; key++)
        assert_true(model_task(&m, key) == NULL || model_task(&m, key)->status->running_ns == 0);
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void first_task_of_an_image_that_had_not_started_in_the_backup_waits_too(void **state)
{
    (void)state;
    machines[0].delays_starts = true;
    const uint64_t db = deploy(service("db", 1, IMAGE));
    back_up_state();
    switch_off(0);
    task_writes(db, 1, "rows");
    machines[0].delays_starts = false;
    restore_state();
    switch_on(0);
    assert_waits(db, 1, REASON(NOT_REPORTED), 1, "swarm node rm --force n1");
    switch_all_on();
    assert_runs(db, 1, 1, "rows");
}

static void reader_without_a_home_follows_data_that_is_reported_later(void **state)
{
    (void)state;
    back_up_state();
    (void)deploy_db(NAMED, NULL);
    restore_state();
    switch_on(1);
    switch_on(2);
    remove_node(0);
    const uint64_t web = deploy(service("web", 1, READ_ONLY));
    assert_runs(web, 1, 1, "");
    switch_on(0);
    assert_runs(web, 1, 0, "rows");
}

static void replicas_that_the_backup_lacks_return_to_their_own_copies(void **state)
{
    uint64_t db;

    (void)state;
    back_up_state();
    crowd(0);
    db = deploy(one_per_node(service("db", 2, NAMED)));
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    restore_state();
    switch_all_on();
    db = deploy(one_per_node(service("db", 2, NAMED)));
    assert_runs(db, 1, 1, "one");
    assert_runs(db, 2, 2, "two");
}

static void choice_that_the_backup_lacks_holds_the_volume_until_it_is_repeated(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    back_up_state();
    create_volume(2, "data", "import");
    assert_int_equal(use_copy(2, "data", NULL, false), 0);
    task_writes(db, 1, ", newer");
    restore_state();
    switch_all_on();
    assert_waits(db, 1, REASON(HELD), 2, "swarm volume use ");
    assert_int_equal(use_copy(2, "data", NULL, false), 0);
    assert_runs(db, 1, 2, "import, newer");
}

static void outdated_copy_holds_the_volume_if_it_was_written_after_the_backup(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    create_volume(2, "data", "import");
    assert_int_equal(use_copy(2, "data", NULL, false), 0);
    back_up_state();
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    task_writes(db, 1, ", newer");
    restore_state();
    switch_all_on();
    assert_waits(db, 1, REASON(HELD), 0, "swarm volume use ");
}

static void machine_that_joins_again_after_a_restore_reports_with_its_join(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    create_volume(2, "data", "import");
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    back_up_state();
    assert_int_equal(use_copy(2, "data", NULL, false), 0);
    task_writes(db, 1, ", newer");
    restore_state();
    elapse(1);
    join_again(2, false);
    switch_on(0);
    switch_on(1);
    assert_waits(db, 1, REASON(HELD), 2, "swarm volume use ");
}

static void outdated_folder_that_no_task_has_used_stays_so_after_a_restore(void **state)
{
    const uint64_t db = deploy_db(BIND, NULL);

    (void)state;
    assert_int_equal(use_copy(2, FOLDER, NULL, false), 0);
    task_writes(db, 1, "newer");
    elapse(6);
    back_up_state();
    restore_state();
    switch_all_on();
    assert_runs(db, 1, 2, "newer");
    assert_string_equal(copy_state(0, FOLDER), "outdated");
}

static void restore_state_that_lacks_a_write_to_an_outdated_folder(bool removes_node)
{
    const uint64_t db = deploy_db(BIND, NULL);

    assert_int_equal(use_copy(2, FOLDER, NULL, false), 0);
    back_up_state();
    assert_int_equal(use_copy(0, FOLDER, NULL, false), 0);
    task_writes(db, 1, ", newer");
    elapse(6);
    restore_state();
    if (removes_node)
        remove_node(0);
    switch_all_on();
    assert_waits(db, 1, REASON(HELD), 0, "swarm volume use ");
    assert_int_equal(use_copy(0, FOLDER, NULL, false), 0);
    assert_runs(db, 1, 0, "rows, newer");
}

static void outdated_folder_holds_if_it_was_written_after_the_backup(void **state)
{
    (void)state;
    restore_state_that_lacks_a_write_to_an_outdated_folder(false);
}

static void outdated_folder_with_a_later_write_also_holds_after_a_rejoin(void **state)
{
    (void)state;
    restore_state_that_lacks_a_write_to_an_outdated_folder(true);
}

static void replicas_that_the_backup_lacks_return_to_their_empty_copies(void **state)
{
    uint64_t db;

    (void)state;
    back_up_state();
    crowd(0);
    (void)deploy(one_per_node(service("db", 2, NAMED)));
    restore_state();
    switch_all_on();
    db = deploy(one_per_node(service("db", 2, NAMED)));
    assert_runs(db, 1, 1, "");
    assert_runs(db, 2, 2, "");
}

static void task_that_had_not_started_in_the_backup_creates_no_volume(void **state)
{
    uint64_t db;

    (void)state;
    machines[0].delays_starts = true;
    db = deploy(service("db", 1, PROJECT));
    back_up_state();
    switch_off(0);
    task_writes(db, 1, "rows");
    machines[0].delays_starts = false;
    restore_state();
    switch_on(0);
    assert_null(on_disk(0, "data"));
    switch_all_on();
    if (runs_on(db, 1) == NOWHERE)
        assert_int_equal(use_copy(1, "data", NULL, false), 0);
    assert_runs(db, 1, 1, "rows");
}

static void copy_of_a_machine_that_returns_after_its_removal_stops_the_task(void **state)
{
    uint64_t db;

    (void)state;
    back_up_state();
    (void)deploy_db(NAMED, NULL);
    restore_state();
    switch_on(1);
    switch_on(2);
    remove_node(0);
    db = deploy(service("db", 1, NAMED));
    assert_runs(db, 1, 1, "");
    switch_on(0);
    assert_waits(db, 1, REASON(HELD), 0, "swarm volume use ");
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    assert_runs(db, 1, 0, "rows");
}

/* ---- the records of 1.9 ---- */

/* Rewrites the record of @name, the claims of its tasks and the identities on the disks as 1.9 has them.
 * Return: the record, which belongs to @x. */
static Swarm__V1__Volume *downgrade(struct txn *x, const char *name)
{
    Swarm__V1__Volume *record =
        txn_edit(x, view_object(m.view, volume_record(m.view, name)->meta->key));

    record->epoch = 1;
    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        copy->epoch = copy->n_users > 0;
        copy->machine_id = copy->id = copy->token = copy->slot = 0;
        copy->written = copy->ties_when_written = false;
    }
    for (uint64_t key = 1; key < m.next_key; key++) {
        const struct view_task *t = view_task(m.view, key);
        Swarm__V1__VolumeClaim *claim =
            t != NULL && t->t->volume != NULL ? txn_edit_task(x, t)->volume->claims[0] : NULL;

        if (claim != NULL) {
            claim->token = claim->slot = 0;
            claim->epoch = claim->slot_hash = 1;
        }
    }
    for (int i = 0; i < 3; i++) {
        Swarm__V1__VolumeIdentity *identity =
            on_disk(i, name) != NULL ? on_disk(i, name)->identity : NULL;

        if (identity == NULL)
            continue;
        if (identity->imported_ns == 0)
            pb_add(&identity->n_writers, &identity->writers,
                   pb_new(&swarm__v1__volume_writer__descriptor));
        identity->token = identity->slot = 0;
        pb_free(describe(x, n[i])->volumes[0]->identity);
        describe(x, n[i])->volumes[0]->identity = pb_clone(identity);
        pb_free(volume_copy_on(record, n[i])->identity);
        volume_copy_on(record, n[i])->identity = pb_clone(identity);
    }
    return record;
}

/* @x: the last changes of 1.9. */
static void upgrade(struct txn *x)
{
    for (int i = 0; txn_len(x) > 0; i++) {
        assert_true(i < 10);
        model_commit(&m, x);
        (void)migrate_step(m.view, m.now_ns, x = model_begin(&m));
    }
    txn_free(x);
    model_new_leader(&m);
    elapse(6);
}

static void bound_copy_becomes_the_home_without_a_restart(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);
    const uint64_t running = model_in_slot(&m, db, 1);
    struct txn *x = model_begin(&m);

    (void)downgrade(x, volume_of(kind_of(state)));
    upgrade(x);
    assert_int_equal(model_in_slot(&m, db, 1), running);
    assert_int_equal(volume_record(m.view, volume_of(kind_of(state)))->epoch, 0);
    remove_node(0);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm ");
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void diverged_copy_keeps_its_problem_and_an_unchosen_import_holds_nothing(void **state)
{
    const uint64_t db = deploy_db(NAMED, "new");
    struct txn *x;

    (void)state;
    switch_off(0);
    task_writes(db, 1, "newer");
    switch_on(0);
    update(labeled(model_edit(&m, db), LOST, NULL));
    const uint64_t running = model_in_slot(&m, db, 1);
    create_volume(2, "data", "");
    strcpy(on_disk(2, "data")->text, "import");
    elapse(6);
    on_disk(2, "data")->identity->imported_ns = (uint64_t)m.now_ns;
    volume_copy_on(downgrade(x = model_begin(&m), "data"), n[2])->candidate = true;
    upgrade(x);
    assert_int_equal(model_in_slot(&m, db, 1), running);
    assert_string_equal(copy_state(0, "data"), "diverged");
    end_task(db, 1, TASK_STATE(FAILED));
    assert_runs(db, 1, 1, "newer");
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    assert_runs(db, 1, 0, "rows");
}

static void replicas_that_had_their_own_copies_keep_them(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));
    struct txn *x;

    (void)state;
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    elapse(6);
    (void)downgrade(x = model_begin(&m), "data");
    txn_edit_service(x, view_service(m.view, db))->spec->task->placement->max_replicas = 0;
    upgrade(x);
    set_replicas(db, 0);
    set_replicas(db, 2);
    assert_runs(db, 1, 0, "one");
    assert_runs(db, 2, 1, "two");
}

static void unwritten_project_volume_still_fails_over(void **state)
{
    const uint64_t db = deploy(service("db", 1, PROJECT));
    struct txn *x = model_begin(&m);
    Swarm__V1__VolumeCopy *copy = downgrade(x, "data")->copies[0];

    (void)state;
    copy->has_data = copy->unwritten = true;
    upgrade(x);
    switch_off(0);
    assert_runs(db, 1, 1, "");
}

static void write_that_only_a_later_node_of_its_machine_has_reported_ties(void **state)
{
    const uint64_t db = deploy(service("db", 1, kind_of(state)));

    task_writes(db, 1, "rows");
    join_again(0, false);
    switch_on(0);
    remove_node(0);
    elapse(6);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm ");
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void write_that_a_later_node_has_reported_without_a_session_ties(void **state)
{
    const uint64_t db = deploy(service("db", 1, PROJECT));

    (void)state;
    elapse(6);
    set_availability(1, AVAILABILITY(DRAIN));
    set_availability(2, AVAILABILITY(DRAIN));
    task_writes(db, 1, "rows");
    remove_node(0);
    join_again(0, false);
    set_availability(1, AVAILABILITY(ACTIVE));
    assert_int_equal(runs_on(db, 1), NOWHERE);
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ALL_KINDS(home_is_the_machine_and_outlasts_its_membership),
        ALL_KINDS(transaction_of_a_join_passes_the_home_on),
        M(machine_that_joins_again_gets_no_second_home),
        M(home_follows_a_join_that_was_repeated),
        LATE_KINDS(write_that_only_a_later_node_of_its_machine_has_reported_ties),
        ALL_KINDS(data_of_a_clone_with_a_new_identity_is_diverged_and_stops_no_task),
        M(home_is_down_and_not_missing_if_a_clone_of_its_machine_is_up),
        M(write_that_a_later_node_has_reported_without_a_session_ties),
        M(other_machine_with_the_same_hostname_is_not_the_home),
        M(machine_that_joins_again_after_a_failover_has_a_diverged_copy),
        M(running_task_survives_a_restore_and_its_node_stores_a_new_token),
        M(nothing_is_placed_until_each_node_has_reported_or_is_removed),
        M(limited_wait_also_limits_the_wait_for_reports),
        M(task_with_data_on_two_machines_names_the_node_that_prevents_a_move),
        ALL_KINDS(service_that_the_backup_lacks_returns_to_its_data),
        M(task_waits_for_reports_if_its_image_turns_out_to_have_a_volume),
        M(first_task_of_an_image_that_had_not_started_in_the_backup_waits_too),
        M(reader_without_a_home_follows_data_that_is_reported_later),
        M(replicas_that_the_backup_lacks_return_to_their_own_copies),
        M(choice_that_the_backup_lacks_holds_the_volume_until_it_is_repeated),
        M(outdated_copy_holds_the_volume_if_it_was_written_after_the_backup),
        M(machine_that_joins_again_after_a_restore_reports_with_its_join),
        M(outdated_folder_that_no_task_has_used_stays_so_after_a_restore),
        M(outdated_folder_holds_if_it_was_written_after_the_backup),
        M(outdated_folder_with_a_later_write_also_holds_after_a_rejoin),
        M(folder_whose_first_write_was_never_reported_holds_when_its_machine_joins_again),
        M(replicas_that_the_backup_lacks_return_to_their_empty_copies),
        M(task_that_had_not_started_in_the_backup_creates_no_volume),
        M(copy_of_a_machine_that_returns_after_its_removal_stops_the_task),
        WITH(NAMED, bound_copy_becomes_the_home_without_a_restart),
        WITH(PROJECT, bound_copy_becomes_the_home_without_a_restart),
        WITH(BIND, bound_copy_becomes_the_home_without_a_restart),
        M(diverged_copy_keeps_its_problem_and_an_unchosen_import_holds_nothing),
        M(replicas_that_had_their_own_copies_keep_them),
        M(unwritten_project_volume_still_fails_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
