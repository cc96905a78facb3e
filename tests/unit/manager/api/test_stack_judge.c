/* SPDX-License-Identifier: Apache-2.0
 * The verdict on a stack, and the routes that read stacks. The test writes the records in place of the loop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/rules/label.h"
#include "manager/api/api_priv.h"
#include "manager/api/stack/claims.h"
#include "manager/api/stack/routes.h"
#include "manager/stack/collector.h"
#include "manager/stack/judge.h"
#include "manager/status/problems/monitor.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/unit/manager/api/answer.h"
#include "tests/unit/manager/api/control/fake.h"

#define SERVICES_MAX 1000
#define RESTART(x)   SWARM__V1__RESTART_POLICY__CONDITION__##x

static struct {
    uv_loop_t loop;
    struct http_router *router;
    struct api *api;
    struct problem_monitor *problems;
    struct view_observer observer;
    bool has_no_leader, is_woken;
    uint64_t node;
    uint64_t items[SERVICES_MAX];
    size_t n_items;
    Swarm__V1__Stack stack;
    Swarm__V1__StackAttempt attempt;
    struct stack_findings verdict;
    unsigned steps;
} t;

static bool leads(void *arg)
{
    (void)arg;
    return !t.has_no_leader;
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    (void)arg;
    (void)v;
    t.is_woken |= stack_judge_on_change(t.api->judge, c);
}

static uint64_t leader(void *arg)
{
    (void)arg;
    return 0;
}

static struct sw_id self(void *arg)
{
    (void)arg;
    return (struct sw_id){ 0 };
}

static int setup(void **state)
{
    const struct http_router_options ro = { .engine = true };
    struct api_options o = { .loop = &t.loop,
                             .control = &f.c,
                             .is_leader = leads,
                             .has_leader = leads,
                             .leader = leader,
                             .self = self };
    struct sw_err err;

    memset(&t, 0, sizeof(t));
    test_clock_reset();
    (void)fake_setup(state);
    f.m.now_ns = TEST_REAL_NS;
    o.problems = t.problems = problem_monitor_new(f.m.view);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(http_router_new(&t.router, &ro, &err), 0);
    t.api = api_new(&o);
    assert_int_equal(api_add_routes(t.api, t.router, &err), 0);
    t.observer.on_change = on_change;
    view_observe(f.m.view, &t.observer);
    t.node = model_node(&f.m, "node1", 4000000000, 1 << 30);
    swarm__v1__stack__init(&t.stack);
    swarm__v1__stack_attempt__init(&t.attempt);
    t.stack.attempt = &t.attempt;
    t.stack.serial = t.stack.pass = t.stack.target = 1;
    return 0;
}

static int teardown(void **state)
{
    view_unobserve(&t.observer);
    api_free(t.api);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    problem_monitor_free(t.problems);
    return fake_teardown(state);
}

/* ---- in place of the loop -------------------------------------------------------------------- */

static void write_member(uint64_t service, uint64_t item)
{
    const Swarm__V1__Service *s = view_service(f.m.view, service)->s;
    Swarm__V1__StackMember m = SWARM__V1__STACK_MEMBER__INIT;
    struct txn *x = model_begin(&f.m);

    m.stack = (char[]){ "shop" };
    m.service = service;
    m.item = item != 0 ? item : stack_member(f.m.view, s)->item;
    m.pass = t.stack.pass;
    m.changed_ns = (uint64_t)f.m.now_ns;
    m.spec_version = s->spec_version;
    m.fingerprint = stack_fingerprint(s->spec, false);
    resource_put(x, f.m.view, RESOURCE_STACK_MEMBER, s->spec->annotations->name, &m);
    model_commit(&f.m, x);
}

static uint64_t add(Swarm__V1__Service *s, bool is_step)
{
    Swarm__V1__StackService service = SWARM__V1__STACK_SERVICE__INIT;
    Swarm__V1__StackItem item = SWARM__V1__STACK_ITEM__INIT;
    struct txn *x = model_begin(&f.m);
    uint64_t key;

    build_label(s, SW_LABEL_STACK, "shop");
    service.spec = s->spec;
    service.is_step = is_step;
    item.item_case = SWARM__V1__STACK_ITEM__ITEM_SERVICE;
    item.service = &service;
    t.items[t.n_items] = resource_create(x, RESOURCE_STACK_ITEM, s->spec->annotations->name, &item);
    model_commit(&f.m, x);
    key = model_create(&f.m, VIEW_SERVICE, s);
    write_member(key, t.items[t.n_items++]);
    return key;
}

