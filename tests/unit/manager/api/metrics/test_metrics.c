/* SPDX-License-Identifier: Apache-2.0
 * The leader's series, the counts behind them, and the addresses for service discovery. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/rules/label.h"
#include "manager/api/metrics/cluster.h"
#include "manager/api/metrics/target.h"
#include "manager/view/cron_job.h"
#include "manager/view/stack/stack.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

static struct model m;
static uint64_t nodes[3];
static bool leading;
static struct tally *tally;
static struct sw_buf text;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    nodes[0] = model_node(&m, "n0", 4 * CPU, 8 * GIB);
    nodes[1] = model_node(&m, "n1", 4 * CPU, 8 * GIB);
    nodes[2] = model_node(&m, "n2", 4 * CPU, 8 * GIB);
    leading = true;
    tally = tally_new(m.view, &leading);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    tally_free(tally);
    sw_buf_fini(&text);
    sw_buf_init(&text);
    model_fini(&m);
    return 0;
}

static uint64_t create(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    model_run(&m);
    return key;
}

/* Return: the number of steps. */
static unsigned finish(struct cluster_report *r)
{
    unsigned steps = 1;
    int result;

    while ((result = cluster_report_step(r, &text)) == CLUSTER_REPORT_MORE)
        steps++;
    assert_int_equal(result, CLUSTER_REPORT_END);
    cluster_report_fini(r);
    return steps;
}

static unsigned scrape(void)
{
    struct cluster_report r;

    sw_buf_clear(&text);
    cluster_report_init(&r, m.view, tally, NULL, m.now_ns);
    return finish(&r);
}

static void expect(const char *sample)
{
    char line[256];

    (void)snprintf(line, sizeof(line), "\n%s\n", sample);
    if (strstr(sw_buf_str(&text), line) == NULL)
        fail_msg("no line %s in\n%s", sample, sw_buf_str(&text));
}

static void tasks_on_a_down_node_do_not_count_as_running(void **state)
{
    Swarm__V1__Service *web = build_service("web", 6);

    (void)state;
    build_label(web, SW_LABEL_STACK, "a\"b\nc");
    create(web);
    create(build_global("agent"));
    scrape();
    expect("swarm_service_replicas_running{service=\"web\",stack=\"a\\\"b\\nc\"} 6");
    expect("swarm_service_replicas_desired{service=\"agent\"} 3");
    expect("swarm_manager_tasks_total{state=\"running\"} 9");
    expect("swarm_manager_services_total 2");

    model_node_state(&m, nodes[0], NODE_STATE(DOWN));
    scrape();
    expect("swarm_service_replicas_desired{service=\"web\",stack=\"a\\\"b\\nc\"} 6");
    expect("swarm_service_replicas_running{service=\"web\",stack=\"a\\\"b\\nc\"} 4");
    expect("swarm_service_replicas_desired{service=\"agent\"} 2");
    expect("swarm_manager_nodes{state=\"down\"} 1");
    expect("swarm_manager_nodes{state=\"ready\"} 2");
}

static void global_task_that_waits_for_its_restart_is_missing(void **state)
{
    uint64_t agent = create(build_global("agent"));

    (void)state;
    model_report(&m, model_on_node(&m, agent, nodes[0]), TASK_STATE(FAILED));
    model_settle(&m);
    scrape();
    expect("swarm_service_replicas_desired{service=\"agent\"} 3");
    expect("swarm_service_replicas_running{service=\"agent\"} 2");
}

static void stack_has_its_state_its_revision_and_its_changes_by_hand(void **state)
{
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__Stack stack = SWARM__V1__STACK__INIT;
    Swarm__V1__Service *extra = build_service("shop_extra", 1);
    struct txn *x = model_begin(&m);

    (void)state;
    attempt.phase = STACK_PHASE(FAILED);
    stack.attempt = &attempt;
    stack.target = 7;
    (void)resource_create(x, RESOURCE_STACK, "shop", &stack);
    model_commit(&m, x);
    build_label(extra, SW_LABEL_STACK, "shop");
    create(extra);
    scrape();
    expect("swarm_stack_state{stack=\"shop\",state=\"failed\"} 1");
    expect("swarm_stack_revision{stack=\"shop\"} 7");
    expect("swarm_stack_modified_services{stack=\"shop\"} 1");
}

static void completed_job_wants_no_tasks(void **state)
{
    uint64_t job = create(build_job("job", 1, 1));
    const struct view_service *s = view_service(m.view, job);

    (void)state;
    model_report(&m, sw_list_entry(s->tasks.next, struct view_task, of_service)->o->key,
                 TASK_STATE(COMPLETE));
    model_settle(&m);
    scrape();
    expect("swarm_service_replicas_desired{service=\"job\"} 0");
}

