/* SPDX-License-Identifier: Apache-2.0
 * Tests sessions opened with POST /session and with Control.Session, using a client that serves
 * calls on them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/build/buildkit/session.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/grpc/field.h"
#include "common/grpc/grpc.h"
#include "common/http/exchange.h"
#include "common/io/timer.h"
#include "tests/lib/test_heap.h"

#define METHOD "/moby.filesync.v1.Auth/Credentials"

struct client { /* plays the Docker client, which serves calls on its session */
    struct grpc *g;
    struct sw_buf out;
    unsigned calls, closed;
    struct grpc_call *held;
};

struct fixture {
    struct test_heap heap;
    uv_loop_t loop;
    struct sessions *all;
    struct http_router *router;
    struct client client;
    int64_t waited_ms; /* the timeout last passed to sw_timer_start() */

    /* POST /session */
    struct http_request *req;
    int status;
    char upgrade[16];
    struct sw_buf answer;
    bool ended;

    /* Control.Session */
    struct grpc *control, *builder; /* the server's and the client's end of /grpc */
    struct sw_buf to_control, to_builder;
    struct grpc_call *tunnel;
    int tunnel_status;
};

static struct fixture *now; /* for the sw_timer_start() wrapper */

void __real_sw_timer_start(struct sw_timer *t, uint64_t ms);
void __wrap_sw_timer_start(struct sw_timer *t, uint64_t ms);
void __wrap_sw_timer_start(struct sw_timer *t, uint64_t ms)
{
    now->waited_ms = (int64_t)ms;
    __real_sw_timer_start(t, 0);
}

/* ---- the client's end of a session ---- */

static size_t to_us(void *arg, const void *p, size_t len)
{
    struct client *c = arg;

    sw_buf_add(&c->out, p, len);
    return 0;
}

static void on_message(void *arg, const void *p, size_t len)
{
    struct client *c = arg;

    (void)grpc_send(c->held, p, len);
    grpc_end(c->held, GRPC_OK, NULL, NULL, 0);
    c->held = NULL;
}

static void on_cancel(void *arg, int status, const char *text)
{
    (void)status;
    (void)text;
    ((struct client *)arg)->held = NULL;
}

static void on_call(void *arg, struct grpc_call *c)
{
    static const struct grpc_events events = { on_message, NULL, NULL, on_cancel };
    struct client *client = arg;

    client->calls++;
    client->held = c;
    grpc_serve(c, &events, client);
}

static void on_closed(void *arg, const struct sw_err *err)
{
    (void)err;
    ((struct client *)arg)->closed++;
}

static const struct grpc_ops client_ops = { to_us, on_call, on_closed };

static void begin(struct fixture *f)
{
    struct sw_err err;

    assert_int_equal(grpc_new(&f->client.g, &f->loop, true, &client_ops, &f->client, &err), 0);
}

/* ---- the connection of POST /session ---- */

static void on_start(void *transport, const struct http_answer_head *head)
{
    struct fixture *f = transport;

    f->status = head->status;
    for (size_t i = 0; i < head->n_headers; i++)
        if (strcmp(head->headers[i].name, "Upgrade") == 0)
            snprintf(f->upgrade, sizeof(f->upgrade), "%s", head->headers[i].value);
    if (head->kind == HTTP_ANSWER_WHOLE)
        sw_buf_add(&f->answer, head->body, head->len);
    sw_free(head->body);
}

static size_t on_write(void *transport, const void *data, size_t len)
{
    sw_buf_add(&((struct fixture *)transport)->answer, data, len);
    return 0;
}

static void on_read(void *transport, bool on)
{
    (void)transport;
    (void)on;
}

static void on_ended(void *transport, enum http_end how)
{
    struct fixture *f = transport;

    (void)how;
    f->ended = true;
    f->req = NULL;
}

static const struct http_exchange_ops http_ops = { on_start, on_write, on_read, on_ended };

static void on_session(struct http_request *req, void *arg)
{
    sessions_http(((struct fixture *)arg)->all, req);
}

