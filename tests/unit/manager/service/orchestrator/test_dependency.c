/* SPDX-License-Identifier: Apache-2.0
 * Services that wait for other services. */
#include "tests/unit/manager/service/orchestrator/updates.h"

#include "manager/api/control/label_settings.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/view/rollout.h"
#include "manager/view/stack/stop.h"

static Swarm__V1__Service *depending(Swarm__V1__Service *s, const char *on)
{
    Swarm__V1__Annotations *a = s->spec->annotations;

    if (a->n_labels == 0) {
        assert_int_equal(pb_add(&a->n_labels, &a->labels, pb_new(&swarm__v1__label__descriptor)),
                         0);
        assert_int_equal(pb_set_string(&a->labels[0]->key, "swarm.depends-on"), 0);
    }
    assert_int_equal(pb_set_string(&a->labels[0]->value, on), 0);
    return s;
}

/* Its tasks are assigned, and no node has reported on them yet. */
static uint64_t create(struct fixture *f, Swarm__V1__Service *s)
{
    uint64_t key;

    if (s->spec->task->restart == NULL)
        build_restart(s, CONDITION(ANY), 0, 0, 0);
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_settle(&f->m);
    return key;
}

/* Lets the nodes obey for the tasks of one service only. */
static void run_only(struct fixture *f, uint64_t key)
{
    for (int round = 0; round < 8; round++) {
        model_settle(&f->m);
        sw_list_each(l, &view_service(f->m.view, key)->tasks)
        {
            const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

            if (!status_ended(t) && status_state(t) >= TASK_STATE(ASSIGNED))
                model_report(&f->m, t->meta->key,
                             t->desired == TASK_STATE(READY) ? TASK_STATE(READY)
                             : status_wanted(t)              ? TASK_STATE(RUNNING)
                                                             : TASK_STATE(SHUTDOWN));
        }
    }
}

static void report(struct fixture *f, uint64_t key, uint64_t slot, Swarm__V1__TaskState state)
{
    model_report(&f->m, model_in_slot(&f->m, key, slot), state);
    model_settle(&f->m);
}

static const char *reason(struct fixture *f, uint64_t key)
{
    run_only(f, key);
    return model_task(&f->m, model_in_slot(&f->m, key, 1))->status->err;
}

static void tasks_are_prepared_and_wait_until_the_dependency_is_healthy(void **state)
{
    struct fixture *f = *state;
    uint64_t web = create(f, depending(build_service("web", 2), "DB:healthy"));
    uint64_t db;

    assert_string_equal(reason(f, web), "waiting for service DB to be created");
    db = create(f, build_service("db", 2));
    report(f, db, 1, TASK_STATE(STARTING));
    assert_string_equal(reason(f, web), "waiting for service DB to become healthy");
    model_new_leader(&f->m);
    run_only(f, web);
    assert_int_equal(model_count(&f->m, web, TASK_STATE(READY), TASK_STATE(READY)), 2);
    report(f, db, 1, TASK_STATE(RUNNING));
    assert_string_equal(reason(f, web), "");
    assert_int_equal(running(f, web), 2);
}

static void global_services_and_jobs_wait_too(void **state)
{
    struct fixture *f = *state;
    uint64_t agent = create(f, depending(build_global("agent"), "db"));
    uint64_t job = create(f, depending(build_job("job", 1, 1), "db"));

    model_run(&f->m);
    assert_int_equal(running(f, agent) + running(f, job), 0);
    (void)create(f, build_service("db", 1));
    model_run(&f->m);
    assert_int_equal(running(f, agent), 4);
    assert_int_equal(running(f, job), 1);
}

static void every_task_of_a_job_must_complete(void **state)
{
    struct fixture *f = *state;
    uint64_t job = create(f, build_job("migrate", 2, 2));
    uint64_t web = create(f, depending(build_service("web", 1), "migrate:completed"));

    model_run(&f->m);
    report(f, job, 0, TASK_STATE(COMPLETE));
    report(f, job, 1, TASK_STATE(FAILED));
    assert_string_equal(reason(f, web), "waiting for service migrate to complete");
    model_run(&f->m);
    report(f, job, 1, TASK_STATE(COMPLETE));
    run_only(f, web);
    assert_int_equal(running(f, web), 1);
}

