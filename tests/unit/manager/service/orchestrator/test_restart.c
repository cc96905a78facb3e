/* SPDX-License-Identifier: Apache-2.0
 * Restarts, their limits, and the history they need. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager/view/stack/compose.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB             (1ll << 30)
#define CPU             1000000000ll
#define CONDITION(x)    SWARM__V1__RESTART_POLICY__CONDITION__##x
#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

struct fixture {
    struct model m;
    uint64_t node;
};

static int setup(void **state)
{
    static struct fixture f;

    model_init(&f.m, 2);
    f.node = model_node(&f.m, "n1", 4 * CPU, 8 * GIB);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    model_settle(&f->m);
    assert_true(model_is_quiet(&f->m));
    model_fini(&f->m);
    return 0;
}

static uint64_t service(struct fixture *f, Swarm__V1__RestartPolicy__Condition c, int64_t delay,
                        uint64_t attempts, int64_t window)
{
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t key;

    build_restart(s, c, delay, attempts, window);
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    return key;
}

static uint64_t end(struct fixture *f, uint64_t service_key, Swarm__V1__TaskState how)
{
    uint64_t task = model_in_slot(&f->m, service_key, 1);

    assert_int_not_equal(task, 0);
    model_report(&f->m, task, how);
    model_run(&f->m);
    return task;
}

static void a_failed_task_is_replaced_after_the_delay(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), MODEL_S(5), 0, 0);
    uint64_t old = end(f, web, TASK_STATE(FAILED));
    uint64_t fresh = model_in_slot(&f->m, web, 1);

    assert_int_not_equal(fresh, old);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    assert_int_equal(model_task(&f->m, fresh)->replaces, old);
    model_advance(&f->m, MODEL_S(5) - 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    model_advance(&f->m, 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(RUNNING));
}

static void the_delay_is_five_seconds_when_there_is_no_policy(void **state)
{
    struct fixture *f = *state;
    uint64_t web = model_create(&f->m, VIEW_SERVICE, build_service("web", 1));
    uint64_t fresh;

    model_run(&f->m);
    (void)end(f, web, TASK_STATE(COMPLETE));
    fresh = model_in_slot(&f->m, web, 1);
    assert_int_equal(model_task(&f->m, fresh)->start_after_ns, f->m.now_ns + MODEL_S(5));
}

static void the_delay_survives_a_change_of_leader(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), MODEL_S(5), 0, 0);
    uint64_t fresh;

    (void)end(f, web, TASK_STATE(FAILED));
    fresh = model_in_slot(&f->m, web, 1);
    model_advance(&f->m, MODEL_S(3));
    model_new_leader(&f->m);
    model_advance(&f->m, MODEL_S(2) - 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    model_advance(&f->m, 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(RUNNING));
}

/* The previous leader's clock was five days ahead when it wrote the delay. */
static void delay_written_with_a_wrong_clock_is_ignored(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), MODEL_S(5), 0, 0);
    uint64_t fresh;

    (void)end(f, web, TASK_STATE(FAILED));
    fresh = model_in_slot(&f->m, web, 1);
    f->m.now_ns -= MODEL_S(5 * 24 * 3600);
    model_new_leader(&f->m);
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(RUNNING));
}

static void failing_again_during_the_delay_waits_for_it_first(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), MODEL_S(5), 0, 0);
    uint64_t second;

    (void)end(f, web, TASK_STATE(FAILED));
    model_advance(&f->m, MODEL_S(1));
    second = end(f, web, TASK_STATE(REJECTED)); /* the image is missing */
    assert_int_equal(model_in_slot(&f->m, web, 1), second);
    model_advance(&f->m, MODEL_S(4));
    assert_int_not_equal(model_in_slot(&f->m, web, 1), second);
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, web, 1))->start_after_ns,
                     f->m.now_ns + MODEL_S(5));
}

static void condition_none_never_restarts(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(NONE), 0, 0, 0);

    (void)end(f, web, TASK_STATE(FAILED));
    model_advance(&f->m, MODEL_S(100));
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
    assert_int_equal(view_count(f->m.view, VIEW_TASK), 1);
}

