/* SPDX-License-Identifier: Apache-2.0
 * What a new task is told about the one that it replaces. */
#include "common/base/alloc.h"
#include "common/rules/service/answer.h"
#include "manager/view/stack/stack.h"
#include "tests/unit/manager/service/orchestrator/updates.h"

/* As the node of @task, which listens on port 80 and has answered its question with @status. */
static void answer(struct fixture *f, uint64_t task, uint32_t status)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Task *t = txn_edit_task(x, view_task(f->m.view, task));

    if (t->status->n_answers == 0) {
        sw_free(t->status->listening);
        t->status->listening = sw_calloc(1, sizeof(uint32_t));
        t->status->listening[0] = 80;
        t->status->n_listening = 1;
        pb_add(&t->status->n_answers, &t->status->answers,
               pb_new(&swarm__v1__task_answer__descriptor));
    }
    t->status->answers[0]->status = status;
    t->status->answered = t->question;
    model_commit(&f->m, x);
    model_settle(&f->m);
}

/* As the node of @task, which listens on port 80, and on @other unless that is 0. */
static void report_ports(struct fixture *f, uint64_t task, uint32_t other)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__TaskStatus *status = txn_edit_task(x, view_task(f->m.view, task))->status;

    sw_free(status->listening);
    status->listening = sw_calloc(2, sizeof(uint32_t));
    status->listening[0] = 80;
    status->listening[1] = other;
    status->n_listening = other != 0 ? 2 : 1;
    model_commit(&f->m, x);
    model_settle(&f->m);
}

static void report_waiting(struct fixture *f, uint64_t task, enum sw_task_reason reason)
{
    struct txn *x;
    Swarm__V1__TaskStatus *status;

    model_report(&f->m, task, TASK_STATE(STARTING));
    x = model_begin(&f->m);
    status = txn_edit_task(x, view_task(f->m.view, task))->status;
    pb_set_string(&status->err, "waiting");
    status->reason = reason;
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
    report_waiting(f, model_in_slot(&f->m, web, 1), SW_REASON_NOT_ANSWERING);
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
    report_waiting(f, model_in_slot(&f->m, web, 1), SW_REASON_NOT_ANSWERING);
    model_report(&f->m, old, TASK_STATE(FAILED));
    model_settle(&f->m);
    assert_int_equal(expectation(f, web, 1)->asked, 0);
}

static void check_first_answer_is_passed_on(struct fixture *f, enum sw_task_reason reason)
{
    const uint64_t web = deployed(f), old = model_in_slot(&f->m, web, 1);

    report_ports(f, old, 0);
    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    assert_int_equal(expectation(f, web, 1)->n_answers, 0);
    answer(f, old, 200);
    report_waiting(f, model_in_slot(&f->m, web, 1), reason);
    assert_int_equal(expectation(f, web, 1)->n_answers, 1);
    assert_int_equal(expectation(f, web, 1)->answers[0]->status, 200);
}

static void task_that_is_slow_to_listen_gets_the_answer(void **state)
{
    check_first_answer_is_passed_on(*state, SW_REASON_NOT_LISTENING);
}

static void task_that_is_slow_to_become_healthy_gets_the_answer(void **state)
{
    check_first_answer_is_passed_on(*state, SW_REASON_NOT_HEALTHY_YET);
}

static void unchanged_answer_is_not_written_again(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = deployed(f), old = model_in_slot(&f->m, web, 1);

    answer(f, old, 200);
    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    answer(f, old, 200);
    report_waiting(f, model_in_slot(&f->m, web, 1), SW_REASON_NOT_LISTENING);
    assert_int_equal(expectation(f, web, 1)->asked, old);
}

static void late_answer_leaves_the_earlier_one_until_it_arrives(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = deployed(f), old = model_in_slot(&f->m, web, 1);

    answer(f, old, 200);
    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    report_waiting(f, model_in_slot(&f->m, web, 1), SW_REASON_NOT_ANSWERING);
    answer(f, old, SW_ANSWER_LATE);
    assert_int_equal(expectation(f, web, 1)->answers[0]->status, 200);
    answer(f, old, SW_ANSWER_NONE);
    assert_int_equal(expectation(f, web, 1)->answers[0]->status, SW_ANSWER_NONE);
    assert_int_equal(expectation(f, web, 1)->asked, 0);
}

