/* SPDX-License-Identifier: Apache-2.0
 * Rolling updates and rollbacks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"
#include "proto/pb.h"
#include "tests/unit/manager/service/orchestrator/updates.h"

static void stop_first_goes_slot_by_slot(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 4, 1, MODEL_S(2), MODEL_S(1), ORDER(STOP_FIRST));

    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    assert_string_equal(get(f, web)->update_status->message, "update in progress");
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
    assert_int_equal(running(f, web), 4);
    model_run(&f->m);
    assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 1);
    model_advance(&f->m, MODEL_S(2) - 1);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
    model_advance(&f->m, 1);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 2);
    model_run(&f->m);
    for (unsigned i = 0; i < 2; i++) {
        model_advance(&f->m, MODEL_S(2));
        model_run(&f->m);
    }
    assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 4);
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    /* delay 2 s >= monitor 1 s: watched for delay + 1 s */
    model_advance(&f->m, MODEL_S(3) - 1);
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    model_advance(&f->m, 1);
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
    assert_string_equal(get(f, web)->update_status->message, "update completed");
    assert_int_equal(get(f, web)->update_status->completed_ns, f->m.now_ns);
}

static void start_first_never_runs_fewer(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 3, 2, 0, MODEL_S(1), ORDER(START_FIRST));

    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    assert_int_equal(running(f, web), 3);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 2);
    model_obey(&f->m);
    assert_int_equal(running(f, web), 5);
    model_settle(&f->m);
    assert_int_equal(running(f, web), 3);
    model_run(&f->m);
    assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 3);
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void parallelism_zero_updates_all_at_once(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 5, 0, 0, MODEL_S(1), ORDER(STOP_FIRST));

    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 5);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void an_absent_configuration_means_one_at_a_time(void **state)
{
    struct fixture *f = *state;
    uint64_t web = model_create(&f->m, VIEW_SERVICE, build_service("web", 3));

    model_run(&f->m);
    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(5) - 1);
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    model_advance(&f->m, 1);
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void a_new_leader_goes_on_where_the_old_one_stopped(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 3, 1, MODEL_S(4), MODEL_S(5), ORDER(STOP_FIRST));

    change_image(f, web, "nginx:2");
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(3));
    model_new_leader(&f->m);
    model_advance(&f->m, MODEL_S(1) - 1);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
    model_advance(&f->m, 1);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 2);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(4));
    model_run(&f->m);
    model_new_leader(&f->m);
    model_advance(&f->m, MODEL_S(5));
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void only_placement_that_still_fits_updates_nothing(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    Swarm__V1__Service *s = model_edit(&f->m, web);
    uint64_t first = model_in_slot(&f->m, web, 1);

    build_constraint(s, "node.platform.os == linux");
    model_update(&f->m, s);
    model_advance(&f->m, MODEL_S(10));
    assert_int_equal(model_in_slot(&f->m, web, 1), first);
    assert_int_equal(update_state(f, web), -1);
}

static void a_placement_that_no_longer_fits_moves_tasks(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 4, 0, 0, MODEL_S(1), ORDER(STOP_FIRST));
    Swarm__V1__Service *s = model_edit(&f->m, web);

    build_constraint(s, "node.hostname != n0");
    model_update(&f->m, s);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(running(f, web), 4);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1); /* the one that was on n0 */
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

/* Fails every task of the current version that gets an assignment. */
static void fail_fresh_in(struct fixture *f, uint64_t key, Swarm__V1__TaskState when)
{
    for (unsigned i = 0; i < 50; i++) {
        const struct view_service *vs = view_service(f->m.view, key);
        uint64_t victim = 0;

        model_settle(&f->m);
        if (get(f, key)->update_status == NULL ||
            get(f, key)->update_status->state != UPDATE(UPDATING))
            return;
        sw_list_each(l, &vs->tasks)
        {
            const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

            if (vt->t->spec_version == vs->s->spec_version && vt->t->by_update &&
                status_state(vt->t) == when)
                victim = vt->o->key;
        }
        if (victim != 0)
            model_report(&f->m, victim,
                         when < TASK_STATE(READY) ? TASK_STATE(REJECTED) : TASK_STATE(FAILED));
        model_obey(&f->m);
    }
}

static void fail_fresh(struct fixture *f, uint64_t key)
{
    fail_fresh_in(f, key, TASK_STATE(ASSIGNED));
}

static void the_first_failure_pauses_by_default(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 3, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    char expected[160];
    uint64_t failed;

    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    failed = model_in_slot(&f->m, web, 1);
    fail_fresh(f, web);
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    (void)snprintf(expected, sizeof(expected),
                   "update paused due to failure or early termination of task %s: the task has "
                   "reported no error",
                   view_object(f->m.view, failed)->id);
    assert_string_equal(get(f, web)->update_status->message, expected);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(100));
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
    assert_int_equal(running(f, web), 3); /* two old ones and the restarted new one */
}

