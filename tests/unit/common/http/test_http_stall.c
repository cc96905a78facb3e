/* SPDX-License-Identifier: Apache-2.0
 * A client that stops reading a stream for which the handler has set a stall timeout. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "common/http/server.h"

static bool closed;

static void on_close(struct http_request *req, void *arg)
{
    (void)arg;
    closed = true;
    http_abort(req);
}

static void fill(struct http_request *req, void *arg)
{
    static const char piece[65536];

    (void)arg;
    while (http_stream_write(req, piece, sizeof(piece)) <= HTTP_STREAM_HIGH)
        continue;
}

static void endless(struct http_request *req, void *arg)
{
    http_set_stall_timeout(req, 1);
    http_stream_start(req, 200, "application/json");
    http_on_close(req, on_close, NULL);
    http_on_drain(req, fill, NULL);
    fill(req, arg);
}

static void on_give_up(uv_timer_t *timer)
{
    (void)timer;
    fail_msg("the connection is still open");
}

static void client_that_does_not_read_is_disconnected(void **state)
{
    static const struct http_route route = { "GET", "/", endless, HTTP_BODY_WHOLE, 0 };
    static const char request[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    struct sockaddr_un a = { .sun_family = AF_UNIX, .sun_path = "/tmp/swarm-test-stall-XXXXXX" };
    int client = socket(AF_UNIX, SOCK_STREAM, 0);
    struct http_router *router;
    struct http_server *server;
    uv_timer_t give_up;
    struct sw_err err;
    uv_loop_t loop;

    (void)state;
    close(mkstemp(a.sun_path));
    unlink(a.sun_path);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(http_router_new(&router, &(struct http_router_options){ 0 }, &err), 0);
    assert_int_equal(http_router_add(router, &route, 1, NULL, &err), 0);
    assert_int_equal(http_server_new(&server, &loop, router, NULL, &err), 0);
    assert_int_equal(http_server_listen_unix(server, a.sun_path, 0600, (gid_t)-1, &err), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&a, sizeof(a)), 0);
    assert_int_equal(write(client, request, strlen(request)), strlen(request));
    uv_timer_init(&loop, &give_up);
    uv_timer_start(&give_up, on_give_up, 30000, 0);
    while (!closed)
        uv_run(&loop, UV_RUN_ONCE);
    close(client);
    uv_close((uv_handle_t *)&give_up, NULL);
    http_server_close(server, NULL, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    http_router_free(router);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(client_that_does_not_read_is_disconnected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