static const struct http_route routes[] = { { "POST", "/session", on_session, HTTP_BODY_WHOLE,
                                              0 } };

static void post(struct fixture *f, const char *id)
{
    const struct http_header headers[] = {
        { "Host", "" },
        { "Connection", "Upgrade" },
        { "Upgrade", "h2c" },
        { "X-Docker-Expose-Session-Grpc-Method", "/grpc.health.v1.Health/Check" },
        { "X-Docker-Expose-Session-Grpc-Method", METHOD },
        { "X-Docker-Expose-Session-Sharedkey", "src:1234" },
        { "X-Docker-Expose-Session-Uuid", id },
    };
    const struct http_exchange_head head = { .method = "POST",
                                             .target = "/session",
                                             .headers = headers,
                                             .n_headers = SW_ARRAY_LEN(headers),
                                             .can_hijack = true };
    struct sw_err err;

    f->ended = false;
    assert_int_equal(http_exchange_new(&f->req, f->router, &head, &http_ops, f, &err), 0);
}

/* ---- Control.Session ---- */

static size_t to_builder(void *arg, const void *p, size_t len)
{
    sw_buf_add(&((struct fixture *)arg)->to_builder, p, len);
    return 0;
}

static size_t to_control(void *arg, const void *p, size_t len)
{
    sw_buf_add(&((struct fixture *)arg)->to_control, p, len);
    return 0;
}

static void on_control_call(void *arg, struct grpc_call *c)
{
    sessions_tunnel(((struct fixture *)arg)->all, c);
}

static void on_gone(void *arg, const struct sw_err *err)
{
    (void)arg;
    (void)err;
}

static void on_tunnel_message(void *arg, const void *p, size_t len)
{
    struct fixture *f = arg;
    struct field data;

    assert_int_equal(field_find(p, len, 1, &data), 1);
    grpc_input(f->client.g, data.p, data.len);
}

static void on_tunnel_end(void *arg, int status, const char *text)
{
    struct fixture *f = arg;

    (void)text;
    f->tunnel = NULL;
    f->tunnel_status = status;
}

static void open_tunnel(struct fixture *f, const char *id)
{
    static const struct grpc_ops control_ops = { to_builder, on_control_call, on_gone };
    static const struct grpc_ops builder_ops = { to_control, NULL, on_gone };
    static const struct grpc_events events = { on_tunnel_message, NULL, NULL, on_tunnel_end };
    const struct grpc_meta meta[] = {
        { "x-docker-expose-session-uuid", id, strlen(id) },
        { "x-docker-expose-session-grpc-method", "/a/b", 4 },
        { "x-docker-expose-session-grpc-method", METHOD, sizeof(METHOD) - 1 },
    };
    struct sw_err err;

    assert_int_equal(grpc_new(&f->control, &f->loop, true, &control_ops, f, &err), 0);
    assert_int_equal(grpc_new(&f->builder, &f->loop, false, &builder_ops, f, &err), 0);
    assert_int_equal(grpc_call_new(&f->tunnel, f->builder, "/moby.buildkit.v1.Control/Session",
                                   meta, SW_ARRAY_LEN(meta), &events, f, &err),
                     0);
}

/* ---- moving bytes between the two ends ------------------------------------------------------- */

static bool pass(struct sw_buf *from, struct grpc *to)
{
    struct sw_buf b = *from;

    if (b.len == 0 || to == NULL)
        return false;
    sw_buf_init(from);
    grpc_input(to, b.data, b.len);
    sw_buf_fini(&b);
    return true;
}

static void from_client(struct fixture *f)
{
    struct sw_buf b = f->client.out;
    struct sw_buf message = SW_BUF_INIT;

    if (b.len == 0)
        return;
    sw_buf_init(&f->client.out);
    if (f->req != NULL) {
        http_exchange_body(f->req, b.data, b.len);
    } else if (f->tunnel != NULL) {
        field_put(&message, 1, b.data, b.len);
        (void)grpc_send(f->tunnel, message.data, message.len);
        sw_buf_fini(&message);
    }
    sw_buf_fini(&b);
}