static void failing_within_the_monitor_period_counts_later_does_not(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 1, MODEL_S(20), MODEL_S(30), ORDER(STOP_FIRST));

    change_image(f, web, "nginx:2");
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(20)); /* the second slot starts */
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(11)); /* 31 s after the first got to RUNNING */
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(FAILED));
    model_run(&f->m);
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    model_advance(&f->m, MODEL_S(18)); /* 29 s after the second did */
    model_report(&f->m, model_in_slot(&f->m, web, 2), TASK_STATE(COMPLETE));
    model_run(&f->m);
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
}

static void monitor_period_ends_when_all_tasks_have_completed_for_good(void **state)
{
    struct fixture *f = *state;
    uint64_t step = service(f, 2, 2, 0, MODEL_S(30), ORDER(STOP_FIRST));
    Swarm__V1__Service *s = model_edit(&f->m, step);

    build_restart(s, CONDITION(NONE), 0, 0, 0);
    build_image(s, "nginx:2");
    s->spec->update->failure_action = ACTION(CONTINUE);
    model_update(&f->m, s);
    model_run(&f->m);
    for (unsigned slot = 1; slot <= 2; slot++) {
        assert_int_equal(update_state(f, step), UPDATE(UPDATING));
        model_report(&f->m, model_in_slot(&f->m, step, slot), TASK_STATE(COMPLETE));
        model_run(&f->m);
    }
    assert_int_equal(update_state(f, step), UPDATE(COMPLETED));
}

/* O8: strictly more than the ratio triggers. */
static void the_ratio_is_of_all_slots_to_be_updated(void **state)
{
    static const struct {
        double ratio;
        unsigned slots, failures;
        bool acts;
    } rows[] = {
        { 0.0, 4, 1, true },   { 0.25, 4, 1, false }, { 0.25, 4, 2, true },
        { 0.5, 4, 2, false },  { 0.5, 4, 3, true },   { 0.1, 10, 1, false },
        { 0.3, 10, 3, false }, { 0.3, 10, 4, true },  { 1.0, 3, 3, false },
    };
    struct fixture *f = *state;

    for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        Swarm__V1__Service *s = build_service("web", rows[i].slots);
        uint64_t web;

        build_update(s, 0, 0, MODEL_S(5))->max_failure_ratio = rows[i].ratio;
        build_restart(s, CONDITION(NONE), 0, 0, 0);
        web = model_create(&f->m, VIEW_SERVICE, s);
        model_run(&f->m);
        change_image(f, web, "nginx:2");
        model_run(&f->m);
        for (unsigned k = 1; k <= rows[i].failures; k++) {
            assert_int_equal(update_state(f, web), UPDATE(UPDATING));
            model_report(&f->m, model_in_slot(&f->m, web, k), TASK_STATE(FAILED));
            if (k == 1)
                model_new_leader(&f->m);
            model_settle(&f->m);
        }
        assert_int_equal(update_state(f, web), rows[i].acts ? UPDATE(PAUSED) : UPDATE(UPDATING));
        model_advance(&f->m, MODEL_S(5));
        if (!rows[i].acts)
            assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
        model_delete(&f->m, web);
        model_run(&f->m);
    }
}

static void continue_never_acts(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t web;

    build_update(s, 1, 0, MODEL_S(1))->failure_action = ACTION(CONTINUE);
    build_restart(s, CONDITION(ANY), MODEL_S(1), 0, 0);
    web = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    change_image(f, web, "nginx:2");
    fail_fresh(f, web);
    model_advance(&f->m, MODEL_S(1));
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
    assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 2);
}

static uint64_t with_rollback(struct fixture *f)
{
    Swarm__V1__Service *s = build_service("web", 3);
    uint64_t web;

    build_update(s, 1, 0, MODEL_S(1))->failure_action = ACTION(ROLLBACK);
    build_restart(s, CONDITION(ANY), MODEL_S(1), 0, 0);
    web = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    return web;
}

static Swarm__V1__Service *with_new_secret(struct fixture *f, uint64_t key, uint64_t *secret)
{
    Swarm__V1__Secret *made = pb_new(&swarm__v1__secret__descriptor);
    Swarm__V1__SecretReference *r = pb_new(&swarm__v1__secret_reference__descriptor);
    Swarm__V1__Service *s;

    made->spec = pb_new(&swarm__v1__secret_spec__descriptor);
    *secret = model_create(&f->m, VIEW_SECRET, made);
    s = model_edit(&f->m, key);
    r->key = *secret;
    (void)pb_add(&s->spec->task->container->n_secrets, &s->spec->task->container->secrets, r);
    return s;
}

