/* SPDX-License-Identifier: Apache-2.0
 * An update of "web" that waits for "migrate", which fails. */
#include "tests/unit/manager/service/orchestrator/updates.h"

#include "manager/migrate/conversions.h"
#include "manager/view/job/manual_run.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_history.h"
#include "manager/view/update/attempt.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

static uint64_t web, migrate;

static void pass(struct fixture *f, int seconds)
{
    for (int i = 0; i < seconds; i++) {
        model_run(&f->m);
        model_advance(&f->m, MODEL_S(1));
    }
    model_run(&f->m);
    assert_true(model_is_quiet(&f->m));
}

/* Stores @s, a result of model_edit(), with an entry in its history. */
static void store(struct fixture *f, Swarm__V1__Service *s, Swarm__V1__SpecChange__Action action)
{
    const struct view_service *was = view_service(f->m.view, s->meta->key);
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;

    change.action = action;
    change.time_ns = ++f->m.now_ns;
    pb_free(s->previous_spec);
    s->previous_spec = pb_clone(was->s->spec);
    s->spec_version++;
    if (s->job_status != NULL)
        s->job_status->last_execution_ns = change.time_ns;
    rollout_record(s, was, &change);
    model_update(&f->m, s);
    f->m.now_ns++;
    pass(f, 0);
}

static void set_image(struct fixture *f, uint64_t key, const char *image,
                      Swarm__V1__SpecChange__Action action)
{
    Swarm__V1__Service *s = model_edit(&f->m, key);

    build_image(s, image);
    store(f, s, action);
}

static void deploy(struct fixture *f, const char *image)
{
    set_image(f, migrate, image, SPEC_ACTION(UPDATE));
    set_image(f, web, image, SPEC_ACTION(UPDATE));
}

/* What an update without changes stores. */
static void repeat_update(struct fixture *f, uint64_t key)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Service *s = txn_edit_service(x, view_service(f->m.view, key));

    if (update_attempt_has_failed(s))
        pb_free(sw_steal(s->update_status));
    s->repeated_version = s->spec_version;
    model_commit(&f->m, x);
    pass(f, 0);
}

static void scale(struct fixture *f, uint64_t replicas)
{
    Swarm__V1__Service *s = model_edit(&f->m, web);

    s->spec->replicated->replicas = replicas;
    store(f, s, SPEC_ACTION(UPDATE));
}

static void restart(struct fixture *f)
{
    Swarm__V1__Service *s = model_edit(&f->m, web);

    s->spec->task->force_update++;
    store(f, s, SPEC_ACTION(RESTART));
}

static const Swarm__V1__Task *task_in(struct fixture *f, uint64_t key, Swarm__V1__TaskState state)
{
    const Swarm__V1__Task *found = NULL;

    sw_list_each(l, &view_service(f->m.view, key)->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (found == NULL && status_wanted(t) && status_state(t) == state)
            found = t;
    }
    assert_non_null(found);
    return found;
}

/* Ends the oldest running task of the service. */
static void end(struct fixture *f, uint64_t key, Swarm__V1__TaskState state)
{
    model_report(&f->m, task_in(f, key, TASK_STATE(RUNNING))->meta->key, state);
    pass(f, 3);
}

/* Exactly @n tasks of web are told to run and do, and all have @image. */
static bool runs(struct fixture *f, unsigned n, const char *image)
{
    sw_list_each(l, &view_service(f->m.view, web)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t->t->desired == TASK_STATE(RUNNING) &&
            strcmp(view_task_spec(t, NULL)->container->image, image) != 0)
            return false;
    }
    return running(f, web) == n;
}

static Swarm__V1__Service *web_of(Swarm__V1__Service *s)
{
    build_image(s, "v:1");
    build_label(s, "swarm.depends-on", "migrate:completed");
    build_restart(s, CONDITION(ANY), MODEL_S(1), 0, 0);
    build_update(s, 1, 0, MODEL_S(1))->failure_action = ACTION(PAUSE);
    return s;
}

static Swarm__V1__Service *with_rollback(Swarm__V1__Service *s)
{
    s->spec->update->failure_action = ACTION(ROLLBACK);
    return s;
}