static void restart_waits_for_health_but_not_for_a_removed_service(void **state)
{
    struct fixture *f = *state;
    uint64_t job = create(f, build_job("migrate", 1, 1));
    uint64_t db = create(f, build_service("db", 1));
    uint64_t web = create(f, depending(build_service("web", 1), "migrate:completed,db:healthy"));

    model_run(&f->m);
    report(f, job, 0, TASK_STATE(COMPLETE));
    model_run(&f->m);
    model_delete(&f->m, job);
    report(f, db, 1, TASK_STATE(FAILED));
    assert_int_equal(running(f, web), 1);
    report(f, web, 1, TASK_STATE(FAILED));
    assert_string_equal(reason(f, web), "waiting for service db to become healthy");
    model_delete(&f->m, db);
    run_only(f, web);
    assert_int_equal(running(f, web), 1);
}

static void waiting_task_that_is_lost_with_its_node_does_not_count_as_started(void **state)
{
    struct fixture *f = *state;
    uint64_t web = create(f, depending(build_service("web", 1), "migrate:completed"));
    uint64_t lost = model_in_slot(&f->m, web, 1);
    Swarm__V1__Task *t;
    struct txn *x;

    run_only(f, web);
    x = model_begin(&f->m);
    t = txn_edit_task(x, view_task(f->m.view, lost));
    status_write(t, TASK_STATE(FAILED), f->m.now_ns, "started", "lost power");
    t->status->has_exit_code = t->status->interrupted = true;
    model_commit(&f->m, x);
    assert_string_equal(reason(f, web), "waiting for service migrate to be created");
    assert_int_not_equal(model_in_slot(&f->m, web, 1), lost);
    assert_int_equal(running(f, web), 0);
}

static void set_restarting(struct fixture *f, uint64_t key, bool restarting, const char *wait)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Task *t = txn_edit_task(x, view_task(f->m.view, model_in_slot(&f->m, key, 1)));

    t->status->restarting = t->status->stopping = restarting;
    pb_set_string(&t->restart_wait, wait);
    model_commit(&f->m, x);
}

static const char *restart_wait(struct fixture *f, uint64_t key)
{
    model_settle(&f->m);
    return model_task(&f->m, model_in_slot(&f->m, key, 1))->restart_wait;
}

static void task_waits_after_a_reboot_only_for_healthy_dependencies(void **state)
{
    struct fixture *f = *state;
    uint64_t db = create(f, build_service("db", 1));
    uint64_t web = create(f, depending(build_service("web", 1), "db:healthy"));
    uint64_t other = create(f, depending(build_service("other", 1), "db:started"));

    model_run(&f->m);
    set_restarting(f, db, true, "");
    set_restarting(f, web, true, "waiting");
    set_restarting(f, other, true, "waiting");
    assert_string_equal(restart_wait(f, other), "");
    model_new_leader(&f->m);
    assert_string_equal(restart_wait(f, web), "waiting for service db to become healthy");
    set_restarting(f, db, false, "");
    assert_string_equal(restart_wait(f, web), "");
}

static bool is_connected(void *arg, uint64_t node)
{
    (void)node;
    return *(bool *)arg;
}

static void dependency_on_a_node_without_a_session_is_not_healthy(void **state)
{
    static bool connected;
    struct fixture *f = *state;
    uint64_t web = create(f, depending(build_service("web", 1), "db:healthy"));

    (void)create(f, build_service("db", 1));
    model_run(&f->m);
    orchestrator_set_sessions(f->m.orch,
                              &(struct orchestrator_sessions){ is_connected, &connected });
    orchestrator_reset(f->m.orch);
    set_restarting(f, web, true, "waiting");
    assert_string_equal(restart_wait(f, web), "waiting for service db to become healthy");
    connected = true;
    f->m.now_ns += 1000000000;
    assert_string_equal(restart_wait(f, web), "");
}

