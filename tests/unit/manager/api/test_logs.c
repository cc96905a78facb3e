/* SPDX-License-Identifier: Apache-2.0
 * Service logs: their order, interrupted streams, and a client that reads slowly or stalls. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/macro.h"
#include "common/http/exchange.h"
#include "common/rules/label.h"
#include "manager/api/api.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/unit/manager/api/control/fake.h"

#define LINES     150000u
#define PER_CHUNK 500u

#define ATTRIBUTES "os=debian"

static struct {
    uv_loop_t loop;
    struct http_router *router;
    struct api *api;
    struct sw_rpc_conn *conn[2]; /* the manager's end, the node's end */
    struct sw_rpc_method method;
    struct sw_rpc_stream *log; /* the node's end of the log stream */
    unsigned sent;             /* lines */
    struct http_request *req;
    size_t got;     /* bytes of the answer */
    size_t untaken; /* bytes that the client has not read yet */
    size_t most;
    bool hold; /* the node keeps its streams open in @held */
    struct sw_rpc_stream *held[512];
    size_t n_held;
    Swarm__V1__LogsRequest *asked; /* the last one */
    struct sw_buf text;            /* the answer, while @hold is set */
} t;

/* ---- a node with a long log ------------------------------------------------------------------ */

static void send_more(void)
{
    int r = 0;

    while (t.sent < LINES && r == 0) {
        Swarm__V1__LogsChunk *c = pb_new(&swarm__v1__logs_chunk__descriptor);
        struct sw_err err;

        for (unsigned i = 0; i < PER_CHUNK; i++) {
            Swarm__V1__LogMessage *m = pb_new(&swarm__v1__log_message__descriptor);

            assert_int_equal(pb_set_bytes(&m->data, "x\n", 2), 0);
            m->stream = 1;
            assert_int_equal(pb_add(&c->n_messages, &c->messages, m), 0);
        }
        assert_int_equal(pb_set_string(&c->attributes, ATTRIBUTES), 0);
        r = sw_rpc_stream_send_msg(t.log, &c->base, &err);
        assert_true(r >= 0);
        t.sent += PER_CHUNK;
        pb_free(c);
    }
    if (t.sent == LINES && t.log != NULL) {
        sw_rpc_stream_end(t.log);
        t.log = NULL;
    }
}

static void on_asked(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct sw_err err;

    (void)arg;
    pb_free(t.asked);
    assert_int_equal(pb_unpack(&swarm__v1__logs_request__descriptor, bytes, len, &t.asked, &err),
                     0);
    if (t.hold) {
        t.held[t.n_held++] = s;
        return;
    }
    t.log = s;
    send_more();
}

static void on_writable(struct sw_rpc_stream *s, void *arg)
{
    (void)s;
    (void)arg;
    if (t.log != NULL)
        send_more();
}

static void on_open(struct sw_rpc_stream *s, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { on_asked, NULL, on_writable, NULL };

    sw_rpc_stream_set_cb(s, &cb, arg);
}

/* ---- the client ------------------------------------------------------------------------------ */

static void on_start(void *transport, const struct http_answer_head *head)
{
    (void)transport;
    assert_int_equal(head->status, 200);
}

static size_t on_write(void *transport, const void *data, size_t len)
{
    (void)transport;
    t.got += len;
    if (t.hold) {
        sw_buf_add(&t.text, data, len);
        return 0;
    }
    t.untaken += len;
    t.most = SW_MAX(t.most, t.untaken);
    return t.untaken;
}

static void on_read(void *transport, bool on)
{
    (void)transport;
    (void)on;
}

static void on_end(void *transport, enum http_end how)
{
    (void)transport;
    assert_int_equal(how, HTTP_END_OK);
    t.req = NULL;
}

static void turns(void)
{
    for (int i = 0; i < 50; i++)
        (void)uv_run(&t.loop, UV_RUN_NOWAIT);
}

/* ---- the manager ----------------------------------------------------------------------------- */

static bool yes(void *arg)
{
    (void)arg;
    return true;
}

