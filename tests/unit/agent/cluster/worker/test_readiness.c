/* SPDX-License-Identifier: Apache-2.0
 * The checks of a new task, and the table of agent/cluster/worker/README.md. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#include "agent/cluster/worker/listen/readiness.h"
#include "agent/container/monitor/ask.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/answer.h"
#include "proto/pb.h"

constexpr uint32_t SILENT = UINT32_MAX; /* as struct fixture.status: the request never ends */

static struct fixture {
    Swarm__V1__AssignedTask *task;
    Swarm__V1__TaskStatus *reported;
    struct ctr_listening found;
    struct answers *answers;
    struct answers_result result;
    struct readiness readiness;
    bool has_health_check, is_unhealthy;
    int64_t now_ns;
    uint32_t status; /* that the program gives */
    unsigned n_asked;
    void (*done)(void *arg, uint32_t status); /* of the check in progress, or nullptr */
    void *arg;
} f;

typeof(ctr_ask) __wrap_ctr_ask;
typeof(ctr_ask_cancel) __wrap_ctr_ask_cancel;

struct ctr_ask *__wrap_ctr_ask(const struct ctr *, const struct ctr_question *,
                               void (*done)(void *arg, uint32_t status), void *arg)
{
    assert_true(f.done == nullptr);
    f.n_asked++;
    f.done = done;
    f.arg = arg;
    return (struct ctr_ask *)&f;
}

void __wrap_ctr_ask_cancel(struct ctr_ask *a)
{
    if (a != nullptr)
        f.done = nullptr;
}

static void on_answer(void *)
{
}

static void add_label(const char *key, const char *value)
{
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&l->key, key);
    pb_set_string(&l->value, value);
    pb_add(&f.task->n_service_labels, &f.task->service_labels, l);
}

static Swarm__V1__TaskAnswer *new_answer(const char *route, uint32_t port, uint32_t status)
{
    Swarm__V1__TaskAnswer *a = pb_new(&swarm__v1__task_answer__descriptor);

    pb_set_string(&a->route, route);
    a->port = port;
    a->status = status;
    return a;
}

static void old_task_answered(const char *route, uint32_t status)
{
    Swarm__V1__TaskExpectation *x = f.task->expectation;

    pb_add(&x->n_answers, &x->answers, new_answer(route, 80, status));
}

static void route_answered(uint32_t status)
{
    add_label("swarm.route", "a.test");
    old_task_answered("a.test", status);
}

/* A task of a new release. It and its predecessor listen on port 80. */
static int setup(void **)
{
    f = (struct fixture){ .task = pb_new(&swarm__v1__assigned_task__descriptor),
                          .reported = pb_new(&swarm__v1__task_status__descriptor),
                          .found = { .ports = { 80 }, .n = 1 },
                          .answers = answers_new(on_answer, nullptr) };
    f.task->expectation = pb_new(&swarm__v1__task_expectation__descriptor);
    f.task->expectation->is_required = true;
    f.task->awaited_ports = sw_calloc(1, sizeof(uint32_t));
    f.task->awaited_ports[f.task->n_awaited_ports++] = 80;
    add_label("swarm.listen-timeout", "30s");
    return 0;
}

static int teardown(void **)
{
    answers_free(f.answers);
    sw_buf_fini(&f.readiness.text);
    pb_free(f.task);
    pb_free(f.reported);
    return 0;
}

/* Return: why the task waits after @ms more milliseconds, in turns of 100 ms. */
static enum sw_task_reason after(int64_t ms)
{
    for (; ms > 0; ms -= 100) {
        struct readiness_input in = { .task = f.task,
                                      .status = f.reported,
                                      .found = &f.found,
                                      .age_ns = f.now_ns += 100 * SW_NS_PER_MS,
                                      .has_health_check = f.has_health_check };
        const struct answers_input question = { .task = f.task,
                                                .status = f.reported,
                                                .found = &f.found,
                                                .now_ns = f.now_ns,
                                                .is_unhealthy = f.is_unhealthy };

        if (f.done != nullptr && f.status != SILENT) {
            f.done(f.arg, f.status);
            f.done = nullptr;
        }
        if (readiness_needs_answers(&in)) {
            answers_step(f.answers, &question, &f.result);
            in.answers = &f.result;
        }
        sw_buf_fini(&f.readiness.text);
        f.readiness = (struct readiness){ 0 };
        readiness_judge(&in, &f.readiness);
    }
    return f.readiness.reason;
}

