/* SPDX-License-Identifier: Apache-2.0
 * Requests that arrive while an update, a canary or a rollback is unfinished. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/view/rollout.h"
#include "manager/view/update/attempt.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/unit/manager/api/control/fake.h"

#define STATE(x)  SWARM__V1__UPDATE_STATUS__STATE__##x
#define ACTION(x) SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__##x

static Swarm__V1__Service *file; /* what deploy() sends, apart from the image */
static uint64_t web;
static unsigned fewest_good; /* the lowest number of running tasks of the image "good" */
static struct outcome outcome;
static struct sw_err err;

static const Swarm__V1__Service *stored(void)
{
    return view_service(f.m.view, web)->s;
}

static void accepted(int r)
{
    if (r < 0)
        fail_msg("refused: %s", err.msg);
    decide();
    assert_int_equal(outcome.err.code, 0);
}

static unsigned running(const char *image)
{
    unsigned n = 0;

    sw_list_each(l, &view_service(f.m.view, web)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        n += status_state(t->t) == TASK_STATE(RUNNING) &&
             strcmp(view_task_spec(t, NULL)->container->image, image) == 0;
    }
    return n;
}

/* A task needs a second for each change of its state. Images named "bad..." fail after 2 s. */
static void run_for(unsigned seconds)
{
    for (model_settle(&f.m); seconds > 0; seconds--) {
        model_obey(&f.m);
        sw_list_each(l, &view_service(f.m.view, web)->tasks)
        {
            const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

            if (status_state(t->t) == TASK_STATE(RUNNING) &&
                strncmp(view_task_spec(t, NULL)->container->image, "bad", 3) == 0 &&
                f.m.now_ns - (int64_t)t->t->status->running_ns >= MODEL_S(2))
                model_report(&f.m, t->o->key, TASK_STATE(FAILED));
        }
        model_advance(&f.m, MODEL_S(1));
        test_clock_pass(1000);
        fewest_good = SW_MIN(fewest_good, running("good"));
    }
}

static void deploy(const char *image)
{
    struct control_service_update u = { .what = "web", .version = version_of(web) };

    build_image(file, image);
    u.spec = pb_clone(file->spec);
    accepted(control_service_update(&f.c, &u, on_done, &outcome, &err));
}

static void roll_back(void)
{
    struct control_service_update u = { "web", version_of(web), .rollback = true };

    accepted(control_service_update(&f.c, &u, on_done, &outcome, &err));
}

static void act(enum control_service_action action)
{
    const struct control_service_request r = { "web", action, "" };

    accepted(control_service_act(&f.c, &r, on_done, &outcome, &err));
}

/* Replaces the service by @s (owned), with the image "good". */
static void create(Swarm__V1__Service *s, Swarm__V1__UpdateConfig__FailureAction action)
{
    if (web != 0)
        model_delete(&f.m, web);
    model_run(&f.m);
    pb_free(file);
    file = s;
    build_image(s, "good");
    if (s->job_status == NULL)
        build_update(s, 1, MODEL_S(4), MODEL_S(5))->failure_action = action;
    accepted(create_anonymously(&f.c, pb_clone(s->spec), on_done, &outcome, &err));
    web = view_by_name(f.m.view, VIEW_SERVICE, "web")->key;
    run_for(10);
    fewest_good = running("good");
}

static void add_node(const char *name)
{
    (void)model_node(&f.m, name, 1000000000, 1);
}

static uint64_t node(const char *name)
{
    sw_list_each(l, view_list(f.m.view, VIEW_NODE))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (strcmp(view_node(f.m.view, o->key)->n->description->hostname, name) == 0)
            return o->key;
    }
    fail_msg("there is no node %s", name);
    return 0;
}

static void drain(const char *name)
{
    model_node_availability(&f.m, node(name), SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
}

static int setup(void **state)
{
    fake_setup(state);
    test_clock_reset();
    f.m.now_ns = TEST_REAL_NS;
    web = 0;
    add_node("n1");
    add_node("n2");
    return 0;
}

static int teardown(void **state)
{
    pb_free(sw_steal(file));
    return fake_teardown(state);
}

static void assert_ends(unsigned state, const char *image, unsigned replicas)
{
    run_for(60);
    assert_non_null(stored()->update_status);
    assert_int_equal(stored()->update_status->state, state);
    assert_int_equal(running(image), replicas);
}

static void assert_deploy_changes_nothing(const char *image)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *before = pb_clone(stored());
    Swarm__V1__Service after;

    deploy(image);
    after = *stored();
    after.meta = before->meta;
    after.spec_base = before->spec_base;
    assert_int_equal(after.repeated_version, after.spec_version);
    after.repeated_version = before->repeated_version;
    assert_true(pb_equal(before, &after));
}