static Swarm__V1__Service *retried_migration(void)
{
    Swarm__V1__Service *s = build_service("migrate", 1);

    build_restart(s, CONDITION(ON_FAILURE), MODEL_S(1), 0, 0);
    build_update(s, 1, 0, MODEL_S(1))->failure_action = ACTION(CONTINUE);
    return s;
}

static Swarm__V1__Service *migration_job(void)
{
    Swarm__V1__Service *s = build_job("migrate", 1, 1);

    build_restart(s, CONDITION(NONE), 0, 0, 0);
    return s;
}

static void start(struct fixture *f, Swarm__V1__Service *w, Swarm__V1__Service *m)
{
    build_image(m, "v:1");
    migrate = model_create(&f->m, VIEW_SERVICE, m);
    web = model_create(&f->m, VIEW_SERVICE, w);
    pass(f, 0);
    end(f, migrate, TASK_STATE(COMPLETE));
}

static void fail_deploy(struct fixture *f, Swarm__V1__Service *w, Swarm__V1__Service *m)
{
    start(f, w, m);
    deploy(f, "v:2");
    end(f, migrate, TASK_STATE(FAILED));
}

static void succeed(struct fixture *f, unsigned n, const char *image)
{
    end(f, migrate, TASK_STATE(COMPLETE));
    assert_true(runs(f, n, image));
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void run_job(struct fixture *f)
{
    struct txn *x = model_begin(&f->m);
    uint64_t iteration;
    struct sw_err err;

    assert_int_equal(
        manual_run_start(x, view_service(f->m.view, migrate), f->m.now_ns, &iteration, &err), 0);
    model_commit(&f->m, x);
    pass(f, 0);
}

static void set_history_limit(struct fixture *f, int limit)
{
    Swarm__V1__Cluster *c = pb_clone(view_cluster(f->m.view));
    struct txn *x = model_begin(&f->m);

    c->spec->task_history_limit = limit;
    txn_update(x, VIEW_CLUSTER, c);
    model_commit(&f->m, x);
}

static void slot_that_kept_its_version_does_not_become_a_second_canary(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *w = web_of(build_service("web", 2));
    const Swarm__V1__Task *waiting;
    uint64_t old_node;

    build_label(w, "swarm.update.pause-after", "1");
    w->spec->update->parallelism = 2;
    start(f, w, retried_migration());
    for (uint64_t slot = 1; slot <= 2; slot++)
        model_node_availability(&f->m, model_task(&f->m, model_in_slot(&f->m, web, slot))->node,
                                AVAILABILITY(PAUSE));
    deploy(f, "v:2");
    waiting = task_in(f, web, TASK_STATE(READY));
    old_node = model_task(&f->m, waiting->replaces)->node;
    assert_int_not_equal(waiting->node, old_node);
    model_node_availability(&f->m, waiting->node, AVAILABILITY(DRAIN));
    pass(f, 0);
    sw_list_each(l, view_list(f->m.view, VIEW_NODE)) model_node_availability(
        &f->m, sw_list_entry(l, struct view_object, link)->key, AVAILABILITY(PAUSE));
    model_node_state(&f->m, old_node, NODE_STATE(DOWN));
    pass(f, 1);
    model_node_state(&f->m, old_node, NODE_STATE(READY));
    pass(f, 1);
    assert_int_equal(model_count(&f->m, web, TASK_STATE(READY), TASK_STATE(NEW)), 1);
}

static void crashed_task_keeps_its_version_until_a_retry_succeeds(void **state)
{
    struct fixture *f = *state;

    fail_deploy(f, with_rollback(web_of(build_service("web", 1))), retried_migration());
    for (int i = 0; i < 12; i++) {
        end(f, web, TASK_STATE(FAILED));
        assert_true(runs(f, 1, "v:1"));
        assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    }
    assert_in_range(view_service(f->m.view, web)->n_tasks, 2, 5);
    assert_string_equal(task_in(f, web, TASK_STATE(READY))->status->err,
                        "waiting for service migrate to complete");
    succeed(f, 1, "v:2");
}

static void restart_needs_no_task_history_and_no_free_port(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = web_of(build_service("web", 4));

    set_history_limit(f, 1);
    build_publish(s, 80, 80, true);
    fail_deploy(f, s, migration_job());
    for (int i = 0; i < 8; i++) {
        end(f, web, TASK_STATE(FAILED));
        assert_true(runs(f, 4, "v:1"));
    }
    run_job(f);
    succeed(f, 4, "v:2");
}

static void restart_policy_of_the_old_version_applies(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = web_of(build_service("web", 1));

    s->spec->task->restart->max_attempts = 7;
    fail_deploy(f, s, retried_migration());
    for (int i = 0; i < 8; i++)
        end(f, web, TASK_STATE(FAILED));
    assert_int_equal(running(f, web), 0);
    succeed(f, 1, "v:2");
}

static void drained_task_runs_until_its_replacement_is_prepared(void **state)
{
    struct fixture *f = *state;
    uint64_t node;

    fail_deploy(f, web_of(build_service("web", 2)), migration_job());
    node = task_in(f, web, TASK_STATE(RUNNING))->node;
    model_node_availability(&f->m, node, AVAILABILITY(DRAIN));
    model_settle(&f->m);
    assert_true(runs(f, 2, "v:1"));
    pass(f, 0);
    assert_true(runs(f, 2, "v:1"));
    assert_int_equal(model_on_node(&f->m, web, node), 0);
}

static void power_failure_of_the_waiting_task_does_not_fail_the_update(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Task *t;
    struct txn *x;

    fail_deploy(f, web_of(build_service("web", 1)), retried_migration());
    x = model_begin(&f->m);
    t = txn_edit_task(x, view_task(f->m.view, task_in(f, web, TASK_STATE(READY))->meta->key));
    status_write(t, TASK_STATE(FAILED), f->m.now_ns, "started", "lost power");
    t->status->has_exit_code = t->status->interrupted = true;
    model_commit(&f->m, x);
    pass(f, 5);
    assert_true(runs(f, 1, "v:1"));
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    succeed(f, 1, "v:2");
}

static void new_replicas_get_the_old_version_only_after_a_failure(void **state)
{
    struct fixture *f = *state;

    start(f, web_of(build_service("web", 1)), migration_job());
    deploy(f, "v:2");
    scale(f, 3);
    assert_true(runs(f, 1, "v:1"));
    end(f, migrate, TASK_STATE(FAILED));
    assert_true(runs(f, 3, "v:1"));
    deploy(f, "v:3");
    succeed(f, 3, "v:3");
}

static void new_node_gets_the_old_version_of_a_global_service(void **state)
{
    struct fixture *f = *state;

    fail_deploy(f, web_of(build_global("web")), retried_migration());
    (void)model_node(&f->m, "new", CPU, GIB);
    pass(f, 0);
    assert_true(runs(f, 5, "v:1"));
    succeed(f, 5, "v:2");
}

static void node_that_missed_a_deploy_does_not_start_its_last_version(void **state)
{
    struct fixture *f = *state;
    uint64_t node;

    start(f, web_of(build_global("web")), migration_job());
    node = task_in(f, web, TASK_STATE(RUNNING))->node;
    model_node_availability(&f->m, node, AVAILABILITY(DRAIN));
    deploy(f, "v:2");
    succeed(f, 3, "v:2");
    deploy(f, "v:3");
    end(f, migrate, TASK_STATE(FAILED));
    model_node_availability(&f->m, node, AVAILABILITY(ACTIVE));
    pass(f, 0);
    assert_true(runs(f, 4, "v:2"));
}

static void indirect_dependent_keeps_its_version_too(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = web_of(build_service("front", 2));
    uint64_t api;

    start(f, web_of(build_service("api", 1)), retried_migration());
    build_label(s, "swarm.depends-on", "api:healthy");
    api = web;
    web = model_create(&f->m, VIEW_SERVICE, s);
    pass(f, 3);
    deploy(f, "v:2");
    set_image(f, api, "v:2", SPEC_ACTION(UPDATE));
    end(f, migrate, TASK_STATE(FAILED));
    end(f, web, TASK_STATE(FAILED));
    end(f, web, TASK_STATE(FAILED));
    assert_true(runs(f, 2, "v:1"));
    succeed(f, 2, "v:2");
}

static void deadline_applies_the_failure_action(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = with_rollback(web_of(build_service("web", 1)));

    build_label(s, "swarm.update.deadline", "10s");
    fail_deploy(f, s, retried_migration());
    end(f, web, TASK_STATE(FAILED));
    pass(f, 20);
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_COMPLETED));
    end(f, web, TASK_STATE(FAILED));
    scale(f, 2);
    assert_true(runs(f, 2, "v:1"));
}

