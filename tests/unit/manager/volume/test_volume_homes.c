/* SPDX-License-Identifier: Apache-2.0
 * Which tasks share a home, and when a home ties them to its machine. */
#include "manager/service/exclusive/labels.h"
#include "manager/volume/edit.h"
#include "tests/unit/manager/volume/machines.h"

static Swarm__V1__Service *forced(uint64_t key)
{
    Swarm__V1__Service *s = model_edit(&m, key);

    s->spec->task->force_update++;
    return s;
}

/* ---- one replica ---- */

static void record_names_the_home_in_the_transaction_that_assigns_the_first_task(void **state)
{
    const uint64_t db = model_create(&m, VIEW_SERVICE, service("db", 1, NAMED));
    const Swarm__V1__VolumeCopy *home;

    (void)state;
    for (int i = 0; i < 10 && (task(db, 1) == NULL || task(db, 1)->node == 0); i++)
        (void)model_round(&m);
    home = volume_copy_on(volume_record(m.view, "data"), task(db, 1)->node);
    assert_non_null(home);
    assert_true(home->machine_id == 1000 && home->id != 0 && home->token != 0);
    assert_int_equal(task(db, 1)->volume->claims[0]->id, home->id);
    assert_int_equal(task(db, 1)->volume->claims[0]->token, home->token);
    assert_false(task(db, 1)->volume->claims[0]->must_exist);
}

static void data_survives_a_crash_an_update_scaling_and_a_new_service(void **state)
{
    uint64_t db = deploy_db(kind_of(state), NULL);

    crowd(0);
    end_task(db, 1, TASK_STATE(FAILED));
    assert_runs(db, 1, 0, "rows");
    assert_true(kind_of(state) == BIND || task(db, 1)->volume->claims[0]->must_exist);
    update(forced(db));
    assert_runs(db, 1, 0, "rows");
    set_replicas(db, 0);
    model_new_leader(&m);
    set_replicas(db, 1);
    assert_runs(db, 1, 0, "rows");
    model_delete(&m, db);
    elapse(3600);
    db = deploy(service("db", 1, kind_of(state)));
    assert_runs(db, 1, 0, "rows");
}

static void task_waits_for_its_data_without_limit(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);

    switch_off(0);
    elapse(30 * 86400);
    model_new_leader(&m);
    elapse(3600);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm ");
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void drain_keeps_the_task_with_its_data_until_that_is_moved(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);
    const uint64_t first = model_in_slot(&m, db, 1);

    set_availability(0, AVAILABILITY(DRAIN));
    elapse(3600);
    assert_int_equal(model_in_slot(&m, db, 1), first);
    end_task(db, 1, TASK_STATE(FAILED));
    assert_runs(db, 1, 0, "rows");
}

static void disposable_data_and_follow_volume_false_tie_nothing(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);

    switch_off(0);
    update(labeled(model_edit(&m, db), "swarm.mount./data", "disposable"));
    assert_runs(db, 1, 1, "");
    task_writes(db, 1, "cache");
    update(labeled(labeled(model_edit(&m, db), "swarm.mount./data", NULL), "swarm.follow-volume",
                   "false"));
    switch_off(1);
    assert_runs(db, 1, 2, "");
}

static void named_volume_ties_from_the_assignment_of_its_first_writer(void **state)
{
    uint64_t db;

    (void)state;
    machines[0].delays_starts = true;
    db = deploy(service("db", 1, NAMED));
    switch_off(0);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm ");
}

static void rejected_first_task_is_followed_by_one_on_another_node(void **state)
{
    uint64_t db;

    machines[0].rejects_tasks = true;
    db = deploy(service("db", 1, kind_of(state)));
    for (int i = 0; i < 10; i++) /* the scheduler avoids a node after five failures */
        elapse(6);
    assert_runs(db, 1, 1, "");
}

static void unwritten_home_is_replaced_in_an_outage_a_drain_and_by_a_constraint(void **state)
{
    const uint64_t db = deploy(service("db", 1, kind_of(state)));

    switch_off(0);
    assert_runs(db, 1, 1, "");
    set_availability(1, AVAILABILITY(DRAIN));
    assert_runs(db, 1, 2, "");
    switch_on(0);
    update(only_on(model_edit(&m, db), 0));
    assert_runs(db, 1, 0, "");
    assert_false(task(db, 1)->volume != NULL && task(db, 1)->volume->left);
}

/* Only the task's last status tells of the write. */
static void first_write_during_the_stop_keeps_the_home(void **state)
{
    const uint64_t db = deploy(service("db", 1, kind_of(state)));

    machines[0].delays_stops = machines[0].delays_reports = true;
    set_availability(0, AVAILABILITY(DRAIN));
    model_new_leader(&m);
    elapse(3600);
    assert_waits(db, 1, REASON(STOPPING), 0, "");
    task_writes(db, 1, "dump");
    machines[0].delays_stops = false;
    elapse(60);
    machines[0].delays_reports = false;
    elapse(6);
    assert_runs(db, 1, 0, "dump");
}

/* From now on, the machine has more volumes than it can report. */
static void fill_report(int machine)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, n[machine]);

    pb_add(&d->n_problems, &d->problems, pb_new(&swarm__v1__node_problem__descriptor));
    pb_set_string(&d->problems[d->n_problems - 1]->kind, "volume-list");
    model_commit(&m, x);
    machines[machine].delays_reports = true;
}

static void volume_that_does_not_fit_into_the_report_is_awaited(void **state)
{
    fill_report(0);
    const uint64_t db = deploy(service("db", 1, kind_of(state)));

    task_writes(db, 1, "rows");
    switch_off(0);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm volume use --empty ");
}

static void volume_that_does_not_fit_into_the_report_must_exist(void **state)
{
    (void)state;
    fill_report(0);
    const uint64_t db = deploy(service("db", 1, NAMED));

    end_task(db, 1, TASK_STATE(FAILED));
    assert_true(model_task(&m, model_in_slot(&m, db, 1))->volume->claims[0]->must_exist);
}

static void new_service_gets_what_the_removed_one_first_writes_while_it_stops(void **state)
{
    uint64_t db = deploy(service("db", 1, kind_of(state)));

    crowd(0);
    task_writes(db, 1, "dump");
    machines[0].delays_stops = machines[0].delays_reports = true;
    model_delete(&m, db);
    elapse(1);
    machines[0].delays_stops = false;
    elapse(1);
    db = deploy(service("db", 1, kind_of(state)));
    machines[0].delays_reports = false;
    elapse(6);
    assert_runs(db, 1, 0, "dump");
}