static void port_that_the_old_task_has_closed_is_not_awaited(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = deployed(f), old = model_in_slot(&f->m, web, 1);
    uint64_t next;

    answer(f, old, 200);
    report_ports(f, old, 21003);
    change_image(f, web, "nginx:2");
    model_settle(&f->m);
    next = model_in_slot(&f->m, web, 1);
    report_waiting(f, next, SW_REASON_NOT_LISTENING);
    assert_int_equal(model_task(&f->m, next)->n_awaited_ports, 2);
    report_ports(f, old, 21007);
    answer(f, old, 200);
    assert_int_equal(model_task(&f->m, next)->n_awaited_ports, 1);
    assert_int_equal(model_task(&f->m, next)->awaited_ports[0], 80);
}

/* Return: the task of a service that is added by a deploy which has removed one with port 80 and the route a.test. */
static const Swarm__V1__Task *added_by_rename(struct fixture *f, const char *name,
                                              const char *route)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Stack *stack = pb_new(&swarm__v1__stack__descriptor);
    Swarm__V1__StackAttempt *a = stack->attempt = pb_new(&swarm__v1__stack_attempt__descriptor);
    Swarm__V1__StackHandover *h = pb_new(&swarm__v1__stack_handover__descriptor);
    Swarm__V1__TaskAnswer *before = pb_new(&swarm__v1__task_answer__descriptor);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__StackMember *member = pb_new(&swarm__v1__stack_member__descriptor);
    Swarm__V1__Service *s = build_service(name, 0);
    struct txn *x;

    build_label(s, "swarm.listen-timeout", "30s");
    build_label(s, "swarm.route", route);
    member->service = model_create(&f->m, VIEW_SERVICE, s);
    pb_set_string(&member->stack, "shop");
    h->listening = sw_calloc(1, sizeof(uint32_t));
    h->listening[h->n_listening++] = 80;
    pb_add(&a->n_handovers, &a->handovers, h);
    pb_set_string(&before->route, "a.test");
    a->route_check = pb_new(&swarm__v1__stack_route_check__descriptor);
    pb_add(&a->route_check->n_before, &a->route_check->before, before);
    a->phase = STACK_PHASE(VERIFYING);
    x = model_begin(&f->m);
    resource_put(x, f->m.view, RESOURCE_STACK, "shop", stack);
    resource_put(x, f->m.view, RESOURCE_STACK_MEMBER, name, member);
    model_commit(&f->m, x);
    s = model_edit(&f->m, member->service);
    s->spec->replicated->replicas = 1;
    model_update(&f->m, s);
    model_settle(&f->m);
    return model_task(&f->m, model_in_slot(&f->m, member->service, 1));
}

static void renamed_service_awaits_the_port_of_its_route(void **state)
{
    const Swarm__V1__Task *t = added_by_rename(*state, "site", "a.test");

    assert_int_equal(t->n_awaited_ports, 1);
    assert_true(t->expectation->is_required);
    assert_int_equal(added_by_rename(*state, "blog", "b.test")->n_awaited_ports, 0);
    assert_int_equal(added_by_rename(*state, "api", "a.test,port=81")->n_awaited_ports, 0);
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
        T(task_that_is_slow_to_listen_gets_the_answer),
        T(task_that_is_slow_to_become_healthy_gets_the_answer),
        T(unchanged_answer_is_not_written_again),
        T(late_answer_leaves_the_earlier_one_until_it_arrives),
        T(port_that_the_old_task_has_closed_is_not_awaited),
        T(renamed_service_awaits_the_port_of_its_route),
        T(only_a_new_release_is_required_to_answer),
        T(default_order_starts_first_only_beside_a_task_that_listens),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