static void rollback_of_the_migration_does_not_start_the_new_version(void **state)
{
    struct fixture *f = *state;

    fail_deploy(f, web_of(build_service("web", 1)), retried_migration());
    set_image(f, migrate, "v:1", SPEC_ACTION(ROLLBACK));
    end(f, migrate, TASK_STATE(COMPLETE));
    model_new_leader(&f->m);
    scale(f, 2);
    assert_string_equal(task_in(f, web, TASK_STATE(READY))->status->err,
                        "waiting for service migrate to be updated after its rollback");
    end(f, web, TASK_STATE(FAILED));
    assert_true(runs(f, 2, "v:1"));
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    set_image(f, migrate, "v:2", SPEC_ACTION(ROLLBACK));
    assert_true(runs(f, 2, "v:1"));
    succeed(f, 2, "v:2");
}

static void pause_and_wait_that_1_9_has_stored_get_their_codes(void **state)
{
    struct fixture *f = *state;
    const uint32_t flags = SW_UPDATE_BY_DEPENDENCY | SW_UPDATE_DEPENDENCY_ROLLED_BACK;
    uint64_t waiting;
    struct txn *x;

    fail_deploy(f, web_of(build_service("web", 1)), retried_migration());
    set_image(f, migrate, "v:1", SPEC_ACTION(ROLLBACK));
    end(f, migrate, TASK_STATE(COMPLETE));
    waiting = task_in(f, web, TASK_STATE(READY))->meta->key;
    assert_int_equal(view_service(f->m.view, web)->s->update_status->reason, flags);
    assert_int_equal(status_reason(model_task(&f->m, waiting)), SW_REASON_DEPENDENCY_ROLLED_BACK);

    x = model_begin(&f->m);
    txn_edit_service(x, view_service(f->m.view, web))->update_status->reason = 0;
    txn_edit_task(x, view_task(f->m.view, waiting))->status->reason = 0;
    model_commit(&f->m, x);
    x = model_begin(&f->m);
    convert_reasons(f->m.view, x);
    model_commit(&f->m, x);
    assert_int_equal(view_service(f->m.view, web)->s->update_status->reason, flags);
    assert_int_equal(status_reason(model_task(&f->m, waiting)), SW_REASON_DEPENDENCY_ROLLED_BACK);
    x = model_begin(&f->m);
    convert_reasons(f->m.view, x);
    assert_int_equal(txn_len(x), 0);
    txn_free(x);

    model_new_leader(&f->m);
    set_image(f, migrate, "v:2", SPEC_ACTION(ROLLBACK));
    succeed(f, 1, "v:2");
}

