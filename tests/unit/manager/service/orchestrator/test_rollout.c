/* SPDX-License-Identifier: Apache-2.0
 * Stop and start, the pause for promotion, the deadline of an update, and restart backoff. */
#include "tests/unit/manager/service/orchestrator/updates.h"

#include "manager/view/rollout.h"

enum request { STOP, START, PROMOTE };

static void request(struct fixture *f, uint64_t key, enum request what)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Service *edit = txn_edit_service(x, view_service(f->m.view, key));

    if (what == START)
        rollout_start(edit);
    else if (what == STOP)
        rollout_stop(edit, f->m.now_ns);
    else
        rollout_promote(edit);
    model_commit(&f->m, x);
}

static void set_label(struct fixture *f, uint64_t key, const char *label, const char *value)
{
    Swarm__V1__Service *s = model_edit(&f->m, key);

    build_label(s, label, value);
    model_update(&f->m, s);
    model_run(&f->m);
}

static void run_for(struct fixture *f, unsigned seconds)
{
    for (model_run(&f->m); seconds > 0; seconds--) {
        model_advance(&f->m, MODEL_S(1));
        model_run(&f->m);
    }
}

static unsigned running_with(struct fixture *f, uint64_t key, const char *image)
{
    unsigned n = 0;

    sw_list_each(l, &view_service(f->m.view, key)->tasks)
    {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        n += status_wanted(vt->t) && status_state(vt->t) == TASK_STATE(RUNNING) &&
             strcmp(view_task_spec(vt, NULL)->container->image, image) == 0;
    }
    return n;
}

/* ---- stop and start -------------------------------------------------------------------------- */

static void stop_keeps_the_tasks_and_start_ignores_the_restart_policy(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 3);
    uint64_t web;

    build_restart(s, CONDITION(NONE), 0, 0, 0);
    web = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    request(f, web, STOP);
    run_for(f, 10);
    assert_int_equal(running(f, web), 0);
    assert_int_equal(model_count(&f->m, web, TASK_STATE(SHUTDOWN), TASK_STATE(SHUTDOWN)), 3);
    model_new_leader(&f->m);
    request(f, web, START);
    model_run(&f->m);
    assert_int_equal(running(f, web), 3);
    assert_int_equal(update_state(f, web), -1);
}

static void start_uses_the_same_slot_numbers(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 1, 0, 0, ORDER(STOP_FIRST));

    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(FAILED));
    model_scale(&f->m, web, 1);
    model_run(&f->m);
    assert_int_equal(model_in_slot(&f->m, web, 1), 0);
    request(f, web, STOP);
    model_run(&f->m);
    request(f, web, START);
    model_run(&f->m);
    assert_int_equal(running(f, web), 1);
    assert_int_not_equal(model_in_slot(&f->m, web, 2), 0);
}

static void start_waits_for_the_task_that_is_still_stopping(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 1, 1, 0, 0, ORDER(STOP_FIRST));
    uint64_t old = model_in_slot(&f->m, web, 1);

    request(f, web, STOP);
    request(f, web, START);
    model_settle(&f->m);
    assert_int_equal(model_task(&f->m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, web, 1))->desired, TASK_STATE(READY));
    model_run(&f->m);
    assert_int_equal(running(f, web), 1);
}

static void changes_of_a_stopped_service_take_effect_at_its_start(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 1, MODEL_S(60), 0, ORDER(STOP_FIRST));

    request(f, web, STOP);
    change_image(f, web, "nginx:2");
    model_scale(&f->m, web, 5);
    run_for(f, 3);
    assert_int_equal(running(f, web), 0);
    request(f, web, START);
    model_run(&f->m);
    assert_int_equal(running_with(f, web, "nginx:2"), 5);
}

static void stopped_global_service_gets_no_task_on_a_new_node(void **state)
{
    struct fixture *f = *state;
    uint64_t agent = model_create(&f->m, VIEW_SERVICE, build_global("agent"));

    model_run(&f->m);
    request(f, agent, STOP);
    (void)model_node(&f->m, "n4", CPU, GIB);
    run_for(f, 10);
    assert_int_equal(running(f, agent), 0);
    request(f, agent, START);
    model_run(&f->m);
    assert_int_equal(running(f, agent), 5);
}