/* A secret is replaced by updating the service and removing the old one right away. */
static void update_pauses_instead_of_rolling_back_to_a_removed_secret(void **state)
{
    struct fixture *f = *state;
    uint64_t web = with_rollback(f);
    uint64_t conflicts;
    uint64_t secret;
    Swarm__V1__Service *s = with_new_secret(f, web, &secret);

    model_update(&f->m, s);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(6));
    s = model_edit(&f->m, web);
    pb_free(s->spec->task->container->secrets[0]);
    s->spec->task->container->n_secrets = 0;
    build_image(s, "nginx:2");
    model_update(&f->m, s);
    model_delete(&f->m, secret);
    conflicts = f->m.conflicts;
    fail_fresh_in(f, web, TASK_STATE(RUNNING));
    assert_int_equal(f->m.conflicts, conflicts);
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    assert_non_null(
        strstr(get(f, web)->update_status->message, "cannot be rolled back because secret"));
}

static void fail_with_error(struct fixture *f, uint64_t key, const char *error)
{
    Swarm__V1__TaskStatus *s = pb_new(&swarm__v1__task_status__descriptor);
    struct txn *x;

    model_settle(&f->m);
    s->state = TASK_STATE(FAILED);
    s->applied_ns = (uint64_t)f->m.now_ns;
    pb_set_string(&s->err, error);
    x = model_begin(&f->m);
    txn_task_status(x, model_in_slot(&f->m, key, 1), s);
    model_commit(&f->m, x);
    model_settle(&f->m);
}

static void automatic_rollback_keeps_its_cause_and_a_manual_one_has_none(void **state)
{
    struct fixture *f = *state;
    uint64_t web = with_rollback(f);
    const Swarm__V1__Service *s;

    change_image(f, web, "nginx:2");
    fail_with_error(f, web, "task: non-zero exit (3)");
    s = get(f, web);
    assert_non_null(strstr(s->spec_history[s->n_spec_history - 1]->change->reason,
                           ": task: non-zero exit (3)"));
    model_new_leader(&f->m);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(6));
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_COMPLETED));
    assert_string_equal(get(f, web)->update_status->failure, "task: non-zero exit (3)");
    change_image(f, web, "nginx:3");
    model_run(&f->m);
    model_rollback(&f->m, web);
    model_run(&f->m);
    assert_string_equal(get(f, web)->update_status->failure, "");
}

static void long_error_is_truncated_to_valid_utf8(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 1, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    char error[1001] = "";

    for (size_t i = 0; i < 1000; i += 2)
        memcpy(error + i, "\xc3\xa4", 2);
    change_image(f, web, "nginx:2");
    fail_with_error(f, web, error);
    assert_int_equal(strlen(get(f, web)->update_status->failure), 319);
    assert_true(sw_text_is_utf8(get(f, web)->update_status->message));
}

static void rollback_restores_the_old_specification(void **state)
{
    struct fixture *f = *state;
    uint64_t web = with_rollback(f);
    Swarm__V1__ServiceSpec *before = pb_clone(get(f, web)->spec);

    change_image(f, web, "nginx:2");
    fail_fresh_in(f, web, TASK_STATE(RUNNING));
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_STARTED));
    assert_true(pb_equal(get(f, web)->spec, before));
    assert_null(get(f, web)->previous_spec);
    assert_non_null(strstr(get(f, web)->update_status->message,
                           "update rolled back due to failure or early termination of task "));
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(6));
    model_run(&f->m);
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_COMPLETED));
    assert_string_equal(get(f, web)->update_status->message, "rollback completed");
    assert_int_equal(running(f, web), 3);
    pb_free(before);
}

/* The failed update gives a database port of an earlier version the @address. */
static void check_rollback_keeps_address(struct fixture *f, const char *address)
{
    uint64_t web = with_rollback(f);
    Swarm__V1__Service *s = model_edit(&f->m, web);

    build_publish(s, 6379, 6379, true);
    model_update(&f->m, s);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(60));
    model_run(&f->m);
    s = model_edit(&f->m, web);
    pb_set_string(&s->spec->endpoint->ports[0]->host_ip, address);
    build_image(s, "nginx:2");
    model_update(&f->m, s);
    fail_fresh_in(f, web, TASK_STATE(RUNNING));
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_STARTED));
    assert_string_equal(get(f, web)->spec->endpoint->ports[0]->host_ip, address);
}

static void rollback_does_not_reopen_a_database_port_of_an_earlier_version(void **state)
{
    check_rollback_keeps_address(*state, "127.0.0.1");
}

static void rollback_does_not_close_a_database_port_of_an_earlier_version(void **state)
{
    check_rollback_keeps_address(*state, "");
}