static void rolled_back_job_counts_only_after_it_is_deployed_again(void **state)
{
    struct fixture *f = *state;

    fail_deploy(f, web_of(build_service("web", 1)), migration_job());
    set_image(f, migrate, "v:1", SPEC_ACTION(ROLLBACK));
    end(f, migrate, TASK_STATE(COMPLETE));
    run_job(f);
    end(f, migrate, TASK_STATE(COMPLETE));
    assert_true(runs(f, 1, "v:1"));
    set_image(f, web, "v:3", SPEC_ACTION(UPDATE));
    assert_true(runs(f, 1, "v:1"));
    repeat_update(f, migrate);
    repeat_update(f, web);
    assert_true(runs(f, 1, "v:3"));
}

static void automatic_rollback_of_the_migration_counts_only_after_a_success(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = retried_migration();

    s->spec->update->failure_action = ACTION(ROLLBACK);
    fail_deploy(f, web_of(build_service("web", 3)), s);
    pass(f, 10);
    end(f, migrate, TASK_STATE(COMPLETE));
    assert_true(runs(f, 3, "v:1"));
    deploy(f, "v:3");
    succeed(f, 3, "v:3");
}

static void version_that_works_can_be_restarted_after_a_rollback_of_its_migration(void **state)
{
    struct fixture *f = *state;

    fail_deploy(f, web_of(build_service("web", 1)), retried_migration());
    succeed(f, 1, "v:2");
    set_image(f, migrate, "v:1", SPEC_ACTION(ROLLBACK));
    restart(f);
    succeed(f, 1, "v:2");
}