static void set_phase(Swarm__V1__StackAttempt__Phase phase)
{
    Swarm__V1__StackRevision revision = SWARM__V1__STACK_REVISION__INIT, *list = &revision;
    Swarm__V1__StackManifest manifest = SWARM__V1__STACK_MANIFEST__INIT;
    Swarm__V1__StackItem item = SWARM__V1__STACK_ITEM__INIT;
    const Swarm__V1__Resource *stored = resource_find(f.m.view, RESOURCE_STACK_ITEM, "manifest");
    struct txn *x = model_begin(&f.m);

    manifest.services = t.items;
    manifest.n_services = t.n_items;
    item.item_case = SWARM__V1__STACK_ITEM__ITEM_MANIFEST;
    item.manifest = &manifest;
    revision.number = 1;
    revision.manifest = stored != NULL ? stored->meta->key
                                       : resource_create(x, RESOURCE_STACK_ITEM, "manifest", &item);
    t.stack.revisions = &list;
    t.stack.n_revisions = 1;
    t.attempt.phase = phase;
    resource_put(x, f.m.view, RESOURCE_STACK, "shop", &t.stack);
    model_commit(&f.m, x);
    t.stack.revisions = NULL;
}

static enum stack_finding judge(void)
{
    t.steps = 0;
    t.is_woken = false;
    do {
        stack_judge_step(t.api->judge, "shop", sw_now_ns(), &t.verdict);
        assert_in_range(++t.steps, 1, 100);
    } while (t.verdict.again_ms <= sw_now_ms());
    test_clock_pass(0);
    return t.verdict.finding;
}

static void begin(void)
{
    t.attempt.began_ns = (uint64_t)f.m.now_ns;
    set_phase(STACK_PHASE(VERIFYING));
    t.is_woken = true;
}

/* The judge is asked only when it has said that the verdict may have changed. */
static enum stack_finding after_ms(unsigned ms)
{
    for (unsigned passed = 0;; passed += 100) {
        model_run(&f.m);
        if (t.is_woken || t.verdict.again_ms <= sw_now_ms())
            (void)judge();
        if (passed >= ms)
            return t.verdict.finding;
        test_clock_pass(100);
        model_advance(&f.m, MODEL_MS(100));
    }
}

static uint64_t deploy_web(void)
{
    const uint64_t web = add(build_service("shop_web", 1), false);

    begin();
    assert_int_equal(after_ms(7000), STACK_READY);
    return web;
}

static void next_pass(void)
{
    t.stack.serial++;
    t.stack.pass++;
    begin();
}

static void expect_failure(const char *service, const char *text, bool is_not_caused)
{
    assert_int_equal(t.verdict.finding, STACK_FAILED);
    assert_string_equal(t.verdict.service, service);
    if (strncmp(t.verdict.text, text, strlen(text)) != 0)
        assert_string_equal(t.verdict.text, text);
    assert_int_equal(t.verdict.is_not_caused, is_not_caused);
}

static uint64_t fail_task(uint64_t service)
{
    const uint64_t task = model_in_slot(&f.m, service, 1);

    model_report(&f.m, task, TASK_STATE(FAILED));
    return task;
}

static void edit_service(uint64_t service, void (*edit)(Swarm__V1__Service *s))
{
    struct txn *x = model_begin(&f.m);

    edit(txn_edit(x, view_object(f.m.view, service)));
    model_commit(&f.m, x);
}

/* ---- verdicts -------------------------------------------------------------------------------- */

static void changed_service_is_monitored_and_an_unchanged_one_is_ready_at_once(void **state)
{
    (void)state;
    (void)add(build_service("shop_web", 2), false);
    begin();
    assert_int_equal(after_ms(4900), STACK_PENDING);
    assert_string_equal(t.verdict.text, "2 of 2 tasks running, verifying that they are stable");
    assert_int_equal(t.verdict.progress_ns, TEST_REAL_NS);
    assert_int_equal(after_ms(1000), STACK_PENDING);
    assert_int_equal(after_ms(300), STACK_READY);
    assert_int_equal(t.verdict.again_ms, INT64_MAX);
    next_pass();
    assert_int_equal(judge(), STACK_READY);
    assert_int_equal(t.verdict.progress_ns, 0);
}

static void crash_loop_of_an_unchanged_service_fails_until_a_task_lasts(void **state)
{
    const uint64_t web = deploy_web();
    uint64_t task = 0;

    (void)state;
    next_pass();
    for (int i = 0; i < 3; i++) {
        for (int s = 0; model_count(&f.m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)) == 0;
             s++) {
            assert_in_range(s, 0, 60);
            assert_int_equal(after_ms(1000), STACK_PENDING);
        }
        task = fail_task(web);
        (void)after_ms(0);
    }
    expect_failure("shop_web", "crash loop: a replica has failed 3 times", false);
    assert_int_equal(t.verdict.task, task);
    assert_int_equal(after_ms(29000), STACK_FAILED);
    assert_int_equal(after_ms(40000), STACK_READY);
}

static uint64_t add_migration(void)
{
    Swarm__V1__Service *s = build_service("shop_migrate", 1);

    build_restart(s, RESTART(NONE), 0, 0, 0);
    return add(s, true);
}

