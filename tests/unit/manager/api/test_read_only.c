/* SPDX-License-Identifier: Apache-2.0
 * The leader's side of the read-only API, as a worker sees it over RPC. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/tunnel/tunnel.h"
#include "manager/api/api_priv.h"
#include "manager/api/read_only/json_filter.h"
#include "manager/api/read_only/quota.h"
#include "manager/api/read_only/read_only.h"
#include "manager/view/stack/stack.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/unit/manager/api/answer.h"
#include "tests/unit/manager/api/control/fake.h"

static struct {
    uv_loop_t loop;
    struct api *api;
    struct http_router *worker;  /* tunnels every request, as a compromised worker could */
    struct sw_rpc_conn *conn[2]; /* the leader's end and the worker's */
    uint64_t node;
    uint64_t service;
    unsigned started;
} t;

static bool yes(void *arg)
{
    (void)arg;
    return true;
}

static void on_open(struct sw_rpc_stream *stream, void *arg)
{
    (void)arg;
    api_on_read_only_stream(stream, t.api);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    (void)err;
    (void)arg;
    t.conn[conn == t.conn[1]] = NULL;
}

static void on_failed(void *arg, struct http_request *req, enum tunnel_progress progress,
                      const struct sw_err *err)
{
    (void)arg;
    (void)progress;
    (void)err;
    http_abort(req);
}

static void forward(struct http_request *req, void *arg)
{
    static const char *const headers[] = { NULL };
    const struct tunnel_options o = { .loop = &t.loop,
                                      .conn = t.conn[1],
                                      .method = SWARM__V1__METHOD__METHOD_READ_ONLY_API,
                                      .headers = headers,
                                      .accept_ms = 600000,
                                      .failed = on_failed };

    (void)arg;
    tunnel_request(req, &o);
}

static void turns(void)
{
    for (int i = 0; i < 100; i++)
        (void)uv_run(&t.loop, UV_RUN_NOWAIT);
}

static int setup(void **state)
{
    static const struct http_route any = { "*", "/{rest:.*}", forward, HTTP_BODY_WHOLE, 0 };
    static const struct sw_rpc_method method = { .method = SWARM__V1__METHOD__METHOD_READ_ONLY_API,
                                                 .name = "api.read-only",
                                                 .allow = SW_RPC_MEMBER,
                                                 .on_open = on_open };
    const struct api_options o = {
        .loop = &t.loop, .control = &f.c, .is_leader = yes, .has_leader = yes
    };
    struct test_rpc_end leader = { .sees = { .purpose = SW_RPC_NODE, .kind = SW_RPC_WORKER },
                                   .methods = &method,
                                   .n_methods = 1,
                                   .on_down = on_down };
    const struct test_rpc_end worker = { .sees = { .purpose = SW_RPC_NODE, .kind = SW_RPC_MANAGER },
                                         .on_down = on_down };
    Swarm__V1__Service *web = build_service("web", 2);
    Swarm__V1__ContainerSpec *c = web->spec->task->container;
    struct sw_err err;

    memset(&t, 0, sizeof(t));
    (void)fake_setup(state);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    t.api = api_new(&o);
    t.node = model_node(&f.m, "a", 4000000000, 1 << 30);
    model_node_label(&f.m, t.node, READ_ONLY_LABEL, "true");
    assert_int_equal(pb_add(&c->n_env, &c->env, sw_strdup("PASSWORD=planted")), 0);
    t.service = model_create(&f.m, VIEW_SERVICE, web);
    model_run(&f.m);
    assert_true(sw_id_parse(id_of(t.node), &leader.sees.node_id));
    test_rpc_pair(&t.loop, &leader, &worker, t.conn);
    assert_int_equal(http_router_new(&t.worker, &(struct http_router_options){ 0 }, &err), 0);
    assert_int_equal(http_router_add(t.worker, &any, 1, NULL, &err), 0);
    turns();
    return 0;
}

static int teardown(void **state)
{
    for (int i = 0; i < 2; i++)
        sw_rpc_conn_close(t.conn[i]);
    api_free(t.api);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.worker);
    return fake_teardown(state);
}

static void expect(const char *method, const char *target, int status, const char *text)
{
    struct answer a;

    answer_ask(&a, t.worker, method, target, NULL);
    turns();
    assert_null(strstr(sw_buf_str(&a.body), "planted"));
    answer_is(&a, status, text);
}

static void hang_up(struct answer *a)
{
    http_exchange_gone(a->req);
    sw_buf_fini(&a->body);
}

/* ---- requests -------------------------------------------------------------------------------- */

static void worker_needs_the_label(void **state)
{
    (void)state;
    expect("GET", "/services", 200, "\"Name\":\"web\"");
    model_node_label(&f.m, t.node, READ_ONLY_LABEL, "false");
    expect("GET", "/services", 403, "swarm node update --label-add swarm.read-only-api=true");
    expect("GET", "/events", 403, id_of(t.node));
}