static void a_manual_rollback_twice_returns_to_the_newer_specification(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 0, 0, MODEL_S(1), ORDER(STOP_FIRST));

    change_image(f, web, "nginx:2");
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(5));
    model_rollback(&f->m, web);
    for (unsigned i = 0; i < 3; i++) {
        model_run(&f->m);
        model_advance(&f->m, MODEL_S(6));
    }
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_COMPLETED));
    assert_string_equal(get(f, web)->spec->task->container->image, "nginx:1");
    model_rollback(&f->m, web);
    for (unsigned i = 0; i < 3; i++) {
        model_run(&f->m);
        model_advance(&f->m, MODEL_S(6));
    }
    assert_string_equal(get(f, web)->spec->task->container->image, "nginx:2");
    assert_int_equal(running(f, web), 2);
    assert_true(get(f, web)->n_history <= 3);
}

static void a_newer_specification_replaces_a_running_update(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 3, 1, MODEL_S(10), MODEL_S(5), ORDER(STOP_FIRST));

    change_image(f, web, "nginx:2");
    model_run(&f->m);
    change_image(f, web, "nginx:3");
    for (unsigned i = 0; i < 4; i++) {
        model_run(&f->m);
        model_advance(&f->m, MODEL_S(11));
    }
    assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 3);
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void scaling_during_an_update_does_not_disturb_it(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 4, 1, MODEL_S(2), MODEL_S(1), ORDER(STOP_FIRST));

    change_image(f, web, "nginx:2");
    model_run(&f->m);
    model_scale(&f->m, web, 6);
    for (unsigned i = 0; i < 6; i++) {
        model_run(&f->m);
        model_advance(&f->m, MODEL_S(3));
    }
    assert_int_equal(running(f, web), 6);
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void a_failed_start_first_update_keeps_the_old_task(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_update(s, 1, 0, MODEL_S(1))->order = ORDER(START_FIRST);
    build_restart(s, CONDITION(NONE), 0, 0, 0);
    web = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    change_image(f, web, "nginx:2");
    fail_fresh(f, web);
    model_run(&f->m);
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    assert_int_equal(running(f, web), 1);
}

static void large_service_keeps_no_unused_specification(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 0, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    Swarm__V1__Service *edit = model_edit(&f->m, web);
    Swarm__V1__ContainerSpec *c = edit->spec->task->container;

    pb_add(&c->n_env, &c->env, sw_asprintf("A=%500000s", ""));
    model_update(&f->m, edit);
    model_run(&f->m);
    model_scale(&f->m, web, 1);
    model_run(&f->m);
    assert_int_equal(get(f, web)->n_history, 0);
}

/* The new task is orphaned and replaced in one step, in which its slot must still count as busy. */
static void removing_the_node_of_a_new_task_does_not_exceed_the_parallelism(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    const Swarm__V1__Task *next;

    model_node_availability(&f->m, model_task(&f->m, model_in_slot(&f->m, web, 1))->node,
                            SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    next = model_task(&f->m, model_in_slot(&f->m, web, 1));
    assert_true(next->by_update);
    assert_int_not_equal(next->node, model_task(&f->m, model_in_slot(&f->m, web, 2))->node);
    model_node_remove(&f->m, next->node);
    model_settle(&f->m);
    assert_int_equal(running(f, web), 2);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(stop_first_goes_slot_by_slot),
        T(start_first_never_runs_fewer),
        T(parallelism_zero_updates_all_at_once),
        T(an_absent_configuration_means_one_at_a_time),
        T(a_new_leader_goes_on_where_the_old_one_stopped),
        T(only_placement_that_still_fits_updates_nothing),
        T(a_placement_that_no_longer_fits_moves_tasks),
        T(the_first_failure_pauses_by_default),
        T(failing_within_the_monitor_period_counts_later_does_not),
        T(monitor_period_ends_when_all_tasks_have_completed_for_good),
        T(the_ratio_is_of_all_slots_to_be_updated),
        T(continue_never_acts),
        T(automatic_rollback_keeps_its_cause_and_a_manual_one_has_none),
        T(long_error_is_truncated_to_valid_utf8),
        T(rollback_restores_the_old_specification),
        T(rollback_does_not_reopen_a_database_port_of_an_earlier_version),
        T(rollback_does_not_close_a_database_port_of_an_earlier_version),
        T(update_pauses_instead_of_rolling_back_to_a_removed_secret),
        T(a_manual_rollback_twice_returns_to_the_newer_specification),
        T(a_newer_specification_replaces_a_running_update),
        T(large_service_keeps_no_unused_specification),
        T(scaling_during_an_update_does_not_disturb_it),
        T(removing_the_node_of_a_new_task_does_not_exceed_the_parallelism),
        T(a_failed_start_first_update_keeps_the_old_task),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