static void step_must_complete(void **state)
{
    const uint64_t migrate = add_migration();

    (void)state;
    begin();
    assert_int_equal(after_ms(20000), STACK_PENDING);
    assert_string_equal(t.verdict.text, "0 of 1 tasks complete (running)");
    model_report(&f.m, model_in_slot(&f.m, migrate, 1), TASK_STATE(COMPLETE));
    assert_int_equal(after_ms(1100), STACK_READY);
    assert_int_equal(t.verdict.progress_ns, TEST_REAL_NS + MODEL_S(20));
}

static void pause_by_dependency(Swarm__V1__Service *s)
{
    pb_free(s->update_status);
    s->update_status = pb_new(&swarm__v1__update_status__descriptor);
    s->update_status->state = SWARM__V1__UPDATE_STATUS__STATE__PAUSED;
    s->update_status->reason = SW_UPDATE_DEPENDENCY_ROLLED_BACK;
    pb_set_string(&s->update_status->message, "update paused");
    pb_set_string(&s->update_status->failure, "a dependency");
}

static void skip_run(Swarm__V1__Service *s)
{
    s->skipped_version = s->spec_version;
}

static void failed_step_is_preferred_to_its_consequence_and_a_skipped_one_is_complete(void **state)
{
    const uint64_t web = add(build_service("shop_web", 1), false), migrate = add_migration();

    (void)state;
    begin();
    (void)after_ms(0);
    (void)fail_task(migrate);
    edit_service(web, pause_by_dependency);
    assert_int_equal(after_ms(900), STACK_PENDING);
    (void)after_ms(200);
    expect_failure("shop_migrate", "a task has failed and is not restarted", false);
    (void)after_ms(5000);
    assert_string_equal(t.verdict.service, "shop_migrate");
    edit_service(migrate, skip_run);
    (void)after_ms(0);
    expect_failure("shop_web", "update paused (a dependency)", false);
}

/* A restart does not change the fingerprint. */
static void automatic_rollback_is_caused_by_the_revision(void **state)
{
    const uint64_t web = deploy_web();
    Swarm__V1__Service *s = model_edit(&f.m, web);

    (void)state;
    next_pass();
    s->spec->task->force_update++;
    build_update(s, 1, 0, MODEL_S(5))->failure_action =
        SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__ROLLBACK;
    model_update(&f.m, s);
    write_member(web, 0);
    assert_int_equal(after_ms(1000), STACK_PENDING);
    (void)fail_task(web);
    (void)after_ms(0);
    expect_failure("shop_web", "the update was rolled back: ", false);
    assert_int_equal(after_ms(30000), STACK_FAILED);
}

static void stop(Swarm__V1__Service *s)
{
    s->stopped_ns = (uint64_t)f.m.now_ns;
}

static void change_stop_or_removal_by_hand_is_not_caused_by_the_revision(void **state)
{
    const uint64_t web = deploy_web();
    Swarm__V1__Service *s;

    (void)state;
    model_scale(&f.m, web, 2);
    assert_int_equal(after_ms(7000), STACK_READY);
    assert_false(t.verdict.is_modified);
    s = model_edit(&f.m, web);
    build_image(s, "by-hand:1");
    model_update(&f.m, s);
    (void)after_ms(0);
    assert_true(t.verdict.is_modified);
    (void)fail_task(web);
    (void)after_ms(0);
    expect_failure("shop_web", "update paused", true);
    assert_false(t.verdict.changes_work);
    edit_service(web, stop);
    (void)after_ms(0);
    expect_failure("shop_web", "the service is stopped", true);
    assert_true(t.verdict.changes_work);
    t.attempt.is_withdrawn = true;
    next_pass();
    assert_int_equal(after_ms(0), STACK_READY);
    model_delete(&f.m, web);
    assert_int_equal(after_ms(0), STACK_READY);
    t.attempt.is_withdrawn = false;
    next_pass();
    (void)after_ms(0);
    expect_failure("shop_web", "the service has been removed", true);
}

static void change_image(uint64_t service)
{
    Swarm__V1__Service *s = model_edit(&f.m, service);

    build_image(s, "next:1");
    model_update(&f.m, s);
    write_member(service, 0);
}

static void sick_side_service_fails_the_stack_only_once_the_changes_are_judged(void **)
{
    const uint64_t side = add(build_service("shop_side", 1), false), web = deploy_web();

    t.stack.good_pass = t.stack.pass;
    edit_service(side, pause_by_dependency);
    next_pass();
    change_image(web);
    assert_int_equal(after_ms(4000), STACK_PENDING);
    assert_string_equal(t.verdict.service, "shop_web");
    (void)after_ms(3000);
    expect_failure("shop_side", "update paused", true);
    assert_true(t.verdict.changes_work && t.verdict.removal_is_due);
    next_pass();
    change_image(web);
    edit_service(web, pause_by_dependency);
    (void)after_ms(2500);
    expect_failure("shop_web", "update paused", false);
    assert_false(t.verdict.changes_work);
}