static void write_that_is_reported_after_a_failover_holds_the_volume(void **state)
{
    const char *volume = volume_of(kind_of(state));
    const uint64_t db = deploy(service("db", 1, kind_of(state)));

    task_writes(db, 1, "early");
    machines[0].delays_reports = true;
    switch_off(0);
    assert_runs(db, 1, 1, "");
    machines[0].delays_reports = false;
    switch_on(0);
    assert_waits(db, 1, REASON(HELD), 0, "swarm volume use ");
    assert_string_equal(copy_state(0, volume), "diverged");
    assert_int_equal(use_copy(0, volume, NULL, false), 0);
    assert_runs(db, 1, 0, "early");
}

static void start_first_is_refused_once_the_volume_is_written(void **state)
{
    const uint64_t db = deploy(service("db", 1, kind_of(state)));
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *next = forced(db);
    struct sw_err err;

    build_update(next, 1, 0, 0)->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    assert_int_equal(exclusive_check_order(m.view, next->spec, NULL, &err), 0);
    task_writes(db, 1, "rows");
    elapse(6);
    assert_int_equal(exclusive_check_order(m.view, next->spec, NULL, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, volume_of(kind_of(state))));
    (void)labeled(next, "swarm.mount./data", "disposable");
    assert_int_equal(exclusive_check_order(m.view, next->spec, NULL, &err), 0);
}

static void update_of_a_full_node_reuses_the_reservation_of_the_old_task(void **state)
{
    Swarm__V1__Service *s = service("db", 1, NAMED);
    uint64_t db;

    (void)state;
    build_reserve(s, 3000000000, 0);
    db = deploy(s);
    update(forced(db));
    assert_int_equal(runs_on(db, 1), 0);
    assert_true(task(db, 1)->by_update);
}

static void first_volume_can_be_added_on_a_full_node(void **state)
{
    Swarm__V1__Service *s = only_on(build_service("db", 1), 0);
    uint64_t db;

    (void)state;
    build_reserve(s, 3000000000, 0);
    db = deploy(s);
    update(with(model_edit(&m, db), NAMED, "data"));
    assert_int_equal(runs_on(db, 1), 0);
    assert_string_equal(copy_state(0, "data"), "current");
}

/* The old task has kept running while its node was unreachable. */
static void update_during_an_outage_stops_the_old_task_first(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    switch_off(0);
    update(forced(db));
    model_new_leader(&m);
    machines[0].delays_stops = true;
    switch_on(0);
    assert_int_equal(runs_on(db, 1), NOWHERE);
    machines[0].delays_stops = false;
    elapse(6);
    assert_runs(db, 1, 0, "rows");
}

static void start_first_update_during_an_outage_takes_the_place_of_the_old_task(void **state)
{
    Swarm__V1__Service *s = one_per_node(service("db", 1, NAMED));

    (void)state;
    build_update(s, 1, 0, 0)->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    const uint64_t db = deploy(labeled(s, "swarm.exclusive", "false"));
    const uint64_t old = model_in_slot(&m, db, 1);
    task_writes(db, 1, "rows");
    switch_off(0);
    update(forced(db));
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
    assert_true(status_ended(model_task(&m, old)));
}

static void replacement_does_not_start_beside_a_first_task_whose_volume_is_unknown(void **state)
{
    Swarm__V1__Service *s = service("db", 1, IMAGE);

    (void)state;
    build_update(s, 1, 0, 0)->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    machines[0].delays_starts = machines[0].delays_stops = true;
    const uint64_t db = deploy(labeled(s, "swarm.exclusive", "false"));
    set_availability(0, AVAILABILITY(DRAIN));
    assert_waits(db, 1, REASON(STOPPING), 0, "");
    machines[0].delays_stops = false;
    elapse(6);
    assert_int_not_equal(runs_on(db, 1), NOWHERE);
}

static void new_task_does_not_start_beside_a_removed_one_whose_volume_is_unknown(void **state)
{
    machines[0].delays_starts = machines[0].delays_stops = true;
    const uint64_t db = deploy(service("db", 1, IMAGE));

    (void)state;
    set_replicas(db, 0);
    set_availability(0, AVAILABILITY(DRAIN));
    set_replicas(db, 1);
    assert_waits(db, 1, REASON(STOPPING), 0, "");
}

static void first_placement_takes_the_only_copy_with_data(void **state)
{
    (void)state;
    create_volume(1, "data", "");
    create_volume(2, "data", "import");
    const uint64_t db = deploy(service("db", 1, NAMED));
    assert_runs(db, 1, 2, "import");
}

static void record_is_deleted_when_the_service_and_the_data_are_gone(void **state)
{
    model_delete(&m, deploy_db(kind_of(state), NULL));
    elapse(6);
    remove_node(0);
    assert_int_equal(view_count(m.view, VIEW_VOLUME), 0);
}

static void volumes_that_differ_by_case_have_their_own_homes(void **state)
{
    (void)state;
    (void)deploy_db(NAMED, NULL);
    assert_int_equal(runs_on(deploy(with(build_service("other", 1), NAMED, "Data")), 1), 1);
}

/* ---- several tasks ---- */

static void replicas_and_services_that_mount_one_name_run_together(void **state)
{
    const uint64_t web = model_create(&m, VIEW_SERVICE, service("web", 2, kind_of(state)));
    const uint64_t worker = deploy(service("worker", 1, kind_of(state)));

    set_availability(0, AVAILABILITY(DRAIN)); /* unless it is named, the volume has no data yet */
    task_writes(web, 2, "photo");
    set_replicas(web, 3);
    for (uint64_t slot = 1; slot <= 3; slot++)
        assert_string_equal(task_reads(web, slot), "photo");
    assert_string_equal(task_reads(worker, 1), "photo");
}