static void fail_and_restart(uint64_t service)
{
    model_report(&m, model_in_slot(&m, service, 1), TASK_STATE(FAILED));
    model_settle(&m);
    model_advance(&m, MODEL_S(60));
    model_run(&m);
}

static void only_the_leader_counts_restarts(void **state)
{
    uint64_t web = create(build_service("web", 2));

    (void)state;
    fail_and_restart(web);
    leading = false;
    fail_and_restart(web);
    leading = true;
    fail_and_restart(web);
    scrape();
    expect("swarm_service_task_failures_total{service=\"web\"} 2");
    expect("swarm_service_restarts_total{service=\"web\"} 2");
}

static void finish_update(void)
{
    for (unsigned i = 0; i < 4; i++) {
        model_run(&m);
        model_advance(&m, MODEL_S(60));
    }
}

static void updates_and_rollbacks_are_not_restarts(void **state)
{
    uint64_t web = create(build_service("web", 2));
    Swarm__V1__Service *edit = model_edit(&m, web);

    (void)state;
    scrape();
    expect("swarm_service_update_state{service=\"web\",state=\"none\"} 1");
    build_image(edit, "other:2");
    model_update(&m, edit);
    finish_update();
    model_rollback(&m, web);
    finish_update();
    scrape();
    expect("swarm_service_updates_total{service=\"web\"} 1");
    expect("swarm_service_rollbacks_total{service=\"web\"} 1");
    expect("swarm_service_restarts_total{service=\"web\"} 0");
    expect("swarm_service_update_state{service=\"web\",state=\"rollback_completed\"} 1");
}

static void later_scrapes_do_not_visit_tasks(void **state)
{
    uint64_t web = create(build_service("web", 1));
    unsigned steps;

    (void)state;
    scrape();
    steps = scrape();
    model_scale(&m, web, 200);
    model_run(&m);
    assert_int_equal(scrape(), steps);
    expect("swarm_service_replicas_running{service=\"web\"} 200");
}

static void name_that_is_used_again_during_a_scrape_appears_once(void **state)
{
    uint64_t web = create(build_service("web", 0));
    struct cluster_report r;

    (void)state;
    cluster_report_init(&r, m.view, tally, NULL, m.now_ns);
    while (strstr(sw_buf_str(&text), "service=\"web\"") == NULL)
        assert_int_equal(cluster_report_step(&r, &text), CLUSTER_REPORT_MORE);
    model_delete(&m, web);
    create(build_service("web", 0));
    finish(&r);
    assert_null(strstr(strstr(sw_buf_str(&text), "service=\"web\"") + 1, "service=\"web\""));
}

static void compare_with_the_view(void)
{
    uint64_t all = 0;
    const char *name;

    sw_list_each(l, view_list(m.view, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));
        uint64_t wanted = 0, running = 0;

        sw_list_each(k, &s->tasks)
        {
            const struct view_task *t = sw_list_entry(k, struct view_task, of_service);
            bool counts = status_wanted(t->t) && !status_ended(t->t) && !view_task_is_away(t);

            wanted += counts;
            running += counts && status_state(t->t) == TASK_STATE(RUNNING);
        }
        assert_int_equal(tally_service(tally, s->o->key).wanted, wanted);
        assert_int_equal(tally_service(tally, s->o->key).running, running);
    }
    for (size_t i = 0; i < TALLY_TASK_STATES; i++)
        all += tally_tasks(tally, i, &name);
    assert_int_equal(all, view_count(m.view, VIEW_TASK));
}

static void change_at_random(uint64_t *web, unsigned round)
{
    uint64_t *node = &nodes[model_below(&m, 3)];
    uint64_t task = model_in_slot(&m, *web, 1 + model_below(&m, 10));
    char name[32];

    (void)snprintf(name, sizeof(name), "new%u", round);
    switch (model_below(&m, 12)) {
    case 0:
        model_node_state(&m, *node, NODE_STATE(DOWN));
        model_node_remove(&m, *node);
        *node = model_node(&m, name, 4 * CPU, 8 * GIB);
        break;
    case 1:
        model_delete(&m, *web);
        *web = model_create(&m, VIEW_SERVICE, build_service(name, 10));
        break;
    case 2:
        view_told_reset(m.view);
        break;
    case 3:
    case 4:
        model_node_state(&m, *node, model_below(&m, 2) ? NODE_STATE(DOWN) : NODE_STATE(READY));
        break;
    case 5:
        model_scale(&m, *web, model_below(&m, 20));
        break;
    case 6:
        if (task != 0 && status_state(model_task(&m, task)) == TASK_STATE(RUNNING))
            model_report(&m, task, TASK_STATE(FAILED));
        break;
    case 7:
        model_advance(&m, MODEL_S(10));
        break;
    default:
        model_round(&m);
        model_obey(&m);
    }
}

