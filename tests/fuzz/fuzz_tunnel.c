/* SPDX-License-Identifier: Apache-2.0
 * The messages of a tunnel. The first byte selects who receives them: 0 a server, 1 the client of a
 * request without a body, 2 the client of an upload. Each message is preceded by its length in one
 * byte. */
// uses: swarm_tunnel PkgConfig::UV
#include <assert.h>
#include <stdint.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/http/exchange.h"
#include "common/tunnel/tunnel.h"
#include "tests/lib/test_rpc_pair.h"

#define METHOD 7

static uv_loop_t loop;
static struct http_router *router;
static struct sw_rpc_conn *conn[2];
static struct sw_rpc_stream *ours; /* on which the input is sent; NULL once closed */
static bool to_server;

static void turns(void)
{
    for (int i = 0; i < 4; i++)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
}

static void on_closed(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    (void)arg;
    ours = NULL;
}

static const struct sw_rpc_stream_cb ours_cb = { .on_close = on_closed };

static void on_open(struct sw_rpc_stream *s, void *arg)
{
    (void)arg;
    if (to_server) {
        tunnel_serve(s, &loop, router);
        return;
    }
    ours = s;
    sw_rpc_stream_set_cb(s, &ours_cb, NULL);
}

static void on_down(struct sw_rpc_conn *c, const struct sw_err *err, void *arg)
{
    (void)err;
    (void)arg;
    conn[c == conn[1]] = NULL;
}

static void on_gone(struct http_request *req, void *arg)
{
    (void)arg;
    http_abort(req);
}

static void echo(struct http_request *req, const void *data, size_t len, void *arg)
{
    (void)arg;
    if (len > 0)
        (void)http_stream_write(req, data, len);
    else
        http_stream_end(req);
}

static void on_failed(void *arg, struct http_request *req, enum tunnel_progress progress,
                      const struct sw_err *err)
{
    (void)arg;
    (void)progress;
    (void)err;
    http_abort(req);
}

static void handler(struct http_request *req, void *arg)
{
    static const char *const headers[] = { NULL };

    (void)arg;
    if (!to_server) {
        tunnel_request(req, &(struct tunnel_options){ &loop, conn[0], METHOD, headers, 60000,
                                                      on_failed, NULL });
        return;
    }
    if (http_has_whole_body(req))
        http_hijack(req, "text/plain");
    else
        http_stream_start(req, 200, NULL);
    http_on_close(req, on_gone, NULL);
    http_on_body(req, echo, NULL);
}

static void op_start(void *transport, const struct http_answer_head *head)
{
    (void)transport;
    assert(head->status >= 200 && head->status <= 599);
    sw_free(head->body);
}

static size_t op_write(void *transport, const void *data, size_t len)
{
    (void)transport;
    (void)data;
    (void)len;
    return 0;
}

static void op_read(void *transport, bool on)
{
    (void)transport;
    (void)on;
}

static void op_end(void *transport, enum http_end how)
{
    (void)transport;
    (void)how;
}

static void begin(uint8_t mode)
{
    static const struct http_exchange_ops ops = { op_start, op_write, op_read, op_end };
    const struct http_exchange_head head = { .method = mode == 2 ? "PUT" : "POST",
                                             .target = "/x",
                                             .body_len = mode == 2 ? -1 : 0,
                                             .can_hijack = true };
    struct http_request *req;
    struct sw_err err;

    to_server = mode == 0;
    if (to_server)
        (void)sw_rpc_stream_open(&ours, conn[0],
                                 &(struct sw_rpc_open){ .method = METHOD, .cb = &ours_cb }, &err);
    else
        (void)http_exchange_new(&req, router, &head, &ops, NULL, &err);
    turns();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct http_route routes[] = { { "PUT", "/x", handler, HTTP_BODY_STREAM, 0 },
                                                { "*", "/x", handler, HTTP_BODY_WHOLE, 0 } };
    static const struct sw_rpc_method method = {
        .method = METHOD, .name = "tunnel", .allow = SW_RPC_MANAGER, .on_open = on_open
    };
    const struct test_rpc_end end = { .sees = { .purpose = SW_RPC_NODE, .kind = SW_RPC_MANAGER },
                                      .methods = &method,
                                      .n_methods = 1,
                                      .on_down = on_down };
    struct sw_err err;

    if (size == 0)
        return 0;
    assert(uv_loop_init(&loop) == 0);
    assert(http_router_new(&router, &(struct http_router_options){ .engine = true }, &err) == 0);
    assert(http_router_add(router, routes, SW_ARRAY_LEN(routes), NULL, &err) == 0);
    test_rpc_pair(&loop, &end, &end, conn);
    turns();
    begin(data[0] % 3);
    for (size_t at = 1; ours != NULL && at < size && data[at] < size - at; at += 1u + data[at]) {
        (void)sw_rpc_stream_send(ours, data + at + 1, data[at], &err);
        turns();
    }
    for (int i = 0; i < 2; i++)
        sw_rpc_conn_close(conn[i]);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert(uv_loop_close(&loop) == 0);
    http_router_free(router);
    return 0;
}
