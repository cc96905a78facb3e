/* SPDX-License-Identifier: Apache-2.0
 * Requests that a follower passes on, to one that does not lead or goes away. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/api/forward.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/unit/manager/api/answer.h"

struct fixture {
    uv_loop_t loop;
    struct http_router *router;
    struct sw_rpc_conn *conn[2]; /* the follower's, the leader's */
    struct sw_rpc_method method;
    struct sw_rpc_stream *stream; /* as the leader has it */
    struct sw_list reads;
    bool leads; /* the handler answers by itself */
    unsigned put_off;
    char target[64]; /* that the leader received */
    struct sw_err err;
};

static void on_put_off(void *arg, struct http_request *req, const struct sw_err *err)
{
    struct fixture *f = arg;

    (void)err;
    f->put_off++;
    http_reply(req, 200, "text/plain", "put off", 7);
}

static void handler(struct http_request *req, void *arg)
{
    struct fixture *f = arg;

    if (f->leads)
        http_reply(req, 200, "text/plain", "local", 5);
    else
        forward_request(f->conn[0], req, &(struct forward_put_off){ on_put_off, f }, &f->reads);
}

static const struct http_route routes[] = { { "*", "/x", handler, HTTP_BODY_WHOLE, 0 },
                                            { "*", "/v1.51/x", handler, HTTP_BODY_WHOLE, 0 } };

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct fixture *f = arg;

    (void)err;
    f->conn[conn == f->conn[1]] = NULL;
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    ((struct fixture *)arg)->stream = NULL;
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    Swarm__V1__ApiRequest *m = swarm__v1__api_request__unpack(NULL, len, bytes);
    struct fixture *f = arg;

    (void)s;
    assert_non_null(m);
    (void)snprintf(f->target, sizeof(f->target), "%s", m->target);
    swarm__v1__api_request__free_unpacked(m, NULL);
}

static void on_request(struct sw_rpc_stream *s, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { on_message, NULL, NULL, on_close };

    sw_rpc_stream_set_cb(s, &cb, arg);
    ((struct fixture *)arg)->stream = s;
}

static void turn(struct fixture *f)
{
    for (int i = 0; i < 20; i++)
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
}

static int setup(void **state)
{
    struct fixture *f = sw_calloc(1, sizeof(*f));
    struct http_router_options o = { 0 };
    struct test_rpc_end follower = { .on_down = on_down, .arg = f };
    struct test_rpc_end leader;

    *state = f;
    sw_list_init(&f->reads);
    f->method = (struct sw_rpc_method){
        SWARM__V1__METHOD__METHOD_API, "api", SW_RPC_MANAGER, 0, on_request, NULL, f
    };
    follower.sees.purpose = SW_RPC_NODE;
    follower.sees.kind = SW_RPC_MANAGER;
    leader = follower;
    leader.methods = &f->method;
    leader.n_methods = 1;
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(http_router_new(&f->router, &o, &f->err), 0);
    assert_int_equal(http_router_add(f->router, routes, SW_ARRAY_LEN(routes), f, &f->err), 0);
    test_rpc_pair(&f->loop, &follower, &leader, f->conn);
    turn(f);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < 2; i++)
        sw_rpc_conn_close(f->conn[i]);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    http_router_free(f->router);
    sw_free(f);
    return 0;
}

/* It has just stepped down: nothing was done with the request, whatever it is. */
static void who_does_not_lead_leaves_a_request_as_it_was(void **state)
{
    struct fixture *f = *state;
    struct answer a;
    struct sw_err err;

    answer_ask(&a, f->router, "POST", "/x", "{}");
    turn(f);
    assert_non_null(f->stream);
    (void)sw_err_set(&err, SW_E_NO_LEADER, "not me");
    sw_rpc_stream_fail(f->stream, &err);
    turn(f);
    assert_int_equal(f->put_off, 1);
    answer_is(&a, 200, "put off");
}

static void hang_up(struct fixture *f)
{
    turn(f);
    assert_non_null(f->stream);
    sw_rpc_conn_close(f->conn[1]);
    f->conn[1] = NULL;
    turn(f);
}

static void a_question_is_asked_again_when_the_leader_dies(void **state)
{
    struct fixture *f = *state;
    struct answer a;

    answer_ask(&a, f->router, "GET", "/x", NULL);
    hang_up(f);
    assert_int_equal(f->put_off, 1);
    answer_is(&a, 200, "put off");
}

/* A leader of an earlier release would refuse the version. */
static void request_is_forwarded_without_its_api_version(void **state)
{
    struct fixture *f = *state;
    struct answer a;

    answer_ask(&a, f->router, "GET", "/v1.51/x?a=b", NULL);
    hang_up(f);
    assert_string_equal(f->target, "/x?a=b");
    answer_is(&a, 200, "put off");
}

/* It may have been carried out: never twice. */
static void a_write_is_not_repeated_when_the_leader_dies(void **state)
{
    struct fixture *f = *state;
    struct answer a;

    answer_ask(&a, f->router, "POST", "/x", "{}");
    hang_up(f);
    assert_int_equal(f->put_off, 0);
    answer_is(&a, 503, "may or may not have been carried out");
}

static void only_reads_are_restarted_when_another_manager_leads(void **state)
{
    struct fixture *f = *state;
    struct answer read;
    struct answer write;

    answer_ask(&read, f->router, "GET", "/x", NULL);
    answer_ask(&write, f->router, "POST", "/x", "{}");
    turn(f);
    f->leads = true;
    forward_restart_reads(&f->reads, f->conn[0]);
    assert_non_null(read.req);
    forward_restart_reads(&f->reads, NULL);
    answer_is(&read, 200, "local");
    assert_non_null(write.req);
    sw_rpc_conn_close(sw_steal(f->conn[1]));
    turn(f);
    answer_is(&write, 503, "may or may not have been carried out");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(who_does_not_lead_leaves_a_request_as_it_was),
        T(only_reads_are_restarted_when_another_manager_leads),
        T(a_question_is_asked_again_when_the_leader_dies),
        T(request_is_forwarded_without_its_api_version),
        T(a_write_is_not_repeated_when_the_leader_dies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
