/* SPDX-License-Identifier: Apache-2.0
 * Requests that come while leadership is handed over, or has just begun. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "manager/api/api.h"
#include "tests/unit/manager/api/answer.h"
#include "tests/unit/manager/api/control/fake.h"

static struct {
    uv_loop_t loop;
    struct http_router *router;
    struct api *api;
} t;

static bool leads = true;

static bool is_led(void *arg)
{
    (void)arg;
    return leads;
}

/* Consensus confirms the leader at once, unless a test sets @slow and calls @done itself. */
static struct {
    bool slow;
    consensus_done_cb *done;
    void *arg;
} barrier;

static int read_barrier(void *arg, consensus_done_cb *done, void *done_arg, struct sw_err *err)
{
    (void)arg;
    (void)err;
    barrier.done = done;
    barrier.arg = done_arg;
    return barrier.slow ? 0 : CONSENSUS_READ_NOW;
}

static void end_barrier(int status)
{
    barrier.done(barrier.arg, status, 0, 0);
    (void)uv_run(&t.loop, UV_RUN_NOWAIT);
}

static int setup(void **state)
{
    struct http_router_options ro = { .engine = true };
    struct api_options o = { .loop = &t.loop,
                             .control = &f.c,
                             .is_leader = is_led,
                             .has_leader = is_led,
                             .read_barrier = read_barrier };
    struct sw_err err;

    (void)fake_setup(state);
    barrier.slow = false;
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(http_router_new(&t.router, &ro, &err), 0);
    t.api = api_new(&o);
    assert_int_equal(api_add_routes(t.api, t.router, &err), 0);
    return 0;
}

static int teardown(void **state)
{
    api_free(t.api);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    return fake_teardown(state);
}

static void create(struct answer *a)
{
    answer_ask(a, t.router, "POST", "/services/create",
               "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"web:1\"}}}");
}

static void one_that_was_refused_is_made_when_somebody_leads(void **state)
{
    struct answer a;

    (void)state;
    f.fail = SW_E_NO_LEADER; /* at once */
    create(&a);
    assert_non_null(a.req);
    f.fail = 0;
    api_leader_found(t.api);
    assert_int_equal(f.n, 1);
    f.fail = SW_E_NO_LEADER; /* it was still in the queue */
    decide();
    assert_non_null(a.req);
    f.fail = 0;
    api_leader_found(t.api);
    decide();
    answer_is(&a, 201, "\"ID\"");
    assert_int_equal(view_count(f.m.view, VIEW_SERVICE), 1);
}

/* Nobody tells of a handover that came to nothing. */
static void it_needs_no_news(void **state)
{
    struct answer a;

    (void)state;
    f.fail = SW_E_NO_LEADER;
    create(&a);
    f.fail = 0;
    while (f.n == 0 && a.req != NULL)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    decide();
    answer_is(&a, 201, "\"ID\"");
}

static void one_of_unknown_fate_is_answered(void **state)
{
    struct answer a;

    (void)state;
    create(&a);
    f.fail = SW_E_UNAVAILABLE;
    decide();
    answer_is(&a, 503, "not written");
    api_leader_found(t.api);
    assert_int_equal(f.n, 0);
}

/* Listing networks does not wait for a leader; listing services does. */
static void networks_are_listed_without_a_leader(void **state)
{
    struct answer networks;
    struct answer services;

    (void)state;
    leads = false;
    answer_ask(&networks, t.router, "GET", "/networks", NULL);
    answer_is(&networks, 200, "[");
    answer_ask(&services, t.router, "GET", "/services", NULL);
    assert_non_null(services.req);
    leads = true;
    api_leader_found(t.api);
    answer_is(&services, 200, "[");
}

static void a_leader_without_a_cluster_yet_says_so(void **state)
{
    struct answer a;

    (void)state;
    view_clear(f.m.view);
    answer_ask(&a, t.router, "GET", "/swarm", NULL);
    answer_is(&a, 503, "not ready yet");
}

static void read_sees_what_was_written_before_the_confirmation(void **state)
{
    struct answer a;

    (void)state;
    barrier.slow = true;
    answer_ask(&a, t.router, "GET", "/services/web", NULL);
    assert_non_null(a.req);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    end_barrier(0);
    answer_is(&a, 200, "\"web\"");
}

static void unconfirmed_leader_does_not_answer_404(void **state)
{
    static const char *const methods[] = { "GET", "DELETE" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(methods); i++) {
        struct answer a;

        barrier.slow = true;
        answer_ask(&a, t.router, methods[i], "/services/web", NULL);
        end_barrier(SW_E_NO_LEADER);
        assert_non_null(a.req);
        barrier.slow = false;
        api_leader_found(t.api);
        answer_is(&a, 404, "not found");
    }
}

static void confirmation_may_come_after_the_client_or_the_api_is_gone(void **state)
{
    struct answer a;

    (void)state;
    barrier.slow = true;
    answer_ask(&a, t.router, "GET", "/services", NULL);
    http_exchange_gone(a.req);
    assert_null(a.req);
    end_barrier(0);
    answer_ask(&a, t.router, "GET", "/services", NULL);
    api_stop(t.api);
    answer_is(&a, 503, "stopping");
    end_barrier(SW_E_CANCELED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(one_that_was_refused_is_made_when_somebody_leads),
        T(it_needs_no_news),
        T(read_sees_what_was_written_before_the_confirmation),
        T(unconfirmed_leader_does_not_answer_404),
        T(confirmation_may_come_after_the_client_or_the_api_is_gone),
        T(one_of_unknown_fate_is_answered),
        T(networks_are_listed_without_a_leader),
        T(a_leader_without_a_cluster_yet_says_so),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
