/* SPDX-License-Identifier: Apache-2.0
 * The settings, the decision and the loop, with a model cluster whose tasks report what the test
 * says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/autoscaler/autoscaler.h"
#include "manager/service/autoscaler/decision.h"
#include "manager/service/autoscaler/policy.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/common/rules/first_mistake.h"

#define CPU       1000000000ull
#define MIB       (1ull << 20)
#define TASKS_MAX 32

static struct {
    struct model m;
    struct autoscaler *a;
    struct view_observer observer;
    uint64_t node, service;
    uint64_t requested[TASKS_MAX];
    size_t n_requested;
    uint64_t cpu_ns; /* the counter of every task */
} f;

/* ---- settings -------------------------------------------------------------------------------- */

/* @settings: "max=5 cpu=50%", without the prefix of the labels. */
static Swarm__V1__Service *with_settings(Swarm__V1__Service *s, const char *settings)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(settings);
    Swarm__V1__Annotations *a = s->spec->annotations;

    for (char *word = strtok(copy, " "); word != NULL; word = strtok(NULL, " ")) {
        Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

        l->key = sw_asprintf("swarm.autoscale.%.*s", (int)strcspn(word, "="), word);
        l->value = sw_strdup(strchr(word, '=') + 1);
        assert_int_equal(pb_add(&a->n_labels, &a->labels, l), 0);
    }
    return s;
}

static int parse(const char *settings, struct sw_autoscale *out, struct sw_label_err *e)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = with_settings(build_service("s", 1), settings);
    struct sw_labels labels = service_labels(s->spec);

    labels.reservation.nano_cpus = CPU / 2;
    labels.limit.nano_cpus = 2 * CPU;
    return first_mistake(&labels, e) < 0 ? SW_E_INVALID : sw_autoscale_parse(&labels, out, e);
}

static void settings_have_defaults_and_percentages_refer_to_the_reservation(void **state)
{
    struct sw_autoscale a = { 0 };
    struct sw_label_err e;

    (void)state;
    assert_int_equal(parse("", &a, &e), SW_AUTOSCALE_OFF);
    assert_int_equal(parse("max=5 cpu=150% memory=64M", &a, &e), 0);
    assert_int_equal(a.min, 1);
    assert_int_equal(a.target[SW_AUTOSCALE_CPU], 750000000);
    assert_int_equal(a.target[SW_AUTOSCALE_MEMORY], 64 * MIB);
    assert_int_equal(a.up_window_ns, MODEL_S(15));
    assert_int_equal(a.down_window_ns, MODEL_S(300));
    assert_int_equal(a.warm_up_ns, MODEL_S(60));
    assert_int_equal(autoscale_interval_ns(&a), MODEL_S(5));
    assert_int_equal(parse("max=5 cpu=0.3 window=4s", &a, &e), 0);
    assert_int_equal(a.target[SW_AUTOSCALE_CPU], 300000000);
    assert_int_equal(a.up_window_ns, MODEL_S(4));
    assert_int_equal(a.warm_up_ns, MODEL_S(4));
    assert_int_equal(autoscale_interval_ns(&a), MODEL_S(1));
}

static void wrong_settings_are_reported_by_name(void **state)
{
    static const char *const rows[][2] = {
        { "cpu=1", "autoscale.max: is required" },
        { "max=5", "autoscale.max: needs a target" },
        { "max=10001 cpu=1", "autoscale.max: must be a number from 1 to 10000" },
        { "max=5 min=6 cpu=1", "autoscale.min: must be a number from 1 to 5" },
        { "max=5 min=0 cpu=1", "autoscale.min: must be a number from 1 to" },
        { "max=5 cpu=nan", "autoscale.cpu: must be a percentage" },
        { "max=5 cpu=0%", "autoscale.cpu: must be a percentage" },
        { "max=5 cpu=1.9", "autoscale.cpu: must be at most 90% of the CPU limit" },
        { "max=5 memory=70", "autoscale.memory: must be a percentage" },
        { "max=5 memory=70%", "autoscale.memory: a percentage needs a memory reservation" },
        { "max=5 cpu=1 window=1s", "autoscale.window: " },
    };
    struct sw_autoscale a;
    struct sw_label_err e;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        assert_int_equal(parse(rows[i][0], &a, &e), SW_E_INVALID);
        if (strstr(e.err.msg, rows[i][1]) == NULL)
            fail_msg("%s: %s", rows[i][0], e.err.msg);
    }
}