static void crash(uint64_t service)
{
    for (int s = 0; model_count(&f.m, service, TASK_STATE(RUNNING), TASK_STATE(RUNNING)) == 0;
         s++) {
        assert_in_range(s, 0, 60);
        assert_int_equal(after_ms(1000), STACK_PENDING);
    }
    (void)fail_task(service);
    (void)after_ms(0);
}

static void restarts_of_a_side_service_are_no_progress(void **)
{
    const uint64_t side = add(build_service("shop_side", 1), false), web = deploy_web();
    int64_t progress_ns;

    t.stack.good_pass = t.stack.pass;
    next_pass();
    change_image(web);
    (void)after_ms(7000);
    progress_ns = t.verdict.progress_ns;
    model_report(&f.m, model_in_slot(&f.m, side, 1), TASK_STATE(COMPLETE));
    (void)after_ms(10000);
    assert_int_equal(model_count(&f.m, side, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
    assert_int_equal(t.verdict.progress_ns, progress_ns);
}

static void changes_have_worked_while_a_side_service_without_a_route_is_pending(void **state)
{
    for (int has_route = 0; has_route < 2; has_route++) {
        Swarm__V1__Service *s;
        uint64_t side, web;

        (void)teardown(state);
        (void)setup(state);
        s = build_service("shop_side", 1);
        build_restart(s, RESTART(ANY), MODEL_S(60), 0, 0);
        if (has_route)
            build_label(s, "swarm.route", "shop.example.org,port=80");
        side = add(s, false);
        web = add(build_service("shop_web", 1), false);
        begin();
        (void)after_ms(7000);
        t.stack.good_pass = t.stack.pass;
        next_pass();
        change_image(web);
        (void)after_ms(0);
        (void)fail_task(side);
        assert_int_equal(after_ms(1000), STACK_PENDING);
        assert_false(t.verdict.awaits_only_others);
        assert_int_equal(after_ms(7000), STACK_PENDING);
        assert_true(t.verdict.changes_work);
        assert_int_equal(t.verdict.awaits_only_others, !has_route);
        assert_int_equal(t.verdict.removal_is_due, !has_route);
    }
}

static void no_failure_counts_while_a_new_dependency_does_not_listen(void **)
{
    Swarm__V1__Service *db = build_service("shop_db", 1), *s = build_service("shop_web", 1);
    uint64_t web;

    build_label(db, "swarm.listen-timeout", "30s");
    build_label(s, "swarm.depends-on", "shop_db:started");
    (void)add(db, false);
    web = add(s, false);
    begin();
    (void)after_ms(0);
    while (f.m.now_ns < TEST_REAL_NS + MODEL_S(54)) {
        crash(web);
        assert_int_equal(t.verdict.finding, STACK_PENDING);
    }
    assert_int_equal(t.verdict.progress_ns, TEST_REAL_NS); /* its restarts are none */
    (void)after_ms(6000);
    for (int i = 0; i < 3; i++)
        crash(web);
    expect_failure("shop_web", "crash loop", false);
}

static void report_unhealthy(uint64_t service, Swarm__V1__TaskStatus__Writes writes)
{
    struct txn *x = model_begin(&f.m);
    Swarm__V1__TaskStatus *status =
        txn_edit_task(x, view_task(f.m.view, model_in_slot(&f.m, service, 1)))->status;

    status->state = TASK_STATE(STARTING);
    status->reason = SW_REASON_NOT_HEALTHY_YET;
    status->writes = writes;
    model_commit(&f.m, x);
    (void)judge();
}

static void unhealthy_task_with_data_fails_once_it_has_stopped_writing(void **)
{
    const uint64_t web = add(build_service("shop_web", 1), false);

    t.attempt.is_project = true;
    t.attempt.previous = 1;
    begin();
    (void)after_ms(0);
    report_unhealthy(web, SWARM__V1__TASK_STATUS__WRITES__ONGOING);
    test_clock_pass(300000);
    assert_int_equal(judge(), STACK_PENDING);
    assert_non_null(strstr(t.verdict.text, "it is writing to its data"));
    report_unhealthy(web, SWARM__V1__TASK_STATUS__WRITES__SOME);
    test_clock_pass(29000);
    assert_int_equal(judge(), STACK_PENDING);
    test_clock_pass(1100);
    assert_int_equal(judge(), STACK_FAILED);
}

static void disconnected_node_makes_its_services_pending(void **state)
{
    (void)state;
    (void)deploy_web();
    model_node_state(&f.m, t.node, NODE_STATE(DISCONNECTED));
    assert_int_equal(after_ms(0), STACK_PENDING);
    assert_string_equal(t.verdict.text,
                        "0 of 1 tasks running (the state of node node1 is disconnected)");
}

static void route_fails_without_https(void **state)
{
    Swarm__V1__Service *s = build_service("shop_web", 1);

    (void)state;
    build_label(s, "swarm.route", "shop.example.org,port=80");
    (void)add(s, false);
    begin();
    (void)after_ms(5200);
    expect_failure("shop_web", "1 of 1 tasks running; route shop.example.org: HTTPS is not enabled",
                   false);
}

static void large_stack_takes_many_steps_and_a_change_takes_one(void **state)
{
    uint64_t last = 0;

    (void)state;
    for (int i = 0; i < SERVICES_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("shop_%d", i);

        last = add(build_service(name, 1), false);
    }
    model_run(&f.m);
    test_clock_pass(6000);
    model_advance(&f.m, MODEL_S(6));
    next_pass();
    assert_int_equal(judge(), STACK_READY);
    assert_in_range(t.steps, 5, 20);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("other", 1));
    model_run(&f.m);
    assert_false(t.is_woken);
    (void)fail_task(last);
    assert_int_equal(judge(), STACK_PENDING);
    assert_string_equal(t.verdict.service, "shop_999");
    assert_int_equal(t.steps, 1);
}

/* ---- routes ---------------------------------------------------------------------------------- */

/* Takes what has arrived, without the empty objects. @expected has ' for ". */
static void expect_body(struct answer *a, const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf got = SW_BUF_INIT;

    test_clock_pass(0);
    for (const char *c = sw_buf_str(&a->body); *c != '\0'; c++) {
        if (strncmp(c, "{}\n", 3) == 0)
            c += 2;
        else
            sw_buf_putc(&got, *c == '"' ? '\'' : *c);
    }
    assert_string_equal(sw_buf_str(&got), expected);
    sw_buf_fini(&a->body);
}

static void expect_get(const char *target, int status, const char *text)
{
    struct answer a;

    answer_ask(&a, t.router, "GET", target, NULL);
    for (int i = 0; a.req != NULL && i < 100; i++)
        (void)uv_run(&t.loop, UV_RUN_NOWAIT);
    if (strstr(sw_buf_str(&a.body), text) == NULL)
        assert_string_equal(sw_buf_str(&a.body), text);
    answer_is(&a, status, text);
}

#define WEB_IS_READY "{'Service':'shop_web','State':'ready','Text':'1 of 1 tasks running'}\n"

static void watch_has_each_change_and_a_late_one_has_the_findings_and_the_result(void **state)
{
    Swarm__V1__Service *old = build_service("shop_old", 1);
    struct answer a;

    (void)state;
    build_label(old, SW_LABEL_STACK, "shop");
    (void)model_create(&f.m, VIEW_SERVICE, old);
    (void)add(build_service("shop_web", 1), false);
    begin();
    answer_ask(&a, t.router, "GET", "/stacks/shop/watch?serial=1", NULL);
    expect_body(&a, "{'State':'verifying','Revision':1}\n");
    assert_int_equal(after_ms(7000), STACK_READY);
    assert_non_null(strstr(sw_buf_str(&a.body), "\n{}\n"));
    expect_body(&a,
                "{'Service':'shop_web','State':'pending','Text':'1 of 1 tasks running, verifying "
                "that they are stable'}\n" WEB_IS_READY);
    stack_judge_forget(t.api->judge, "shop");
    model_delete(&f.m, view_by_name(f.m.view, VIEW_SERVICE, "shop_old")->key);
    set_phase(STACK_PHASE(DONE));
    expect_body(&a, "{'Service':'shop_old','State':'removed'}\n{'State':'done','Revision':1}\n");
    assert_null(a.req);
    answer_ask(&a, t.router, "GET", "/stacks/shop/watch?serial=1", NULL);
    expect_body(&a, WEB_IS_READY "{'State':'done','Revision':1}\n");
    assert_null(a.req);
}

static void later_request_supersedes_a_watch_but_does_not_hide_its_result(void **state)
{
    Swarm__V1__StackFailure failure = SWARM__V1__STACK_FAILURE__INIT;
    char text[] = "broken", author[] = "ann";
    struct answer a;

    (void)state;
    begin();
    answer_ask(&a, t.router, "GET", "/stacks/shop/watch", NULL);
    failure.text = text;
    failure.hold = STACK_HOLD(NOTHING_WORKED);
    t.attempt.failure = &failure;
    set_phase(STACK_PHASE(FAILED));
    t.attempt.author = author;
    next_pass();
    expect_body(
        &a,
        "{'State':'verifying','Revision':1}\n"
        "{'State':'failed','Revision':1,'Failure':{'Hold':'nothing-worked','Text':'broken'}}\n");
    assert_null(a.req);
    expect_get("/stacks/shop/watch?serial=1", 200,
               "\"superseded\",\"Revision\":1,\"Author\":\"ann\"}");
    expect_get("/stacks/gone/watch?serial=1", 200, "{\"State\":\"removed\"}");
    expect_get("/stacks/gone/watch", 404, "stack gone has no revisions");
    expect_get("/stacks/shop/watch?serial=x", 400, "serial");
}

static void await_promotion(Swarm__V1__Service *s)
{
    pause_by_dependency(s);
    s->update_status->awaits_promotion = true;
}

static void survival_of_a_large_stack_is_examined_over_several_turns(void **state)
{
    struct answer a;
    char name[16];

    (void)state;
    for (unsigned i = 0; i < 600; i++) {
        Swarm__V1__Service *s;

        (void)snprintf(name, sizeof(name), "shop_%u", i);
        build_label(s = build_service(name, 0), SW_LABEL_STACK, "shop");
        (void)model_create(&f.m, VIEW_SERVICE, s);
    }
    set_phase(STACK_PHASE(DONE));
    answer_ask(&a, t.router, "GET", "/stacks/shop/watch?survival=1", NULL);
    assert_non_null(a.req);
    test_clock_pass(10);
    assert_null(a.req);
    answer_is(&a, 200, "\"Survival\":{\"Name\":\"shop\",\"Survives\":false");
}

static void watch_ends_with_a_canary_or_with_the_leadership(void **state)
{
    const uint64_t web = deploy_web();
    struct answer a;

    (void)state;
    answer_ask(&a, t.router, "GET", "/stacks/shop/watch", NULL);
    t.has_no_leader = true;
    stack_judge_forget(t.api->judge, NULL);
    expect_body(&a, "{'State':'verifying','Revision':1}\n" WEB_IS_READY);
    assert_null(a.req);
    t.has_no_leader = false;
    answer_ask(&a, t.router, "GET", "/stacks/shop/watch", NULL);
    edit_service(web, await_promotion);
    assert_int_equal(judge(), STACK_PENDING);
    test_clock_pass(1000);
    assert_int_equal(judge(), STACK_PAUSED);
    answer_is(&a, 200, "the update awaits promotion\"}\n{\"State\":\"paused\",\"Revision\":1}\n");
}

static void require_ssd(Swarm__V1__Service *s)
{
    build_constraint(s, "node.labels.disk==ssd");
}

static void task_that_stays_with_its_data_on_an_excluded_node_is_not_ready(void **state)
{
    Swarm__V1__Service *s = build_service("shop_db", 1);
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);
    uint64_t db;

    (void)state;
    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&mount->source, "data");
    pb_add(&s->spec->task->container->n_mounts, &s->spec->task->container->mounts, mount);
    db = add(s, false);
    begin();
    assert_int_equal(after_ms(7000), STACK_READY);
    edit_service(db, require_ssd);
    write_member(db, 0);
    next_pass();
    assert_int_equal(after_ms(11000), STACK_PENDING);
    (void)after_ms(1100);
    expect_failure("shop_db", "its constraints exclude node1, but its tasks stay", false);
}

