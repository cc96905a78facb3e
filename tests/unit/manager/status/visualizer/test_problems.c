/* SPDX-License-Identifier: Apache-2.0
 * What the feed reports as a problem, for how long, and how it appears in the history. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager/status/visualizer/feed.h"
#include "manager/view/cron_job.h"
#include "manager/view/rollout.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/status/visualizer/dump.h"

static struct model m;
static struct feed *feed;
static json_t *seen; /* the last state that was fetched */
static uint64_t nodes[2];

static int64_t now_ms(void)
{
    return m.now_ns / 1000000;
}

static void on_changed(void *arg)
{
    (void)arg;
}

static int setup(void **state)
{

    (void)state;
    model_init(&m, 1);
    nodes[0] = model_node(&m, "n1", 4000000000ll, 4ll << 30);
    nodes[1] = model_node(&m, "n2", 4000000000ll, 4ll << 30);
    feed = feed_new(&(struct feed_options){ m.view, now_ms, on_changed, NULL });
    feed_set_raft(feed, 1, 1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(seen);
    seen = NULL;
    feed_free(feed);
    model_fini(&m);
    return 0;
}

static void look(void)
{
    (void)feed_judge(feed);
    json_decref(seen);
    seen = dump_at(feed, FEED_PRESENT);
}

static void pass(int seconds)
{
    model_run(&m);
    (void)feed_judge(feed);
    model_advance(&m, MODEL_S(seconds));
    model_run(&m);
    look();
}

static uint64_t start(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    pass(10);
    return key;
}

static void crash(uint64_t service, int times, int seconds_each)
{
    while (times-- > 0) {
        model_report(&m, model_in_slot(&m, service, 1), TASK_STATE(FAILED));
        pass(seconds_each);
    }
}

static size_t count(const char *list)
{
    return json_array_size(json_object_get(seen, list));
}

static const json_t *of_last(const char *list, const char *field)
{
    return json_object_get(json_array_get(json_object_get(seen, list), count(list) - 1), field);
}

static int64_t number(const char *list, const char *field)
{
    return json_integer_value(of_last(list, field));
}

static void only_problem(const char *kind)
{
    assert_int_equal(count("problems"), 1);
    assert_string_equal(json_string_value(of_last("problems", "kind")), kind);
}

static void crash_loop_starts_at_three_failures_and_ends_after_five_minutes(void **state)
{
    uint64_t web = start(build_service("web", 2));

    (void)state;
    crash(web, 2, 100);
    assert_int_equal(count("problems"), 0);
    crash(web, 1, 100);
    only_problem("loop");
    crash(web, 9, 10); /* more than the store keeps */
    assert_int_equal(number("problems", "failures"), 12);
    assert_int_equal(number("tasks", "restarts"), 11); /* failures before the last failed task */
    assert_in_range(feed_judge(feed), 1, 30001);       /* then the running task has recovered */
    pass(40);
    assert_string_equal(json_string_value(of_last("services", "health")), "working");
    only_problem("loop");
    assert_int_equal(feed_judge(feed), 250000);
    pass(250);
    assert_int_equal(count("problems"), 0);
    assert_int_equal(count("spans"), 1);
    assert_int_equal(number("spans", "to"), now_ms());
    pass(3601);
    assert_int_equal(count("spans"), 0);
}

static void global_task_that_no_longer_fits_is_reported_during_a_crash_loop(void **state)
{
    Swarm__V1__Service *s = build_global("agent");
    const struct view_service *agent;

    (void)state;
    model_node_remove(&m, nodes[1]);
    build_reserve(s, 1000000000, 0);
    agent = view_service(m.view, start(s));
    for (int i = 0; i < 4; i++) {
        if (i == 3) {
            struct txn *x = model_begin(&m);

            only_problem("loop");
            txn_edit_node(x, view_node(m.view, nodes[0]))->description->resources->nano_cpus = 1;
            model_commit(&m, x);
        }
        model_report(&m, sw_list_entry(agent->tasks.prev, struct view_task, of_service)->o->key,
                     TASK_STATE(FAILED));
        pass(10);
    }
    assert_int_equal(count("problems"), 2);
    assert_string_equal(json_string_value(of_last("problems", "kind")), "waiting");
}

static void rarer_failures_are_only_counted(void **state)
{
    (void)state;
    crash(start(build_service("web", 1)), 4, 1801);
    assert_int_equal(count("spans"), 0);
    assert_int_equal(number("tasks", "restarts"), 3);
}

static void crash_loop_survives_scaling_and_snapshots_but_not_a_new_image(void **state)
{
    uint64_t web = start(build_service("web", 1));
    Swarm__V1__Service *s;

    (void)state;
    crash(web, 3, 10);
    model_scale(&m, web, 2);
    view_told_reset(m.view);
    pass(1);
    only_problem("loop");
    s = model_edit(&m, web);
    build_image(s, "web:mended");
    model_update(&m, s);
    pass(1);
    assert_int_equal(count("problems"), 0);
}

static void unrestarted_failure_is_a_problem_until_the_service_is_removed(void **state)
{
    Swarm__V1__Service *s = build_service("once", 1);
    uint64_t once;

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    once = start(s);
    crash(once, 1, 1000);
    only_problem("failed");
    model_delete(&m, once);
    pass(1);
    assert_int_equal(count("problems"), 0);
}

/* Each task runs for @run_s seconds, and its successor starts @delay_s seconds later. */
static void exit_0(uint64_t service, int times, int run_s, int delay_s)
{
    while (times-- > 0) {
        pass(run_s);
        model_report(&m, model_in_slot(&m, service, 1), TASK_STATE(COMPLETE));
        pass(delay_s);
    }
}

static uint64_t start_at_once(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    pass(0);
    return key;
}

static void rapid_restarts_after_exit_0_are_one_uninterrupted_crash_loop(void **state)
{
    uint64_t web = start_at_once(build_service("web", 1));

    (void)state;
    exit_0(web, 2, 1, 5);
    assert_int_equal(count("problems"), 0);
    exit_0(web, 1, 29, 5);
    only_problem("loop");
    assert_int_equal(number("problems", "completed"), 1);
    assert_string_equal(json_string_value(of_last("problems", "error")),
                        "task: exit 0: the command of a service must keep running");
    model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(COMPLETE));
    look(); /* before the orchestrator has created the next task */
    only_problem("loop");
    pass(5);
    view_told_reset(m.view);
    pass(1);
    only_problem("loop");
    crash(web, 1, 5);
    assert_int_equal(number("problems", "failures"), 5);
    assert_int_equal(number("problems", "completed"), 0);
    pass(300);
    assert_int_equal(count("problems"), 0);
    assert_int_equal(count("spans"), 1);
}