static void check_each_replica_keeps_its_own_data(Swarm__V1__Service *s)
{
    static const char *const texts[] = { "one", "two", "three" };
    const uint64_t db = deploy(s);

    for (int i = 0; i < 3; i++)
        task_writes(db, i + 1, texts[i]);
    set_replicas(db, 1);
    assert_runs(db, 1, 0, "one");
    crowd(1);
    set_replicas(db, 3);
    update(forced(db));
    elapse(6);
    elapse(6);
    for (int i = 0; i < 3; i++)
        assert_runs(db, i + 1, i, texts[i]);
    switch_off(1);
    assert_waits(db, 2, REASON(DOWN), 1, "swarm ");
    assert_runs(db, 3, 2, "three");
}

static void replicas_with_a_limit_per_node_have_a_home_each(void **state)
{
    check_each_replica_keeps_its_own_data(one_per_node(service("db", 3, kind_of(state))));
}

static void replicas_with_a_placement_preference_have_a_home_each(void **state)
{
    Swarm__V1__Service *s = service("db", 3, NAMED);

    (void)state;
    build_spread(s, "node.labels.zone");
    check_each_replica_keeps_its_own_data(s);
}

static void replicas_with_a_host_port_have_a_home_each(void **state)
{
    Swarm__V1__Service *s = service("db", 3, NAMED);

    (void)state;
    build_publish(s, 5432, 5432, true);
    check_each_replica_keeps_its_own_data(s);
}

static void replicas_with_the_slot_in_the_name_have_a_home_each(void **state)
{
    (void)state;
    check_each_replica_keeps_its_own_data(
        with(build_service("db", 3), NAMED, "data{{.Task.Slot}}"));
}

static void replicas_have_a_slot_volume_each(void **state)
{
    check_each_replica_keeps_its_own_data(service("db", 3, kind_of(state)));
}

static void replicas_keep_their_own_data_when_the_service_no_longer_asks_to_spread(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));

    (void)state;
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    update(only_on(forced(db), NOWHERE));
    elapse(6);
    assert_runs(db, 1, 0, "one");
    assert_runs(db, 2, 1, "two");
}

static void scaling_down_in_an_outage_keeps_the_slot_with_the_data(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 1, NAMED)));

    (void)state;
    task_writes(db, 1, "rows");
    switch_off(0);
    set_replicas(db, 2);
    assert_runs(db, 2, 1, "");
    set_replicas(db, 1);
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
}

static void global_service_has_no_home_and_its_copies_hold_nothing(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    assert_int_equal(model_count(&m, deploy(with(build_global("agent"), NAMED, "data")),
                                 TASK_STATE(RUNNING), TASK_STATE(RUNNING)),
                     3);
    strcpy(on_disk(1, "data")->text, "log");
    end_task(db, 1, TASK_STATE(FAILED));
    assert_runs(db, 1, 0, "rows");
    assert_string_not_equal(copy_state(1, "data"), "diverged");
}

static void each_run_of_a_job_is_at_the_home(void **state)
{
    const uint64_t job = deploy(with(build_job("migrate", 1, 2), NAMED, "data"));

    (void)state;
    task_writes(job, 0, "schema");
    crowd(0);
    end_task(job, 0, TASK_STATE(FAILED));
    assert_runs(job, 0, 0, "schema");
    end_task(job, 0, TASK_STATE(COMPLETE));
    assert_runs(job, 1, 0, "schema");
    end_task(job, 1, TASK_STATE(COMPLETE));
    const uint64_t db = deploy(service("db", 1, NAMED));
    assert_runs(db, 1, 0, "schema");
    switch_off(0);
    update(model_edit(&m, job));
    assert_waits(job, 0, REASON(DOWN), 0, "swarm ");
}

static void job_that_a_label_excludes_leaves_an_unwritten_home(void **state)
{
    Swarm__V1__Service *s = with(build_job("resize", 1, 1), PROJECT, "data");

    (void)state;
    build_constraint(s, "node.labels.disk!=none");
    const uint64_t job = deploy(s);
    model_node_label(&m, n[0], "disk", "none");
    elapse(6);
    assert_runs(job, 0, 1, "");
}

static void new_service_that_asks_for_moves_does_not_leave_the_data_of_another(void **state)
{
    const uint64_t db = deploy_db(NAMED, "new");

    (void)state;
    set_replicas(db, 0);
    const uint64_t app =
        deploy(only_on(labeled(labeled(service("app", 1, NAMED), LOST, "new"), DRAIN, "move"), 1));
    assert_waits(app, 1, REASON(NODE_REFUSES), 0, "swarm volume move data ");
}

static void reader_runs_at_the_home_without_a_token_and_waits_for_it(void **state)
{
    (void)state;
    (void)deploy_db(NAMED, NULL);
    const uint64_t web = deploy(service("web", 2, READ_ONLY));
    assert_runs(web, 1, 0, "rows");
    assert_runs(web, 2, 0, "rows");
    assert_int_equal(task(web, 1)->volume->claims[0]->token, 0);
    switch_off(0);
    assert_waits(web, 1, REASON(DOWN), 0, "swarm ");
}

static void reader_without_a_writer_fails_over_and_later_joins_the_writer(void **state)
{
    const uint64_t web = deploy(service("web", 1, READ_ONLY));
    uint64_t db;

    (void)state;
    switch_off(0);
    assert_runs(web, 1, 1, "");
    db = deploy(only_on(service("db", 1, NAMED), 2));
    task_writes(db, 1, "rows");
    elapse(6);
    assert_runs(web, 1, 2, "rows");
}

static void reader_waits_for_files_that_a_user_has_imported(void **state)
{
    (void)state;
    create_volume(2, "data", "pages");
    const uint64_t web = deploy(service("web", 1, READ_ONLY));
    assert_runs(web, 1, 2, "pages");
    switch_off(2);
    assert_waits(web, 1, REASON(DOWN), 2, "swarm ");
}

static void new_mount_gets_its_home_beside_the_data(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    crowd(0);
    update(with(model_edit(&m, db), NAMED, "wal"));
    assert_runs(db, 1, 0, "rows");
    assert_string_equal(copy_state(0, "wal"), "current");
}

static void unwritten_home_follows_a_task_to_its_data(void **state)
{
    const uint64_t web = deploy(with(build_service("web", 1), PROJECT, "conf"));

    (void)state;
    create_volume(2, "data", "rows");
    const uint64_t db = deploy(with(service("db", 1, NAMED), PROJECT, "conf"));
    elapse(6);
    assert_runs(db, 1, 2, "rows");
    assert_int_equal(runs_on(web, 1), 2);
}

