/* SPDX-License-Identifier: Apache-2.0
 * The answers of routes before a pass. */
#include "common/rules/service/answer.h"
#include "manager/stack/route_check.h"
#include "tests/unit/manager/service/orchestrator/updates.h"

static void answer(struct fixture *f, uint64_t task, uint32_t status)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__TaskStatus *s = txn_edit_task(x, view_task(f->m.view, task))->status;

    if (s->n_answers == 0)
        pb_add(&s->n_answers, &s->answers, pb_new(&swarm__v1__task_answer__descriptor));
    s->answers[0]->status = status;
    s->answered = 1;
    model_commit(&f->m, x);
}

static void late_answer_is_collected_when_it_arrives(void **state)
{
    struct fixture *f = *state;
    const uint64_t web = model_create(&f->m, VIEW_SERVICE, build_service("web", 1));
    Swarm__V1__TaskAnswer before = SWARM__V1__TASK_ANSWER__INIT, *all = &before;
    Swarm__V1__StackRouteCheck check = SWARM__V1__STACK_ROUTE_CHECK__INIT;
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__Stack stack = SWARM__V1__STACK__INIT;
    struct stack_step step = { .view = f->m.view, .stack = &stack };
    uint64_t task;

    model_run(&f->m);
    task = model_in_slot(&f->m, web, 1);
    stack.attempt = &attempt;
    attempt.route_check = &check;
    check.before = &all;
    check.asked = &task;
    check.n_before = check.n_asked = check.before_ns = 1;
    answer(f, task, SW_ANSWER_LATE);
    route_check_continue(&step, false);
    answer(f, task, 200);
    route_check_continue(&step, false);
    assert_int_equal(before.status, 200);
    assert_int_equal(check.n_asked, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(late_answer_is_collected_when_it_arrives, setup, teardown),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