static void leader_enforces_the_allowlist_itself(void **state)
{
    (void)state;
    expect("GET", "/v1.44/services/web", 200, "\"Image\"");
    expect("GET", "/tasks", 200, "\"DesiredState\":\"running\"");
    expect("GET", "/services/none", 404, "not found");
    expect("GET", "/swarm", 404, "page not found");
    expect("GET", "/secrets", 404, "page not found");
    expect("GET", "/services/web/logs", 404, "page not found");
    expect("GET", "/services/web%2Flogs", 404, "page not found");
    expect("DELETE", "/services/web", 404, "page not found");
    expect("GET", "/services?status=1&later=1", 400, "parameter 'later'");
    expect("GET", "/services?%66ilters=1", 400, "parameter '%66ilters'");
    expect("GET", "/tasks?filters={\"_up-to-date\":[\"true\"]}", 400, "_up-to-date");
}

static void stack_is_served_without_its_inputs_authors_and_failure_texts(void **state)
{
    Swarm__V1__StackRevision revision = SWARM__V1__STACK_REVISION__INIT, *revisions = &revision;
    Swarm__V1__StackFailure failure = SWARM__V1__STACK_FAILURE__INIT;
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__Stack stack = SWARM__V1__STACK__INIT;
    char planted[] = "{\"a\":\"planted\"}";
    struct txn *x = model_begin(&f.m);

    (void)state;
    stack.inputs = attempt.author = revision.author = revision.failure = planted;
    failure.text = failure.output = planted;
    attempt.failure = attempt.withdrawal_failure = &failure;
    attempt.phase = STACK_PHASE(FAILED);
    stack.attempt = &attempt;
    stack.revisions = &revisions;
    stack.n_revisions = 1;
    revision.number = 7;
    (void)resource_create(x, RESOURCE_STACK, "shop", &stack);
    model_commit(&f.m, x);
    expect("GET", "/stacks", 200, "\"State\":\"failed\"");
    expect("GET", "/stacks/shop", 200, "\"Revisions\":[{\"Number\":7");
    expect("GET", "/stacks?folder=a", 400, "parameter 'folder'");
    expect("GET", "/stacks/shop/watch", 404, "page not found");
    expect("DELETE", "/stacks/shop", 404, "page not found");
}

static void long_list_waits_for_the_reader_and_stays_valid(void **state)
{
    struct answer a;
    json_t *list;

    (void)state;
    model_scale(&f.m, t.service, 4000);
    model_settle(&f.m);
    answer_ask(&a, t.worker, "GET", "/tasks", NULL);
    turns();
    assert_non_null(a.req);
    for (int i = 0; i < 1000 && a.req != NULL; i++) {
        http_exchange_drained(a.req);
        turns();
    }
    assert_null(strstr(sw_buf_str(&a.body), "planted"));
    list = json_loads(sw_buf_str(&a.body), 0, NULL);
    assert_int_equal(json_array_size(list), 4000);
    json_decref(list);
    answer_is(&a, 200, "]\n");
}

static void event_stream_ends_when_the_label_is_removed(void **state)
{
    struct answer a;

    (void)state;
    answer_ask(&a, t.worker, "GET", "/events", NULL);
    turns();
    model_scale(&f.m, t.service, 3);
    turns();
    assert_non_null(a.req);
    model_node_label(&f.m, t.node, READ_ONLY_LABEL, "false");
    model_scale(&f.m, t.service, 4);
    turns();
    assert_null(strstr(sw_buf_str(&a.body), "\"replicas.new\":\"4\""));
    answer_is(&a, 200, "\"replicas.new\":\"3\"");
}

static void event_streams_of_a_node_are_limited(void **state)
{
    struct answer open[QUOTA_STREAMS_MAX];

    (void)state;
    for (size_t i = 0; i < QUOTA_STREAMS_MAX; i++)
        answer_ask(&open[i], t.worker, "GET", "/events", NULL);
    turns();
    expect("GET", "/events", 429, "16 read-only event streams");
    expect("GET", "/services", 200, "web");
    hang_up(&open[0]);
    turns();
    answer_ask(&open[0], t.worker, "GET", "/events", NULL);
    turns();
    for (size_t i = 0; i < QUOTA_STREAMS_MAX; i++) {
        assert_int_equal(open[i].status, 200);
        hang_up(&open[i]);
    }
}

/* ---- the quota ------------------------------------------------------------------------------- */

static void count_start(struct quota_request *r)
{
    (void)r;
    t.started++;
}