/* ---- promotion ------------------------------------------------------------------------------- */

/* Five replicas, of which two have the new image. */
static uint64_t awaiting_promotion(struct fixture *f)
{
    uint64_t web = service(f, 5, 0, 0, MODEL_S(3), ORDER(STOP_FIRST));

    set_label(f, web, "swarm.update.pause-after", "2");
    change_image(f, web, "nginx:2");
    run_for(f, 2);
    assert_int_equal(update_state(f, web), UPDATE(UPDATING)); /* they are still monitored */
    run_for(f, 2);
    assert_true(rollout_awaits_promotion(get(f, web)));
    assert_int_equal(running_with(f, web, "nginx:2"), 2);
    return web;
}

static void update_pauses_after_its_first_tasks_until_it_is_promoted(void **state)
{
    struct fixture *f = *state;
    uint64_t web = awaiting_promotion(f);

    assert_string_equal(get(f, web)->update_status->message,
                        "update paused after 2 of 5 tasks until it is promoted");
    model_new_leader(&f->m);
    run_for(f, 60);
    assert_int_equal(running_with(f, web, "nginx:1"), 3);
    request(f, web, PROMOTE);
    run_for(f, 4);
    assert_int_equal(running_with(f, web, "nginx:2"), 5);
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void restart_during_the_pause_keeps_the_earlier_specification(void **state)
{
    struct fixture *f = *state;
    uint64_t web = awaiting_promotion(f);

    for (uint64_t slot = 1; slot <= 5; slot++)
        model_report(&f->m, model_in_slot(&f->m, web, slot), TASK_STATE(FAILED));
    run_for(f, 2);
    assert_int_equal(running_with(f, web, "nginx:1"), 3);
    model_node_state(&f->m, model_task(&f->m, model_in_slot(&f->m, web, 5))->node,
                     NODE_STATE(DOWN));
    run_for(f, 2);
    assert_int_equal(running_with(f, web, "nginx:1"), 3);
    assert_int_equal(running_with(f, web, "nginx:2"), 2);
}

static void label_change_during_the_pause_updates_no_more_tasks(void **state)
{
    struct fixture *f = *state;
    uint64_t web = awaiting_promotion(f);

    set_label(f, web, "team", "shop");
    run_for(f, 10);
    assert_true(rollout_awaits_promotion(get(f, web)));
    assert_int_equal(running_with(f, web, "nginx:2"), 2);
}

static void restarts_during_the_pause_stay_within_their_limit(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t web;

    build_restart(s, CONDITION(ANY), 0, 8, 0);
    build_label(s, "swarm.update.pause-after", "1");
    web = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    s = model_edit(&f->m, web);
    build_restart(s, CONDITION(ANY), 0, 0, 0);
    model_update(&f->m, s);
    run_for(f, 6);
    for (unsigned i = 0; i <= 8; i++) {
        assert_int_equal(running(f, web), 2);
        model_report(&f->m, model_in_slot(&f->m, web, 2), TASK_STATE(FAILED));
        model_run(&f->m);
    }
    assert_int_equal(running(f, web), 1);
}

static void first_task_of_a_global_service_counts_when_its_node_is_down(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_global("agent");
    const struct view_task *newest;
    uint64_t agent;

    build_label(s, "swarm.update.pause-after", "1");
    agent = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    change_image(f, agent, "nginx:2");
    model_run(&f->m);
    newest =
        sw_list_entry(view_service(f->m.view, agent)->tasks.prev, struct view_task, of_service);
    model_node_state(&f->m, newest->t->node, NODE_STATE(DOWN));
    run_for(f, 10);
    assert_int_equal(running_with(f, agent, "nginx:1"), 3);
}

/* ---- deadline -------------------------------------------------------------------------------- */

static void start_update_that_no_node_takes(struct fixture *f, uint64_t key,
                                            Swarm__V1__UpdateConfig__FailureAction action)
{
    Swarm__V1__Service *s = model_edit(&f->m, key);

    s->spec->update->failure_action = action;
    build_label(s, "swarm.update.deadline", "30s");
    build_reserve(s, 100 * CPU, 0);
    model_update(&f->m, s);
    run_for(f, 29);
    assert_int_equal(update_state(f, key), UPDATE(UPDATING));
}

static void update_is_rolled_back_at_its_deadline(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 1, 0, 0, ORDER(STOP_FIRST));
    const Swarm__V1__Service *s;

    start_update_that_no_node_takes(f, web, ACTION(ROLLBACK));
    model_new_leader(&f->m);
    run_for(f, 2);
    s = get(f, web);
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_COMPLETED));
    assert_int_equal(running(f, web), 2);
    assert_string_equal(s->spec_history[s->n_spec_history - 1]->change->reason,
                        "update rolled back due to its deadline of 30s");
    assert_string_equal(s->update_status->failure,
                        "deadline of 30s exceeded: no suitable node (insufficient resources on 4 "
                        "nodes): needs 100 CPU; at most 8 CPU free");
    assert_int_equal(s->spec_history[s->n_spec_history - 1]->change->restored, 1);
}