static struct sw_rpc_conn *of_session(void *arg, uint64_t node)
{
    (void)arg;
    (void)node;
    return t.conn[0];
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    (void)err;
    (void)arg;
    t.conn[conn == t.conn[1]] = NULL;
}

static int setup(void **state)
{
    static const struct node_conns conns = { .of_session = of_session };
    struct http_router_options ro = { .engine = true };
    struct api_options o = {
        .loop = &t.loop, .control = &f.c, .is_leader = yes, .has_leader = yes, .conns = &conns
    };
    struct test_rpc_end manager = { .on_down = on_down };
    struct test_rpc_end node;
    struct sw_err err;

    memset(&t, 0, sizeof(t));
    (void)fake_setup(state);
    t.method = (struct sw_rpc_method){
        SWARM__V1__METHOD__METHOD_LOGS, "logs", SW_RPC_MANAGER, 0, on_open, NULL, NULL
    };
    manager.sees.purpose = SW_RPC_NODE;
    manager.sees.kind = SW_RPC_MANAGER;
    node = manager;
    node.methods = &t.method;
    node.n_methods = 1;
    assert_int_equal(uv_loop_init(&t.loop), 0);
    test_rpc_pair(&t.loop, &manager, &node, t.conn);
    assert_int_equal(http_router_new(&t.router, &ro, &err), 0);
    t.api = api_new(&o);
    assert_int_equal(api_add_routes(t.api, t.router, &err), 0);
    turns();
    return 0;
}

static int teardown(void **state)
{
    api_free(t.api);
    for (int i = 0; i < 2; i++)
        sw_rpc_conn_close(t.conn[i]);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    pb_free(t.asked);
    sw_buf_fini(&t.text);
    return fake_teardown(state);
}

static void a_slow_reader_gets_every_line(void **state)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    struct http_exchange_head head = { .method = "GET",
                                       .target = "/services/web/logs?stdout=1&details=1&tail=all" };
    size_t line = 8 + 2 +
                  strlen(ATTRIBUTES ",com.docker.swarm.node.id=,com.docker.swarm.service.id=,"
                                    "com.docker.swarm.task.id= ") +
                  (size_t)3 * SW_ID_CHARS;
    struct sw_err err;

    (void)state;
    (void)model_node(&f.m, "a", 4000000000, 1 << 30);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    model_run(&f.m);
    assert_int_equal(http_exchange_new(&t.req, t.router, &head, &ops, &t, &err), 0);
    turns();
    assert_true(t.sent < LINES); /* back-pressure reaches the node */
    for (int i = 0; i < 1000 && t.req != NULL; i++) {
        t.untaken = 0;
        http_exchange_drained(t.req);
        turns();
    }
    assert_null(t.req);
    assert_int_equal(t.got, LINES * line);
    assert_true(t.most < 4 * HTTP_STREAM_HIGH);
}

static void logs_of_many_tasks_are_read_a_few_at_a_time(void **state)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    struct http_exchange_head head = { .method = "GET", .target = "/services/web/logs?stdout=1" };
    struct sw_err err;
    size_t asked = 0;

    (void)state;
    t.hold = true;
    (void)model_node(&f.m, "a", 4000000000, 1 << 30);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", 300));
    model_run(&f.m);
    assert_int_equal(http_exchange_new(&t.req, t.router, &head, &ops, &t, &err), 0);
    for (int i = 0; i < 100 && t.req != NULL; i++) {
        turns();
        assert_in_range(t.n_held, 0, 64);
        asked += t.n_held;
        while (t.n_held > 0)
            sw_rpc_stream_end(t.held[--t.n_held]);
    }
    assert_null(t.req);
    assert_int_equal(asked, 300);
}

/* Sends a line whose text is its timestamp. */
static void send_line(struct sw_rpc_stream *s, uint64_t ns)
{
    Swarm__V1__LogsChunk c = SWARM__V1__LOGS_CHUNK__INIT;
    Swarm__V1__LogMessage m = SWARM__V1__LOG_MESSAGE__INIT;
    Swarm__V1__LogMessage *list = &m;
    struct sw_err err;

    m.stream = 1;
    m.timestamp_ns = ns;
    m.data = (ProtobufCBinaryData){ sizeof(ns), (uint8_t *)&ns };
    c.n_messages = 1;
    c.messages = &list;
    assert_true(sw_rpc_stream_send_msg(s, &c.base, &err) >= 0);
}

