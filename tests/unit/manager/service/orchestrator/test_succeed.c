/* SPDX-License-Identifier: Apache-2.0
 * How a new task takes over from the old one during an update. */
#include "tests/unit/manager/service/orchestrator/updates.h"

static void the_old_task_stops_when_the_new_one_is_prepared(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 1, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    uint64_t old = model_in_slot(&f->m, web, 1);
    uint64_t new;

    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    new = model_in_slot(&f->m, web, 1);
    assert_int_not_equal(new, old);
    assert_int_equal(model_task(&f->m, new)->desired, TASK_STATE(READY));
    model_report(&f->m, new, TASK_STATE(PREPARING));
    model_advance(&f->m, MODEL_S(300)); /* a large image */
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
    model_report(&f->m, new, TASK_STATE(READY));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_int_equal(model_task(&f->m, new)->desired, TASK_STATE(READY));
    model_report(&f->m, old, TASK_STATE(SHUTDOWN));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, new)->desired, TASK_STATE(RUNNING));
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void an_image_that_does_not_exist_takes_nothing_down(void **state)
{
    static const Swarm__V1__UpdateConfig__Order orders[] = { ORDER(STOP_FIRST),
                                                             ORDER(START_FIRST) };
    struct fixture *f = *state;

    for (unsigned i = 0; i < 2; i++) {
        uint64_t web = service(f, 1, 1, 0, MODEL_S(1), orders[i]);
        uint64_t old = model_in_slot(&f->m, web, 1);

        change_image(f, web, "nginx:typo");
        model_settle(&f->m);
        model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(REJECTED));
        model_settle(&f->m);
        assert_int_equal(update_state(f, web), UPDATE(PAUSED));
        model_new_leader(&f->m);
        for (unsigned k = 0; k < 4; k++) { /* the restart policy retries it */
            model_advance(&f->m, MODEL_S(5));
            if (model_in_slot(&f->m, web, 1) != old)
                model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(REJECTED));
        }
        assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
        change_image(f, web, "nginx:2");
        model_run(&f->m);
        assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 1);
        assert_int_equal(running(f, web), 1);
        model_delete(&f->m, web);
        model_run(&f->m);
    }
}

static void a_long_grace_period_is_waited_for(void **state)
{
    struct fixture *f = *state;
    uint64_t db = service(f, 1, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    Swarm__V1__Service *s = model_edit(&f->m, db);
    uint64_t old, second, third;

    s->spec->task->container->stop_grace_ns = pb_new(&swarm__v1__optional_int64__descriptor);
    s->spec->task->container->stop_grace_ns->value = MODEL_S(100);
    model_update(&f->m, s);
    model_run(&f->m);
    old = model_in_slot(&f->m, db, 1);
    change_image(f, db, "nginx:2");
    model_settle(&f->m);
    second = model_in_slot(&f->m, db, 1);
    model_report(&f->m, second, TASK_STATE(READY));
    model_advance(&f->m, MODEL_S(90));
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_int_equal(model_task(&f->m, second)->desired, TASK_STATE(READY));
    change_image(f, db, "nginx:3"); /* a third task does not start next to the old one either */
    model_settle(&f->m);
    third = model_in_slot(&f->m, db, 1);
    assert_int_not_equal(third, second);
    model_report(&f->m, third, TASK_STATE(READY));
    model_settle(&f->m);
    model_report(&f->m, second, TASK_STATE(SHUTDOWN));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, third)->desired, TASK_STATE(READY));
    model_advance(&f->m, MODEL_S(9));
    assert_int_equal(model_task(&f->m, third)->desired, TASK_STATE(READY));
    model_report(&f->m, old, TASK_STATE(SHUTDOWN));
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, third)->desired, TASK_STATE(RUNNING));
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(5));
}

static uint64_t bound_to_n0(struct fixture *f, Swarm__V1__Service *s,
                            Swarm__V1__UpdateConfig__Order order)
{
    uint64_t key;

    build_constraint(s, "node.hostname == n0");
    build_update(s, 1, 0, MODEL_S(1))->order = order;
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    assert_int_equal(running(f, key), 1);
    return key;
}