static void pause_for_promotion_does_not_count_towards_the_deadline(void **state)
{
    struct fixture *f = *state;
    uint64_t web = awaiting_promotion(f);

    set_label(f, web, "swarm.update.deadline", "10s");
    run_for(f, 60);
    request(f, web, PROMOTE);
    model_advance(&f->m, MODEL_S(9)); /* the agents do nothing */
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    model_advance(&f->m, MODEL_S(1));
    assert_string_equal(get(f, web)->update_status->message,
                        "update paused due to its deadline of 10s");
}

/* ---- backoff --------------------------------------------------------------------------------- */

/* Lets the task fail after @ran_s. Return: the milliseconds until the next one runs. */
static int64_t crash(struct fixture *f, uint64_t key, int64_t ran_s)
{
    int64_t failed_ns;

    model_advance(&f->m, MODEL_S(ran_s));
    failed_ns = f->m.now_ns;
    model_report(&f->m, model_in_slot(&f->m, key, 1), TASK_STATE(FAILED));
    model_new_leader(&f->m);
    model_run(&f->m);
    for (unsigned i = 0; i < 100 && running(f, key) == 0; i++) {
        model_advance(&f->m, MODEL_MS(100));
        model_run(&f->m);
    }
    return (f->m.now_ns - failed_ns) / MODEL_MS(1);
}

static void restart_delay_doubles_up_to_its_limit_and_is_reset_by_a_long_run(void **state)
{
    static const int64_t expected_ms[] = { 100, 200, 400, 800, 1600, 3200, 5000, 5000 };
    struct fixture *f = *state;
    uint64_t web = service(f, 1, 1, 0, 0, ORDER(STOP_FIRST));

    assert_int_equal(crash(f, web, 1), 0);
    set_label(f, web, "swarm.restart.max-delay", "5s");
    for (size_t i = 0; i < sizeof(expected_ms) / sizeof(*expected_ms); i++)
        assert_int_equal(crash(f, web, 59), expected_ms[i]);
    assert_int_equal(crash(f, web, 60), 100);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(stop_keeps_the_tasks_and_start_ignores_the_restart_policy),
        T(start_uses_the_same_slot_numbers),
        T(start_waits_for_the_task_that_is_still_stopping),
        T(changes_of_a_stopped_service_take_effect_at_its_start),
        T(stopped_global_service_gets_no_task_on_a_new_node),
        T(update_pauses_after_its_first_tasks_until_it_is_promoted),
        T(restart_during_the_pause_keeps_the_earlier_specification),
        T(label_change_during_the_pause_updates_no_more_tasks),
        T(restarts_during_the_pause_stay_within_their_limit),
        T(first_task_of_a_global_service_counts_when_its_node_is_down),
        T(update_is_rolled_back_at_its_deadline),
        T(pause_for_promotion_does_not_count_towards_the_deadline),
        T(restart_delay_doubles_up_to_its_limit_and_is_reset_by_a_long_run),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