static void exit_0_with_a_long_run_or_restart_delay_is_no_problem(void **state)
{
    Swarm__V1__Service *s = build_service("periodic", 1);

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ANY, MODEL_S(30), 0, 0);
    exit_0(start_at_once(s), 5, 1, 30);
    exit_0(start_at_once(build_service("worker", 1)), 5, 30, 5);
    assert_int_equal(count("spans"), 0);
}

static void exit_0_of_a_job_is_no_problem(void **state)
{
    Swarm__V1__Service *s = build_job("job", 1, 1);
    uint64_t job = start_at_once(s);

    (void)state;
    for (int run = 0; run < 5; run++) { /* a schedule also starts each run as a new iteration */
        uint64_t task = view_as_task(sw_list_entry(view_list(m.view, VIEW_TASK)->prev,
                                                   struct view_object, link))
                            ->o->key;

        assert_int_equal(status_state(model_task(&m, task)), TASK_STATE(RUNNING));
        model_report(&m, task, TASK_STATE(COMPLETE));
        pass(5);
        s = model_edit(&m, job);
        s->job_status->iteration++;
        model_update(&m, s);
        pass(1);
    }
    assert_int_equal(count("spans"), 0);
}

static void exit_0_without_a_further_restart_is_no_problem(void **state)
{
    Swarm__V1__Service *once = build_service("once", 1);
    Swarm__V1__Service *limited = build_service("limited", 1);
    uint64_t key;

    (void)state;
    build_restart(once, SWARM__V1__RESTART_POLICY__CONDITION__ON_FAILURE, MODEL_S(5), 0, 0);
    key = start_at_once(once);
    crash(key, 2, 5);
    exit_0(key, 1, 1, 5);
    assert_int_equal(count("spans"), 0);
    build_restart(limited, SWARM__V1__RESTART_POLICY__CONDITION__ANY, MODEL_S(5), 3, 0);
    exit_0(start_at_once(limited), 4, 1, 5);
    assert_int_equal(count("problems"), 0);
}