static void repeated_deploy_changes_nothing_during_a_canary_update_and_rollback(void **state)
{
    (void)state;
    for (unsigned global = 0; global < 2; global++) {
        create(global ? build_global("web") : build_service("web", 2), ACTION(ROLLBACK));
        deploy("good");
        assert_deploy_changes_nothing("good");
        build_label(file, "swarm.update.pause-after", "1");
        deploy("new");
        for (unsigned second = 0; second < 30; second++) {
            if (second == 15)
                act(CONTROL_SERVICE_PROMOTE);
            assert_deploy_changes_nothing("new");
            run_for(1);
        }
        assert_int_equal(stored()->update_status->state, STATE(COMPLETED));
        roll_back();
        build_label(file, "swarm.update.pause-after", NULL);
        for (unsigned second = 0; second < 8; second++) {
            assert_deploy_changes_nothing("good");
            run_for(1);
        }
        assert_ends(STATE(ROLLBACK_COMPLETED), "good", 2);
        deploy("good");
        assert_null(stored()->update_status);
        assert_string_equal(stored()->previous_spec->task->container->image, "new");
    }
}

static void new_credentials_and_omitted_platforms_keep_the_canary(void **state)
{
    Swarm__V1__Placement *p;

    (void)state;
    create(build_service("web", 3), ACTION(PAUSE));
    build_label(file, "swarm.update.pause-after", "1");
    p = build_placement(file);
    pb_add(&p->n_platforms, &p->platforms, pb_new(&swarm__v1__platform__descriptor));
    deploy("new");
    assert_ends(STATE(PAUSED), "new", 1);
    pb_free(sw_steal(file->spec->task->placement));
    pb_set_string(&file->spec->registry_auth, "token");
    deploy("new");
    assert_true(rollout_awaits_promotion(stored()));
    assert_string_equal(stored()->spec->registry_auth, "token");
    roll_back();
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 3);
}

static void canary_during_a_rollback_does_not_reach_a_restarted_task(void **state)
{
    (void)state;
    create(build_service("web", 2), ACTION(PAUSE));
    deploy("other");
    assert_ends(STATE(COMPLETED), "other", 2);
    roll_back();
    model_run(&f.m);
    build_label(file, "swarm.update.pause-after", "1");
    deploy("new");
    assert_ends(STATE(PAUSED), "new", 1);
    for (uint64_t slot = 1; slot <= 2; slot++)
        model_report(&f.m, model_in_slot(&f.m, web, slot), TASK_STATE(FAILED));
    assert_ends(STATE(PAUSED), "new", 1);
}

static void restart_during_a_canary_does_not_get_the_version_of_a_failed_update(void **state)
{
    uint64_t rejected[2];

    (void)state;
    create(build_service("web", 2), ACTION(PAUSE));
    file->spec->update->parallelism = 2;
    deploy("missing");
    model_settle(&f.m);
    for (unsigned i = 0; i < 2; i++)
        rejected[i] = model_in_slot(&f.m, web, i + 1);
    for (unsigned i = 0; i < 2; i++)
        model_report(&f.m, rejected[i], TASK_STATE(REJECTED));
    build_label(file, "swarm.update.pause-after", "1");
    deploy("new");
    assert_ends(STATE(PAUSED), "good", 1);
    for (uint64_t slot = 1; slot <= 2; slot++)
        model_report(&f.m, model_in_slot(&f.m, web, slot), TASK_STATE(FAILED));
    assert_ends(STATE(PAUSED), "good", 1);
}

