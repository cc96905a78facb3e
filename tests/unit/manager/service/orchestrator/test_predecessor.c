/* SPDX-License-Identifier: Apache-2.0
 * What a new task is told about the one that it replaces. */
#include "common/base/alloc.h"
#include "tests/unit/manager/service/orchestrator/updates.h"

/* As the node of @task, which listens on port 80 and has answered its question with @status. */
static void answer(struct fixture *f, uint64_t task, uint32_t status)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Task *t = txn_edit_task(x, view_task(f->m.view, task));

    if (t->status->n_answers == 0) {
        t->status->listening = sw_calloc(1, sizeof(uint32_t));
        t->status->listening[t->status->n_listening++] = 80;
        pb_add(&t->status->n_answers, &t->status->answers,
               pb_new(&swarm__v1__task_answer__descriptor));
    }
    t->status->answers[0]->status = status;
    t->status->answered = t->question;
    model_commit(&f->m, x);
    model_settle(&f->m);
}

static void report_waiting(struct fixture *f, uint64_t task)
{
    struct txn *x;
    Swarm__V1__TaskStatus *status;

    model_report(&f->m, task, TASK_STATE(STARTING));
    x = model_begin(&f->m);
    status = txn_edit_task(x, view_task(f->m.view, task))->status;
    pb_set_string(&status->err, "waiting");
    status->reason = SW_REASON_NOT_ANSWERING;
    model_commit(&f->m, x);
    model_settle(&f->m);
}

static uint64_t deployed(struct fixture *f)
{
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t key;

    build_update(s, 1, 0, MODEL_S(1))->order = ORDER(START_FIRST);
    build_restart(s, CONDITION(ANY), 0, 0, 0);
    build_label(s, "swarm.listen-timeout", "30s");
    build_label(s, "swarm.default-order", "true");
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    return key;
}

static const Swarm__V1__TaskExpectation *expectation(struct fixture *f, uint64_t web, uint64_t slot)
{
    const Swarm__V1__Task *t = model_task(&f->m, model_in_slot(&f->m, web, slot));

    assert_non_null(t);
    assert_non_null(t->expectation);
    return t->expectation;
}

static void waiting_task_gets_the_fresh_answer_also_from_a_new_leader(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = deployed(f), old = model_in_slot(&f->m, web, 1);

    answer(f, old, 200);
    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    assert_int_not_equal(model_task(&f->m, old)->question, 0);
    assert_true(expectation(f, web, 1)->is_required && !expectation(f, web, 1)->has_dependents);
    report_waiting(f, model_in_slot(&f->m, web, 1));
    assert_int_equal(expectation(f, web, 1)->asked, old);
    assert_int_equal(expectation(f, web, 1)->answers[0]->status, 200);
    model_new_leader(&f->m);
    answer(f, old, 500);
    assert_int_equal(expectation(f, web, 1)->asked, 0);
    assert_int_equal(expectation(f, web, 1)->answers[0]->status, 500);
}

static void answer_of_a_task_that_has_ended_is_not_waited_for(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = deployed(f), old = model_in_slot(&f->m, web, 1);

    answer(f, old, 200);
    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    report_waiting(f, model_in_slot(&f->m, web, 1));
    model_report(&f->m, old, TASK_STATE(FAILED));
    model_settle(&f->m);
    assert_int_equal(expectation(f, web, 1)->asked, 0);
}

static void only_a_new_release_is_required_to_answer(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = deployed(f);
    Swarm__V1__Service *s;

    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(FAILED));
    answer(f, model_in_slot(&f->m, web, 1), 200);
    model_run(&f->m);
    assert_false(expectation(f, web, 1)->is_required);
    answer(f, model_in_slot(&f->m, web, 1), 200);

    s = model_edit(&f->m, web); /* a replica that the release adds, and the second try of another */
    build_image(s, "nginx:2");
    s->spec->replicated->replicas = 2;
    s->spec->update->failure_action = ACTION(CONTINUE);
    model_update(&f->m, s);
    model_settle(&f->m);
    model_report(&f->m, model_in_slot(&f->m, web, 2), TASK_STATE(FAILED));
    model_advance(&f->m, MODEL_S(10));
    assert_true(expectation(f, web, 2)->is_required);
    assert_int_equal(expectation(f, web, 2)->answers[0]->status, 200);
}

static void default_order_starts_first_only_beside_a_task_that_listens(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = deployed(f);

    for (int listens = 0; listens < 2; listens++) {
        const uint64_t old = model_in_slot(&f->m, web, 1);

        if (listens)
            answer(f, old, 200);
        change_image(f, web, listens ? "nginx:3" : "nginx:2");
        model_settle(&f->m);
        assert_int_equal(model_task(&f->m, model_in_slot(&f->m, web, 1))->desired,
                         listens ? TASK_STATE(RUNNING) : TASK_STATE(READY));
        model_run(&f->m);
        model_advance(&f->m, MODEL_S(2));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(waiting_task_gets_the_fresh_answer_also_from_a_new_leader),
        T(answer_of_a_task_that_has_ended_is_not_waited_for),
        T(only_a_new_release_is_required_to_answer),
        T(default_order_starts_first_only_beside_a_task_that_listens),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