static void on_failure_lets_a_completed_task_be(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ON_FAILURE), 0, 0, 0);

    (void)end(f, web, TASK_STATE(FAILED));
    assert_int_not_equal(model_in_slot(&f->m, web, 1), 0);
    (void)end(f, web, TASK_STATE(COMPLETE));
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
    model_new_leader(&f->m);
    model_advance(&f->m, MODEL_S(100));
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
}

static void max_attempts_counts_replacements(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 3, 0);

    for (unsigned i = 0; i < 4; i++) {
        assert_int_not_equal(model_in_slot(&f->m, web, 1), 0);
        (void)end(f, web, TASK_STATE(FAILED));
        if (i == 1)
            model_new_leader(&f->m);
    }
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
    assert_int_equal(view_count(f->m.view, VIEW_TASK), 4);
}

static void a_new_specification_starts_counting_again(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 1, 0);
    Swarm__V1__Service *s;

    (void)end(f, web, TASK_STATE(FAILED));
    (void)end(f, web, TASK_STATE(FAILED));
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
    s = model_edit(&f->m, web);
    build_image(s, "nginx:2");
    model_update(&f->m, s);
    model_run(&f->m);
    assert_int_not_equal(model_in_slot(&f->m, web, 1), 0); /* an ended slot is updated too */
    (void)end(f, web, TASK_STATE(FAILED));
    assert_int_not_equal(model_in_slot(&f->m, web, 1), 0);
    (void)end(f, web, TASK_STATE(FAILED));
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
    model_advance(&f->m, MODEL_S(10));
}

static void within_a_window_only_recent_restarts_count(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 2, MODEL_S(10));

    for (unsigned i = 0; i < 8; i++) { /* one every 6 s: never two within 10 s before a failure */
        model_advance(&f->m, MODEL_S(6));
        (void)end(f, web, TASK_STATE(FAILED));
        assert_int_not_equal(model_in_slot(&f->m, web, 1), 0);
        if (i == 4)
            model_new_leader(&f->m);
    }
    model_advance(&f->m, MODEL_S(1));
    (void)end(f, web, TASK_STATE(FAILED)); /* restarts 7 s and 1 s before: no more */
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
}

static void a_lost_node_is_judged_by_when_it_was_lost(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 1, MODEL_S(10));
    uint64_t second;

    (void)end(f, web, TASK_STATE(FAILED)); /* the one attempt, and it runs at once */
    second = model_in_slot(&f->m, web, 1);
    model_advance(&f->m, MODEL_S(3600));
    model_node_state(&f->m, f->node, NODE_STATE(DOWN));
    model_settle(&f->m);
    assert_int_not_equal(model_in_slot(&f->m, web, 1), 0);
    assert_int_not_equal(model_in_slot(&f->m, web, 1), second);
}

static void a_day_after_its_node_went_down_a_task_is_orphaned(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 0, 0);
    uint64_t old = model_in_slot(&f->m, web, 1);

    model_node_state(&f->m, f->node, NODE_STATE(DOWN));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
    model_advance(&f->m, MODEL_S(12 * 3600));
    model_new_leader(&f->m); /* the day goes on */
    model_advance(&f->m, MODEL_S(12 * 3600) - 1);
    assert_int_equal(status_state(model_task(&f->m, old)), TASK_STATE(RUNNING));
    model_advance(&f->m, 1);
    assert_int_equal(status_state(model_task(&f->m, old)), TASK_STATE(ORPHANED));
    model_node_state(&f->m, f->node, NODE_STATE(READY));
    model_advance(&f->m, MODEL_S(1));
    model_run(&f->m);
    assert_int_equal(model_count(&f->m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
}

static void a_task_scaled_away_on_a_dead_node_goes_after_a_day(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 0, 0);

    model_node_state(&f->m, f->node, NODE_STATE(DOWN));
    model_scale(&f->m, web, 0);
    model_settle(&f->m);
    assert_int_equal(view_count(f->m.view, VIEW_TASK), 1); /* nobody reported its end */
    model_advance(&f->m, MODEL_S(24 * 3600));
    assert_int_equal(view_count(f->m.view, VIEW_TASK), 0);
}