static Swarm__V1__Service *with_own_data_and_conf(const char *name, uint64_t replicas)
{
    return with(service(name, replicas, SOURCELESS), PROJECT, "conf");
}

static void unwritten_home_is_not_taken_from_a_task_that_has_data_beside_it(void **state)
{
    const uint64_t a = deploy(service("a", 1, SOURCELESS));
    const uint64_t b = deploy(service("b", 1, SOURCELESS));

    (void)state;
    task_writes(a, 1, "one");
    task_writes(b, 1, "two");
    update(with(model_edit(&m, a), PROJECT, "conf"));
    const uint64_t running = model_in_slot(&m, a, 1);
    update(with(model_edit(&m, b), PROJECT, "conf"));
    assert_int_equal(model_in_slot(&m, a, 1), running);
    assert_waits(b, 1, REASON(SPLIT), 0, "swarm volume move conf n1");
}

static void services_with_data_on_two_machines_each_have_an_unwritten_folder(void **state)
{
    const uint64_t a = deploy(service("a", 1, SOURCELESS));
    const uint64_t b = deploy(service("b", 1, SOURCELESS));

    (void)state;
    task_writes(a, 1, "one");
    task_writes(b, 1, "two");
    update(with(model_edit(&m, a), BIND, "conf"));
    const uint64_t running = model_in_slot(&m, a, 1);
    update(with(model_edit(&m, b), BIND, "conf"));
    update(forced(b));
    assert_int_equal(model_in_slot(&m, a, 1), running);
    assert_runs(a, 1, 0, "one");
    assert_runs(b, 1, 1, "two");
}

static void constraint_does_not_take_an_unwritten_home_from_a_task_with_data(void **state)
{
    const uint64_t db = deploy(with_own_data_and_conf("db", 1));
    const uint64_t web = deploy(with(build_service("web", 1), PROJECT, "conf"));
    const uint64_t running = model_in_slot(&m, db, 1);

    (void)state;
    task_writes(db, 1, "rows");
    elapse(6);
    update(only_on(model_edit(&m, web), 1));
    assert_int_equal(model_in_slot(&m, db, 1), running);
    assert_waits(web, 1, REASON(NODE_REFUSES), 0, "swarm volume move conf ");
}

static Swarm__V1__Service *only_for(Swarm__V1__Service *s, const char *arch)
{
    Swarm__V1__Placement *p = build_placement(s);

    pb_add(&p->n_platforms, &p->platforms, pb_new(&swarm__v1__platform__descriptor));
    pb_set_string(&p->platforms[0]->arch, arch);
    return s;
}

static void unwritten_home_is_not_taken_to_a_platform_that_its_tasks_lack(void **state)
{
    struct txn *x = model_begin(&m);

    (void)state;
    pb_set_string(&describe(x, n[2])->arch, "aarch64");
    model_commit(&m, x);
    const uint64_t web = deploy(only_for(service("web", 1, PROJECT), "amd64"));
    const uint64_t running = model_in_slot(&m, web, 1);
    const uint64_t arm = deploy(only_for(service("arm", 1, PROJECT), "arm64"));
    assert_int_equal(model_in_slot(&m, web, 1), running);
    assert_waits(arm, 1, REASON(NODE_REFUSES), 0, "no other node in common");
}

static void task_that_has_no_room_beside_the_data_is_stopped_only_once(void **state)
{
    Swarm__V1__Service *s = with(build_service("web", 1), PROJECT, "conf");
    Swarm__V1__Service *full = only_on(build_service("full", 1), 0);
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    build_reserve(full, 3000000000, 0);
    (void)deploy(full);
    build_reserve(s, 3000000000, 0);
    const uint64_t web = deploy(s);
    const int first = runs_on(web, 1);
    machines[first].delays_stops = true;
    update(with(model_edit(&m, db), PROJECT, "conf"));
    const uint64_t next = model_in_slot(&m, web, 1);
    model_new_leader(&m);
    machines[first].delays_stops = false;
    elapse(6);
    assert_runs(db, 1, 0, "rows");
    assert_int_equal(model_in_slot(&m, web, 1), next);
    assert_waits(web, 1, REASON(NODE_REFUSES), 0, "swarm volume move conf ");
}

/* Return: db with one replica, which has an unwritten home on machine 0. Machine 1 has the data of a second one. */
static uint64_t scaled_down_db(const char *lost)
{
    const uint64_t db = deploy(labeled(one_per_node(service("db", 2, PROJECT)), LOST, lost));

    task_writes(db, 2, "two");
    set_availability(2, AVAILABILITY(PAUSE));
    set_replicas(db, 0);
    set_replicas(db, 1);
    assert_runs(db, 1, 0, "");
    return db;
}

static void replica_does_not_take_the_room_of_one_that_was_scaled_away(void **state)
{
    const uint64_t db = scaled_down_db(NULL);

    (void)state;
    switch_off(0);
    assert_waits(db, 1, REASON(OCCUPIED), 1, "swarm volume rm n1/data");
    set_replicas(db, 2);
    assert_runs(db, 2, 1, "two");
}

static void
replica_with_a_limited_wait_takes_over_the_home_of_one_that_was_scaled_away(void **state)
{
    const uint64_t db = scaled_down_db("new");

    (void)state;
    switch_off(0);
    assert_runs(db, 1, 1, "two");
    assert_int_equal(on_disk(1, "data")->identity->slot, 1);
}

static void replica_leaves_the_only_room_of_a_shared_home_to_its_owner(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));
    Swarm__V1__Volume *record;
    struct txn *x;

    (void)state;
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    set_replicas(db, 0);
    x = model_begin(&m);
    record = txn_edit(x, view_object(m.view, volume_record(m.view, "data")->meta->key));
    volume_edit_bind_all(record->copies[0], record->copies[1]);
    volume_edit_set_outdated(record->copies[0], true);
    model_commit(&m, x);
    set_replicas(db, 2);
    assert_runs(db, 2, 1, "two");
    assert_runs(db, 1, 2, "");
}

static void first_task_that_is_being_prepared_may_write_to_its_volume(void **state)
{
    machines[0].delays_starts = machines[0].delays_stops = true;
    const uint64_t db = deploy(service("db", 2, IMAGE));

    (void)state;
    set_availability(0, AVAILABILITY(DRAIN));
    assert_waits(db, 1, REASON(STOPPING), 0, "");
}