static void deploy_of_the_old_file_does_not_start_the_new_version(void **state)
{
    struct fixture *f = *state;
    uint64_t task;

    fail_deploy(f, web_of(build_service("web", 1)), retried_migration());
    task = task_in(f, web, TASK_STATE(RUNNING))->meta->key;
    deploy(f, "v:1");
    end(f, migrate, TASK_STATE(COMPLETE));
    assert_true(task_is_live(model_task(&f->m, task)));
}

static void old_version_does_not_return_after_a_completed_update(void **state)
{
    struct fixture *f = *state;
    uint64_t node;

    start(f, web_of(build_global("web")), migration_job());
    node = task_in(f, web, TASK_STATE(RUNNING))->node;
    model_node_availability(&f->m, node, AVAILABILITY(DRAIN));
    deploy(f, "v:2");
    succeed(f, 3, "v:2");
    run_job(f);
    model_node_availability(&f->m, node, AVAILABILITY(ACTIVE));
    pass(f, 3);
    assert_true(runs(f, 3, "v:2"));
    succeed(f, 4, "v:2");
}

static void deadline_applies_while_the_only_replica_waits_for_its_restart(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = with_rollback(web_of(build_service("web", 1)));

    build_label(s, "swarm.update.deadline", "10s");
    build_restart(s, CONDITION(ANY), MODEL_S(60), 0, 0);
    start(f, s, retried_migration());
    end(f, web, TASK_STATE(FAILED));
    deploy(f, "v:2");
    end(f, migrate, TASK_STATE(FAILED));
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    pass(f, 10);
    assert_string_equal(get(f, web)->spec->task->container->image, "v:1");
    pass(f, 60);
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_COMPLETED));
    assert_true(runs(f, 1, "v:1"));
}

static void new_replicas_get_the_old_version_if_the_migration_is_listed_last(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = web_of(build_service("web", 1));
    uint64_t api = model_create(&f->m, VIEW_SERVICE, web_of(build_service("api", 1)));

    build_label(s, "swarm.depends-on", "api:healthy,migrate:completed");
    start(f, s, migration_job());
    deploy(f, "v:2"); /* so that the running task is one that an update has created */
    succeed(f, 1, "v:2");
    deploy(f, "v:3");
    set_image(f, api, "v:3", SPEC_ACTION(UPDATE));
    scale(f, 2);
    assert_true(runs(f, 1, "v:2"));
    end(f, migrate, TASK_STATE(FAILED));
    assert_true(runs(f, 2, "v:2"));
    scale(f, 3);
    assert_true(runs(f, 3, "v:2"));
    run_job(f);
    succeed(f, 3, "v:3");
}

/* A deploy adds a service, which becomes @web. Its migration ends in @result and is rolled back. */
static void add_worker_and_roll_back(struct fixture *f, Swarm__V1__TaskState result)
{
    start(f, web_of(build_service("web", 1)), migration_job());
    set_image(f, migrate, "v:2", SPEC_ACTION(UPDATE));
    web = model_create(&f->m, VIEW_SERVICE, web_of(build_service("worker", 1)));
    end(f, migrate, result);
    set_image(f, migrate, "v:1", SPEC_ACTION(ROLLBACK));
    end(f, migrate, TASK_STATE(COMPLETE));
    assert_int_equal(running(f, web), result == TASK_STATE(COMPLETE));
}

static void scaling_does_not_start_a_new_service_without_its_migration(void **state)
{
    struct fixture *f = *state;

    add_worker_and_roll_back(f, TASK_STATE(FAILED));
    scale(f, 2);
    assert_int_equal(running(f, web), 0);
    set_image(f, migrate, "v:3", SPEC_ACTION(UPDATE));
    end(f, migrate, TASK_STATE(COMPLETE));
    assert_true(runs(f, 2, "v:1"));
}

static void restart_does_not_start_a_new_service_without_its_migration(void **state)
{
    struct fixture *f = *state;

    add_worker_and_roll_back(f, TASK_STATE(FAILED));
    for (int i = 0; i <= SPEC_HISTORY_ENTRIES; i++) {
        restart(f);
        assert_int_equal(running(f, web), 0);
    }
    repeat_update(f, migrate);
    assert_int_equal(running(f, web), 0);
    set_image(f, web, "v:3", SPEC_ACTION(UPDATE));
    assert_true(runs(f, 1, "v:3"));
}