static void update_keeps_the_old_task_until_the_dependency_is_updated(void **state)
{
    struct fixture *f = *state;
    uint64_t db = create(f, build_service("db", 1));
    uint64_t web = create(f, depending(build_service("web", 1), "db:healthy"));

    model_run(&f->m);
    change_image(f, db, "db:2");
    change_image(f, web, "web:2");
    assert_string_equal(reason(f, web), "waiting for service db to be updated");
    assert_int_equal(running(f, web), 1);
    assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 0);
    run_only(f, db);
    run_only(f, web);
    assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 1);
    assert_int_equal(running(f, web), 1);
}

static void drained_node_becomes_empty_although_the_replacement_waits(void **state)
{
    struct fixture *f = *state;
    uint64_t db = create(f, build_service("db", 1));
    uint64_t web = create(f, depending(build_service("web", 1), "db:healthy"));

    model_run(&f->m);
    report(f, db, 1, TASK_STATE(FAILED));
    model_node_availability(&f->m, model_task(&f->m, model_in_slot(&f->m, web, 1))->node,
                            SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    assert_string_equal(reason(f, web), "waiting for service db to become healthy");
    assert_int_equal(running(f, web), 0);
}

static void optional_dependency_is_awaited_until_it_fails(void **state)
{
    struct fixture *f = *state;
    uint64_t cache = create(f, build_service("cache", 1));
    uint64_t web =
        create(f, depending(build_service("web", 1), "absent:optional,cache:healthy:optional"));

    assert_string_equal(reason(f, web), "waiting for service cache to become healthy");
    report(f, cache, 1, TASK_STATE(REJECTED));
    run_only(f, web);
    assert_int_equal(running(f, web), 1);
}

static void tasks_start_when_the_dependency_is_scaled_to_zero_or_the_label_changes(void **state)
{
    struct fixture *f = *state;
    uint64_t db = create(f, build_service("db", 1));
    uint64_t web = create(f, depending(build_service("web", 1), "db,absent"));

    assert_string_equal(reason(f, web), "waiting for service db to start");
    model_scale(&f->m, db, 0);
    assert_string_equal(reason(f, web), "waiting for service absent to be created");
    model_update(&f->m, depending(model_edit(&f->m, web), "db"));
    run_only(f, web);
    assert_int_equal(running(f, web), 1);
}

static void reason_follows_a_dependency_that_is_no_longer_met(void **state)
{
    struct fixture *f = *state;
    uint64_t db = create(f, build_service("db", 1));
    uint64_t web = create(f, depending(build_service("web", 1), "db:healthy,absent"));

    run_only(f, db);
    assert_string_equal(reason(f, web), "waiting for service absent to be created");
    model_delete(&f->m, db);
    assert_string_equal(reason(f, web), "waiting for service db to be created");
}

static void set_stopped(struct fixture *f, uint64_t key, bool stopped)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Service *edit = txn_edit_service(x, view_service(f->m.view, key));

    if (stopped)
        rollout_stop(edit, f->m.now_ns);
    else
        rollout_start(edit);
    model_commit(&f->m, x);
    model_run(&f->m);
}