static void import_for_one_replica_does_not_restart_the_other(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));
    const uint64_t running = model_in_slot(&m, db, 1);

    (void)state;
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    create_volume(2, "data", "import");
    assert_int_equal(use_copy(2, "data", "n1", false), 0);
    assert_runs(db, 2, 2, "import");
    assert_int_equal(model_in_slot(&m, db, 1), running);
}

static void replicas_with_data_on_two_machines_keep_their_unwritten_homes(void **state)
{
    const uint64_t db = deploy(one_per_node(with_own_data_and_conf("db", 2)));

    (void)state;
    task_writes(db, 1, "one");
    task_writes(db, 2, "two");
    elapse(6);
    update(only_on(forced(db), NOWHERE));
    elapse(6);
    assert_runs(db, 1, 0, "one");
    assert_runs(db, 2, 1, "two");
}

static void reader_that_keeps_running_does_not_delay_a_writer_that_leaves(void **state)
{
    (void)state;
    (void)deploy(one_per_node(service("web", 3, READ_ONLY)));
    const uint64_t db = deploy(only_on(service("db", 1, PROJECT), 0));
    update(only_on(model_edit(&m, db), 1));
    assert_int_equal(runs_on(db, 1), 1);
}

static void task_is_not_stopped_on_a_node_whose_volume_has_driver_options(void **state)
{
    const uint64_t db = deploy_db(NAMED, "new");
    struct txn *x;

    (void)state;
    for (int i = 1; i < 3; i++) {
        machines[i].delays_reports = true;
        report(n[i], "data", NULL);
        describe(x = model_begin(&m), n[i])->volumes[0]->mounted = true;
        model_commit(&m, x);
    }
    switch_off(0);
    assert_int_equal(runs_on(db, 1), 1);
}

static void spread_readers_that_started_before_the_writer_can_be_updated(void **state)
{
    const uint64_t web = deploy(one_per_node(service("web", 3, READ_ONLY)));
    const uint64_t db = deploy(only_on(service("db", 1, NAMED), 2));

    (void)state;
    task_writes(db, 1, "rows");
    update(forced(web));
    elapse(60);
    for (uint64_t slot = 1; slot <= 3; slot++)
        assert_true(runs_on(web, slot) != NOWHERE && task(web, slot)->by_update);
    assert_runs(web, 3, 2, "rows");
}

static void set_image(uint64_t key, const char *image)
{
    Swarm__V1__Service *s = model_edit(&m, key);

    build_image(s, image);
    update(s);
    elapse(60);
}

static void written_volume_stays_when_the_image_no_longer_has_it(void **)
{
    const uint64_t db = deploy_db(IMAGE, NULL);

    crowd(0);
    set_image(db, "redis:8");
    set_image(db, "valkey:9");
    assert_runs(db, 1, 0, "rows");
    switch_off(0);
    elapse(60);
    assert_waits(db, 1, REASON(DOWN), 0, "swarm ");
}

/* Release 2.0 has recorded such paths. The service may have continued for months without the volume. */
static void path_that_was_left_is_used_again_only_by_an_image_that_has_it(void **)
{
    const uint64_t db = deploy_db(IMAGE, NULL);
    Swarm__V1__Volume *paths = pb_clone(volume_record(m.view, "@db"));
    struct txn *x;

    set_replicas(db, 0);
    set_image(db, "redis:8");
    elapse(3600);
    pb_add(&paths->n_image_lacks, &paths->image_lacks, sw_strdup("/data"));
    pb_set_string(&paths->image, "redis:8");
    x = model_begin(&m);
    txn_update(x, VIEW_VOLUME, paths);
    model_commit(&m, x);
    set_replicas(db, 1);
    set_image(db, "valkey:9");
    switch_off(0);
    elapse(60);
    assert_int_not_equal(runs_on(db, 1), NOWHERE);
    set_image(db, "redis:7");
    assert_waits(db, 1, REASON(DOWN), 0, "swarm ");
    switch_on(0);
    assert_runs(db, 1, 0, "rows");
    set_image(db, "redis:8");
    assert_runs(db, 1, 0, "rows");
}

/* ---- logs ---- */

static Swarm__V1__Service *logging(const char *name, enum kind kind)
{
    Swarm__V1__Service *s = service(name, 1, kind);

    pb_set_string(&s->spec->task->container->mounts[0]->target, LOGS);
    return s;
}

static void logs_stay_through_an_update_but_tie_nothing(void **state)
{
    const uint64_t web = deploy(logging("web", kind_of(state)));

    task_writes(web, 1, "first");
    elapse(60);
    crowd(0);
    update(forced(web));
    assert_runs(web, 1, 0, "first");
    switch_off(0);
    assert_runs(web, 1, 1, "");
    task_writes(web, 1, "second");
    switch_on(0);
    elapse(60);
    assert_runs(web, 1, 1, "second");
    model_delete(&m, web);
    elapse(3600);
    assert_string_not_equal(task_reads(deploy(logging("web", kind_of(state))), 1), "");
}

static void reader_of_logs_follows_their_writer(void **)
{
    const uint64_t web = deploy(logging("web", NAMED));
    const uint64_t reader = deploy(service("reader", 1, READ_ONLY));

    task_writes(web, 1, "first");
    elapse(60);
    assert_runs(reader, 1, 0, "first");
    switch_off(0);
    elapse(60);
    task_writes(web, 1, "second");
    switch_on(0);
    elapse(60);
    assert_runs(reader, 1, runs_on(web, 1), "second");
    assert_string_equal(copy_state(0, "data"), "unused");
}

static void label_or_another_writer_makes_logs_data(void **)
{
    const uint64_t web = deploy(logging("web", NAMED));
    uint64_t db;

    task_writes(web, 1, "rows");
    update(labeled(model_edit(&m, web), "swarm.mount." LOGS, "data"));
    switch_off(0);
    assert_waits(web, 1, REASON(DOWN), 0, "swarm ");
    update(labeled(model_edit(&m, web), "swarm.mount." LOGS, NULL));
    assert_runs(web, 1, 1, "");

    elapse(3600);
    db = deploy(service("db", 1, NAMED));
    assert_runs(db, 1, 1, "");
    assert_string_equal(copy_state(0, "data"), "diverged");
    task_writes(db, 1, "rows");
    model_delete(&m, db);
    elapse(60);
    switch_off(1);
    assert_waits(web, 1, REASON(DOWN), 1, "swarm ");
}