static void stop_first_holds_after_the_old_tasks_node_was_down(void **state)
{
    struct fixture *f = *state;
    uint64_t db = bound_to_n0(f, build_service("db", 1), ORDER(STOP_FIRST));
    uint64_t old = model_in_slot(&f->m, db, 1);
    uint64_t node = model_task(&f->m, old)->node;
    uint64_t new;

    model_node_availability(&f->m, node, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    change_image(f, db, "nginx:2");
    model_settle(&f->m);
    new = model_in_slot(&f->m, db, 1);
    assert_int_not_equal(new, old);
    model_node_state(&f->m, node, NODE_STATE(DOWN));
    model_settle(&f->m);
    model_node_state(&f->m, node, NODE_STATE(READY));
    model_node_availability(&f->m, node, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(model_task(&f->m, new)->node, node);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
    assert_int_equal(model_task(&f->m, new)->desired, TASK_STATE(READY));
    model_run(&f->m);
    assert_int_equal(fresh(f, db, TASK_STATE(RUNNING)), 1);
    assert_int_equal(running(f, db), 1);
}

/* A task that fitted nowhere is retried a moment later. */
static void run_a_while(struct fixture *f)
{
    model_run(&f->m);
    model_advance(&f->m, MODEL_MS(500));
    model_run(&f->m);
}

/* The node has one GPU. */
static void start_first_falls_back_where_both_do_not_fit(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("edge", 1);
    struct txn *x = model_begin(&f->m);
    struct view_object *n0 =
        sw_list_entry(view_list(f->m.view, VIEW_NODE)->next, struct view_object, link);
    Swarm__V1__Resources *has = txn_edit_node(x, view_as_node(n0))->description->resources;
    Swarm__V1__GenericResource *gpu = pb_new(&swarm__v1__generic_resource__descriptor);
    uint64_t edge;

    pb_set_string(&gpu->kind, "gpu");
    pb_set_string(&gpu->value, "A");
    pb_add(&has->n_generic, &has->generic, gpu);
    model_commit(&f->m, x);

    build_generic(s, "gpu", 1);
    edge = bound_to_n0(f, s, ORDER(START_FIRST));
    change_image(f, edge, "nginx:2");
    run_a_while(f);
    assert_int_equal(fresh(f, edge, TASK_STATE(RUNNING)), 1);
    assert_int_equal(running(f, edge), 1);
    assert_non_null(strstr(get(f, edge)->update_status->message, "update in progress; stop-first"));
    model_advance(&f->m, MODEL_S(5));
    assert_int_equal(update_state(f, edge), UPDATE(COMPLETED));
    assert_non_null(strstr(get(f, edge)->update_status->message, "update completed; stop-first"));
}

/* The node's memory or port suffices for one task only, yet the new one is prepared there. */
static void replacement_is_prepared_in_place(void **state)
{
    static const Swarm__V1__UpdateConfig__Order orders[] = { ORDER(STOP_FIRST),
                                                             ORDER(START_FIRST) };
    struct fixture *f = *state;

    for (unsigned i = 0; i < 4; i++) {
        Swarm__V1__Service *s = build_service("db", 1);
        uint64_t db, old, new;

        if (i < 2)
            build_reserve(s, 0, 6 * GIB);
        else
            build_publish(s, 5432, 5432, true);
        db = bound_to_n0(f, s, orders[i % 2]);
        old = model_in_slot(&f->m, db, 1);
        change_image(f, db, "postgres:typo");
        model_settle(&f->m);
        new = model_in_slot(&f->m, db, 1);
        assert_int_equal(status_state(model_task(&f->m, new)), TASK_STATE(ASSIGNED));
        assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
        /* the enforcer must not evict either task */
        model_node_label(&f->m, model_task(&f->m, old)->node, "a", "b");
        model_settle(&f->m);
        model_report(&f->m, new, TASK_STATE(REJECTED));
        model_settle(&f->m);
        assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(RUNNING));
        change_image(f, db, "postgres:2");
        run_a_while(f);
        assert_int_equal(fresh(f, db, TASK_STATE(RUNNING)), 1);
        assert_int_equal(running(f, db), 1);
        model_delete(&f->m, db);
        model_run(&f->m);
    }
}

static void a_constraint_that_nothing_meets_takes_nothing_down(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 0, 0, MODEL_S(1), ORDER(STOP_FIRST));
    Swarm__V1__Service *s = model_edit(&f->m, web);

    build_constraint(s, "node.labels.zone == typo");
    build_image(s, "nginx:2");
    model_update(&f->m, s);
    model_run(&f->m);
    assert_int_equal(running(f, web), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(the_old_task_stops_when_the_new_one_is_prepared),
        T(an_image_that_does_not_exist_takes_nothing_down),
        T(a_long_grace_period_is_waited_for),
        T(stop_first_holds_after_the_old_tasks_node_was_down),
        T(start_first_falls_back_where_both_do_not_fit),
        T(replacement_is_prepared_in_place),
        T(a_constraint_that_nothing_meets_takes_nothing_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