static uint64_t count_after_update(uint64_t count, const char *settings, uint64_t requested)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *current = build_service("s", count);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Service *next = with_settings(build_service("s", requested), settings);

    autoscale_keep_count(current->spec, next->spec);
    return next->spec->replicated->replicas;
}

static void update_keeps_the_count_within_its_bounds(void **state)
{
    (void)state;
    assert_int_equal(count_after_update(7, "max=9 cpu=1", 2), 7);
    assert_int_equal(count_after_update(7, "max=5 cpu=1", 2), 5);
    assert_int_equal(count_after_update(7, "min=8 max=9 cpu=1", 2), 8);
    assert_int_equal(count_after_update(7, "", 2), 2);
    assert_int_equal(count_after_update(7, "max=stored-by-an-earlier-build", 2), 2);
}

/* ---- the decision ---------------------------------------------------------------------------- */

static const struct sw_autoscale policy = { 2, 20, { 1000, 5000 }, MODEL_S(3), MODEL_S(5), 0 };

static uint64_t recommend(uint64_t count, uint64_t tasks, uint64_t cpu, uint64_t memory)
{
    return autoscale_recommend(&policy, count,
                               &(struct autoscale_usage){ tasks, { cpu, memory }, 0 });
}

static void recommendation_follows_the_busiest_metric_beyond_the_tolerance(void **state)
{
    (void)state;
    assert_int_equal(recommend(10, 10, 11000, 0), 10);
    assert_int_equal(recommend(10, 10, 11001, 0), 12);
    assert_int_equal(recommend(10, 10, 9000, 0), 10);
    assert_int_equal(recommend(10, 10, 8999, 0), 9);
    assert_int_equal(recommend(10, 10, 3000, 70000), 14);
    assert_int_equal(recommend(10, 10, 99000, 0), 20);
    assert_int_equal(recommend(10, 10, 0, 0), 2);
}

static void missing_samples_count_against_a_change(void **state)
{
    (void)state;
    assert_int_equal(recommend(10, 0, 0, 0), 10);
    assert_int_equal(recommend(10, 5, 10000, 0), 10);
    assert_int_equal(recommend(10, 5, 1000, 0), 6);
    assert_int_equal(recommend(4, 8, 8000, 0), 4); /* a start-first update */
}

static void window_gives_the_smallest_change_and_restarts_on_a_reversal(void **state)
{
    static const uint64_t rows[][2] = {
        { 9, 5 }, { 9, 5 }, { 9, 5 }, { 5, 5 }, /* a peak that is too short */
        { 9, 5 }, { 9, 5 }, { 9, 5 }, { 2, 5 }, { 4, 5 }, { 2, 5 }, { 2, 5 },
        { 2, 5 }, { 2, 4 }, { 9, 5 }, { 7, 5 }, { 8, 5 }, { 9, 7 },
    };
    struct autoscale_window w = { 0 };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++)
        assert_int_equal(autoscale_stabilize(&w, &policy, 5, rows[i][0]), rows[i][1]);
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    (void)arg;
    (void)v;
    autoscaler_note(f.a, c);
}

static void request(void *arg, uint64_t node, uint64_t task)
{
    (void)arg;
    assert_int_equal(node, f.node);
    assert_int_equal(model_task(&f.m, task)->service, f.service);
    assert_in_range(f.n_requested, 0, TASKS_MAX - 1);
    f.requested[f.n_requested++] = task;
}

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    model_init(&f.m, 1);
    f.a = autoscaler_new();
    f.observer.on_change = on_change;
    view_observe(f.m.view, &f.observer);
    f.node = model_node(&f.m, "n1", 8 * CPU, 8192 * MIB);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("plain", 2));
    f.service =
        model_create(&f.m, VIEW_SERVICE,
                     with_settings(build_service("web", 2), "max=9 cpu=0.25 window=3s warm-up=0s"));
    model_run(&f.m);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    view_unobserve(&f.observer);
    autoscaler_free(f.a);
    model_fini(&f.m);
    return 0;
}