static void global_task_returns_from_a_drain_with_its_own_version_during_a_canary(void **state)
{
    (void)state;
    for (unsigned restarts = 0; restarts < 2; restarts++) {
        const char *other;
        uint64_t rejected[2];

        create(build_global("web"), ACTION(PAUSE));
        if (!restarts)
            build_restart(file, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
        file->spec->update->parallelism = 2;
        deploy("missing");
        model_settle(&f.m);
        rejected[0] = model_on_node(&f.m, web, node("n1"));
        rejected[1] = model_on_node(&f.m, web, node("n2"));
        for (unsigned i = 0; i < 2; i++)
            model_report(&f.m, rejected[i], TASK_STATE(REJECTED));
        build_label(file, "swarm.update.pause-after", "1");
        deploy("new");
        assert_ends(STATE(PAUSED), "good", 1);
        other = model_task(&f.m, model_on_node(&f.m, web, node("n1")))->by_update ? "n2" : "n1";
        drain(other);
        assert_ends(STATE(PAUSED), "good", 0);
        model_node_availability(&f.m, node(other),
                                SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
        assert_ends(STATE(PAUSED), "good", 1);
    }
}

static void replica_without_a_node_from_scaling_does_not_prevent_a_promotion(void **state)
{
    (void)state;
    create(build_service("web", 2), ACTION(PAUSE));
    build_restart(file, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    build_label(file, "swarm.update.pause-after", "1");
    deploy("new");
    assert_ends(STATE(PAUSED), "new", 1);
    for (uint64_t slot = 1; slot <= 2; slot++) {
        if (model_task(&f.m, model_in_slot(&f.m, web, slot))->by_update)
            model_report(&f.m, model_in_slot(&f.m, web, slot), TASK_STATE(FAILED));
    }
    model_node_availability(&f.m, node("n1"), SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    model_node_availability(&f.m, node("n2"), SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    file->spec->replicated->replicas = 3;
    deploy("new");
    assert_ends(STATE(PAUSED), "good", 1);
    act(CONTROL_SERVICE_PROMOTE);
}

static void second_bad_deploy_at_any_moment_is_rolled_back(void **state)
{
    (void)state;
    for (unsigned kind = 0; kind < 6; kind++) {
        for (unsigned second = 0; second < 16; second++) {
            unsigned replicas = kind % 3 == 1 ? 1 : 2;

            create(kind % 3 == 0 ? build_global("web") : build_service("web", replicas),
                   ACTION(ROLLBACK));
            deploy("bad");
            if (second > 0)
                run_for(second - 1);
            deploy(kind < 3 ? "bad" : "bad2");
            if (second % 2 == 1)
                model_new_leader(&f.m);
            assert_ends(STATE(ROLLBACK_COMPLETED), "good", replicas);
            assert_int_equal(fewest_good, replicas - 1);
        }
    }
}

static void deploy_that_races_with_an_automatic_rollback_succeeds_if_it_is_repeated(void **state)
{
    struct control_service_update u = { .what = "web" };

    (void)state;
    create(build_service("web", 2), ACTION(ROLLBACK));
    deploy("bad");
    u.version = version_of(web);
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 2);
    u.spec = pb_clone(file->spec);
    accepted(control_service_update(&f.c, &u, on_done, &outcome, &err));
    assert_string_equal(stored()->spec->task->container->image, "good");
    assert_int_equal(stored()->update_status->state, STATE(ROLLBACK_COMPLETED));

    /* Scaling from the stale copy would deploy the failed image again. */
    u.spec = pb_clone(file->spec);
    u.spec->replicated->replicas = 3;
    assert_int_equal(control_service_update(&f.c, &u, on_done, &outcome, &err), SW_E_SEQUENCE);

    u.spec = pb_clone(file->spec);
    deploy("new");
    assert_int_equal(control_service_update(&f.c, &u, on_done, &outcome, &err), SW_E_SEQUENCE);
}

static void scaling_labels_and_constraints_do_not_hide_a_failing_update(void **state)
{
    (void)state;
    for (unsigned kind = 0; kind < 3; kind++) {
        for (unsigned second = 0; second < 5; second++) {
            create(build_service("web", 1), ACTION(ROLLBACK));
            deploy("bad");
            run_for(second);
            if (kind == 0)
                file->spec->replicated->replicas = 3;
            else if (kind == 1)
                build_label(file, "build", "2");
            else
                build_constraint(file, "node.hostname != n9");
            deploy("bad");
            assert_ends(STATE(ROLLBACK_COMPLETED), "good", kind == 0 ? 3 : 1);
        }
    }
}

static void paused_update_is_tried_again_in_the_slot_that_failed(void **state)
{
    (void)state;
    create(build_service("web", 3), ACTION(PAUSE));
    for (unsigned i = 0; i < 10; i++) {
        deploy("bad");
        run_for(0);
        assert_int_equal(stored()->update_status->state, STATE(UPDATING));
        assert_ends(STATE(PAUSED), "good", 2);
        run_for(i);
    }
    roll_back();
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 3);
}

static void version_that_failed_is_never_the_target(void **state)
{
    (void)state;
    for (unsigned kind = 0; kind < 3; kind++) {
        create(build_service("web", 2), kind == 0 ? ACTION(CONTINUE) : ACTION(PAUSE));
        deploy("new");
        assert_ends(STATE(COMPLETED), "new", 2);
        deploy("bad");
        run_for(30);
        if (kind == 2) {
            act(CONTROL_SERVICE_STOP);
            deploy("bad");
            assert_deploy_changes_nothing("bad");
            act(CONTROL_SERVICE_START);
            run_for(10);
        }
        file->spec->update->failure_action = ACTION(ROLLBACK);
        deploy("bad2");
        assert_string_equal(stored()->previous_spec->task->container->image, "bad");
        assert_ends(STATE(ROLLBACK_COMPLETED), "new", 2);
    }
}

static void paused_version_is_the_target_only_if_its_restarted_tasks_keep_running(void **state)
{
    (void)state;
    for (unsigned recovers = 0; recovers < 2; recovers++) {
        create(build_service("web", 2), ACTION(PAUSE));
        deploy("new");
        for (unsigned i = 0; i < 40 && running("new") < 2; i++)
            run_for(1);
        model_report(&f.m, model_in_slot(&f.m, web, 2), TASK_STATE(FAILED));
        run_for(recovers ? 30 : 3);
        if (recovers) { /* a drain is no failure */
            model_node_availability(&f.m, model_task(&f.m, model_in_slot(&f.m, web, 2))->node,
                                    SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
            run_for(1);
        }
        assert_int_equal(stored()->update_status->state, STATE(PAUSED));
        deploy("bad");
        assert_string_equal(update_attempt_target(stored())->task->container->image,
                            recovers ? "new" : "good");
    }
}

static void paused_version_is_not_the_target_if_a_failed_replica_is_not_restarted(void **state)
{
    (void)state;
    for (unsigned global = 0; global < 2; global++) {
        create(global ? build_global("web") : build_service("web", 2), ACTION(PAUSE));
        build_restart(file, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
        file->spec->update->parallelism = 2;
        deploy("new");
        model_run(&f.m);
        model_report(&f.m,
                     global ? model_on_node(&f.m, web, node("n2")) : model_in_slot(&f.m, web, 2),
                     TASK_STATE(FAILED));
        assert_ends(STATE(PAUSED), "new", 1);
        deploy("bad");
        assert_string_equal(update_attempt_target(stored())->task->container->image, "good");
    }
}

static void repeated_rollbacks_keep_the_target(void **state)
{
    (void)state;
    for (unsigned rollbacks = 1; rollbacks <= 4; rollbacks++) {
        create(build_service("web", 2), ACTION(ROLLBACK));
        deploy("bad");
        run_for(3);
        for (unsigned i = 0; i < rollbacks; i++)
            roll_back();
        if (rollbacks == 2)
            deploy("good");
        deploy("bad2");
        assert_ends(STATE(ROLLBACK_COMPLETED), "good", 2);
    }
}

static void interrupted_rollback_to_a_bad_version_keeps_the_target(void **state)
{
    (void)state;
    for (unsigned second = 0; second < 8; second++) {
        create(build_service("web", 2), ACTION(PAUSE));
        deploy("bad");
        run_for(20);
        file->spec->update->failure_action = ACTION(ROLLBACK);
        deploy("new");
        assert_ends(STATE(COMPLETED), "new", 2);
        roll_back();
        run_for(second);
        deploy("new");
        run_for(1);
        deploy("bad2");
        assert_ends(STATE(ROLLBACK_COMPLETED), "new", 2);
    }
}

static void version_deployed_during_its_rollback_is_rolled_back_if_it_fails(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(ROLLBACK));
    deploy("new");
    assert_ends(STATE(COMPLETED), "new", 1);
    roll_back();
    run_for(4);
    deploy("new");
    run_for(4);
    model_report(&f.m, model_in_slot(&f.m, web, 1), TASK_STATE(FAILED));
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 1);
}

static void missing_image_is_rolled_back_each_time_that_it_is_deployed(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(ROLLBACK));
    for (unsigned i = 0; i < 3; i++) {
        deploy("missing");
        model_settle(&f.m);
        model_report(&f.m, model_in_slot(&f.m, web, 1), TASK_STATE(REJECTED));
        assert_ends(STATE(ROLLBACK_COMPLETED), "good", 1);
    }
}

static void rollback_of_scaling_does_not_make_a_bad_version_the_target(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(CONTINUE));
    deploy("bad");
    run_for(20);
    file->spec->replicated->replicas = 2;
    deploy("bad");
    roll_back();
    run_for(20);
    file->spec->update->failure_action = ACTION(ROLLBACK);
    deploy("bad2");
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 1);
}