static void counts_match_the_view_whatever_changes_while_they_are_made(void **state)
{
    uint64_t web = create(build_service("web", 10));
    unsigned complete = 0, partial = 0;

    (void)state;
    create(build_global("agent"));
    for (unsigned round = 0; round < 1000; round++) {
        change_at_random(&web, round);
        for (uint64_t n = model_below(&m, 30); n > 0; n--)
            assert_true(tally_count(tally) >= 0);
        if (tally_is_complete(tally))
            compare_with_the_view();
        ++*(tally_is_complete(tally) ? &complete : &partial);
    }
    assert_true(complete > 50 && partial > 50);
}

static void target_is_an_address_that_prometheus_can_reach(void **state)
{
    static const struct {
        const char *listener, *seen_at;
        bool is_self;
        const char *target; /* NULL: not listed */
    } cases[] = {
        { "0.0.0.0:9323", "10.0.0.2", false, "10.0.0.2:9323" },
        { "[::]:9323", "fd00::2", false, "[fd00::2]:9323" },
        { "10.9.0.2:9000", "10.0.0.2", false, "10.9.0.2:9000" },
        { "127.0.0.1:9323", "10.0.0.2", true, "127.0.0.1:9323" },
        { "127.0.0.1:9323", "10.0.0.2", false, NULL },
        { "[::1]:9323", "10.0.0.2", false, NULL },
        { "[::ffff:127.0.0.1]:9323", "10.0.0.2", false, NULL },
        { "[fe80::1]:9323", "10.0.0.2", false, NULL },
        { "name.invalid:9323", "10.0.0.2", false, NULL },
        { "0.0.0.0:9323", "", false, NULL },
        { "", "10.0.0.2", false, NULL },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *n = pb_clone(view_node(m.view, nodes[0])->n);
        char target[METRICS_TARGET_MAX];

        assert_int_equal(pb_set_string(&n->description->metrics_addr, cases[i].listener), 0);
        assert_int_equal(pb_set_string(&n->status->addr, cases[i].seen_at), 0);
        assert_int_equal(metrics_target_address(n, cases[i].is_self, target),
                         cases[i].target != NULL);
        if (cases[i].target != NULL)
            assert_string_equal(target, cases[i].target);
    }
}

static void scheduled_job_reports_its_runs_and_last_success(void **state)
{
    Swarm__V1__Service *s = build_job("dump", 1, 1);
    uint64_t key;

    (void)state;
    m.now_ns = MODEL_S(1800000000);
    build_label(s, SW_CRON, "* * * * *");
    cron_job_respecify(s, NULL, m.now_ns);
    key = create(s);
    model_advance(&m, MODEL_S(60));
    model_run(&m);
    model_advance(&m, MODEL_S(130));
    scrape();
    expect("swarm_job_runs_active{service=\"dump\"} 1");
    expect("swarm_job_runs_total{service=\"dump\",result=\"skipped\"} 2");
    expect("swarm_job_last_success_timestamp_seconds{service=\"dump\"} 0");

    model_report(&m, model_in_slot(&m, key, 0), TASK_STATE(COMPLETE));
    model_run(&m);
    scrape();
    expect("swarm_job_runs_total{service=\"dump\",result=\"complete\"} 1");
    expect("swarm_job_last_success_timestamp_seconds{service=\"dump\"} 1800000190");
    expect("swarm_job_last_run_failed{service=\"dump\"} 0");
    expect("swarm_job_last_run_duration_seconds{service=\"dump\"} 130");
    expect("swarm_job_next_run_timestamp_seconds{service=\"dump\"} 1800000240");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(tasks_on_a_down_node_do_not_count_as_running),
        TEST(global_task_that_waits_for_its_restart_is_missing),
        TEST(stack_has_its_state_its_revision_and_its_changes_by_hand),
        TEST(completed_job_wants_no_tasks),
        TEST(only_the_leader_counts_restarts),
        TEST(updates_and_rollbacks_are_not_restarts),
        TEST(later_scrapes_do_not_visit_tasks),
        TEST(name_that_is_used_again_during_a_scrape_appears_once),
        TEST(counts_match_the_view_whatever_changes_while_they_are_made),
        TEST(target_is_an_address_that_prometheus_can_reach),
        TEST(scheduled_job_reports_its_runs_and_last_success),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