static void watch_service(struct answer *a, const char *id, int version)
{
    SW_CLEANUP(sw_free_ptr)
    char *body = sw_asprintf("{\"Services\":[{\"ID\":\"%s\",\"Name\":\"shop_web\",\"Version\":%d,"
                             "\"Since\":\"2020-01-01T00:00:00Z\"}]}",
                             id, version);

    answer_ask(a, t.router, "POST", "/services/watch", body);
}

static void watch_of_a_service_ends_once_that_version_has_worked_for_a_second(void **state)
{
    const uint64_t web = deploy_web();
    struct answer a;

    (void)state;
    watch_service(&a, id_of(web), 1);
    expect_body(&a, "{'State':'verifying'}\n" WEB_IS_READY);
    test_clock_pass(999);
    expect_body(&a, "");
    test_clock_pass(1);
    expect_body(&a, "{'State':'done'}\n");
    assert_null(a.req);
    watch_service(&a, id_of(web), 1);
    model_delete(&f.m, web);
    test_clock_pass(0);
    answer_is(&a, 200, "has been removed\"}\n{\"State\":\"failed\"}\n");
}

static void watch_of_another_version_or_service_fails(void **state)
{
    const uint64_t web = deploy_web();
    struct answer a;

    (void)state;
    watch_service(&a, id_of(web), 7);
    answer_is(&a, 200, "overtaken by a later");
    watch_service(&a, "earlier", 1);
    answer_is(&a, 200, "has been removed");
    watch_service(&a, id_of(web), 0);
    answer_is(&a, 400, "Version");
}