static void version_whose_task_was_scaled_away_before_it_ran_is_not_the_target(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(ROLLBACK));
    deploy("bad");
    run_for(0);
    file->spec->replicated->replicas = 0;
    deploy("bad");
    run_for(0);
    model_advance(&f.m, MODEL_S(10));
    assert_int_equal(stored()->update_status->state, STATE(COMPLETED));
    assert_string_equal(update_attempt_target(stored())->task->container->image, "good");
}

static void replicas_that_are_scaled_away_while_pending_do_not_hide_failures(void **state)
{
    (void)state;
    create(build_service("web", 6), ACTION(PAUSE));
    build_update(file, 0, 0, MODEL_S(1))->max_failure_ratio = 0.5;
    build_reserve(file, 1000000000, 0); /* one task fits on each node */
    build_restart(file, SWARM__V1__RESTART_POLICY__CONDITION__ANY, MODEL_S(600), 0, 0);
    deploy("new");
    run_for(0);
    for (uint64_t slot = 1; slot <= 6; slot++) {
        const struct view_task *t = view_task(f.m.view, model_in_slot(&f.m, web, slot));

        if (t->t->node != 0)
            model_report(&f.m, t->o->key, TASK_STATE(REJECTED));
    }
    model_advance(&f.m, MODEL_S(10));
    assert_int_equal(stored()->update_status->state, STATE(UPDATING));
    file->spec->replicated->replicas = 2;
    deploy("new");
    run_for(0);
    assert_int_equal(stored()->update_status->state, STATE(PAUSED));
}