static void any_status_below_500_passes_with_one_request(void **)
{
    route_answered(200);
    f.status = 404;
    assert_int_equal(after(100), SW_REASON_NOT_ANSWERING);
    assert_int_equal(after(100), SW_REASON_NONE);
    assert_int_equal(after(60000), SW_REASON_NONE);
    assert_true(f.result.is_final);
    assert_int_equal(f.n_asked, 1);
}

static void ten_seconds_of_500_are_wrong_until_an_answer_is_good(void **)
{
    route_answered(302);
    f.status = 500;
    assert_int_equal(after(10000), SW_REASON_NOT_ANSWERING);
    assert_int_equal(after(400), SW_REASON_WRONG_ANSWER);
    assert_string_equal(
        sw_buf_str(&f.readiness.text),
        "the route a.test answers with status 500, which the previous task did not");
    assert_in_range(f.n_asked, 5, 25);
    f.status = 200;
    assert_int_equal(after(2200), SW_REASON_NONE);
}

static void slow_start_is_waited_for_without_a_limit(void **)
{
    static const uint32_t statuses[] = { SILENT,           502, 503, 504, SW_ANSWER_NOT_HTTP,
                                         SW_ANSWER_REFUSED };

    route_answered(200);
    for (size_t i = 0; i < SW_ARRAY_LEN(statuses); i++) {
        f.status = statuses[i];
        assert_int_equal(after(60000), SW_REASON_NOT_ANSWERING);
    }
    f.status = 500; /* the time of the others does not count */
    assert_int_equal(after(9000), SW_REASON_NOT_ANSWERING);
}

static void errors_before_the_health_check_has_passed_do_not_count(void **)
{
    route_answered(200);
    f.has_health_check = f.is_unhealthy = true;
    f.status = 500;
    assert_int_equal(after(60000), SW_REASON_NOT_ANSWERING);
    f.is_unhealthy = false;
    assert_int_equal(after(7000), SW_REASON_NOT_ANSWERING);
    assert_int_equal(after(4000), SW_REASON_WRONG_ANSWER);
}

static void nothing_is_required_that_the_old_task_did_not_do(void **)
{
    route_answered(500);
    f.status = SILENT;
    assert_int_equal(after(100), SW_REASON_NONE);
    assert_false(f.result.is_complete);
    (void)after(5100);
    assert_true(f.result.is_complete && !f.result.is_final);
    assert_int_equal(f.result.v[0]->status, SW_ANSWER_LATE);
    f.status = SW_ANSWER_NONE; /* the request has timed out */
    (void)after(100);
    assert_int_equal(f.result.v[0]->status, SW_ANSWER_NONE);
}

static void silent_route_names_the_option_check(void **)
{
    route_answered(200);
    f.status = SILENT;
    assert_int_equal(after(1000), SW_REASON_NOT_ANSWERING);
    assert_non_null(strstr(sw_buf_str(&f.readiness.text), "the route's option check"));
}

static void expected_status_is_good(void **)
{
    route_answered(200);
    add_label("swarm.expected-status", "503");
    f.status = 503;
    assert_int_equal(after(200), SW_REASON_NONE);
}

static void answer_of_the_old_task_is_awaited_for_a_limited_time(void **)
{
    add_label("swarm.route", "a.test");
    f.task->expectation->asked = 7;
    f.status = 500;
    assert_int_equal(after(9000), SW_REASON_NOT_ANSWERING);
    assert_int_equal(after(1000), SW_REASON_NONE);
}

static void task_of_the_same_release_runs_anyway(void **)
{
    route_answered(200);
    f.task->expectation->is_required = false;
    f.status = 503;
    assert_int_equal(after(29900), SW_REASON_NOT_ANSWERING);
    assert_int_equal(after(100), SW_REASON_NONE);
    assert_string_equal(sw_buf_str(&f.readiness.text),
                        "; at that time, the route a.test answers with status 503");
    f.found.n = 0;
    assert_int_equal(after(100), SW_REASON_NONE);
}