static void unschedulable_replicas_are_one_problem(void **state)
{
    Swarm__V1__Service *s = build_service("big", 3);

    (void)state;
    build_reserve(s, 0, 8ll << 30);
    (void)start(s);
    only_problem("waiting");
    assert_int_equal(number("problems", "count"), 3);
}

static void only_a_long_election_is_a_problem(void **state)
{
    (void)state;
    feed_set_raft(feed, 1, 0);
    pass(2);
    assert_int_equal(count("problems"), 0);
    pass(2);
    only_problem("cut");
    assert_int_equal(json_integer_value(json_object_get(seen, "cut")), now_ms() - 4000);
}

static void set_problem(uint32_t prevents)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m.view, nodes[1]))->description;

    if (d->n_problems == 0)
        assert_int_equal(
            pb_add(&d->n_problems, &d->problems, pb_new(&swarm__v1__node_problem__descriptor)), 0);
    d->problems[0]->prevents = prevents;
    model_commit(&m, x);
    pass(10);
}

static void problem_of_a_node_is_listed_until_the_node_is_down(void **state)
{
    (void)state;
    set_problem(0);
    only_problem("warning");
    set_problem(SWARM__V1__NODE_PROBLEM__PREVENTS__TASKS);
    only_problem("impaired");
    model_node_state(&m, nodes[1], NODE_STATE(DOWN));
    pass(10);
    only_problem("down");
}

static void history_shows_a_down_node_and_its_tasks(void **state)
{
    uint64_t web = start(build_service("web", 6));
    int64_t then_ms;

    (void)state;
    model_node_state(&m, nodes[1], NODE_STATE(DOWN));
    pass(10);
    pass(10);
    only_problem("down");
    then_ms = now_ms() - 2000;
    model_node_state(&m, nodes[1], NODE_STATE(READY));
    model_delete(&m, web);
    feed_set_raft(feed, 1, 2);
    pass(10);
    assert_int_equal(count("problems") + count("tasks"), 0);
    json_decref(seen);
    seen = dump_at(feed, then_ms);
    only_problem("down");
    assert_int_equal(number("problems", "moved"), 3);
    assert_int_equal(number("problems", "running"), 3);
    assert_int_equal(count("nodes"), 2);
    assert_int_equal(count("services"), 1);
    assert_int_equal(count("tasks"), 9);
    assert_string_equal(json_string_value(json_object_get(seen, "leader")), "1");
}

static void replica_counts_as_moved_before_it_runs(void **state)
{
    (void)state;
    (void)start(build_service("web", 6));
    model_node_state(&m, nodes[1], NODE_STATE(DOWN));
    model_settle(&m);
    look();
    assert_int_equal(number("problems", "moved"), 3);
    assert_int_equal(number("problems", "running"), 0);
}

static void start_first_failure_is_cleared_by_the_rollback(void **state)
{
    uint64_t web = start(build_service("web", 1));
    Swarm__V1__Service *s = model_edit(&m, web);

    (void)state;
    build_image(s, "web:broken");
    build_update(s, 1, 0, MODEL_S(5))->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    model_update(&m, s);
    model_settle(&m);
    model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(REJECTED));
    model_settle(&m);
    look();
    only_problem("paused");
    model_rollback(&m, web);
    pass(60);
    assert_int_equal(count("problems"), 0);
}

static void replica_has_failed_since_the_old_task_of_a_failed_update_did(void **state)
{
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web, old;
    int64_t failed_ms;

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    web = start(s);
    old = model_in_slot(&m, web, 1);
    s = model_edit(&m, web);
    build_image(s, "web:broken");
    build_update(s, 1, 0, MODEL_S(5))->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    model_update(&m, s);
    model_settle(&m);
    model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(REJECTED));
    pass(1000);
    failed_ms = now_ms();
    model_report(&m, old, TASK_STATE(FAILED));
    pass(1000);
    assert_string_equal(json_string_value(of_last("problems", "kind")), "failed");
    assert_int_equal(number("problems", "since"), failed_ms);
    assert_int_equal(number("problems", "last"), failed_ms);
}

/* Return: the number of slices that the search for problems takes. */
static unsigned judge_all(void)
{
    unsigned slices = 1;

    while (feed_judge(feed) == FEED_MORE)
        assert_true(++slices < 100);
    return slices;
}