#define INDEX                                                                                      \
    "c3dhcm0tY2h1bmtzLXYxCgAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA" /* of a chunk whose digest is zero */

/* Return: what the first step of a leader's loop would write, if that chunk is stored. */
static size_t chunks_to_delete(void)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%064d", 0);
    struct stack_collector loop = { .view = f.m.view };
    struct txn *x = model_begin(&f.m);
    size_t n;

    resource_put(x, f.m.view, RESOURCE_STACK_CHUNK, name, &t.attempt);
    model_commit(&f.m, x);
    x = model_begin(&f.m);
    stack_collector_start(&loop, sw_now_ns());
    (void)stack_collector_step(&loop, sw_now_ns(), api_stack_proposes_indexes(t.api), x);
    stack_collector_stop(&loop);
    n = txn_len(x);
    txn_free(x);
    return n;
}

/* A deletion would follow the index in the log, and so the answer that its chunks are stored. */
static void
chunks_are_not_collected_while_an_index_is_undecided_even_after_its_timeout(void **state)
{
    struct answer a;

    (void)state;
    answer_ask(&a, t.router, "POST", "/stacks/shop/indexes",
               "{\"Secrets\":[{\"Name\":\"index\",\"Data\":\"" INDEX "\"}]}");
    test_clock_pass(0);
    (void)uv_run(&t.loop, UV_RUN_NOWAIT);
    assert_int_equal(f.n, 1);
    assert_int_equal(chunks_to_delete(), 0);
    test_clock_pass(API_DEADLINE_MS);
    answer_is(&a, 500, "may still happen");
    assert_int_equal(chunks_to_delete(), 0);
    f.fail = SW_E_UNAVAILABLE;
    decide();
    assert_int_equal(chunks_to_delete(), 1);
}