static void order_applies_again_after_services_were_stopped(void **state)
{
    struct fixture *f = *state;
    uint64_t db = create(f, build_service("db", 1));
    uint64_t web = create(f, depending(build_service("web", 1), "db"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf note = SW_BUF_INIT;

    model_run(&f->m);
    set_stopped(f, db, true);
    set_stopped(f, web, true);
    set_stopped(f, web, false);
    assert_string_equal(reason(f, web), "waiting for service db to start");
    dependency_explain(f->m.view, view_service(f->m.view, web), f->m.now_ns, &note);
    assert_string_equal(sw_buf_str(&note), "waiting for service db to start; db is stopped");
    set_stopped(f, db, false);
    assert_int_equal(running(f, web), 1);
}

static Swarm__V1__Service *in_shop(Swarm__V1__Service *s)
{
    build_label(s, "com.docker.stack.namespace", "shop");
    return s;
}

static void stack_stops_in_reverse_order_through_a_service_without_tasks(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *step = in_shop(depending(build_service("migrate", 1), "db"));
    const uint64_t db = create(f, in_shop(build_service("db", 1)));
    const uint64_t web =
        create(f, in_shop(depending(build_service("web", 2), "migrate:completed")));
    uint64_t migrate;
    struct sw_err err;
    struct txn *x;

    build_restart(step, CONDITION(NONE), 0, 0, 0);
    migrate = create(f, step);
    model_run(&f->m);
    report(f, migrate, 1, TASK_STATE(COMPLETE));
    model_run(&f->m);
    x = model_begin(&f->m);
    assert_int_equal(stack_stop(x, f->m.view, "shop", f->m.now_ns, &err), 0);
    model_commit(&f->m, x);
    model_new_leader(&f->m);
    model_advance(&f->m, MODEL_S(5));
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
    assert_int_not_equal(model_in_slot(&f->m, db, 1), 0);
    run_only(f, web);
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(model_in_slot(&f->m, db, 1), 0);
    model_run(&f->m);
    x = model_begin(&f->m);
    stack_start(x, f->m.view, "shop");
    model_commit(&f->m, x);
    assert_string_equal(reason(f, migrate), "waiting for service db to start");
    model_run(&f->m);
    assert_int_equal(running(f, web), 0);
    report(f, migrate, 1, TASK_STATE(COMPLETE));
    model_run(&f->m);
    assert_int_equal(running(f, web) + running(f, db), 3);
}

static void invalid_label_of_an_earlier_build_is_ignored(void **state)
{
    struct fixture *f = *state;
    uint64_t web = create(f, depending(build_service("web", 1), "db:soon"));

    model_run(&f->m);
    assert_int_equal(running(f, web), 1);
}

static void cycle_is_found_with_its_path(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *c = depending(build_service("c", 1), "other,a");
    struct sw_err err;

    (void)create(f, depending(build_service("a", 1), "b,absent"));
    assert_int_equal(dependency_cycle_check(f->m.view, c->spec, &err), 0);
    (void)create(f, depending(build_service("b", 1), "C:healthy"));
    assert_int_equal(dependency_cycle_check(f->m.view, c->spec, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "label swarm.depends-on: dependency cycle: c -> a -> b -> c"));
    /* A cycle that is already stored does not prevent other updates. */
    c = model_edit(&f->m, create(f, c));
    assert_int_equal(dependency_cycle_check(f->m.view, c->spec, &err), 0);
    pb_free(c);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(tasks_are_prepared_and_wait_until_the_dependency_is_healthy),
        TEST(global_services_and_jobs_wait_too),
        TEST(every_task_of_a_job_must_complete),
        TEST(restart_waits_for_health_but_not_for_a_removed_service),
        TEST(waiting_task_that_is_lost_with_its_node_does_not_count_as_started),
        TEST(update_keeps_the_old_task_until_the_dependency_is_updated),
        TEST(drained_node_becomes_empty_although_the_replacement_waits),
        TEST(optional_dependency_is_awaited_until_it_fails),
        TEST(tasks_start_when_the_dependency_is_scaled_to_zero_or_the_label_changes),
        TEST(reason_follows_a_dependency_that_is_no_longer_met),
        TEST(order_applies_again_after_services_were_stopped),
        TEST(stack_stops_in_reverse_order_through_a_service_without_tasks),
        TEST(invalid_label_of_an_earlier_build_is_ignored),
        TEST(task_waits_after_a_reboot_only_for_healthy_dependencies),
        TEST(dependency_on_a_node_without_a_session_is_not_healthy),
        TEST(cycle_is_found_with_its_path),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
