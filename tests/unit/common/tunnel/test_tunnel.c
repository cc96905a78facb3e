/* SPDX-License-Identifier: Apache-2.0
 * A tunnel between two routers on one loop. The test is both the HTTP client at one end and the
 * handler at the other. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/http/exchange.h"
#include "common/tunnel/tunnel.h"
#include "swarm/v1/tunnel.pb-c.h"
#include "tests/lib/test_rpc_pair.h"

#define METHOD       7
#define BUFFERED_MAX ((size_t)1 << 20)

static const char block[16384];

static struct {
    uv_loop_t loop;
    struct http_router *near, *far;
    struct sw_rpc_conn *conn[2];
    struct sw_rpc_method method;
    uint64_t accept_ms;
    bool serves;                  /* false: the test gets the stream */
    struct sw_rpc_stream *stream; /* the far end */

    struct http_request *client; /* NULL once it is finished */
    int status;
    enum http_answer kind;
    enum http_end end;
    struct sw_buf output;
    size_t unread;
    bool reading;
    struct sw_err failure;
    enum tunnel_progress progress;

    struct http_request *handled; /* at the far end; NULL once its client is gone */
    struct sw_buf input;
    bool input_ended;
    bool drained;
} t;

static void turns(void)
{
    for (int i = 0; i < 50; i++)
        (void)uv_run(&t.loop, UV_RUN_NOWAIT);
}

/* ---- the HTTP client ------------------------------------------------------------------------- */

static void op_start(void *transport, const struct http_answer_head *head)
{
    (void)transport;
    t.status = head->status;
    t.kind = head->kind;
    sw_buf_add(&t.output, head->body, head->len);
    sw_free(head->body);
}

static size_t op_write(void *transport, const void *data, size_t len)
{
    (void)transport;
    sw_buf_add(&t.output, data, len);
    return t.unread += len;
}

static void op_read(void *transport, bool on)
{
    (void)transport;
    t.reading = on;
}

static void op_end(void *transport, enum http_end how)
{
    (void)transport;
    t.end = how;
    t.client = NULL;
}

static void request(const char *method, int64_t body_len)
{
    static const struct http_exchange_ops ops = { op_start, op_write, op_read, op_end };
    static const struct http_header headers[] = { { "Connection", "Upgrade" },
                                                  { "Upgrade", "tcp" },
                                                  { "Authorization", "secret" } };
    const struct http_exchange_head head = { .method = method,
                                             .target = "/x?a=b",
                                             .headers = headers,
                                             .n_headers = SW_ARRAY_LEN(headers),
                                             .body_len = body_len,
                                             .can_hijack = true };
    struct sw_err err;

    assert_int_equal(http_exchange_new(&t.client, t.near, &head, &ops, NULL, &err), 0);
    turns();
}

static void on_failed(void *arg, struct http_request *req, enum tunnel_progress progress,
                      const struct sw_err *err)
{
    (void)arg;
    t.failure = *err;
    t.progress = progress;
    http_abort(req);
}

static void on_near(struct http_request *req, void *arg)
{
    static const char *const headers[] = { "Connection", "Upgrade", NULL };

    (void)arg;
    tunnel_request(req, &(struct tunnel_options){ &t.loop, t.conn[0], METHOD, headers, t.accept_ms,
                                                  on_failed, NULL });
}

/* ---- the handler ----------------------------------------------------------------------------- */

static void on_input(struct http_request *req, const void *data, size_t len, void *arg)
{
    (void)req;
    (void)arg;
    sw_buf_add(&t.input, data, len);
    t.input_ended = len == 0;
}

static void on_drain(struct http_request *req, void *arg)
{
    (void)req;
    (void)arg;
    t.drained = true;
}

static void on_gone(struct http_request *req, void *arg)
{
    (void)arg;
    t.handled = NULL;
    http_abort(req);
}

static void on_far(struct http_request *req, void *arg)
{
    (void)arg;
    t.handled = req;
    http_on_close(req, on_gone, NULL);
    http_on_drain(req, on_drain, NULL);
}