static void slow_client_gets_only_the_present_findings(void **state)
{
    const uint64_t web = deploy_web();
    struct answer a;

    (void)state;
    answer_ask(&a, t.router, "GET", "/stacks/shop/watch", NULL);
    sw_buf_printf(&a.body, "%*s", (int)HTTP_STREAM_HIGH, ""); /* it counts as unread */
    (void)after_ms(5000);
    sw_buf_clear(&a.body);
    (void)fail_task(web);
    assert_int_equal(after_ms(30000), STACK_READY);
    expect_body(&a, "");
    http_exchange_drained(a.req);
    expect_body(&a, WEB_IS_READY);
    http_exchange_gone(a.req);
    assert_null(a.req);
}

static void stack_names_the_services_that_were_changed_added_or_removed_by_hand(void **state)
{
    const uint64_t db = add(build_service("shop_db", 1), false), web = deploy_web();
    Swarm__V1__Service *extra = build_service("shop_extra", 1);
    char inputs[] = "{\"Files\":[\"a.yml\"]}", folder[] = "f1", *folders = folder;

    (void)state;
    t.stack.inputs = inputs;
    t.stack.folders = &folders;
    t.stack.n_folders = 1;
    set_phase(STACK_PHASE(DONE));
    expect_get("/stacks/shop", 200,
               "\"Modified\":[],\"Inputs\":{\"Files\":[\"a.yml\"]},\"Revisions\":[{\"Number\":1,");
    build_label(extra, SW_LABEL_STACK, "shop");
    (void)model_create(&f.m, VIEW_SERVICE, extra);
    model_scale(&f.m, web, 3);
    model_delete(&f.m, db);
    expect_get("/stacks?folder=f1", 200, "\"Modified\":[\"shop_web\",\"shop_extra\",\"shop_db\"]");
    expect_get("/status", 200,
               "\"States\":[{\"Name\":\"shop\",\"State\":\"done\",\"Revision\":1,\"Modified\":["
               "\"shop_web\",");
    expect_get("/stacks?folder=f2", 200, "[]\n");
    expect_get("/stacks/other", 404, "stack other has no revisions");
}

static void failed_step_that_was_skipped_since_is_no_problem(void **state)
{
    const uint64_t migrate = add_migration();

    (void)state;
    begin();
    (void)after_ms(0);
    (void)fail_task(migrate);
    (void)after_ms(5000);
    expect_get("/problems", 200, "\"Kind\":\"replicas-failed\"");
    edit_service(migrate, skip_run);
    assert_int_equal(after_ms(1100), STACK_READY);
    expect_get("/problems", 200, "{\"Problems\":[],\"Pending\":[]");
    expect_get("/status", 200, "\"Unconverged\":[],\"Total\":1,\"Converged\":1");
}

static void failed_stack_is_a_problem_and_a_withdrawn_one_is_not(void **state)
{
    Swarm__V1__StackFailure failure = SWARM__V1__STACK_FAILURE__INIT;
    char text[] = "crash loop", db[] = "shop_db";

    (void)state;
    failure.service = failure.held_by = db;
    failure.text = text;
    failure.hold = STACK_HOLD(DATA);
    t.attempt.failure = &failure;
    set_phase(STACK_PHASE(FAILED));
    expect_get("/problems", 200, "\"Name\":\"shop\",\"Stack\":\"shop\"");
    expect_get("/problems", 200,
               "\"Stack shop has failed\",\"Detail\":\"revision 1 (not withdrawn, because shop_db "
               "may be converting its data): shop_db: crash loop\"");
    t.attempt.is_withdrawn = true;
    set_phase(STACK_PHASE(DONE));
    expect_get("/problems", 200, "{\"Problems\":[],");
    expect_get("/status", 200, "{\"Name\":\"shop\",\"State\":\"withdrawn\"");
}