/* The answer must be the lines of send_line() for 1, 2, ... @n. */
static void expect_lines(uint64_t n)
{
    assert_int_equal(t.text.len, n * 16);
    for (uint64_t ns = 1; ns <= n; ns++)
        assert_memory_equal(t.text.data + ns * 16 - 8, &ns, 8);
}

static void ask_held(const char *target, uint64_t replicas)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    struct http_exchange_head head = { .method = "GET", .target = target };
    struct sw_err err;

    t.hold = true;
    (void)model_node(&f.m, "a", 4000000000, 1 << 30);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", replicas));
    model_run(&f.m);
    assert_int_equal(http_exchange_new(&t.req, t.router, &head, &ops, &t, &err), 0);
    turns();
}

static void lines_of_many_tasks_are_merged_by_time(void **state)
{
    uint64_t first = 300;

    (void)state;
    ask_held("/services/web/logs?stdout=1", 300);
    for (int i = 0; i < 100 && t.req != NULL; i++) {
        for (; t.n_held > 0; first--) {
            send_line(t.held[--t.n_held], first);
            send_line(t.held[t.n_held], first + 300);
            sw_rpc_stream_end(t.held[t.n_held]);
        }
        turns();
    }
    assert_null(t.req);
    expect_lines(600);
}

static void followed_log_resumes_after_its_last_line(void **state)
{
    struct sw_err err;

    (void)state;
    ask_held("/services/web/logs?stdout=1&follow=1&tail=5", 1);
    assert_false(t.asked->follow);
    assert_int_equal(t.asked->tail, 5);
    send_line(t.held[0], 1);
    sw_rpc_stream_end(t.held[0]);
    turns();
    assert_true(t.asked->follow);
    assert_int_equal(t.asked->since_ns, 2);
    send_line(t.held[1], 2);
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "connection lost");
    sw_rpc_stream_fail(t.held[1], &err);
    for (int i = 0; i < 1000 && t.n_held < 3; i++)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    assert_int_equal(t.asked->since_ns, 3);
    assert_int_equal(t.asked->tail, -1);
    send_line(t.held[2], 3);
    sw_rpc_stream_end(t.held[2]);
    model_delete(&f.m, view_by_name(f.m.view, VIEW_SERVICE, "web")->key);
    turns();
    assert_null(t.req);
    expect_lines(3);
}

static void followed_log_continues_after_a_clock_was_set_back(void **state)
{
    (void)state;
    ask_held("/services/web/logs?stdout=1&follow=1", 1);
    send_line(t.held[0], 1000);
    send_line(t.held[0], 5);
    sw_rpc_stream_end(t.held[0]);
    turns();
    assert_int_equal(t.asked->since_ns, 6);
    sw_rpc_stream_end(t.held[1]);
    model_delete(&f.m, view_by_name(f.m.view, VIEW_SERVICE, "web")->key);
    turns();
    assert_null(t.req);
}

static uint64_t create_in_stack(const char *name, const char *stack, uint64_t replicas)
{
    Swarm__V1__Service *s = build_service(name, replicas);
    uint64_t key;

    build_label(s, SW_LABEL_STACK, stack);
    key = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    return key;
}

static void lines_of_a_stack_are_merged_by_time(void **state)
{
    (void)state;
    (void)model_node(&f.m, "b", 4000000000, 1 << 30);
    (void)create_in_stack("shop_web", "shop", 2);
    (void)create_in_stack("blog_web", "blog", 1);
    (void)create_in_stack("shop_db", "shop", 1);
    ask_held("/stacks/shop/logs?stdout=1", 1);
    assert_int_equal(t.n_held, 3);
    for (uint64_t i = 0; i < 3; i++) {
        send_line(t.held[i], 3 - i);
        send_line(t.held[i], 6 - i);
        sw_rpc_stream_end(t.held[i]);
        turns();
    }
    assert_null(t.req);
    expect_lines(6);
}