static void a_delay_of_centuries_does_not_overflow(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), INT64_MAX, 0, 0);
    uint64_t fresh;

    (void)end(f, web, TASK_STATE(FAILED));
    fresh = model_in_slot(&f->m, web, 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    model_advance(&f->m, MODEL_S(3600));
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    model_delete(&f->m, web);
    model_run(&f->m);
}

static void the_successor_waits_for_a_draining_predecessor(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), MODEL_S(5), 0, 0);
    uint64_t old = model_in_slot(&f->m, web, 1);
    uint64_t fresh;

    (void)model_node(&f->m, "n2", 4 * CPU, 8 * GIB);
    model_node_availability(&f->m, f->node, AVAILABILITY(DRAIN));
    model_settle(&f->m);
    fresh = model_in_slot(&f->m, web, 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    model_advance(&f->m, MODEL_S(20));
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    model_report(&f->m, old, TASK_STATE(SHUTDOWN));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(RUNNING));
}

static void replacement_waits_a_minute_beyond_the_grace_period(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 0, 0);
    uint64_t fresh;

    (void)model_node(&f->m, "n2", 4 * CPU, 8 * GIB);
    model_node_availability(&f->m, f->node, AVAILABILITY(DRAIN));
    model_settle(&f->m);
    fresh = model_in_slot(&f->m, web, 1);
    model_report(&f->m, fresh, TASK_STATE(READY));
    model_advance(&f->m, MODEL_S(70) - 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    model_advance(&f->m, 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(RUNNING));
}

static void max_attempts_applies_with_a_window_shorter_than_the_delay(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), MODEL_S(5), 3, MODEL_S(2));

    for (unsigned i = 0; i < 4; i++) {
        assert_int_not_equal(model_in_slot(&f->m, web, 1), 0);
        model_advance(&f->m, MODEL_MS(100));
        (void)end(f, web, TASK_STATE(FAILED));
        model_advance(&f->m, MODEL_S(5));
        model_run(&f->m);
        if (i == 2)
            model_new_leader(&f->m);
    }
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
    assert_int_equal(view_count(f->m.view, VIEW_TASK), 4);
}

static void task_interrupted_by_a_reboot_is_always_restarted(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ON_FAILURE), MODEL_S(5), 1, 0);

    /* restarted at once, and a reboot does not count as an attempt */
    for (unsigned i = 0; i < 4; i++) {
        (void)end(f, web, TASK_STATE(SHUTDOWN));
        assert_int_equal(model_count(&f->m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
    }
    (void)end(f, web, TASK_STATE(FAILED));
    assert_int_not_equal(model_in_slot(&f->m, web, 1), 0);
    model_advance(&f->m, MODEL_S(5));
    model_run(&f->m);
    (void)end(f, web, TASK_STATE(FAILED));
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
}

/* ---- nodes that go and come ------------------------------------------------------------------ */

static void a_node_that_returns_keeps_its_tasks(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 0, 0);
    uint64_t old = model_in_slot(&f->m, web, 1);

    /* as in the leader's driver, so the replacement is dropped before it is placed */
    f->m.orchestrator_first = true;
    for (unsigned i = 0; i < 3; i++) {
        model_node_state(&f->m, f->node, NODE_STATE(DOWN));
        model_advance(&f->m, MODEL_S(20));
        if (i == 1)
            model_new_leader(&f->m);
        model_node_state(&f->m, f->node, NODE_STATE(READY));
        model_run(&f->m);
        assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
        assert_int_equal(model_in_slot(&f->m, web, 1), old);
        assert_int_equal(view_count(f->m.view, VIEW_TASK), 1);
    }
}