static int64_t step(void)
{
    static const struct autoscaler_source source = { request, NULL };
    struct txn *x = model_begin(&f.m);
    int64_t next;

    f.n_requested = 0;
    next = autoscaler_step(f.a, f.m.view, f.m.now_ns, &source, x);
    model_commit(&f.m, x);
    return next;
}

static const Swarm__V1__Service *service(void)
{
    return view_service(f.m.view, f.service)->s;
}

/* For @seconds, @node reports that each task uses @nano_cpus. Return: the count afterwards. */
static uint64_t run(int seconds, uint64_t nano_cpus, uint64_t node)
{
    for (int i = 0; i < seconds; i++) {
        Swarm__V1__TaskUsage usage = { .read_ns = (uint64_t)(f.m.now_ns += MODEL_S(1)),
                                       .cpu_ns = f.cpu_ns += nano_cpus };
        Swarm__V1__TaskUsage *list = &usage;
        const Swarm__V1__TaskUsageReport report = { .n_tasks = 1, .tasks = &list };

        (void)step();
        for (size_t k = 0; k < f.n_requested; k++) {
            usage.task = f.requested[k];
            autoscaler_report(f.a, f.m.view, node, &report);
        }
        model_run(&f.m);
    }
    return service()->spec->replicated->replicas;
}