static void on_open(struct sw_rpc_stream *stream, void *arg)
{
    static const struct sw_rpc_stream_cb ignore = { 0 };

    (void)arg;
    t.stream = stream;
    if (t.serves)
        tunnel_serve(stream, &t.loop, t.far);
    else
        sw_rpc_stream_set_cb(stream, &ignore, NULL);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    (void)err;
    (void)arg;
    t.conn[conn == t.conn[1]] = NULL;
}

static int setup(void **state)
{
    static const struct http_route near[] = { { "PUT", "/x", on_near, HTTP_BODY_STREAM, 0 },
                                              { "*", "/x", on_near, HTTP_BODY_WHOLE, 0 } };
    static const struct http_route far[] = { { "PUT", "/x", on_far, HTTP_BODY_STREAM, 0 },
                                             { "*", "/x", on_far, HTTP_BODY_WHOLE, 0 } };
    const struct http_router_options options = { 0 };
    struct test_rpc_end client = { .sees = { .purpose = SW_RPC_NODE, .kind = SW_RPC_MANAGER },
                                   .on_down = on_down };
    struct test_rpc_end server = client;
    struct sw_err err;

    (void)state;
    memset(&t, 0, sizeof(t));
    t.serves = true;
    t.accept_ms = 600000;
    t.method = (struct sw_rpc_method){ METHOD, "tunnel", SW_RPC_MANAGER, 0, on_open, NULL, NULL };
    server.methods = &t.method;
    server.n_methods = 1;
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(http_router_new(&t.near, &options, &err), 0);
    assert_int_equal(http_router_new(&t.far, &options, &err), 0);
    assert_int_equal(http_router_add(t.near, near, SW_ARRAY_LEN(near), NULL, &err), 0);
    assert_int_equal(http_router_add(t.far, far, SW_ARRAY_LEN(far), NULL, &err), 0);
    test_rpc_pair(&t.loop, &client, &server, t.conn);
    turns();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++)
        sw_rpc_conn_close(t.conn[i]);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    assert_null(t.client);
    http_router_free(t.near);
    http_router_free(t.far);
    sw_buf_fini(&t.output);
    sw_buf_fini(&t.input);
    return 0;
}