static void a_replacement_that_runs_stays(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 0, 0);
    uint64_t old = model_in_slot(&f->m, web, 1);
    uint64_t second = model_node(&f->m, "n2", 4 * CPU, 8 * GIB);
    uint64_t fresh;

    model_node_state(&f->m, f->node, NODE_STATE(DOWN));
    model_settle(&f->m);
    fresh = model_in_slot(&f->m, web, 1);
    assert_int_equal(model_task(&f->m, fresh)->node, second);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(RUNNING)); /* no waiting */
    model_report(&f->m, fresh, TASK_STATE(PREPARING));
    model_node_state(&f->m, f->node, NODE_STATE(READY)); /* in time: the old task continues */
    model_run(&f->m);
    assert_int_equal(model_in_slot(&f->m, web, 1), old);
    assert_int_equal(status_state(model_task(&f->m, fresh)), TASK_STATE(SHUTDOWN));
    model_node_state(&f->m, f->node, NODE_STATE(DOWN));
    model_run(&f->m);
    fresh = model_in_slot(&f->m, web, 1);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
    model_node_state(&f->m, f->node, NODE_STATE(READY)); /* too late */
    model_run(&f->m);
    assert_int_equal(model_in_slot(&f->m, web, 1), fresh);
    assert_int_equal(status_state(model_task(&f->m, old)), TASK_STATE(SHUTDOWN));
}

static uint64_t start_first(struct fixture *f)
{
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t key;

    build_update(s, 1, 0, MODEL_S(1))->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    build_constraint(s, "node.labels.off != yes");
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    return key;
}

/* First the node is drained, then a label no longer matches. */
static void start_first_applies_when_a_task_leaves_its_node(void **state)
{
    struct fixture *f = *state;
    uint64_t web = start_first(f);
    uint64_t second = model_node(&f->m, "n2", 4 * CPU, 8 * GIB);

    for (unsigned i = 0; i < 2; i++) {
        uint64_t old = model_in_slot(&f->m, web, 1);
        uint64_t fresh;

        if (i == 0)
            model_node_availability(&f->m, f->node, AVAILABILITY(DRAIN));
        else
            model_node_label(&f->m, second, "off", "yes");
        model_settle(&f->m);
        fresh = model_in_slot(&f->m, web, 1);
        assert_int_not_equal(fresh, old);
        assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(RUNNING));
        model_report(&f->m, fresh, TASK_STATE(STARTING));
        model_advance(&f->m, MODEL_S(100)); /* until it is healthy */
        assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
        model_report(&f->m, fresh, TASK_STATE(RUNNING));
        model_settle(&f->m);
        assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
        model_run(&f->m);
        model_node_availability(&f->m, f->node, AVAILABILITY(ACTIVE));
        model_run(&f->m);
    }
}

static void drained_node_is_emptied_even_without_a_replacement(void **state)
{
    struct fixture *f = *state;
    uint64_t web = start_first(f);
    uint64_t old = model_in_slot(&f->m, web, 1);

    model_node_availability(&f->m, f->node, AVAILABILITY(DRAIN)); /* no other node */
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
    (void)model_node(&f->m, "n2", 4 * CPU, 8 * GIB);
    model_advance(&f->m, MODEL_S(1));
    model_run(&f->m);
    old = model_in_slot(&f->m, web, 1);
    model_node_availability(&f->m, f->node, AVAILABILITY(ACTIVE));
    model_settle(&f->m);
    model_node_availability(&f->m, model_task(&f->m, old)->node, AVAILABILITY(DRAIN));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
    /* the one attempt fails */
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(REJECTED));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(5));
}

static void reused_slot_waits_for_its_stopping_task(void **state)
{
    struct fixture *f = *state;
    uint64_t db = service(f, CONDITION(ANY), 0, 0, 0);
    uint64_t old = model_in_slot(&f->m, db, 1);
    uint64_t fresh;

    model_scale(&f->m, db, 0);
    model_settle(&f->m);
    model_scale(&f->m, db, 1);
    model_settle(&f->m);
    fresh = model_in_slot(&f->m, db, 1);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(READY));
    model_report(&f->m, old, TASK_STATE(SHUTDOWN));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, fresh)->desired, TASK_STATE(RUNNING));
    model_run(&f->m);
}

static void history_keeps_five_tasks_of_a_slot(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, CONDITION(ANY), 0, 0, 0);

    for (unsigned i = 0; i < 9; i++)
        (void)end(f, web, TASK_STATE(FAILED));
    assert_int_equal(view_service(f->m.view, web)->n_tasks, 5);
}