static void global_update_waits_for_a_starting_task_whose_node_is_disconnected(void **state)
{
    const struct view_task *newest;
    size_t n_tasks;

    (void)state;
    create(build_global("web"), ACTION(PAUSE));
    deploy("new");
    run_for(0);
    newest = sw_list_entry(view_service(f.m.view, web)->tasks.prev, struct view_task, of_service);
    assert_true(newest->t->by_update);
    model_report(&f.m, newest->o->key, TASK_STATE(STARTING));
    n_tasks = view_service(f.m.view, web)->n_tasks;
    model_node_state(&f.m, newest->t->node, NODE_STATE(DISCONNECTED));
    model_advance(&f.m, MODEL_S(10));
    assert_int_equal(view_service(f.m.view, web)->n_tasks, n_tasks);
}

static void version_whose_tasks_were_stopped_is_the_target_if_they_ran_long_enough(void **state)
{
    (void)state;
    for (unsigned kind = 0; kind < 4; kind++) {
        create(build_service("web", 2), ACTION(ROLLBACK));
        act(CONTROL_SERVICE_STOP);
        deploy("new");
        act(CONTROL_SERVICE_START);
        run_for(kind < 3 ? 20 : 3);
        act(CONTROL_SERVICE_STOP);
        run_for(kind);
        if (kind >= 2) {
            act(CONTROL_SERVICE_START);
            run_for(2);
        }
        deploy("bad");
        assert_string_equal(update_attempt_target(stored())->task->container->image,
                            kind < 3 ? "new" : "good");
    }
}

static void stopped_version_is_the_target_after_a_rollback_that_was_undone(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(ROLLBACK));
    deploy("new");
    for (unsigned i = 0; i < 20 && running("new") == 0; i++)
        run_for(1);
    roll_back();
    roll_back();
    assert_ends(STATE(ROLLBACK_COMPLETED), "new", 1);
    act(CONTROL_SERVICE_STOP);
    run_for(3);
    deploy("bad");
    assert_string_equal(update_attempt_target(stored())->task->container->image, "new");
}

static void version_whose_last_task_was_stopped_before_it_ran_is_not_the_target(void **state)
{
    (void)state;
    for (unsigned seconds = 0; seconds <= 3; seconds += 3) {
        create(build_service("web", 2), ACTION(ROLLBACK));
        deploy("new");
        for (unsigned i = 0; i < 30 && running("good") > 0; i++)
            run_for(1);
        model_advance(&f.m, MODEL_S(20));
        test_clock_pass(20000);
        assert_int_equal(running("new"), 1);
        act(CONTROL_SERVICE_STOP);
        run_for(seconds);
        deploy("bad");
        assert_string_equal(update_attempt_target(stored())->task->container->image, "good");
    }
}

static void time_that_a_task_takes_to_stop_does_not_count_as_monitoring(void **state)
{
    (void)state;
    for (unsigned later_actions = 0; later_actions <= 2; later_actions++) {
        create(build_service("web", 1), ACTION(ROLLBACK));
        deploy("new");
        for (unsigned i = 0; i < 20 && running("new") == 0; i++)
            run_for(1);
        act(CONTROL_SERVICE_STOP);
        model_advance(&f.m, MODEL_S(10));
        test_clock_pass(10000);
        run_for(3);
        if (later_actions >= 1)
            act(CONTROL_SERVICE_START);
        if (later_actions == 2)
            act(CONTROL_SERVICE_STOP);
        deploy("bad");
        assert_string_equal(update_attempt_target(stored())->task->container->image, "good");
    }
}