static void hijack(void)
{
    request("POST", 0);
    http_hijack(t.handled, "application/vnd.docker.raw-stream");
    http_on_body(t.handled, on_input, NULL);
    turns();
    assert_int_equal(t.status, 101);
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void request_arrives_with_its_body_and_only_the_listed_headers(void **state)
{
    (void)state;
    request("POST", 5);
    http_exchange_body(t.client, "hello", 5);
    http_exchange_body_end(t.client);
    turns();
    assert_string_equal(http_body(t.handled, NULL), "hello");
    assert_string_equal(http_query(t.handled, "a"), "b");
    assert_true(http_wants_upgrade(t.handled));
    assert_null(http_header(t.handled, "Authorization"));
    http_reply(t.handled, 409, "text/plain", "no", 2);
    turns();
    assert_int_equal(t.status, 409);
    assert_int_equal(t.kind, HTTP_ANSWER_WHOLE);
    assert_string_equal(sw_buf_str(&t.output), "no");
}

static void long_whole_response_arrives_complete(void **state)
{
    (void)state;
    request("GET", 0);
    http_reply_owned(t.handled, 200, NULL, sw_calloc(1, 200000), 200000);
    turns();
    assert_null(t.client);
    assert_int_equal(t.end, HTTP_END_OK);
    assert_int_equal(t.output.len, 200000);
}

static void output_continues_after_a_half_close(void **state)
{
    (void)state;
    hijack();
    http_exchange_body(t.client, "input", 5);
    http_exchange_body_end(t.client);
    turns();
    assert_string_equal(sw_buf_str(&t.input), "input");
    assert_true(t.input_ended);
    (void)http_stream_write(t.handled, "output", 6);
    http_stream_end(t.handled);
    turns();
    assert_string_equal(sw_buf_str(&t.output), "output");
    assert_int_equal(t.end, HTTP_END_OK);
}

static void client_that_does_not_read_pauses_the_handler(void **state)
{
    size_t written = 0;

    (void)state;
    hijack();
    for (t.drained = true; t.drained && written < 2 * BUFFERED_MAX; written += sizeof(block)) {
        t.drained = http_stream_write(t.handled, block, sizeof(block)) <= HTTP_STREAM_HIGH;
        turns();
    }
    assert_in_range(written, HTTP_STREAM_HIGH, BUFFERED_MAX);
    for (int i = 0; i < 4; i++) {
        t.unread = 0;
        http_exchange_drained(t.client);
        turns();
    }
    assert_true(t.drained);
    assert_int_equal(t.output.len, written);
}

static void handler_that_does_not_read_pauses_the_upload(void **state)
{
    size_t sent = 0;

    (void)state;
    request("PUT", -1);
    for (; t.reading && sent < 2 * BUFFERED_MAX; sent += sizeof(block)) {
        http_exchange_body(t.client, block, sizeof(block));
        turns();
    }
    assert_in_range(sent, sizeof(block), BUFFERED_MAX);
    http_on_body(t.handled, on_input, NULL);
    turns();
    assert_true(t.reading);
    http_exchange_body_end(t.client);
    turns();
    assert_int_equal(t.input.len, sent);
    assert_true(t.input_ended);
}

static void handler_learns_that_the_client_has_gone(void **state)
{
    (void)state;
    hijack();
    http_exchange_gone(t.client);
    turns();
    assert_null(t.handled);
    assert_int_equal(t.failure.code, 0);
}

static void aborted_response_does_not_look_complete(void **state)
{
    (void)state;
    request("GET", 0);
    http_stream_start(t.handled, 200, NULL);
    (void)http_stream_write(t.handled, "half", 4);
    http_abort(t.handled);
    turns();
    assert_string_equal(sw_buf_str(&t.output), "half");
    assert_int_equal(t.progress, TUNNEL_RESPONDING);
    assert_int_equal(t.failure.code, SW_E_UNAVAILABLE);
}

static void silent_peer_fails_the_request_before_its_body_is_read(void **state)
{
    (void)state;
    t.serves = false;
    t.accept_ms = 1;
    request("PUT", -1);
    for (int i = 0; i < 100 && t.client != NULL; i++)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    assert_int_equal(t.failure.code, SW_E_DEADLINE);
    assert_int_equal(t.progress, TUNNEL_NOT_ACCEPTED);
    assert_false(t.reading);
}

static void peer_with_another_role_is_refused(void **state)
{
    (void)state;
    t.method.allow = SW_RPC_WORKER;
    request("GET", 0);
    assert_int_equal(t.failure.code, SW_E_PERMISSION);
    assert_null(t.handled);
}

static void invalid_responses_are_refused(void **state)
{
    static const struct {
        int kind;
        uint32_t status;
    } cases[] = { { SWARM__V1__TUNNEL_RESPONSE__KIND__HIJACK, 101 }, /* during an upload */
                  { SWARM__V1__TUNNEL_RESPONSE__KIND__WHOLE, 101 },
                  { SWARM__V1__TUNNEL_RESPONSE__KIND__STREAM, 0 },
                  { SWARM__V1__TUNNEL_RESPONSE__KIND__WHOLE, 307 },
                  { 9, 200 } };

    (void)state;
    t.serves = false;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        Swarm__V1__TunnelResponse r = SWARM__V1__TUNNEL_RESPONSE__INIT;
        struct sw_err err;

        r.kind = cases[i].kind;
        r.status = cases[i].status;
        t.failure.code = 0;
        request("PUT", -1);
        assert_int_equal(sw_rpc_stream_send(t.stream, NULL, 0, &err), 0);
        assert_int_equal(sw_rpc_stream_send_msg(t.stream, &r.base, &err), 0);
        turns();
        assert_int_equal(t.failure.code, SW_E_PROTOCOL);
    }
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(request_arrives_with_its_body_and_only_the_listed_headers),
        T(long_whole_response_arrives_complete),
        T(output_continues_after_a_half_close),
        T(client_that_does_not_read_pauses_the_handler),
        T(handler_that_does_not_read_pauses_the_upload),
        T(handler_learns_that_the_client_has_gone),
        T(aborted_response_does_not_look_complete),
        T(silent_peer_fails_the_request_before_its_body_is_read),
        T(peer_with_another_role_is_refused),
        T(invalid_responses_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