static void history_limit_zero_keeps_the_live_one(void **state)
{
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Cluster *c = txn_edit(
        x, sw_list_entry(view_list(f->m.view, VIEW_CLUSTER)->next, struct view_object, link));
    uint64_t web;

    c->spec->task_history_limit = 0;
    model_commit(&f->m, x);
    web = service(f, CONDITION(ANY), 0, 0, 0);
    for (unsigned i = 0; i < 3; i++)
        (void)end(f, web, TASK_STATE(FAILED));
    assert_int_equal(view_service(f->m.view, web)->n_tasks, 1);
}

static void a_task_that_no_longer_meets_constraints_is_rejected_and_replaced(void **state)
{
    struct fixture *f = *state;
    uint64_t second = model_node(&f->m, "n2", 4 * CPU, 8 * GIB);
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;
    uint64_t old;

    model_node_label(&f->m, f->node, "disk", "ssd");
    build_constraint(s, "node.labels.disk == ssd");
    build_restart(s, CONDITION(ANY), 0, 0, 0);
    db = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    old = model_in_slot(&f->m, db, 1);
    assert_int_equal(model_task(&f->m, old)->node, f->node);
    model_node_label(&f->m, f->node, "disk", "hdd");
    model_run(&f->m);
    assert_int_equal(status_state(model_task(&f->m, old)), TASK_STATE(REJECTED));
    assert_string_equal(model_task(&f->m, old)->status->err,
                        "assigned node no longer meets constraints");
    assert_string_equal(model_task(&f->m, model_in_slot(&f->m, db, 1))->status->err,
                        "no suitable node (scheduling constraints not satisfied on 2 nodes)");
    model_node_label(&f->m, second, "disk", "SSD"); /* values are compared without case */
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, db, 1))->node, second);
    model_run(&f->m);
}