static void followed_stack_gains_services_and_ends_with_its_last_one(void **state)
{
    uint64_t web = create_in_stack("shop_web", "shop", 0);
    uint64_t db;

    (void)state;
    ask_held("/stacks/shop/logs?stdout=1&follow=1", 1);
    (void)create_in_stack("blog_web", "blog", 1);
    db = create_in_stack("shop_db", "shop", 1);
    turns();
    assert_int_equal(t.n_held, 1);
    send_line(t.held[0], 1);
    sw_rpc_stream_end(t.held[0]);
    model_delete(&f.m, db);
    turns();
    assert_non_null(t.req);
    model_delete(&f.m, web);
    turns();
    assert_null(t.req);
    expect_lines(1);
}

static void only_a_task_that_ran_causes_a_warning(void **state)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    struct http_exchange_head head = { .method = "GET", .target = "/services/web/logs?stdout=1" };
    Swarm__V1__TaskStatus *status;
    struct sw_err err;

    (void)state;
    t.hold = true;
    (void)model_node(&f.m, "a", 4000000000, 1 << 30);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    model_run(&f.m);
    status = ((Swarm__V1__Task *)view_after(f.m.view, VIEW_TASK, 0)->msg)->status;
    status->state = SWARM__V1__TASK_STATE__TASK_FAILED;
    for (int ran = 0; ran <= 1; ran++) {
        pb_set_string(&status->container_id, ran ? "0123" : "");
        assert_int_equal(http_exchange_new(&t.req, t.router, &head, &ops, &t, &err), 0);
        turns();
        (void)sw_err_set(&err, SW_E_NOT_FOUND, "no log");
        sw_rpc_stream_fail(t.held[ran], &err);
        turns();
        assert_null(t.req);
        assert_int_equal(t.text.len > 0, ran);
    }
}

static void tail_takes_from_ended_tasks_only_what_the_replica_lacks(void **state)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    struct http_exchange_head head = { .method = "GET",
                                       .target = "/services/web/logs?stdout=1&tail=3" };
    uint64_t web, tasks[3];
    struct sw_err err;

    (void)state;
    t.hold = true;
    (void)model_node(&f.m, "a", 4000000000, 1 << 30);
    web = model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    model_run(&f.m);
    for (size_t i = 0; i < 3; i++) {
        if (i > 0)
            model_report(&f.m, tasks[i - 1], TASK_STATE(FAILED));
        model_run(&f.m);
        model_advance(&f.m, MODEL_S(60));
        model_run(&f.m);
        tasks[i] = model_in_slot(&f.m, web, 1);
    }
    assert_int_equal(http_exchange_new(&t.req, t.router, &head, &ops, &t, &err), 0);
    turns();
    assert_int_equal(t.asked->task, tasks[2]);
    send_line(t.held[0], 3);
    sw_rpc_stream_end(t.held[0]);
    turns();
    assert_int_equal(t.asked->task, tasks[1]);
    assert_int_equal(t.asked->tail, 2);
    send_line(t.held[1], 1);
    send_line(t.held[1], 2);
    sw_rpc_stream_end(t.held[1]);
    turns();
    assert_null(t.req);
    assert_int_equal(t.n_held, 2);
    expect_lines(3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(lines_of_many_tasks_are_merged_by_time, setup, teardown),
        cmocka_unit_test_setup_teardown(followed_log_resumes_after_its_last_line, setup, teardown),
        cmocka_unit_test_setup_teardown(followed_log_continues_after_a_clock_was_set_back, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(tail_takes_from_ended_tasks_only_what_the_replica_lacks,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_slow_reader_gets_every_line, setup, teardown),
        cmocka_unit_test_setup_teardown(logs_of_many_tasks_are_read_a_few_at_a_time, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(lines_of_a_stack_are_merged_by_time, setup, teardown),
        cmocka_unit_test_setup_teardown(followed_stack_gains_services_and_ends_with_its_last_one,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_task_that_ran_causes_a_warning, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