static void search_is_sliced_and_skips_services_that_did_not_change(void **state)
{
    Swarm__V1__Service *big = build_service("big", 10000);
    uint64_t web;

    (void)state;
    build_constraint(big, "node.hostname==nowhere");
    (void)model_create(&m, VIEW_SERVICE, big);
    model_run(&m);
    model_advance(&m, MODEL_S(10));
    assert_true(judge_all() >= 3);
    look();
    only_problem("waiting");
    web = model_create(&m, VIEW_SERVICE, build_service("web", 2));
    model_run(&m);
    assert_int_equal(judge_all(), 1);
    for (int i = 0; i < 3; i++) {
        model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(FAILED));
        model_run(&m);
        model_advance(&m, MODEL_S(10));
        model_run(&m);
        assert_int_equal(judge_all(), 1);
    }
    look();
    assert_int_equal(count("problems"), 2);
    view_told_reset(m.view);
    assert_true(judge_all() >= 5);
    look();
    assert_int_equal(count("problems"), 2);
}

static void burst_in_a_large_cluster_restarts_the_history(void **state)
{
    Swarm__V1__Service *s = build_service("big", FEED_TASKS_MAX + 2 * FEED_VERSIONS_PER_S);
    uint64_t big = model_create(&m, VIEW_SERVICE, s);
    int64_t kept_ms;

    (void)state;
    pass(10);
    kept_ms = json_integer_value(json_object_get(seen, "kept"));
    model_scale(&m, big, FEED_TASKS_MAX + 2 * FEED_VERSIONS_PER_S - 100);
    pass(10);
    assert_int_equal(json_integer_value(json_object_get(seen, "kept")), kept_ms);
    model_scale(&m, big, FEED_TASKS_MAX + 100);
    pass(10);
    assert_true(json_integer_value(json_object_get(seen, "kept")) >= kept_ms + 20000);
}

static void replica_without_a_node_does_not_count_as_moved(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);

    (void)state;
    build_constraint(s, "node.hostname==n2");
    (void)start(s);
    model_node_state(&m, nodes[1], NODE_STATE(DOWN));
    pass(1);
    only_problem("down");
    assert_int_equal(number("problems", "moved"), 0);
    assert_int_equal(number("problems", "pending"), 1);
}

static void wait_for_a_dependency_is_a_problem_only_after_its_limit(void **state)
{
    Swarm__V1__Service *s = build_service("web", 1);

    (void)state;
    build_label(s, "swarm.depends-on", "migrate:completed");
    (void)start_at_once(s);
    pass(59);
    assert_int_equal(count("spans"), 0);
    pass(1);
    only_problem("waiting");
    (void)start_at_once(build_job("migrate", 1, 1));
    pass(539);
    assert_int_equal(count("problems"), 0);
    pass(1);
    assert_int_equal(count("problems"), 2); /* it has also had no task for 10 minutes */
    assert_string_equal(json_string_value(of_last("problems", "kind")), "waiting");
}

static void canary_that_awaits_promotion_is_no_problem(void **state)
{
    uint64_t web = start(build_service("web", 3));
    Swarm__V1__Service *s = model_edit(&m, web);

    (void)state;
    build_image(s, "web:2");
    build_label(s, "swarm.update.pause-after", "1");
    model_update(&m, s);
    pass(60);
    pass(3000);
    assert_true(rollout_awaits_promotion(view_service(m.view, web)->s));
    assert_int_equal(count("spans"), 0);
}

static void set_stopped(uint64_t service, bool stopped)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Service *s = txn_edit_service(x, view_service(m.view, service));

    if (stopped)
        rollout_stop(s, m.now_ns);
    else
        rollout_start(s);
    model_commit(&m, x);
    pass(0);
}

static void wait_for_a_stopped_dependency_is_not_planned(void **state)
{
    uint64_t db = start(build_service("db", 1));
    Swarm__V1__Service *s = build_service("web", 1);

    (void)state;
    build_label(s, "swarm.depends-on", "db:completed");
    (void)start_at_once(s);
    pass(60);
    assert_int_equal(count("spans"), 0);
    set_stopped(db, true);
    only_problem("waiting");
    set_stopped(db, false);
    assert_int_equal(count("problems"), 0);
}

static void stop_ends_a_crash_loop(void **state)
{
    uint64_t web = start(build_service("web", 1));

    (void)state;
    crash(web, 3, 10);
    only_problem("loop");
    set_stopped(web, true);
    assert_int_equal(count("problems"), 0);
    set_stopped(web, false);
    view_told_reset(m.view);
    pass(10);
    assert_int_equal(count("problems"), 0);
}

