/* SPDX-License-Identifier: Apache-2.0
 * Requests that wait for a leader. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/api/wait.h"
#include "tests/unit/manager/api/answer.h"

struct fixture {
    uv_loop_t loop;
    struct http_router *router;
    struct api_waiting *waiting;
    bool leader;
    int calls;
    struct sw_err err;
};

static void handler(struct http_request *req, void *arg)
{
    struct fixture *f = arg;

    f->calls++;
    if (f->leader)
        http_reply(req, 200, "text/plain", "done", 4);
    else
        api_wait(f->waiting, req, "no leader");
}

static const struct http_route routes[] = { { "GET", "/x", handler, HTTP_BODY_WHOLE, 0 } };

static int setup(void **state)
{
    struct fixture *f = sw_calloc(1, sizeof(*f));
    struct http_router_options o = { 0 };

    *state = f;
    if (uv_loop_init(&f->loop) != 0 || http_router_new(&f->router, &o, &f->err) < 0 ||
        http_router_add(f->router, routes, SW_ARRAY_LEN(routes), f, &f->err) < 0)
        return -1;
    f->waiting = api_waiting_new(&f->loop, 50);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    api_waiting_free(f->waiting);
    uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    http_router_free(f->router);
    sw_free(f);
    return 0;
}

static void ask(struct fixture *f, struct answer *a)
{
    answer_ask(a, f->router, "GET", "/x", NULL);
}

static void runs_again_when_there_is_a_leader(void **state)
{
    struct fixture *f = *state;
    struct answer a;
    struct answer b;

    ask(f, &a);
    ask(f, &b);
    assert_int_equal(api_wait_count(f->waiting), 2);
    assert_non_null(a.req);
    f->leader = true;
    api_wait_over(f->waiting);
    assert_int_equal(f->calls, 4);
    assert_int_equal(api_wait_count(f->waiting), 0);
    answer_is(&a, 200, "done");
    answer_is(&b, 200, "done");
}

/* A leader that is lost again at once must not give anybody a new deadline. */
static void called_too_early_keeps_its_deadline(void **state)
{
    struct fixture *f = *state;
    struct answer a;
    uint64_t start = uv_hrtime();

    ask(f, &a);
    while (a.req != NULL && uv_hrtime() - start < UINT64_C(10000000000)) {
        api_wait_over(f->waiting);
        uv_run(&f->loop, UV_RUN_NOWAIT);
    }
    answer_is(&a, 500, "no leader");
}

static void answers_with_the_reason_in_the_end(void **state)
{
    struct fixture *f = *state;
    struct answer a;

    ask(f, &a);
    uv_run(&f->loop, UV_RUN_DEFAULT); /* ends when the timer has fired */
    answer_is(&a, 500, "no leader");
}

static void stopping_answers(void **state)
{
    struct fixture *f = *state;
    struct answer a;

    ask(f, &a);
    api_waiting_free(f->waiting);
    f->waiting = NULL;
    answer_is(&a, 503, "no leader");
}

static void a_client_that_left_is_forgotten(void **state)
{
    struct fixture *f = *state;
    struct answer a;

    ask(f, &a);
    http_exchange_gone(a.req);
    assert_null(a.req);
    assert_int_equal(api_wait_count(f->waiting), 0);
    f->leader = true;
    api_wait_over(f->waiting);
    assert_int_equal(f->calls, 1);
    sw_buf_fini(&a.body);
}

static void bounded_in_number(void **state)
{
    struct fixture *f = *state;
    static struct answer a[API_WAIT_MAX];
    struct answer more;

    for (size_t i = 0; i < API_WAIT_MAX; i++)
        ask(f, &a[i]);
    ask(f, &more);
    answer_is(&more, 500, "no leader");
    f->leader = true;
    api_wait_over(f->waiting);
    for (size_t i = 0; i < API_WAIT_MAX; i++)
        answer_is(&a[i], 200, "done");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(runs_again_when_there_is_a_leader),  T(called_too_early_keeps_its_deadline),
        T(answers_with_the_reason_in_the_end), T(stopping_answers),
        T(a_client_that_left_is_forgotten),    T(bounded_in_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
