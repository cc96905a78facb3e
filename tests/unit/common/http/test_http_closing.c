/* SPDX-License-Identifier: Apache-2.0
 * Closing a server while clients are still connected. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "common/http/server.h"

static void count(struct http_request *req, void *arg)
{
    ++*(unsigned *)arg;
    http_reply(req, 200, "text/plain", "OK", 2);
}

/* The request arrives on a keep-alive connection. */
static void request_after_close_is_not_served(void **state)
{
    static const struct http_route route = { "GET", "/", count, HTTP_BODY_WHOLE, 0 };
    static const char ask[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    struct http_router_options opt = { .engine = false };
    struct sockaddr_un a = { .sun_family = AF_UNIX, .sun_path = "/tmp/swarm-test-closing-XXXXXX" };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct http_router *router;
    struct http_server *s;
    struct sw_err err;
    unsigned served = 0;
    char answer[512];
    uv_loop_t loop;

    (void)state;
    (void)close(mkstemp(a.sun_path));
    (void)unlink(a.sun_path);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(http_router_new(&router, &opt, &err), 0);
    assert_int_equal(http_router_add(router, &route, 1, &served, &err), 0);
    assert_int_equal(http_server_new(&s, &loop, router, NULL, &err), 0);
    assert_int_equal(http_server_listen_unix(s, a.sun_path, 0600, (gid_t)-1, &err), 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&a, sizeof(a)), 0);
    assert_int_equal(send(fd, ask, strlen(ask), MSG_NOSIGNAL), strlen(ask));
    while (recv(fd, answer, sizeof(answer), MSG_DONTWAIT) < 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(served, 1);
    http_server_close(s, NULL, NULL);
    assert_int_equal(send(fd, ask, strlen(ask), MSG_NOSIGNAL), strlen(ask));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(served, 1);
    (void)close(fd);
    http_router_free(router);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void on_gone(struct http_request *req, void *arg)
{
    ++*(unsigned *)arg;
    http_abort(req);
}

static void stay(struct http_request *req, void *arg)
{
    http_stream_start(req, 200, NULL);
    (void)http_stream_write(req, "x", 1);
    http_on_close(req, on_gone, arg);
}

static void on_turn(uv_timer_t *t)
{
    assert_int_equal(*(unsigned *)t->data, 1);
    uv_close((uv_handle_t *)t, NULL);
}

/* The owner of a server relies on this order to free what the requests use (see agent.c). */
static void requests_are_closed_before_a_later_timer_fires(void **state)
{
    static const struct http_route route = { "GET", "/", stay, HTTP_BODY_WHOLE, 0 };
    static const char ask[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    struct http_router_options opt = { .engine = false };
    struct sockaddr_un a = { .sun_family = AF_UNIX, .sun_path = "/tmp/swarm-test-closing-XXXXXX" };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct http_router *router;
    struct http_server *s;
    struct sw_err err;
    unsigned gone = 0;
    char answer[512];
    uv_timer_t turn;
    uv_loop_t loop;

    (void)state;
    (void)close(mkstemp(a.sun_path));
    (void)unlink(a.sun_path);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(http_router_new(&router, &opt, &err), 0);
    assert_int_equal(http_router_add(router, &route, 1, &gone, &err), 0);
    assert_int_equal(http_server_new(&s, &loop, router, NULL, &err), 0);
    assert_int_equal(http_server_listen_unix(s, a.sun_path, 0600, (gid_t)-1, &err), 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&a, sizeof(a)), 0);
    assert_int_equal(send(fd, ask, strlen(ask), MSG_NOSIGNAL), strlen(ask));
    while (recv(fd, answer, sizeof(answer), MSG_DONTWAIT) < 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    (void)uv_timer_init(&loop, &turn);
    turn.data = &gone;
    http_server_close(s, NULL, NULL);
    uv_update_time(&loop);
    (void)uv_timer_start(&turn, on_turn, 0, 0);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(gone, 1);
    (void)close(fd);
    http_router_free(router);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(request_after_close_is_not_served),
        cmocka_unit_test(requests_are_closed_before_a_later_timer_fires),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