static void events_tell_each_request_and_its_result(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf actions = SW_BUF_INIT;
    struct answer a;

    (void)state;
    answer_ask(&a, t.router, "GET", "/events", NULL);
    sw_buf_clear(&a.body);
    for (int i = 0; i <= STACK_PHASE(DONE); i++)
        set_phase(i);
    t.attempt.kind = STACK_KIND(ROLLBACK);
    next_pass();
    t.attempt.is_withdrawn = true;
    set_phase(STACK_PHASE(APPLYING));
    set_phase(STACK_PHASE(VERIFYING));
    set_phase(STACK_PHASE(FAILED));
    set_phase(STACK_PHASE(DONE));
    model_delete(&f.m, resource_find(f.m.view, RESOURCE_STACK, "shop")->meta->key);
    for (const char *c = sw_buf_str(&a.body); (c = strstr(c, "\"stack\",\"action\":\"")) != NULL;) {
        c += strlen("\"stack\",\"action\":\"");
        sw_buf_printf(&actions, "%.*s ", (int)strcspn(c, "\""), c);
    }
    assert_string_equal(sw_buf_str(&actions),
                        "deploy done rollback withdrawing failed withdrawn destroy ");
    http_exchange_gone(a.req);
    sw_buf_fini(&a.body);
}

static void directory_does_not_identify_standard_input_or_another_stack_file(void **)
{
    static const struct {
        const char *file, *other_file, *other_root;
        enum data_project expected;
    } cases[] = {
        { nullptr, nullptr, "1", DATA_PROJECT_SAME },
        { "shop.yml", "shop.yml", "1", DATA_PROJECT_SAME },
        { "compose.yaml", nullptr, "1", DATA_PROJECT_SAME },
        { "shop.yml", "blog.yml", "1", DATA_PROJECT_UNKNOWN },
        { "shop.yml", "blog.yml", "2", DATA_PROJECT_OTHER },
        { "-", "-", "1", DATA_PROJECT_UNKNOWN },
        { nullptr, "-", "1", DATA_PROJECT_UNKNOWN },
        { "-", nullptr, "2", DATA_PROJECT_UNKNOWN },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        static const char format[] = "{s:s*,s:{s:[s],s:[s]}}";
        json_auto_t *a =
            json_pack(format, "StackFile", cases[i].file, "Project", "Paths", "", "Roots", "1");
        json_auto_t *b = json_pack(format, "StackFile", cases[i].other_file, "Project", "Paths", "",
                                   "Roots", cases[i].other_root);

        assert_int_equal(stack_claims_compare_projects(a, b), cases[i].expected);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(changed_service_is_monitored_and_an_unchanged_one_is_ready_at_once),
        TEST(crash_loop_of_an_unchanged_service_fails_until_a_task_lasts),
        TEST(step_must_complete),
        TEST(failed_step_is_preferred_to_its_consequence_and_a_skipped_one_is_complete),
        TEST(automatic_rollback_is_caused_by_the_revision),
        TEST(change_stop_or_removal_by_hand_is_not_caused_by_the_revision),
        TEST(disconnected_node_makes_its_services_pending),
        TEST(sick_side_service_fails_the_stack_only_once_the_changes_are_judged),
        TEST(restarts_of_a_side_service_are_no_progress),
        TEST(changes_have_worked_while_a_side_service_without_a_route_is_pending),
        TEST(no_failure_counts_while_a_new_dependency_does_not_listen),
        TEST(unhealthy_task_with_data_fails_once_it_has_stopped_writing),
        TEST(route_fails_without_https),
        TEST(large_stack_takes_many_steps_and_a_change_takes_one),
        TEST(watch_has_each_change_and_a_late_one_has_the_findings_and_the_result),
        TEST(later_request_supersedes_a_watch_but_does_not_hide_its_result),
        TEST(survival_of_a_large_stack_is_examined_over_several_turns),
        TEST(watch_ends_with_a_canary_or_with_the_leadership),
        TEST(watch_of_a_service_ends_once_that_version_has_worked_for_a_second),
        TEST(watch_of_another_version_or_service_fails),
        TEST(task_that_stays_with_its_data_on_an_excluded_node_is_not_ready),
        TEST(chunks_are_not_collected_while_an_index_is_undecided_even_after_its_timeout),
        TEST(slow_client_gets_only_the_present_findings),
        TEST(stack_names_the_services_that_were_changed_added_or_removed_by_hand),
        TEST(failed_step_that_was_skipped_since_is_no_problem),
        TEST(failed_stack_is_a_problem_and_a_withdrawn_one_is_not),
        TEST(events_tell_each_request_and_its_result),
        TEST(directory_does_not_identify_standard_input_or_another_stack_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