static void slot_volume_that_is_listed_only_between_two_steps_delays_no_task(void **state)
{
    char name[] = "old", target[] = "/data";

    (void)state;
    report(n[1], "old.data.1", IDENTITY(.id = 7, .service = name, .target = target));
    vanish(n[1], true);
    (void)deploy_db(NAMED, NULL);
}

static void group_runs_on_one_machine_before_the_service_that_connects_it_exists(void **state)
{
    const char *const group = "swarm.volume-group";
    const uint64_t a = deploy(labeled(service("a", 2, NAMED), group, "data,wal"));
    const uint64_t b =
        deploy(labeled(with(build_service("b", 1), NAMED, "wal"), group, "data,wal"));
    const uint64_t c =
        deploy(labeled(with(service("c", 1, NAMED), NAMED, "wal"), group, "data,wal"));

    (void)state;
    assert_true(runs_on(a, 2) == 0 && runs_on(b, 1) == 0 && runs_on(c, 1) == 0);
}

static void new_shared_volume_is_created_where_a_replica_has_data(void **)
{
    const uint64_t db = deploy_db(SOURCELESS, nullptr);
    Swarm__V1__Service *s;

    crowd(0);
    s = with(model_edit(&m, db), NAMED, "wal");
    s->spec->replicated->replicas = 2;
    update(s);
    assert_runs(db, 1, 0, "rows");
    assert_int_equal(runs_on(db, 2), 0);
}

static void new_shared_volume_is_created_where_another_service_has_data(void **)
{
    const uint64_t db = deploy_db(SOURCELESS, nullptr);
    uint64_t web;

    crowd(0);
    web = model_create(&m, VIEW_SERVICE, with(build_service("web", 1), NAMED, "wal"));
    update(with(model_edit(&m, db), NAMED, "wal"));
    assert_runs(db, 1, 0, "rows");
    assert_int_equal(runs_on(web, 1), 0);
}

static void empty_home_stays_until_a_service_uses_it(void **)
{
    uint64_t next;

    model_delete(&m, deploy_db(NAMED, nullptr));
    elapse(60);
    assert_int_equal(use_copy(1, "data", nullptr, true), 0);
    elapse(60);
    next = deploy(service("next", 1, NAMED));
    assert_runs(next, 1, 1, "");
}

static void services_that_are_pinned_to_different_nodes_have_a_folder_each(void **state)
{
    const uint64_t db = deploy_db(BIND, NULL);
    const uint64_t other = deploy(only_on(service("other", 1, BIND), 2));

    (void)state;
    task_writes(other, 1, "logs");
    update(forced(db));
    update(forced(other));
    assert_runs(db, 1, 0, "rows");
    assert_runs(other, 1, 2, "logs");
}

/* After a crash, a node lists its volumes without identities until it has synced them again. */
static void machine_that_returns_without_identities_holds_the_volume(void **)
{
    const uint64_t db = deploy_db(NAMED, NULL);
    Swarm__V1__Node *original = pb_clone(view_node(m.view, n[0])->n);

    pb_free(sw_steal(original->meta));
    pb_free(original->certificate);
    original->certificate = pb_new(&swarm__v1__node_certificate__descriptor);
    original->status->state = SWARM__V1__NODE_STATE__NODE_DOWN;
    original->description->machine_id = 0;
    pb_set_string(&original->description->hostname, "original");
    pb_free(sw_steal(original->description->volumes[0]->identity));
    (void)model_create(&m, VIEW_NODE, original);
    elapse(10);
    assert_int_equal(runs_on(db, 1), NOWHERE);
    assert_non_null(strstr(task(db, 1)->status->err, "original has other data"));
}

static uint64_t deploy_renamed(Swarm__V1__Service *s, uint64_t former)
{
    s->renamed_from = sw_calloc(1, sizeof(former));
    s->renamed_from[s->n_renamed_from++] = former;
    return deploy(s);
}

static void renamed_service_waits_for_its_folder_on_an_excluded_node(void **state)
{
    const uint64_t db = deploy_db(BIND, NULL);
    const uint64_t renamed = deploy_renamed(only_on(service("postgres", 1, BIND), 2), db);

    (void)state;
    model_delete(&m, db);
    elapse(600);
    assert_int_equal(runs_on(renamed, 1), NOWHERE);
    assert_int_equal(use_copy(2, FOLDER, NULL, true), 0);
    elapse(10);
    assert_int_equal(runs_on(renamed, 1), 2);
}

static void renamed_service_still_waits_for_its_folder_when_the_rename_is_undone(void **state)
{
    uint64_t db = deploy_db(BIND, NULL);
    const uint64_t renamed = deploy_renamed(only_on(service("postgres", 1, BIND), 2), db);

    (void)state;
    model_delete(&m, db);
    elapse(10);
    db = deploy_renamed(service("db", 1, BIND), renamed);
    update(forced(renamed));
    elapse(600);
    assert_int_equal(runs_on(renamed, 1), NOWHERE);
    model_delete(&m, renamed);
    elapse(10);
    assert_runs(db, 1, 0, "rows");
}

static void renamed_service_waits_for_its_data_on_a_removed_node(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);
    const uint64_t renamed = deploy_renamed(service("postgres", 1, kind_of(state)), db);

    switch_off(0);
    remove_node(0);
    model_delete(&m, db);
    elapse(600);
    assert_int_equal(runs_on(renamed, 1), NOWHERE);
    switch_on(0);
    assert_runs(renamed, 1, 0, "rows");
}

static void new_service_still_waits_for_its_data_when_the_node_is_removed(void **state)
{
    uint64_t postgres;

    model_delete(&m, deploy_db(kind_of(state), NULL));
    elapse(10);
    switch_off(0);
    postgres = deploy(service("postgres", 1, kind_of(state)));
    remove_node(0);
    elapse(600);
    assert_int_equal(runs_on(postgres, 1), NOWHERE);
    assert_int_equal(use_copy(1, volume_of(kind_of(state)), NULL, true), 0);
    elapse(10);
    assert_runs(postgres, 1, 1, "");
}