/* Its image may have a VOLUME, and no status of a rejected task would be accepted. */
static void unprepared_task_that_a_constraint_excludes_is_stopped_at_once(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t second = model_node(&f->m, "n2", 4 * CPU, 8 * GIB);
    uint64_t db;
    uint64_t old;

    model_node_label(&f->m, f->node, "disk", "ssd");
    build_constraint(s, "node.labels.disk == ssd");
    db = model_create(&f->m, VIEW_SERVICE, s);
    model_settle(&f->m);
    old = model_in_slot(&f->m, db, 1);
    model_node_label(&f->m, second, "disk", "ssd");
    model_node_label(&f->m, f->node, "disk", "hdd");
    model_settle(&f->m);
    assert_int_equal(status_state(model_task(&f->m, old)), TASK_STATE(ASSIGNED));
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
    model_run(&f->m);
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, db, 1))->node, second);
    assert_int_equal(model_count(&f->m, db, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
}

static uint64_t create_for_compose(struct fixture *f, Swarm__V1__Service *s)
{
    uint64_t key;

    build_label(s, "swarm.compose", "true");
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    return key;
}

static void completed_worker_starts_again_when_it_gets_a_policy(void **state)
{
    struct fixture *f = *state;
    uint64_t worker = create_for_compose(f, build_service("worker", 1));
    Swarm__V1__Service *s;

    (void)end(f, worker, TASK_STATE(COMPLETE));
    assert_int_equal(model_in_slot(&f->m, worker, 1), 0);
    s = model_edit(&f->m, worker);
    s->spec->task->restart = pb_new(&swarm__v1__restart_policy__descriptor);
    s->spec->task->restart->condition_set = true;
    model_update(&f->m, s);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(5));
    model_run(&f->m);
    assert_int_equal(model_count(&f->m, worker, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
}

static void exit_with_1(struct fixture *f, uint64_t task, bool interrupted)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__TaskStatus *status = txn_edit_task(x, view_task(f->m.view, task))->status;

    status->state = TASK_STATE(FAILED);
    status->has_exit_code = true;
    status->exit_code = 1;
    status->interrupted = interrupted;
    model_commit(&f->m, x);
    model_run(&f->m);
}

static void assert_runs_after_the_delay(struct fixture *f, uint64_t key)
{
    assert_int_equal(model_count(&f->m, key, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 0);
    model_advance(&f->m, MODEL_S(5));
    model_run(&f->m);
    assert_int_equal(model_count(&f->m, key, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
}

static void with_compose_condition_none_governs_only_the_own_exit(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_restart(s, CONDITION(NONE), MODEL_S(5), 0, 0);
    web = create_for_compose(f, s);
    (void)end(f, web, TASK_STATE(REJECTED));
    assert_runs_after_the_delay(f, web);
    (void)end(f, web, TASK_STATE(FAILED)); /* without an exit code, as if its container is gone */
    assert_runs_after_the_delay(f, web);
    exit_with_1(f, model_in_slot(&f->m, web, 1), true);
    assert_runs_after_the_delay(f, web);
    exit_with_1(f, model_in_slot(&f->m, web, 1), false);
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
}

static void with_compose_condition_none_tries_a_missing_command_once(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__TaskStatus *status;
    struct txn *x;
    uint64_t web;

    build_restart(s, CONDITION(NONE), 0, 0, 0);
    web = create_for_compose(f, s);
    x = model_begin(&f->m);
    status = txn_edit_task(x, view_task(f->m.view, model_in_slot(&f->m, web, 1)))->status;
    status->state = TASK_STATE(FAILED);
    status->reason = SW_REASON_NOT_RUNNABLE;
    pb_set_string(&status->err, "exec /missing: no such file or directory");
    model_commit(&f->m, x);
    model_run(&f->m);
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
}

static bool is_other_node(const void *key, const Swarm__V1__Node *node)
{
    return node->meta->key != *(const uint64_t *)key;
}

static void global_replica_is_lost_only_on_an_eligible_node(void **state)
{
    struct fixture *f = *state;
    uint64_t second = model_node(&f->m, "n2", 4 * CPU, 8 * GIB);
    Swarm__V1__Service *s = build_global("web");
    uint64_t web;

    build_restart(s, CONDITION(NONE), 0, 0, 0);
    web = create_for_compose(f, s);
    exit_with_1(f, model_on_node(&f->m, web, second), false);
    assert_true(
        compose_has_lost_replica(view_service(f->m.view, web), is_other_node, &(uint64_t){ 0 }));
    assert_false(compose_has_lost_replica(view_service(f->m.view, web), is_other_node, &second));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(a_failed_task_is_replaced_after_the_delay),
        T(the_delay_is_five_seconds_when_there_is_no_policy),
        T(the_delay_survives_a_change_of_leader),
        T(delay_written_with_a_wrong_clock_is_ignored),
        T(failing_again_during_the_delay_waits_for_it_first),
        T(condition_none_never_restarts),
        T(completed_worker_starts_again_when_it_gets_a_policy),
        T(with_compose_condition_none_governs_only_the_own_exit),
        T(with_compose_condition_none_tries_a_missing_command_once),
        T(global_replica_is_lost_only_on_an_eligible_node),
        T(on_failure_lets_a_completed_task_be),
        T(max_attempts_counts_replacements),
        T(a_new_specification_starts_counting_again),
        T(within_a_window_only_recent_restarts_count),
        T(a_lost_node_is_judged_by_when_it_was_lost),
        T(a_day_after_its_node_went_down_a_task_is_orphaned),
        T(a_task_scaled_away_on_a_dead_node_goes_after_a_day),
        T(a_delay_of_centuries_does_not_overflow),
        T(the_successor_waits_for_a_draining_predecessor),
        T(replacement_waits_a_minute_beyond_the_grace_period),
        T(max_attempts_applies_with_a_window_shorter_than_the_delay),
        T(task_interrupted_by_a_reboot_is_always_restarted),
        T(a_node_that_returns_keeps_its_tasks),
        T(a_replacement_that_runs_stays),
        T(start_first_applies_when_a_task_leaves_its_node),
        T(drained_node_is_emptied_even_without_a_replacement),
        T(reused_slot_waits_for_its_stopping_task),
        T(history_keeps_five_tasks_of_a_slot),
        T(history_limit_zero_keeps_the_live_one),
        T(a_task_that_no_longer_meets_constraints_is_rejected_and_replaced),
        T(unprepared_task_that_a_constraint_excludes_is_stopped_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