static void new_service_that_has_run_can_be_restarted_after_the_rollback(void **state)
{
    struct fixture *f = *state;

    set_history_limit(f, 1);
    add_worker_and_roll_back(f, TASK_STATE(COMPLETE));
    restart(f);
    pass(f, 3);
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
    assert_true(runs(f, 1, "v:1"));
}

static void last_attempt_of_the_migration_rolls_the_update_back(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *m = retried_migration();

    m->spec->task->restart->max_attempts = 1;
    fail_deploy(f, with_rollback(web_of(build_service("web", 2))), m);
    assert_int_equal(update_state(f, web), UPDATE(UPDATING));
    end(f, migrate, TASK_STATE(FAILED));
    assert_int_equal(update_state(f, web), UPDATE(ROLLBACK_COMPLETED));
    assert_string_equal(get(f, web)->update_status->failure,
                        "service migrate has failed to complete");
    end(f, web, TASK_STATE(FAILED));
    assert_true(runs(f, 2, "v:1"));
    deploy(f, "v:3");
    succeed(f, 2, "v:3");
}

/* What the withdrawal of a stack stores. */
static void withdraw(struct fixture *f)
{
    Swarm__V1__Service *s = model_edit(&f->m, migrate);

    build_image(s, "v:1");
    s->spec->task->force_update++;
    s->skipped_version = s->spec_version + 1;
    if (s->job_status != NULL)
        s->job_status->iteration = get(f, migrate)->job_status->iteration;
    pb_free(sw_steal(s->update_status));
    store(f, s, SPEC_ACTION(ROLLBACK));
    s = model_edit(&f->m, web);
    build_image(s, "v:1");
    pb_free(sw_steal(s->update_status));
    store(f, s, SPEC_ACTION(ROLLBACK));
    pass(f, 10);
}

static void withdrawn_migration_is_not_run_and_holds_nothing_back(void **state)
{
    struct fixture *f = *state;
    uint32_t n_tasks;

    start(f, web_of(build_service("web", 2)), retried_migration());
    deploy(f, "v:2");
    succeed(f, 2, "v:2");
    n_tasks = view_service(f->m.view, migrate)->n_tasks;
    withdraw(f);
    model_new_leader(&f->m);
    pass(f, 10);
    assert_true(runs(f, 2, "v:1"));
    assert_int_equal(view_service(f->m.view, migrate)->n_tasks, n_tasks);
    deploy(f, "v:2");
    assert_int_equal(running(f, migrate), 1);
    assert_true(runs(f, 2, "v:1"));
    succeed(f, 2, "v:2");
}

static void withdrawn_migration_may_finish_but_is_not_retried(void **state)
{
    struct fixture *f = *state;

    fail_deploy(f, web_of(build_service("web", 2)), retried_migration());
    withdraw(f);
    assert_int_equal(running(f, migrate), 1);
    end(f, migrate, TASK_STATE(FAILED));
    pass(f, 10);
    assert_int_equal(running(f, migrate), 0);
    scale(f, 3);
    assert_true(runs(f, 3, "v:1"));
}

static void paused_update_continues_when_the_migration_succeeds(void **state)
{
    struct fixture *f = *state;

    fail_deploy(f, web_of(build_service("web", 2)), migration_job());
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    end(f, web, TASK_STATE(FAILED));
    model_new_leader(&f->m);
    run_job(f);
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    succeed(f, 2, "v:2");
    assert_string_equal(get(f, web)->update_status->failure, "");
}

static void update_that_arrives_after_the_automatic_rollback_does_not_start(void **state)
{
    struct fixture *f = *state;

    start(f, web_of(build_service("web", 1)), with_rollback(retried_migration()));
    set_image(f, migrate, "v:2", SPEC_ACTION(UPDATE));
    end(f, migrate, TASK_STATE(FAILED));
    pass(f, 10);
    end(f, migrate, TASK_STATE(COMPLETE));
    set_image(f, web, "v:2", SPEC_ACTION(UPDATE));
    assert_true(runs(f, 1, "v:1"));
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    set_image(f, migrate, "v:3", SPEC_ACTION(UPDATE));
    end(f, migrate, TASK_STATE(FAILED));
    pass(f, 10);
    end(f, migrate, TASK_STATE(COMPLETE));
    assert_true(runs(f, 1, "v:1"));
    set_image(f, migrate, "v:4", SPEC_ACTION(UPDATE));
    succeed(f, 1, "v:2");
}