static void renamed_service_waits_for_a_missing_volume_without_limit(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);
    const uint64_t renamed = deploy_renamed(service("postgres", 1, NAMED), db);

    (void)state;
    set_replicas(db, 0);
    delete_volume(0, "data", false);
    model_delete(&m, db);
    elapse(2 * 86400);
    model_new_leader(&m);
    elapse(600);
    assert_waits(renamed, 1, REASON(MISSING), 0, "swarm volume use");
}

static void copy_stays_diverged_for_a_service_that_replaces_a_removed_one(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), "new");
    const char *name = volume_of(kind_of(state));
    const Swarm__V1__VolumeCopy *left;
    uint64_t postgres;
    int home;

    switch_off(0);
    elapse(60);
    home = runs_on(db, 1);
    task_writes(db, 1, "later");
    switch_on(0);
    model_delete(&m, db);
    elapse(10);
    postgres = deploy(service("postgres", 1, kind_of(state)));
    assert_runs(postgres, 1, home, "later");
    left = volume_copy_on(volume_record(m.view, name), n[0]);
    assert_non_null(volume_users_find(left->departed, left->n_departed, "postgres"));
    assert_int_equal(use_copy(home, name, NULL, false), 0);
    assert_string_equal(copy_state(0, name), "outdated");
}

static void renamed_service_that_asks_for_moves_does_not_leave_its_data(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), "new");
    Swarm__V1__Service *s = only_on(service("postgres", 1, kind_of(state)), 2);
    const uint64_t renamed = deploy_renamed(labeled(labeled(s, LOST, "new"), DRAIN, "move"), db);

    model_delete(&m, db);
    elapse(600);
    assert_waits(renamed, 1, REASON(NODE_REFUSES), 0, "swarm volume ");
}

static void wait_for_a_folder_names_the_node_with_the_volume(void **state)
{
    const uint64_t db = deploy(with(service("db", 1, NAMED), BIND, "files"));

    (void)state;
    task_writes(db, 1, "rows");
    assert_int_equal(use_copy(1, FOLDER, NULL, false), 0);
    elapse(10);
    assert_waits(db, 1, REASON(SPLIT), 1, "swarm volume use n0/" FOLDER);
    assert_int_equal(use_copy(0, FOLDER, NULL, false), 0);
    elapse(10);
    assert_runs(db, 1, 0, "rows");
}

static void folder_that_was_written_under_the_former_name_holds_a_renamed_service(void **state)
{
    const uint64_t db = deploy(service("db", 1, BIND));
    uint64_t renamed;
    int home;

    (void)state;
    machines[0].delays_reports = true;
    task_writes(db, 1, "rows");
    switch_off(0);
    elapse(60);
    home = runs_on(db, 1);
    assert_true(home > 0);
    task_writes(db, 1, "later");
    renamed = deploy_renamed(service("postgres", 1, BIND), db);
    model_delete(&m, db);
    elapse(10);
    assert_runs(renamed, 1, home, "later");
    machines[0].delays_reports = false;
    switch_on(0);
    elapse(10);
    assert_waits(renamed, 1, REASON(HELD), 0, "swarm volume use");
    assert_int_equal(use_copy(0, FOLDER, NULL, false), 0);
    elapse(10);
    assert_runs(renamed, 1, 0, "rows");
}

static void folder_on_a_network_file_system_ties_nothing(void **state)
{
    const uint64_t db = deploy_db(BIND, NULL);
    struct txn *x = model_begin(&m);

    (void)state;
    describe(x, n[0])->mounts[0]->remote = true;
    model_commit(&m, x);
    switch_off(0);
    elapse(600);
    assert_int_equal(runs_on(db, 1), 1);
}

static void first_replicas_with_a_folder_on_a_network_file_system_are_spread(void **state)
{
    uint64_t web;

    (void)state;
    for (int i = 0; i < 3; i++) {
        struct txn *x = model_begin(&m);
        Swarm__V1__NodeDescription *d = describe(x, n[i]);

        pb_add(&d->n_remote_mounts, &d->remote_mounts, sw_strdup("/srv"));
        model_commit(&m, x);
    }
    web = deploy(service("web", 3, BIND));
    assert_int_equal(1 << runs_on(web, 1) | 1 << runs_on(web, 2) | 1 << runs_on(web, 3), 7);
}

static void first_write_while_a_constraint_stops_the_task_keeps_the_home(void **state)
{
    Swarm__V1__Service *s = service("db", 1, kind_of(state));
    uint64_t db;

    build_constraint(s, "node.labels.disk!=none");
    db = deploy(s);
    machines[0].delays_stops = machines[0].delays_reports = true;
    model_node_label(&m, n[0], "disk", "none");
    elapse(60);
    assert_waits(db, 1, REASON(STOPPING), 0, "");
}