static void exposed_port_must_be_open_and_accept(void **)
{
    add_label("swarm.expose", "53/udp,79-81/tcp");
    old_task_answered("", SW_ANSWER_ACCEPTED);
    f.has_health_check = true;
    f.found.n = 0;
    assert_int_equal(after(60000), SW_REASON_NOT_LISTENING);
    f.found.n = 1;
    f.status = SILENT;
    assert_int_equal(after(60000), SW_REASON_NOT_ANSWERING);
    f.status = SW_ANSWER_ACCEPTED;
    assert_int_equal(after(100), SW_REASON_NONE);
}

static void other_port_fails_only_a_dependency_without_any(void **)
{
    add_label("swarm.expose", "80/udp");
    f.found.n = 0;
    assert_int_equal(after(29900), SW_REASON_NOT_LISTENING);
    assert_int_equal(after(100), SW_REASON_NONE);
    f.task->expectation->has_dependents = true;
    assert_int_equal(after(60000), SW_REASON_NOT_LISTENING);
    f.found = (struct ctr_listening){ .ports = { 81 }, .n = 1 };
    assert_int_equal(after(100), SW_REASON_NONE);
    assert_int_equal(f.n_asked, 0);
}

static void route_that_has_moved_to_another_port_must_answer_there(void **)
{
    add_label("swarm.route", "a.test,port=8000");
    old_task_answered("a.test", 200);
    f.status = 200;
    assert_int_equal(after(60000), SW_REASON_NOT_ANSWERING);
    f.found.ports[0] = 8000;
    assert_int_equal(after(200), SW_REASON_NONE);
}

static void old_task_keeps_its_answer_when_the_route_moves(void **)
{
    add_label("swarm.route", "a.test,port=8000");
    pb_add(&f.reported->n_answers, &f.reported->answers, new_answer("a.test", 80, 200));
    f.task->expectation->asked = 7;
    (void)after(100);
    assert_int_equal(f.result.v[0]->status, 200);
    assert_true(f.result.is_final);
}

static void only_routes_get_requests(void **)
{
    SW_CLEANUP(checks_fini) struct checks all = { 0 };

    add_label("swarm.route", "*.a.test/api,strip,request-header=X-Tenant:7");
    add_label("swarm.route.b", "b.test/shop,http=only,check=/up?full=1");
    add_label("swarm.route.c", "c.test,port=81,check=off");
    add_label("swarm.route.d", "d.test,port=82,protocol=h2c");
    add_label("swarm.route.e", "e.test,redirect=b.test");
    f.found = (struct ctr_listening){ .ports = { 80, 81, 82, 5432 }, .n = 4 };
    checks_list(f.task, &f.found, &all);
    assert_int_equal(all.n, 4);
    assert_string_equal(
        all.v[0].request,
        "GET / HTTP/1.1\r\nHost: swarm-check.a.test\r\nUser-Agent: swarm-check\r\n"
        "Accept: */*\r\nConnection: close\r\nX-Forwarded-Host: swarm-check.a.test\r\n"
        "X-Forwarded-Proto: https\r\nX-Forwarded-Prefix: /api\r\nx-tenant: 7\r\n");
    assert_string_equal(all.v[0].host, "swarm-check.a.test");
    assert_ptr_equal(strstr(all.v[1].request, "GET /up?full=1 HTTP/1.1\r\nHost: b.test\r\n"),
                     all.v[1].request);
    assert_non_null(strstr(all.v[1].request, "X-Forwarded-Proto: http\r\n"));
    assert_true(all.v[2].port == 81 && all.v[2].request == nullptr);
    assert_true(all.v[3].port == 82 && all.v[3].request == nullptr);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(any_status_below_500_passes_with_one_request),
        CASE(ten_seconds_of_500_are_wrong_until_an_answer_is_good),
        CASE(slow_start_is_waited_for_without_a_limit),
        CASE(errors_before_the_health_check_has_passed_do_not_count),
        CASE(nothing_is_required_that_the_old_task_did_not_do),
        CASE(silent_route_names_the_option_check),
        CASE(expected_status_is_good),
        CASE(answer_of_the_old_task_is_awaited_for_a_limited_time),
        CASE(task_of_the_same_release_runs_anyway),
        CASE(exposed_port_must_be_open_and_accept),
        CASE(other_port_fails_only_a_dependency_without_any),
        CASE(route_that_has_moved_to_another_port_must_answer_there),
        CASE(old_task_keeps_its_answer_when_the_route_moves),
        CASE(only_routes_get_requests),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