/* @w is updated after the rollback. Then a deploy sends the unchanged migration, but not yet @w. */
static void begin_deploy_after_rollback(struct fixture *f, Swarm__V1__Service *w)
{
    fail_deploy(f, w, retried_migration());
    set_image(f, migrate, "v:1", SPEC_ACTION(ROLLBACK));
    end(f, migrate, TASK_STATE(COMPLETE));
    set_image(f, web, "v:3", SPEC_ACTION(UPDATE));
    repeat_update(f, migrate);
    model_new_leader(&f->m);
    pass(f, 3);
}

static void old_file_does_not_start_a_version_that_is_newer_than_the_rollback(void **state)
{
    struct fixture *f = *state;

    begin_deploy_after_rollback(f, web_of(build_service("web", 2)));
    assert_true(runs(f, 2, "v:1"));
    set_image(f, web, "v:1", SPEC_ACTION(UPDATE));
    scale(f, 3);
    assert_true(runs(f, 3, "v:1"));
}

static void update_that_is_not_paused_waits_until_it_is_deployed_again(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = web_of(build_service("web", 1));

    s->spec->update->failure_action = ACTION(CONTINUE);
    begin_deploy_after_rollback(f, s);
    assert_true(runs(f, 1, "v:1"));
    repeat_update(f, web);
    assert_true(runs(f, 1, "v:3"));
}

static void dependent_job_waits_until_it_is_deployed_again(void **state)
{
    struct fixture *f = *state;

    begin_deploy_after_rollback(f, web_of(build_job("web", 1, 1)));
    assert_int_equal(running(f, web), 0);
    set_image(f, web, "v:1", SPEC_ACTION(UPDATE));
    assert_true(runs(f, 1, "v:1"));
}

/* @web becomes "front", which depends on the migration through two services. Return: the key of "api". */
static uint64_t fail_indirect_deploy(struct fixture *f)
{
    Swarm__V1__Service *front = web_of(build_service("front", 1));
    Swarm__V1__Service *cache = web_of(build_service("cache", 1));
    uint64_t api;

    start(f, with_rollback(web_of(build_service("api", 1))), migration_job());
    api = web;
    build_label(front, "swarm.depends-on", "cache");
    build_label(cache, "swarm.depends-on", "api:healthy");
    web = model_create(&f->m, VIEW_SERVICE, front);
    pass(f, 0);
    (void)model_create(&f->m, VIEW_SERVICE, cache);
    pass(f, 3);
    deploy(f, "v:2");
    set_image(f, api, "v:2", SPEC_ACTION(UPDATE));
    end(f, migrate, TASK_STATE(FAILED));
    assert_int_equal(update_state(f, api), UPDATE(ROLLBACK_COMPLETED));
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    return api;
}

static void indirect_dependent_waits_behind_unchanged_and_rolled_back_services(void **state)
{
    struct fixture *f = *state;

    (void)fail_indirect_deploy(f);
    model_new_leader(&f->m);
    end(f, web, TASK_STATE(FAILED));
    scale(f, 2);
    assert_true(runs(f, 2, "v:1"));
    run_job(f);
    succeed(f, 2, "v:2");
}

static void indirect_dependency_ends_with_the_label_in_between(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *api = model_edit(&f->m, fail_indirect_deploy(f));

    build_label(api, "swarm.depends-on", "migrate:started");
    store(f, api, SPEC_ACTION(UPDATE));
    assert_true(runs(f, 1, "v:2"));
}