static void version_whose_task_was_drained_during_its_monitoring_is_not_the_target(void **state)
{
    (void)state;
    create(build_global("web"), ACTION(ROLLBACK));
    deploy("new");
    model_run(&f.m);
    assert_int_equal(running("new"), 1);
    sw_list_each(l, view_list(f.m.view, VIEW_NODE))
        model_node_availability(&f.m, sw_list_entry(l, struct view_object, link)->key,
                                SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    assert_ends(STATE(COMPLETED), "new", 0);
    deploy("bad");
    assert_string_equal(update_attempt_target(stored())->task->container->image, "good");
}

static void version_whose_tasks_have_all_failed_at_its_completion_is_not_the_target(void **state)
{
    (void)state;
    create(build_service("web", 2), ACTION(ROLLBACK));
    build_restart(file, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    file->spec->update->max_failure_ratio = 0.5;
    deploy("new");
    for (unsigned i = 0; i < 40 && running("new") < 2; i++)
        run_for(1);
    for (uint64_t slot = 1; slot <= 2; slot++) /* only the second one is still being monitored */
        model_report(&f.m, model_in_slot(&f.m, web, slot), TASK_STATE(FAILED));
    assert_ends(STATE(COMPLETED), "new", 0);
    deploy("bad");
    assert_string_equal(update_attempt_target(stored())->task->container->image, "good");
}

static void version_that_kept_running_after_one_task_was_drained_is_the_target(void **state)
{
    (void)state;
    create(build_global("web"), ACTION(ROLLBACK));
    file->spec->update->parallelism = 2;
    deploy("new");
    model_settle(&f.m);
    model_node_state(&f.m, node("n1"), NODE_STATE(DOWN));
    model_node_state(&f.m, node("n2"), NODE_STATE(DOWN));
    model_advance(&f.m, MODEL_S(10));
    test_clock_pass(10000);
    assert_int_equal(stored()->update_status->state, STATE(COMPLETED));
    model_node_state(&f.m, node("n1"), NODE_STATE(READY));
    model_node_state(&f.m, node("n2"), NODE_STATE(READY));
    model_run(&f.m);
    drain("n2");
    assert_ends(STATE(COMPLETED), "new", 1);
    drain("n1");
    run_for(3);
    deploy("bad");
    assert_string_equal(update_attempt_target(stored())->task->container->image, "new");
}

static void version_that_ran_without_an_update_is_the_target(void **state)
{
    (void)state;
    create(build_service("web", 2), ACTION(ROLLBACK));
    act(CONTROL_SERVICE_STOP);
    deploy("new");
    act(CONTROL_SERVICE_START);
    run_for(10);
    deploy("bad");
    assert_ends(STATE(ROLLBACK_COMPLETED), "new", 2);
}

/* Return: the key of a secret that only the rollback target uses, and that has got new content. */
static uint64_t rotate_secret_of_target(void)
{
    Swarm__V1__Secret *secret = pb_new(&swarm__v1__secret__descriptor);
    Swarm__V1__SecretReference *ref = pb_new(&swarm__v1__secret_reference__descriptor);
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    struct control_data_update u = { .kind = VIEW_SECRET, .has_data = true };
    uint8_t content = 'b';
    uint64_t key;

    secret->spec = pb_new(&swarm__v1__secret_spec__descriptor);
    secret->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    secret->spec->annotations->name = sw_strdup("key");
    key = model_create(&f.m, VIEW_SECRET, secret);
    ref->id = sw_strdup(id_of(key));
    ref->name = sw_strdup("key");
    pb_add(&c->n_secrets, &c->secrets, ref);
    create(s, ACTION(ROLLBACK));
    pb_free(c->secrets[--c->n_secrets]);
    deploy("bad");
    run_for(3);
    deploy("bad2");
    run_for(1);
    assert_int_equal(control_data_remove(&f.c, VIEW_SECRET, "key", on_done, &outcome, &err),
                     SW_E_CONFLICT);
    u.version = version_of(key);
    u.annotations = view_secret(f.m.view, key)->spec->annotations;
    u.templating = view_secret(f.m.view, key)->spec->templating;
    u.data = (ProtobufCBinaryData){ 1, &content };
    accepted(control_data_update(&f.c, "key", &u, on_done, &outcome, &err));
    return key;
}

static void target_gets_the_newest_content_if_an_older_leader_deleted_its_own(void **state)
{
    uint64_t key = rotate_secret_of_target();

    (void)state;
    model_delete(&f.m, revision_find(f.m.view, key, 1)->key);
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 1);
    assert_int_equal(revision_ref_to(stored()->spec->task, key).number, 2);
}

static void target_keeps_its_secret_and_the_content(void **state)
{
    uint64_t key = rotate_secret_of_target();
    struct txn *x = model_begin(&f.m);

    (void)state;
    revision_sweep(f.m.view, x);
    assert_int_equal(txn_len(x), 0);
    txn_free(x);
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 1);
    assert_int_equal(revision_ref_to(stored()->spec->task, key).number, 1);
}

static void only_a_job_without_a_schedule_runs_again(void **state)
{
    (void)state;
    create(build_job("web", 1, 1), ACTION(PAUSE));
    deploy("new");
    deploy("new");
    assert_int_equal(stored()->job_status->iteration, 2);
    assert_string_equal(stored()->previous_spec->task->container->image, "good");
    build_label(file, "swarm.cron", "0 3 * * *");
    deploy("new");
    assert_deploy_changes_nothing("new");
}

static void rollback_of_a_job_completes(void **state)
{
    (void)state;
    for (unsigned scheduled = 0; scheduled < 2; scheduled++) {
        Swarm__V1__Service *s = build_job("web", 1, 1);

        if (scheduled)
            build_label(s, "swarm.cron", "0 3 29 2 *");
        create(s, ACTION(PAUSE));
        deploy("new");
        roll_back();
        assert_ends(STATE(ROLLBACK_COMPLETED), "good", scheduled ? 0 : 1);
    }
}

static void autoscaled_count_is_not_a_change(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(PAUSE));
    build_label(file, "swarm.autoscale.min", "3");
    build_label(file, "swarm.autoscale.max", "5");
    build_label(file, "swarm.autoscale.cpu", "0.5");
    deploy("new");
    assert_int_equal(stored()->spec->replicated->replicas, 3);
    assert_deploy_changes_nothing("new");
}