static void complete_on(uint64_t service, uint64_t node)
{
    sw_list_each(l, &view_service(m.view, service)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t->t->node == node && t->t->status->state == TASK_STATE(RUNNING))
            model_report(&m, t->o->key, TASK_STATE(COMPLETE));
    }
    pass(0);
}

/* The job fires every minute, and its first run has just started. */
static uint64_t start_scheduled(const char *label, const char *value)
{
    Swarm__V1__Service *s = build_job("backup", 1, 1);
    uint64_t key;

    m.now_ns += MODEL_S(60) - m.now_ns % MODEL_S(60);
    build_label(s, SW_CRON, "* * * * *");
    build_label(s, label, value);
    cron_job_respecify(s, NULL, m.now_ns);
    key = start_at_once(s);
    pass(60);
    return key;
}

static void end_run(uint64_t job, Swarm__V1__TaskState how)
{
    model_report(&m, model_in_slot(&m, job, 0), how);
    pass(0);
}

static void latest_run_decides_whether_a_job_has_failed(void **state)
{
    uint64_t job = start_scheduled("swarm.cron.history", "10");

    (void)state;
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < 4; i++) { /* failed runs are not a crash loop */
            end_run(job, TASK_STATE(FAILED));
            only_problem("failed");
            assert_int_equal(number("problems", "count"), 1);
            pass(60);
            only_problem("failed");
        }
        end_run(job, TASK_STATE(COMPLETE));
        assert_int_equal(count("problems"), 0);
        assert_int_equal(number("services", "succeeded"), now_ms());
        view_told_reset(m.view);
        pass(60);
        assert_int_equal(count("problems"), 0);
    }
    assert_int_equal(count("spans"), 2);
}

static void retry_of_a_job_on_another_node_clears_its_failure(void **state)
{
    uint64_t job = start(build_job("once", 1, 1));
    uint64_t node = model_task(&m, model_in_slot(&m, job, 0))->node;

    (void)state;
    model_node_availability(&m, node, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    end_run(job, TASK_STATE(FAILED));
    pass(10);
    assert_int_not_equal(model_task(&m, model_in_slot(&m, job, 0))->node, node);
    end_run(job, TASK_STATE(COMPLETE));
    assert_int_equal(count("spans"), 0);
}

static void skipped_firing_is_a_problem_until_a_later_run_ends(void **state)
{
    uint64_t job = start_scheduled("swarm.cron.history", "1");

    (void)state;
    pass(60);
    only_problem("skipped");
    end_run(job, TASK_STATE(COMPLETE));
    pass(60);
    only_problem("skipped");
    end_run(job, TASK_STATE(COMPLETE));
    assert_int_equal(count("problems"), 0);
}

static void hung_run_is_a_problem_with_each_overlap_policy_until_a_stop(void **state)
{
    static const struct {
        const char *overlap, *kind;
        int minutes;
    } cases[] = { { "skip", "skipped", 1 }, { "wait", "skipped", 2 }, { "replace", "failed", 1 } };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        uint64_t job = start_scheduled("swarm.cron.overlap", cases[i].overlap);

        pass(cases[i].minutes * 60 - 1);
        assert_int_equal(count("problems"), 0);
        pass(1);
        only_problem(cases[i].kind);
        for (int stopped_s = 0; stopped_s <= 120; stopped_s += 120) {
            set_stopped(job, true);
            pass(stopped_s);
            assert_int_equal(count("problems"), 0);
            set_stopped(job, false);
            assert_int_equal(count("problems"), 0);
        }
        model_delete(&m, job);
    }
}

static void wait_for_an_older_overlapping_run_is_a_problem(void **state)
{
    uint64_t job = start_scheduled("swarm.cron.overlap", "allow");
    Swarm__V1__Service *s;

    (void)state;
    pass(60);
    end_run(job, TASK_STATE(COMPLETE));
    s = model_edit(&m, job);
    build_label(s, "swarm.cron.overlap", "wait");
    model_update(&m, s);
    pass(119);
    assert_int_equal(count("problems"), 0);
    pass(1);
    only_problem("skipped");
}