static void run(struct fixture *f)
{
    for (int i = 0; i < 30; i++) {
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
        if (f->status == 101)
            (void)pass(&f->answer, f->client.g);
        from_client(f);
        (void)pass(&f->to_control, f->control);
        (void)pass(&f->to_builder, f->builder);
    }
}

/* ---- tests ----------------------------------------------------------------------------------- */

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    const struct http_router_options opt = { 0 };
    struct sw_err err;

    test_heap_init(&f->heap);
    now = f;
    f->tunnel_status = -1;
    assert_int_equal(uv_loop_init(&f->loop), 0);
    f->all = sessions_new(&f->loop);
    assert_int_equal(http_router_new(&f->router, &opt, &err), 0);
    assert_int_equal(http_router_add(f->router, routes, 1, f, &err), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    sessions_free(f->all);
    assert_null(f->req);
    grpc_free(f->client.g);
    grpc_free(f->builder);
    grpc_free(f->control);
    http_router_free(f->router);
    sw_buf_fini(&f->answer);
    sw_buf_fini(&f->client.out);
    sw_buf_fini(&f->to_control);
    sw_buf_fini(&f->to_builder);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    test_heap_check(&f->heap);
    test_heap_fini(&f->heap);
    test_free(f);
    return 0;
}

struct waiter {
    struct session *s;
    struct sw_err err;
    unsigned done;
};

static void on_done(void *arg, struct session *s, const struct sw_err *err)
{
    struct waiter *w = arg;

    w->done++;
    w->s = s;
    if (err != NULL)
        w->err = *err;
}

struct answered {
    char text[16];
    int status;
};

static void on_answer(void *arg, const void *p, size_t len)
{
    struct answered *a = arg;

    snprintf(a->text, sizeof(a->text), "%.*s", (int)len, (const char *)p);
}

static void on_answer_end(void *arg, int status, const char *text)
{
    (void)text;
    ((struct answered *)arg)->status = status;
}

static const struct grpc_events answered = { on_answer, NULL, NULL, on_answer_end };

static void call(struct session *s, struct answered *a)
{
    struct grpc_call *c;
    struct sw_err err;

    *a = (struct answered){ .status = -1 };
    assert_int_equal(grpc_call_new(&c, session_grpc(s), METHOD, NULL, 0, &answered, a, &err), 0);
    (void)grpc_send(c, "hello", 5);
}

static void http_session_serves_calls(void **state)
{
    struct fixture *f = *state;
    struct waiter early = { 0 };
    struct waiter late = { 0 };
    struct answered a;

    assert_non_null(sessions_wait(f->all, "abc", on_done, &early));
    assert_int_equal(f->waited_ms, 5000);
    begin(f);
    post(f, "abc");
    assert_int_equal(f->status, 101);
    assert_string_equal(f->upgrade, "h2c");
    run(f);
    assert_int_equal(early.done, 1);
    assert_null(sessions_wait(f->all, "abc", on_done, &late));
    assert_ptr_equal(late.s, early.s);
    assert_string_equal(session_shared_key(late.s), "src:1234");
    call(late.s, &a);
    run(f);
    assert_string_equal(a.text, "hello");
    assert_int_equal(a.status, GRPC_OK);
    session_unref(late.s);
    session_unref(early.s);
}

static void wait_lasts_until_the_client_serves(void **state)
{
    struct fixture *f = *state;
    struct waiter w = { 0 };

    begin(f);
    post(f, "abc");
    (void)uv_run(&f->loop, UV_RUN_NOWAIT);
    assert_true(pass(&f->answer, f->client.g));
    assert_non_null(sessions_wait(f->all, "abc", on_done, &w));
    assert_int_equal(f->waited_ms, 5000);
    from_client(f);
    assert_int_equal(f->waited_ms, 0);
    run(f);
    assert_non_null(w.s);
    session_unref(w.s);
}

static void silent_session_is_returned_at_the_timeout(void **state)
{
    struct fixture *f = *state;
    struct waiter w = { 0 };

    post(f, "abc");
    assert_non_null(sessions_wait(f->all, "abc", on_done, &w));
    run(f);
    assert_non_null(w.s);
    session_unref(w.s);
}

