/* SPDX-License-Identifier: Apache-2.0
 * The deadline of a creation. */
#include "tests/unit/manager/service/orchestrator/updates.h"

#include "manager/api/control/submit.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_history.h"
#include "manager/view/update/creation.h"

static uint64_t create(struct fixture *f, Swarm__V1__Service *s)
{
    uint64_t key;

    build_label(s, "swarm.update.deadline", "30s");
    creation_begin(s, f->m.now_ns);
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_settle(&f->m);
    assert_true(creation_is_pending(get(f, key)));
    return key;
}

static void pass(struct fixture *f, int64_t seconds)
{
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(seconds));
}

static void crash(struct fixture *f, uint64_t key)
{
    model_report(&f->m, model_in_slot(&f->m, key, 1), TASK_STATE(FAILED));
    model_settle(&f->m);
}

static void deploy_again(struct fixture *f, uint64_t key)
{
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;
    struct txn *x = model_begin(&f->m);

    change.action = SPEC_ACTION(UPDATE);
    (void)control_respecify(x, view_service(f->m.view, key), pb_clone(get(f, key)->spec), &change);
    model_commit(&f->m, x);
}

static void service_that_fits_nowhere_fails_and_recovers(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t web;

    build_reserve(s, 20 * CPU, 0);
    web = create(f, s);
    pass(f, 29);
    model_new_leader(&f->m);
    assert_true(creation_is_pending(get(f, web)));
    pass(f, 1);
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    assert_string_equal(get(f, web)->update_status->message,
                        "creation failed: deadline of 30s exceeded: no suitable node (insufficient "
                        "resources on 4 nodes): needs 20 CPU; at most 8 CPU free");
    (void)model_node(&f->m, "large", 40 * CPU, GIB);
    pass(f, 1);
    pass(f, 5);
    assert_int_equal(update_state(f, web), -1);
}

static void task_that_runs_briefly_does_not_end_the_creation(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_restart(s, CONDITION(ANY), 0, 0, 0);
    web = create(f, s);
    for (unsigned i = 0; i < 8; i++) {
        pass(f, 4);
        assert_true(creation_is_pending(get(f, web)));
        crash(f, web);
    }
    assert_true(creation_has_failed(get(f, web)));
}

static void monitoring_period_may_end_after_the_deadline(void **state)
{
    struct fixture *f = *state;
    uint64_t web = create(f, build_service("web", 1));

    model_advance(&f->m, MODEL_S(28));
    pass(f, 4);
    assert_true(creation_is_pending(get(f, web)));
    pass(f, 1);
    assert_int_equal(update_state(f, web), -1);
}

static void failure_late_in_a_long_monitoring_period_fails_the_creation(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    (void)build_update(s, 1, 0, MODEL_S(1800));
    build_label(s, "swarm.update.pause-after", "1");
    web = create(f, s);
    pass(f, 1);
    pass(f, 900);
    crash(f, web);
    assert_true(creation_has_failed(get(f, web)));
    assert_false(rollout_is_unpromoted(get(f, web)));
}

static void failure_after_the_first_start_is_no_failed_creation(void **state)
{
    struct fixture *f = *state;
    uint64_t web = create(f, build_service("web", 1));

    pass(f, 5);
    crash(f, web);
    model_new_leader(&f->m);
    model_advance(&f->m, MODEL_S(60));
    assert_int_equal(update_state(f, web), -1);
}

static void service_of_an_earlier_release_is_not_affected(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_label(s, "swarm.update.deadline", "30s");
    build_reserve(s, 20 * CPU, 0);
    web = model_create(&f->m, VIEW_SERVICE, s);
    pass(f, 60);
    model_new_leader(&f->m);
    deploy_again(f, web);
    pass(f, 60);
    assert_int_equal(update_state(f, web), -1);
}

static void deadline_that_passed_under_an_earlier_leader_is_dropped(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_label(s, "swarm.update.deadline", "30s");
    creation_begin(s, f->m.now_ns - MODEL_S(3600));
    web = model_create(&f->m, VIEW_SERVICE, s);
    model_settle(&f->m);
    assert_int_equal(update_state(f, web), -1);
}

static void global_service_without_a_node_fails(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_global("agent");
    uint64_t nowhere;
    uint64_t everywhere = create(f, build_global("other"));

    build_constraint(s, "node.labels.gpu==1");
    nowhere = create(f, s);
    pass(f, 30);
    assert_true(creation_has_failed(get(f, nowhere)));
    assert_int_equal(update_state(f, everywhere), -1);
}

static void job_has_a_deadline_until_it_has_completed_once(void **state)
{
    struct fixture *f = *state;
    uint64_t job = create(f, build_job("migrate", 1, 1));

    model_advance(&f->m, MODEL_S(30));
    assert_true(creation_has_failed(get(f, job)));
    deploy_again(f, job);
    assert_true(creation_is_pending(get(f, job)));
    model_run(&f->m);
    model_report(&f->m, model_in_slot(&f->m, job, 0), TASK_STATE(COMPLETE));
    model_settle(&f->m);
    assert_int_equal(update_state(f, job), -1);
    deploy_again(f, job);
    assert_int_equal(update_state(f, job), -1);
}

static void repeated_deploy_keeps_the_creation_pending(void **state)
{
    struct fixture *f = *state;
    uint64_t web = create(f, build_service("web", 1));

    model_advance(&f->m, MODEL_S(20));
    deploy_again(f, web);
    model_advance(&f->m, MODEL_S(10));
    assert_true(creation_has_failed(get(f, web)));
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(service_that_fits_nowhere_fails_and_recovers),
        T(task_that_runs_briefly_does_not_end_the_creation),
        T(monitoring_period_may_end_after_the_deadline),
        T(failure_late_in_a_long_monitoring_period_fails_the_creation),
        T(failure_after_the_first_start_is_no_failed_creation),
        T(service_of_an_earlier_release_is_not_affected),
        T(deadline_that_passed_under_an_earlier_leader_is_dropped),
        T(global_service_without_a_node_fails),
        T(job_has_a_deadline_until_it_has_completed_once),
        T(repeated_deploy_keeps_the_creation_pending),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