static void outage_is_a_problem_only_if_no_run_makes_up_for_it(void **state)
{
    uint64_t job = start_scheduled("swarm.cron.deadline", "10s");

    (void)state;
    end_run(job, TASK_STATE(COMPLETE));
    m.now_ns += MODEL_S(305);
    pass(0);
    end_run(job, TASK_STATE(COMPLETE));
    assert_int_equal(count("spans"), 0);
    m.now_ns += MODEL_S(320);
    pass(0);
    only_problem("skipped");
}

static void global_job_that_hangs_on_one_node_has_one_problem(void **state)
{
    Swarm__V1__Service *s = build_global("backup");
    uint64_t job;

    (void)state;
    pb_free(s->spec->global);
    s->spec->mode_case = SWARM__V1__SERVICE_SPEC__MODE_GLOBAL_JOB;
    s->spec->global_job = pb_new(&swarm__v1__global_job_mode__descriptor);
    s->job_status = pb_new(&swarm__v1__job_status__descriptor);
    build_label(s, SW_CRON, "* * * * *");
    cron_job_respecify(s, NULL, m.now_ns);
    job = start_at_once(s);
    for (int i = 0; i < 10; i++) {
        pass(60);
        complete_on(job, nodes[0]);
    }
    only_problem("failed");
    assert_string_equal(json_string_value(of_last("problems", "error")),
                        "skipped on n2, where run 1 had not ended");
    complete_on(job, nodes[1]);
    pass(60);
    complete_on(job, nodes[0]);
    only_problem("failed");
    complete_on(job, nodes[1]);
    assert_int_equal(count("problems"), 0);
    assert_int_equal(count("spans"), 1);
}

static void suspended_schedule_is_a_problem(void **state)
{
    (void)state;
    (void)start_scheduled(SW_CRON, "nightly");
    only_problem("skipped");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            crash_loop_starts_at_three_failures_and_ends_after_five_minutes, setup, teardown),
        cmocka_unit_test_setup_teardown(search_is_sliced_and_skips_services_that_did_not_change,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(burst_in_a_large_cluster_restarts_the_history, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            global_task_that_no_longer_fits_is_reported_during_a_crash_loop, setup, teardown),
        cmocka_unit_test_setup_teardown(rarer_failures_are_only_counted, setup, teardown),
        cmocka_unit_test_setup_teardown(
            crash_loop_survives_scaling_and_snapshots_but_not_a_new_image, setup, teardown),
        cmocka_unit_test_setup_teardown(
            unrestarted_failure_is_a_problem_until_the_service_is_removed, setup, teardown),
        cmocka_unit_test_setup_teardown(
            rapid_restarts_after_exit_0_are_one_uninterrupted_crash_loop, setup, teardown),
        cmocka_unit_test_setup_teardown(exit_0_with_a_long_run_or_restart_delay_is_no_problem,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(exit_0_of_a_job_is_no_problem, setup, teardown),
        cmocka_unit_test_setup_teardown(exit_0_without_a_further_restart_is_no_problem, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(unschedulable_replicas_are_one_problem, setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_long_election_is_a_problem, setup, teardown),
        cmocka_unit_test_setup_teardown(history_shows_a_down_node_and_its_tasks, setup, teardown),
        cmocka_unit_test_setup_teardown(problem_of_a_node_is_listed_until_the_node_is_down, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(replica_counts_as_moved_before_it_runs, setup, teardown),
        cmocka_unit_test_setup_teardown(
            replica_has_failed_since_the_old_task_of_a_failed_update_did, setup, teardown),
        cmocka_unit_test_setup_teardown(start_first_failure_is_cleared_by_the_rollback, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(replica_without_a_node_does_not_count_as_moved, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(wait_for_a_dependency_is_a_problem_only_after_its_limit,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(canary_that_awaits_promotion_is_no_problem, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(wait_for_a_stopped_dependency_is_not_planned, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(stop_ends_a_crash_loop, setup, teardown),
        cmocka_unit_test_setup_teardown(latest_run_decides_whether_a_job_has_failed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(retry_of_a_job_on_another_node_clears_its_failure, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(skipped_firing_is_a_problem_until_a_later_run_ends, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(hung_run_is_a_problem_with_each_overlap_policy_until_a_stop,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(wait_for_an_older_overlapping_run_is_a_problem, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(outage_is_a_problem_only_if_no_run_makes_up_for_it, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(global_job_that_hangs_on_one_node_has_one_problem, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(suspended_schedule_is_a_problem, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