static void client_disconnect_ends_its_calls(void **state)
{
    struct fixture *f = *state;
    struct waiter w = { 0 };
    struct waiter again = { 0 };
    struct answered a;

    begin(f);
    post(f, "abc");
    run(f);
    (void)sessions_wait(f->all, "abc", on_done, &w);
    call(w.s, &a);
    http_exchange_gone(f->req);
    assert_true(f->ended);
    assert_int_equal(a.status, GRPC_UNAVAILABLE);
    assert_null(session_grpc(w.s));
    session_unref(w.s);
    assert_non_null(sessions_wait(f->all, "abc", on_done, &again));
    run(f); /* the wrapped 5 s timer fires at once */
    assert_int_equal(again.done, 1);
    assert_null(again.s);
    assert_string_equal(again.err.msg, "no active session for abc");
    /* the ID can be used again */
    post(f, "abc");
    assert_int_equal(f->status, 101);
}

static void canceled_wait_does_not_call_back(void **state)
{
    struct fixture *f = *state;
    struct waiter w = { 0 };
    struct waiter stays = { 0 };

    sessions_unwait(sessions_wait(f->all, "abc", on_done, &w));
    run(f);
    assert_int_equal(w.done, 0);
    (void)sessions_wait(f->all, "abc", on_done, &stays);
    sessions_free(f->all);
    f->all = NULL;
    assert_int_equal(stays.done, 1);
    assert_int_equal(stays.err.code, SW_E_CANCELED);
}

static void duplicate_session_id_is_rejected(void **state)
{
    struct fixture *f = *state;
    struct http_request *first;

    begin(f);
    post(f, "abc");
    run(f);
    first = f->req;
    post(f, "abc");
    assert_int_equal(f->status, 400);
    assert_non_null(strstr(sw_buf_str(&f->answer), "session abc already exists"));
    f->req = first;
}

static void tunneled_session_serves_calls(void **state)
{
    struct fixture *f = *state;
    struct waiter w = { 0 };
    struct answered a;

    begin(f);
    open_tunnel(f, "abc");
    run(f);
    (void)sessions_wait(f->all, "abc", on_done, &w);
    assert_non_null(w.s);
    assert_string_equal(session_shared_key(w.s), "");
    call(w.s, &a);
    run(f);
    assert_string_equal(a.text, "hello");
    assert_int_equal(a.status, GRPC_OK);
    call(w.s, &a);
    grpc_send_end(f->tunnel); /* the client has finished */
    run(f);
    assert_int_equal(a.status, GRPC_UNAVAILABLE);
    assert_null(session_grpc(w.s));
    assert_int_equal(f->tunnel_status, GRPC_OK);
    session_unref(w.s);
}

static void tunneled_session_ends_with_its_connection(void **state)
{
    struct fixture *f = *state;
    struct waiter w = { 0 };
    struct answered a;

    begin(f);
    open_tunnel(f, "abc");
    run(f);
    (void)sessions_wait(f->all, "abc", on_done, &w);
    call(w.s, &a);
    grpc_input(f->control, NULL, 0);
    assert_int_equal(a.status, GRPC_UNAVAILABLE);
    assert_null(session_grpc(w.s));
    session_unref(w.s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(http_session_serves_calls, setup, teardown),
        cmocka_unit_test_setup_teardown(wait_lasts_until_the_client_serves, setup, teardown),
        cmocka_unit_test_setup_teardown(silent_session_is_returned_at_the_timeout, setup, teardown),
        cmocka_unit_test_setup_teardown(client_disconnect_ends_its_calls, setup, teardown),
        cmocka_unit_test_setup_teardown(canceled_wait_does_not_call_back, setup, teardown),
        cmocka_unit_test_setup_teardown(duplicate_session_id_is_rejected, setup, teardown),
        cmocka_unit_test_setup_teardown(tunneled_session_serves_calls, setup, teardown),
        cmocka_unit_test_setup_teardown(tunneled_session_ends_with_its_connection, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