static void replica_does_not_take_the_home_of_one_that_has_no_task(void **state)
{
    const uint64_t db = deploy(one_per_node(service("db", 2, NAMED)));
    const int second = runs_on(db, 2);

    (void)state;
    task_writes(db, 2, "rows");
    set_availability(2, AVAILABILITY(PAUSE));
    set_availability(second, AVAILABILITY(PAUSE));
    end_task(db, 2, TASK_STATE(FAILED));
    set_replicas(db, 3);
    set_availability(second, AVAILABILITY(ACTIVE));
    elapse(60);
    assert_runs(db, 2, second, "rows");
    assert_int_equal(runs_on(db, 3), NOWHERE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        M(record_names_the_home_in_the_transaction_that_assigns_the_first_task),
        ALL_KINDS(data_survives_a_crash_an_update_scaling_and_a_new_service),
        ALL_KINDS(task_waits_for_its_data_without_limit),
        ALL_KINDS(drain_keeps_the_task_with_its_data_until_that_is_moved),
        ALL_KINDS(disposable_data_and_follow_volume_false_tie_nothing),
        M(named_volume_ties_from_the_assignment_of_its_first_writer),
        ALL_KINDS(rejected_first_task_is_followed_by_one_on_another_node),
        LATE_KINDS(unwritten_home_is_replaced_in_an_outage_a_drain_and_by_a_constraint),
        LATE_KINDS(first_write_during_the_stop_keeps_the_home),
        LATE_KINDS(new_service_gets_what_the_removed_one_first_writes_while_it_stops),
        WITH(PROJECT, volume_that_does_not_fit_into_the_report_is_awaited),
        WITH(IMAGE, volume_that_does_not_fit_into_the_report_is_awaited),
        M(volume_that_does_not_fit_into_the_report_must_exist),
        LATE_KINDS(write_that_is_reported_after_a_failover_holds_the_volume),
        LATE_KINDS(start_first_is_refused_once_the_volume_is_written),
        M(update_of_a_full_node_reuses_the_reservation_of_the_old_task),
        M(first_volume_can_be_added_on_a_full_node),
        M(update_during_an_outage_stops_the_old_task_first),
        M(start_first_update_during_an_outage_takes_the_place_of_the_old_task),
        M(replacement_does_not_start_beside_a_first_task_whose_volume_is_unknown),
        M(new_task_does_not_start_beside_a_removed_one_whose_volume_is_unknown),
        M(first_placement_takes_the_only_copy_with_data),
        ALL_KINDS(record_is_deleted_when_the_service_and_the_data_are_gone),
        M(volumes_that_differ_by_case_have_their_own_homes),
        WITH(NAMED, replicas_and_services_that_mount_one_name_run_together),
        WITH(PROJECT, replicas_and_services_that_mount_one_name_run_together),
        WITH(BIND, replicas_and_services_that_mount_one_name_run_together),
        WITH(NAMED, replicas_with_a_limit_per_node_have_a_home_each),
        WITH(PROJECT, replicas_with_a_limit_per_node_have_a_home_each),
        WITH(BIND, replicas_with_a_limit_per_node_have_a_home_each),
        M(replicas_with_a_placement_preference_have_a_home_each),
        M(replicas_with_a_host_port_have_a_home_each),
        M(replicas_with_the_slot_in_the_name_have_a_home_each),
        WITH(SOURCELESS, replicas_have_a_slot_volume_each),
        WITH(IMAGE, replicas_have_a_slot_volume_each),
        M(replicas_keep_their_own_data_when_the_service_no_longer_asks_to_spread),
        M(scaling_down_in_an_outage_keeps_the_slot_with_the_data),
        M(global_service_has_no_home_and_its_copies_hold_nothing),
        M(each_run_of_a_job_is_at_the_home),
        M(job_that_a_label_excludes_leaves_an_unwritten_home),
        M(new_service_that_asks_for_moves_does_not_leave_the_data_of_another),
        M(reader_runs_at_the_home_without_a_token_and_waits_for_it),
        M(reader_without_a_writer_fails_over_and_later_joins_the_writer),
        M(reader_waits_for_files_that_a_user_has_imported),
        M(new_mount_gets_its_home_beside_the_data),
        M(unwritten_home_follows_a_task_to_its_data),
        M(unwritten_home_is_not_taken_from_a_task_that_has_data_beside_it),
        M(services_with_data_on_two_machines_each_have_an_unwritten_folder),
        M(constraint_does_not_take_an_unwritten_home_from_a_task_with_data),
        M(unwritten_home_is_not_taken_to_a_platform_that_its_tasks_lack),
        M(task_that_has_no_room_beside_the_data_is_stopped_only_once),
        M(replica_leaves_the_only_room_of_a_shared_home_to_its_owner),
        M(first_task_that_is_being_prepared_may_write_to_its_volume),
        M(replica_does_not_take_the_room_of_one_that_was_scaled_away),
        M(replica_with_a_limited_wait_takes_over_the_home_of_one_that_was_scaled_away),
        M(import_for_one_replica_does_not_restart_the_other),
        M(replicas_with_data_on_two_machines_keep_their_unwritten_homes),
        M(reader_that_keeps_running_does_not_delay_a_writer_that_leaves),
        M(task_is_not_stopped_on_a_node_whose_volume_has_driver_options),
        M(spread_readers_that_started_before_the_writer_can_be_updated),
        M(written_volume_stays_when_the_image_no_longer_has_it),
        M(path_that_was_left_is_used_again_only_by_an_image_that_has_it),
        WITH(NAMED, logs_stay_through_an_update_but_tie_nothing),
        WITH(PROJECT, logs_stay_through_an_update_but_tie_nothing),
        WITH(SOURCELESS, logs_stay_through_an_update_but_tie_nothing),
        M(reader_of_logs_follows_their_writer),
        M(label_or_another_writer_makes_logs_data),
        M(slot_volume_that_is_listed_only_between_two_steps_delays_no_task),
        M(new_shared_volume_is_created_where_a_replica_has_data),
        M(new_shared_volume_is_created_where_another_service_has_data),
        M(empty_home_stays_until_a_service_uses_it),
        M(group_runs_on_one_machine_before_the_service_that_connects_it_exists),
        M(services_that_are_pinned_to_different_nodes_have_a_folder_each),
        M(machine_that_returns_without_identities_holds_the_volume),
        M(renamed_service_waits_for_its_folder_on_an_excluded_node),
        M(renamed_service_still_waits_for_its_folder_when_the_rename_is_undone),
        WITH(NAMED, renamed_service_waits_for_its_data_on_a_removed_node),
        WITH(BIND, renamed_service_waits_for_its_data_on_a_removed_node),
        WITH(NAMED, new_service_still_waits_for_its_data_when_the_node_is_removed),
        WITH(BIND, new_service_still_waits_for_its_data_when_the_node_is_removed),
        M(renamed_service_waits_for_a_missing_volume_without_limit),
        WITH(NAMED, copy_stays_diverged_for_a_service_that_replaces_a_removed_one),
        WITH(BIND, copy_stays_diverged_for_a_service_that_replaces_a_removed_one),
        WITH(NAMED, renamed_service_that_asks_for_moves_does_not_leave_its_data),
        WITH(BIND, renamed_service_that_asks_for_moves_does_not_leave_its_data),
        M(wait_for_a_folder_names_the_node_with_the_volume),
        M(folder_that_was_written_under_the_former_name_holds_a_renamed_service),
        M(folder_on_a_network_file_system_ties_nothing),
        M(first_replicas_with_a_folder_on_a_network_file_system_are_spread),
        WITH(SOURCELESS, first_write_while_a_constraint_stops_the_task_keeps_the_home),
        WITH(IMAGE, first_write_while_a_constraint_stops_the_task_keeps_the_home),
        M(replica_does_not_take_the_home_of_one_that_has_no_task),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