static void rollback_does_not_complete_while_its_task_waits(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(PAUSE));
    build_constraint(file, "node.hostname == n9");
    deploy("new");
    run_for(1);
    roll_back();
    roll_back();
    assert_ends(STATE(ROLLBACK_STARTED), "good", 1);
    add_node("n9");
    assert_ends(STATE(ROLLBACK_COMPLETED), "new", 1);
}

static void rollback_succeeds_after_a_deploy_that_changed_nothing(void **state)
{
    (void)state;
    create(build_service("web", 2), ACTION(ROLLBACK));
    deploy("good");
    roll_back();
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 2);
    assert_int_equal(fewest_good, 2);
}

static void update_that_fails_during_a_rollback_returns_to_the_restored_version(void **state)
{
    (void)state;
    for (unsigned second = 0; second < 12; second++) {
        create(build_service("web", 2), ACTION(ROLLBACK));
        deploy("new");
        assert_ends(STATE(COMPLETED), "new", 2);
        roll_back();
        run_for(second);
        deploy("bad");
        assert_ends(STATE(ROLLBACK_COMPLETED), "good", 2);
    }
}

static void update_pauses_if_its_target_is_the_failing_version(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(ROLLBACK));
    deploy("new");
    run_for(4);
    deploy("good");
    run_for(4);
    model_report(&f.m, model_in_slot(&f.m, web, 1), TASK_STATE(FAILED));
    run_for(1);
    assert_int_equal(stored()->update_status->state, STATE(PAUSED));
}

static void repeated_deploy_is_not_completed_while_a_replica_fails(void **state)
{
    (void)state;
    for (unsigned second = 0; second < 10; second++) {
        create(build_service("web", 2), ACTION(PAUSE));
        deploy("new");
        assert_ends(STATE(COMPLETED), "new", 2);
        model_report(&f.m, model_in_slot(&f.m, web, 1), TASK_STATE(FAILED));
        run_for(second);
        deploy("new");
        run_for(1);
        assert_null(stored()->update_status);
        assert_string_equal(stored()->previous_spec->task->container->image, "good");
    }
}

static void set_availability(const char *name, Swarm__V1__NodeAvailability availability)
{
    model_node_availability(&f.m, node(name), availability);
}