/* Return: the number of tasks that web should have afterwards. */
static unsigned disturb(struct fixture *f, unsigned n)
{
    uint64_t node = task_in(f, web, TASK_STATE(RUNNING))->node;
    bool global = !mode_is_replicated(get(f, web)->spec);
    uint64_t choice = model_below(&f->m, 6);

    if (choice == 0) {
        model_node_availability(&f->m, node, AVAILABILITY(DRAIN));
    } else if (choice == 1) {
        model_node_state(&f->m, node, NODE_STATE(DOWN));
    } else if (choice == 2 && !global) {
        n = 1 + model_below(&f->m, 3);
        scale(f, n);
    } else if (choice == 3) {
        deploy(f, model_below(&f->m, 2) ? "v:2" : "v:3");
        end(f, migrate, TASK_STATE(FAILED));
    } else {
        model_report(&f->m, task_in(f, web, TASK_STATE(RUNNING))->meta->key, TASK_STATE(FAILED));
    }
    for (uint64_t i = model_below(&f->m, 4); i > 0; i--)
        (void)model_round(&f->m);
    if (model_below(&f->m, 2))
        model_new_leader(&f->m);
    if (model_below(&f->m, 2)) {
        pass(f, 2);
        assert_true(global || runs(f, n, "v:1"));
    }
    model_node_availability(&f->m, node, AVAILABILITY(ACTIVE));
    model_node_state(&f->m, node, NODE_STATE(READY));
    pass(f, 2);
    return n;
}

static void old_version_survives_random_faults_with_any_update_settings(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 24; i++) {
        unsigned n = i & 1 ? 4 : 2;
        Swarm__V1__Service *s = web_of(i & 1 ? build_global("web") : build_service("web", n));

        s->spec->update->order = i & 2 ? ORDER(START_FIRST) : ORDER(STOP_FIRST);
        s->spec->update->parallelism = i & 4 ? 0 : 1;
        s->spec->update->failure_action = i < 8    ? ACTION(PAUSE)
                                          : i < 16 ? ACTION(CONTINUE)
                                                   : ACTION(ROLLBACK);
        fail_deploy(f, s, migration_job());
        for (int k = 0; k < 30; k++) {
            n = disturb(f, n);
            assert_true(runs(f, n, "v:1"));
        }
        deploy(f, "v:4");
        succeed(f, n, "v:4");
        model_delete(&f->m, web);
        model_delete(&f->m, migrate);
        pass(f, 0);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(slot_that_kept_its_version_does_not_become_a_second_canary),
        TEST(crashed_task_keeps_its_version_until_a_retry_succeeds),
        TEST(restart_needs_no_task_history_and_no_free_port),
        TEST(restart_policy_of_the_old_version_applies),
        TEST(drained_task_runs_until_its_replacement_is_prepared),
        TEST(power_failure_of_the_waiting_task_does_not_fail_the_update),
        TEST(new_replicas_get_the_old_version_only_after_a_failure),
        TEST(new_node_gets_the_old_version_of_a_global_service),
        TEST(node_that_missed_a_deploy_does_not_start_its_last_version),
        TEST(indirect_dependent_keeps_its_version_too),
        TEST(deadline_applies_the_failure_action),
        TEST(rollback_of_the_migration_does_not_start_the_new_version),
        TEST(pause_and_wait_that_1_9_has_stored_get_their_codes),
        TEST(rolled_back_job_counts_only_after_it_is_deployed_again),
        TEST(automatic_rollback_of_the_migration_counts_only_after_a_success),
        TEST(version_that_works_can_be_restarted_after_a_rollback_of_its_migration),
        TEST(deploy_of_the_old_file_does_not_start_the_new_version),
        TEST(old_version_does_not_return_after_a_completed_update),
        TEST(deadline_applies_while_the_only_replica_waits_for_its_restart),
        TEST(new_replicas_get_the_old_version_if_the_migration_is_listed_last),
        TEST(scaling_does_not_start_a_new_service_without_its_migration),
        TEST(restart_does_not_start_a_new_service_without_its_migration),
        TEST(new_service_that_has_run_can_be_restarted_after_the_rollback),
        TEST(last_attempt_of_the_migration_rolls_the_update_back),
        TEST(withdrawn_migration_is_not_run_and_holds_nothing_back),
        TEST(withdrawn_migration_may_finish_but_is_not_retried),
        TEST(paused_update_continues_when_the_migration_succeeds),
        TEST(update_that_arrives_after_the_automatic_rollback_does_not_start),
        TEST(old_file_does_not_start_a_version_that_is_newer_than_the_rollback),
        TEST(update_that_is_not_paused_waits_until_it_is_deployed_again),
        TEST(dependent_job_waits_until_it_is_deployed_again),
        TEST(indirect_dependent_waits_behind_unchanged_and_rolled_back_services),
        TEST(indirect_dependency_ends_with_the_label_in_between),
        TEST(old_version_survives_random_faults_with_any_update_settings),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