static void requests_beyond_the_limit_wait_and_then_are_refused(void **state)
{
    struct quota_request r[QUOTA_WAITING_MAX + 1];
    struct quota *q = quota_new(&t.loop);
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(r); i++) {
        r[i] = (struct quota_request){ .start = count_start };
        assert_int_equal(quota_enter(q, 1, &r[i], &err), i < 64 ? 0 : SW_E_EXHAUSTED);
    }
    turns();
    assert_int_equal(t.started, 4);
    quota_leave(&r[0]);
    turns();
    assert_int_equal(t.started, 5);
    for (size_t i = 1; i < QUOTA_WAITING_MAX; i++)
        quota_leave(&r[i]);
    quota_free(q);
}

static void expensive_request_delays_only_its_own_node(void **state)
{
    struct quota_request own = { .start = count_start };
    struct quota_request other = { .start = count_start };
    struct quota *q = quota_new(&t.loop);
    struct sw_err err;

    (void)state;
    assert_int_equal(quota_enter(q, 1, &own, &err), 0);
    turns();
    for (int i = 0; i < 60; i++)
        quota_charge(&own, 500000000); /* a second of CPU time */
    quota_leave(&own);
    turns();
    assert_int_equal(quota_enter(q, 1, &own, &err), 0);
    assert_int_equal(quota_enter(q, 2, &other, &err), 0);
    turns();
    assert_false(own.started);
    assert_true(other.started);
    quota_leave(&own);
    quota_leave(&other);
    quota_free(q);
}

/* ---- the field filter ------------------------------------------------------------------------ */

/* @want is NULL if the text must be refused. Tries every size of piece. */
static void expect_filtered(const char *text, const char *want)
{
    static const struct json_field any[] = { { "*", NULL }, { NULL, NULL } };
    static const struct json_field inner[] = { { "b", NULL }, { NULL, NULL } };
    static const struct json_field fields[] = {
        { "a", inner }, { "map", any }, { "v", NULL }, { NULL, NULL }
    };
    const size_t len = strlen(text);

    for (size_t piece = 1; piece <= len; piece++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
        struct json_filter filter;
        bool ok = true;

        json_filter_init(&filter, fields);
        for (size_t at = 0; at < len; at += piece)
            ok = json_filter_write(&filter, text + at, SW_MIN(piece, len - at), &out);
        json_filter_fini(&filter);
        assert_int_equal(ok, want != NULL);
        if (want != NULL)
            assert_string_equal(sw_buf_str(&out), want);
    }
}

static void filter_keeps_only_listed_members(void **state)
{
    (void)state;
    expect_filtered("[{\"x\":1,\"v\":2,\"y\":[{},[3]],\"a\":{\"v\":4,\"b\":null},\"z\":{}},{}]\n",
                    "[{\"v\":2,\"a\":{\"b\":null}},{}]\n");
    expect_filtered("{\"a\":[{\"b\":1,\"c\":2},{\"c\":3}],\"v\":[\"p\",\"q\"]}",
                    "{\"a\":[{\"b\":1},{}],\"v\":[\"p\",\"q\"]}");
    expect_filtered("{\"vv\":1,\"\":2,\"V\":3}\n{\"v\":4}\n", "{}\n{\"v\":4}\n");
}

static void filter_empties_an_object_where_a_value_was_listed(void **state)
{
    (void)state;
    expect_filtered("{\"v\":{\"new\":1},\"map\":{\"k\":{\"new\":2}}}",
                    "{\"v\":{},\"map\":{\"k\":{}}}");
}

static void filter_ignores_syntax_inside_strings(void **state)
{
    (void)state;
    expect_filtered(
        "{\"x\":\"\\\",\\\"v\\\":\\\"}\",\"y\":\"\\\\\",\"map\":{\"k\\\":\":\"],{\\\\\"}}",
        "{\"map\":{\"k\\\":\":\"],{\\\\\"}}");
}

static void filter_refuses_other_text(void **state)
{
    (void)state;
    expect_filtered("plain text", NULL);
    expect_filtered("\"a string\"", NULL);
    expect_filtered("{\"v\":1]", NULL);
    expect_filtered("[1:2]", NULL);
    expect_filtered("{:1}", NULL);
    expect_filtered("[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]", NULL);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(worker_needs_the_label),
        T(leader_enforces_the_allowlist_itself),
        T(stack_is_served_without_its_inputs_authors_and_failure_texts),
        T(long_list_waits_for_the_reader_and_stays_valid),
        T(event_stream_ends_when_the_label_is_removed),
        T(event_streams_of_a_node_are_limited),
        T(requests_beyond_the_limit_wait_and_then_are_refused),
        T(expensive_request_delays_only_its_own_node),
        cmocka_unit_test(filter_keeps_only_listed_members),
        cmocka_unit_test(filter_empties_an_object_where_a_value_was_listed),
        cmocka_unit_test(filter_ignores_syntax_inside_strings),
        cmocka_unit_test(filter_refuses_other_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