/* The update cannot confirm the version, because its own task is drained before it completes. */
static void repeated_deploy_does_not_resume_a_completed_update(void **state)
{
    (void)state;
    for (unsigned is_relabelled = 0; is_relabelled < 2; is_relabelled++) {
        drain("n2");
        create(build_service("web", 1), ACTION(ROLLBACK));
        deploy("new");
        run_for(3);
        build_label(file, "revision", "1");
        deploy("new");
        set_availability("n2", SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
        drain("n1");
        assert_ends(STATE(COMPLETED), "new", 1);
        assert_non_null(stored()->update_attempt);
        drain("n2");
        run_for(3);
        deploy("new");
        if (is_relabelled) {
            build_label(file, "revision", "2");
            deploy("new");
        }
        run_for(3);
        assert_null(stored()->update_status);
        deploy("bad");
        set_availability("n1", SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
        assert_ends(STATE(ROLLBACK_COMPLETED), "new", 1);
    }
}

static void repeated_deploy_does_not_resume_a_completed_rollback(void **state)
{
    (void)state;
    drain("n2");
    create(build_service("web", 1), ACTION(ROLLBACK));
    deploy("new");
    assert_ends(STATE(COMPLETED), "new", 1);
    roll_back();
    run_for(3);
    build_label(file, "revision", "1");
    deploy("good");
    set_availability("n2", SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    drain("n1");
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 1);
    assert_non_null(stored()->update_attempt);
    drain("n2");
    run_for(3);
    deploy("good");
    run_for(3);
    assert_null(stored()->update_status);
}

static void version_stays_the_target_while_a_node_that_was_down_is_updated(void **state)
{
    (void)state;
    create(build_global("web"), ACTION(ROLLBACK));
    model_node_state(&f.m, node("n2"), NODE_STATE(DOWN));
    deploy("new");
    assert_ends(STATE(COMPLETED), "new", 1);
    drain("n1");
    run_for(3);
    set_availability("n1", SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    run_for(0);
    deploy("new"); /* while the task on n1 starts */
    assert_null(stored()->update_status);
    model_node_state(&f.m, node("n2"), NODE_STATE(READY));
    run_for(1);
    assert_int_equal(stored()->update_status->state, STATE(UPDATING));
    deploy("bad");
    assert_ends(STATE(ROLLBACK_COMPLETED), "new", 2);
}

static void repeated_change_of_the_placement_does_not_hide_a_failing_update(void **state)
{
    (void)state;
    create(build_service("web", 1), ACTION(ROLLBACK));
    deploy("bad");
    for (unsigned second = 0; second < 10 && running("bad") == 0; second++)
        run_for(1);
    build_constraint(file, "node.hostname!=n3");
    deploy("bad");
    deploy("bad"); /* before the orchestrator has resumed the update */
    assert_null(stored()->update_status);
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 1);
}

static void target_keeps_its_network(void **state)
{
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__TaskSpec *t = s->spec->task;

    (void)state;
    build_network(s, model_network(&f.m, "back", "10.9.0.0/24"));
    pb_set_string(&t->networks[0]->target, "back");
    create(s, ACTION(ROLLBACK));
    pb_free(t->networks[--t->n_networks]);
    deploy("bad");
    run_for(3);
    deploy("bad2");
    run_for(1);
    assert_true(control_network_remove(&f.c, "back", on_done, &outcome, &err) < 0);
    assert_ends(STATE(ROLLBACK_COMPLETED), "good", 1);
}

/* A leader of an earlier release keeps Service.update_attempt as an unknown field. */
static void record_left_by_an_older_leader_does_not_decide_the_target(void **state)
{
    (void)state;
    for (unsigned updated = 0; updated < 2; updated++) {
        const char *image = updated ? "v4" : "v3";
        Swarm__V1__UpdateAttempt *stale;
        struct txn *x;

        create(build_service("web", 2), ACTION(ROLLBACK));
        deploy("v2");
        deploy("v3");
        stale = pb_clone(stored()->update_attempt);
        assert_non_null(stale->working_spec);
        deploy(image);
        assert_ends(STATE(COMPLETED), image, 2);
        x = model_begin(&f.m);
        txn_edit_service(x, view_service(f.m.view, web))->update_attempt = stale;
        model_commit(&f.m, x);
        deploy("bad");
        assert_ends(STATE(ROLLBACK_COMPLETED), image, 2);
    }
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(repeated_deploy_changes_nothing_during_a_canary_update_and_rollback),
        T(new_credentials_and_omitted_platforms_keep_the_canary),
        T(canary_during_a_rollback_does_not_reach_a_restarted_task),
        T(restart_during_a_canary_does_not_get_the_version_of_a_failed_update),
        T(global_task_returns_from_a_drain_with_its_own_version_during_a_canary),
        T(replica_without_a_node_from_scaling_does_not_prevent_a_promotion),
        T(second_bad_deploy_at_any_moment_is_rolled_back),
        T(deploy_that_races_with_an_automatic_rollback_succeeds_if_it_is_repeated),
        T(scaling_labels_and_constraints_do_not_hide_a_failing_update),
        T(paused_update_is_tried_again_in_the_slot_that_failed),
        T(version_that_failed_is_never_the_target),
        T(paused_version_is_the_target_only_if_its_restarted_tasks_keep_running),
        T(paused_version_is_not_the_target_if_a_failed_replica_is_not_restarted),
        T(repeated_rollbacks_keep_the_target),
        T(update_that_fails_during_a_rollback_returns_to_the_restored_version),
        T(interrupted_rollback_to_a_bad_version_keeps_the_target),
        T(version_deployed_during_its_rollback_is_rolled_back_if_it_fails),
        T(missing_image_is_rolled_back_each_time_that_it_is_deployed),
        T(rollback_of_scaling_does_not_make_a_bad_version_the_target),
        T(version_whose_task_was_scaled_away_before_it_ran_is_not_the_target),
        T(replicas_that_are_scaled_away_while_pending_do_not_hide_failures),
        T(global_update_waits_for_a_starting_task_whose_node_is_disconnected),
        T(version_whose_tasks_were_stopped_is_the_target_if_they_ran_long_enough),
        T(stopped_version_is_the_target_after_a_rollback_that_was_undone),
        T(version_whose_last_task_was_stopped_before_it_ran_is_not_the_target),
        T(time_that_a_task_takes_to_stop_does_not_count_as_monitoring),
        T(version_whose_task_was_drained_during_its_monitoring_is_not_the_target),
        T(version_whose_tasks_have_all_failed_at_its_completion_is_not_the_target),
        T(version_that_kept_running_after_one_task_was_drained_is_the_target),
        T(version_that_ran_without_an_update_is_the_target),
        T(target_gets_the_newest_content_if_an_older_leader_deleted_its_own),
        T(target_keeps_its_secret_and_the_content),
        T(only_a_job_without_a_schedule_runs_again),
        T(rollback_of_a_job_completes),
        T(autoscaled_count_is_not_a_change),
        T(rollback_does_not_complete_while_its_task_waits),
        T(rollback_succeeds_after_a_deploy_that_changed_nothing),
        T(update_pauses_if_its_target_is_the_failing_version),
        T(repeated_deploy_is_not_completed_while_a_replica_fails),
        T(repeated_deploy_does_not_resume_a_completed_update),
        T(repeated_deploy_does_not_resume_a_completed_rollback),
        T(version_stays_the_target_while_a_node_that_was_down_is_updated),
        T(repeated_change_of_the_placement_does_not_hide_a_failing_update),
        T(target_keeps_its_network),
        T(record_left_by_an_older_leader_does_not_decide_the_target),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