static void only_a_change_of_the_count_is_written(void **state)
{
    const uint64_t version = service()->meta->version;

    (void)state;
    assert_int_equal(run(5, CPU / 2, f.node), 2); /* two readings, then a window of 3 s */
    assert_int_equal(service()->meta->version, version);
    assert_int_equal(run(1, CPU / 2, f.node), 4);
    assert_int_equal(model_count(&f.m, f.service, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 4);
    assert_int_equal(service()->spec_version, 1);
    assert_string_equal(service()->autoscale_status->message,
                        "the average task used 0.500 CPUs (target 0.250)");
    assert_int_equal(run(20, CPU / 4, f.node), 4);
    assert_int_equal(run(20, 0, f.node), 1);
}

static void report_of_another_node_is_ignored(void **state)
{
    (void)state;
    assert_int_equal(run(20, CPU, model_node(&f.m, "n2", CPU, MIB)), 2);
}

static void new_leader_waits_for_a_whole_window(void **state)
{
    (void)state;
    assert_int_equal(run(5, 0, f.node), 2);
    autoscaler_reset(f.a);
    assert_int_equal(run(5, 0, f.node), 2);
    assert_int_equal(run(1, 0, f.node), 1);
}

static void automatic_rollback_keeps_the_count(void **state)
{
    Swarm__V1__Service *edit = model_edit(&f.m, f.service);

    (void)state;
    build_image(edit, "web:2");
    build_update(edit, 1, 0, MODEL_S(60))->failure_action =
        SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__ROLLBACK;
    model_update(&f.m, edit);
    model_run(&f.m);
    assert_int_equal(run(6, CPU / 2, f.node), 4);
    model_report(&f.m, model_in_slot(&f.m, f.service, 1), TASK_STATE(FAILED));
    model_settle(&f.m);
    assert_string_not_equal(service()->spec->task->container->image, "web:2");
    assert_int_equal(service()->spec->replicated->replicas, 4);
}

static void loop_sleeps_without_an_autoscaled_service(void **state)
{
    (void)state;
    assert_in_range(step(), f.m.now_ns + 1, f.m.now_ns + MODEL_S(1));
    model_delete(&f.m, f.service);
    assert_int_equal(step(), 0);
}

/* @s: owned. */
static void replace_service(Swarm__V1__Service *s, const char *settings)
{
    model_delete(&f.m, f.service);
    f.service = model_create(&f.m, VIEW_SERVICE, with_settings(s, settings));
    model_run(&f.m);
}

static void pending_tasks_do_not_prevent_scaling_down(void **state)
{
    Swarm__V1__Service *s = build_service("large", 12);

    (void)state;
    build_reserve(s, 8 * CPU, 0);
    replace_service(s, "max=12 cpu=0.25 window=3s");
    assert_int_equal(run(6, CPU / 100, f.node), 1);
}

static void outage_of_all_tasks_keeps_the_count(void **state)
{
    (void)state;
    model_node_state(&f.m, f.node, NODE_STATE(DOWN));
    assert_int_equal(run(20, 0, 0), 2);
}

static void high_cpu_usage_counts_only_after_the_warm_up(void **state)
{
    (void)state;
    replace_service(build_service("slow", 1), "max=9 cpu=0.25");
    assert_int_equal(run(75, CPU / 2, f.node), 1);
    assert_int_equal(run(20, CPU / 2, f.node), 2);
    assert_int_equal(run(55, CPU / 2, f.node), 2);
}

static void task_that_keeps_failing_under_load_is_scaled_up(void **state)
{
    (void)state;
    replace_service(build_service("overloaded", 1), "max=3 cpu=0.25");
    for (int i = 0; i < 15; i++) {
        (void)run(17, 3 * CPU / 4, f.node); /* the restart delay is 5 s */
        model_report(&f.m, model_in_slot(&f.m, f.service, 1), TASK_STATE(FAILED));
        model_run(&f.m);
    }
    assert_int_equal(service()->spec->replicated->replicas, 3);
}

static void fail_after(int seconds, uint64_t nano_cpus)
{
    (void)run(seconds, nano_cpus, f.node);
    model_report(&f.m, model_in_slot(&f.m, f.service, 1), TASK_STATE(FAILED));
    model_run(&f.m);
}

/* With the restart delay, a task that runs for 10 s is alive in only two rounds. */
static void tasks_that_fail_before_their_sample_is_used_are_scaled_up(void **state)
{
    (void)state;
    replace_service(build_service("overloaded", 1), "max=3 cpu=0.25");
    for (int i = 0; i < 4; i++)
        fail_after(i == 0 ? 10 : 15, 3 * CPU / 4);
    assert_int_equal(service()->spec->replicated->replicas, 3);
}

static void one_failure_during_a_peak_adds_no_replica(void **state)
{
    (void)state;
    replace_service(build_service("web", 1), "max=3 cpu=0.25 up-window=3s warm-up=0s");
    fail_after(3, CPU);
    assert_int_equal(run(30, CPU / 8, f.node), 1);
}

static void missing_samples_pause_a_window_for_five_minutes(void **state)
{
    const struct autoscale_usage both = { 2, { 3000, 0 }, 0 }, one = { 1, { 1500, 0 }, 0 };

    (void)state;
    for (int gaps = 300; gaps <= 301; gaps++) {
        struct autoscale_window w = { 0 };

        for (int i = 0; i < 3 + gaps; i++)
            assert_int_equal(autoscale_decide(&w, &policy, 2, i < 3 ? &both : &one), 2);
        assert_int_equal(autoscale_decide(&w, &policy, 2, &both), gaps == 300 ? 3 : 2);
    }
}

#define LOOP(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(settings_have_defaults_and_percentages_refer_to_the_reservation),
        cmocka_unit_test(wrong_settings_are_reported_by_name),
        cmocka_unit_test(update_keeps_the_count_within_its_bounds),
        cmocka_unit_test(recommendation_follows_the_busiest_metric_beyond_the_tolerance),
        cmocka_unit_test(missing_samples_count_against_a_change),
        cmocka_unit_test(window_gives_the_smallest_change_and_restarts_on_a_reversal),
        LOOP(only_a_change_of_the_count_is_written),
        LOOP(report_of_another_node_is_ignored),
        LOOP(new_leader_waits_for_a_whole_window),
        LOOP(automatic_rollback_keeps_the_count),
        LOOP(loop_sleeps_without_an_autoscaled_service),
        LOOP(pending_tasks_do_not_prevent_scaling_down),
        LOOP(tasks_that_fail_before_their_sample_is_used_are_scaled_up),
        LOOP(one_failure_during_a_peak_adds_no_replica),
        LOOP(outage_of_all_tasks_keeps_the_count),
        LOOP(high_cpu_usage_counts_only_after_the_warm_up),
        LOOP(task_that_keeps_failing_under_load_is_scaled_up),
        LOOP(missing_samples_pause_a_window_for_five_minutes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
