/* SPDX-License-Identifier: Apache-2.0
 * Peers that violate the protocol, stall or disconnect, and allocation failures. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/grpc/priv.h"
#include "tests/unit/common/grpc/ends.h"

static int setup(void **state)
{
    struct ends *e = test_calloc(1, sizeof(*e));

    ends_init(e, 0);
    *state = e;
    return 0;
}

static int teardown(void **state)
{
    ends_fini(*state);
    test_free(*state);
    return 0;
}

/* Sends one valid message, followed by raw bytes in place of the next. */
static void send_raw(struct grpc_call *c, const void *p, size_t len)
{
    (void)grpc_send(c, "first", 5);
    sw_buf_add(&c->out, p, len);
}

static void assert_both_sides_fail(void **state, const void *p, size_t len, int status,
                                   const char *text)
{
    struct ends *e = *state;
    struct call_log t = { 0 };

    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    send_raw(t.c, p, len);
    grpc_send_end(t.c);
    ends_run(e);
    assert_string_equal(sw_buf_str(&e->served[0].said), "first|");
    assert_int_equal(e->served[0].ends, 1);
    assert_int_equal(e->served[0].status, status);
    assert_string_equal(e->served[0].text, text);
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, status);
    assert_string_equal(t.text, text);
    /* the other way round */
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    ends_run(e);
    send_raw(e->served[1].c, p, len);
    grpc_end(e->served[1].c, GRPC_OK, NULL, NULL, 0);
    ends_run(e);
    assert_int_equal(t.ends, 2);
    assert_int_equal(t.status, status);
    assert_string_equal(t.text, text);
    assert_int_equal(e->client.closed + e->server.closed, 0);
    sw_buf_fini(&t.said);
}

static void compressed_messages_are_refused(void **state)
{
    assert_both_sides_fail(state, "\1\0\0\0\1x", 6, GRPC_UNIMPLEMENTED,
                           "compressed messages are not supported");
}

static void too_large_messages_are_refused_by_their_length(void **state)
{
    assert_both_sides_fail(state, "\0\1\0\0\1x", 6, GRPC_RESOURCE_EXHAUSTED,
                           "a message is larger than 16 MiB");
}

static void truncated_message_fails_the_call(void **state)
{
    assert_both_sides_fail(state, "\0\0\0\0\2x", 6, GRPC_INTERNAL, "the last message is truncated");
}

static void non_http2_input_ends_the_connection(void **state)
{
    struct ends *e = *state;
    struct call_log t = { 0 };

    grpc_input(e->server.g, "GET / HTTP/1.1\r\nHost: x\r\n\r\n", 27);
    assert_int_equal(e->server.closed, 1);
    assert_int_equal(e->server.why.code, SW_E_PROTOCOL);
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    grpc_input(e->client.g, "HTTP/1.1 400 Bad Request\r\n\r\n", 28);
    ends_run(e);
    assert_int_equal(e->client.closed, 1);
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, GRPC_UNAVAILABLE);
}

static void protocol_error_is_reported_with_its_reason(void **state)
{
    static const char ping[] = "\0\0\x08\x06\0\0\0\0\0"
                               "12345678";
    struct ends *e = *state;
    struct call_log t = { 0 };

    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    grpc_input(e->client.g, ping, sizeof(ping) - 1);
    ends_run(e);
    assert_int_equal(t.ends, 1);
    assert_int_equal(e->client.closed, 1);
    assert_non_null(strstr(e->client.why.msg, "SETTINGS")); /* the frame that must come first */
}

/* HPACK sends a repeated header as one byte, but the receiver stores it in full. */
static void too_much_metadata_ends_the_call(void **state)
{
    static uint8_t key[] = "k", value[3000];
    nghttp2_nv nv[400];
    struct ends *e = *state;
    struct call_log t = { 0 };

    memset(value, 'x', sizeof(value));
    for (size_t i = 0; i < SW_ARRAY_LEN(nv); i++)
        nv[i] = (nghttp2_nv){ key, value, 1, sizeof(value), NGHTTP2_NV_FLAG_NONE };
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    ends_run(e);
    assert_int_equal(
        nghttp2_submit_response(e->server.g->http2, e->served[0].c->id, nv, SW_ARRAY_LEN(nv), NULL),
        0);
    conn_ask(e->server.g);
    ends_run(e);
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, GRPC_RESOURCE_EXHAUSTED);
    /* the other way round */
    assert_true(nghttp2_submit_request(e->client.g->http2, NULL, nv, SW_ARRAY_LEN(nv), NULL, NULL) >
                0);
    conn_ask(e->client.g);
    ends_run(e);
    assert_int_equal(e->n_served, 1);
    assert_int_equal(e->client.closed + e->server.closed, 0);
}

/* end() is held back while a call is paused, but only until the connection closes. */
static void a_paused_call_ends_with_its_connection(void **state)
{
    struct ends *e = *state;
    struct call_log t = { .pauses = true };

    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    ends_run(e);
    (void)grpc_send(e->served[0].c, "all", 3);
    grpc_end(e->served[0].c, GRPC_OK, NULL, NULL, 0);
    e->served[0].c = NULL;
    ends_run(e);
    assert_string_equal(sw_buf_str(&t.said), "all|");
    assert_int_equal(t.ends, 0);
    grpc_input(e->client.g, NULL, 0);
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, GRPC_OK);
    assert_int_equal(e->client.closed, 1);
    sw_buf_fini(&t.said);
}

static void stalled_server_causes_backpressure(void **state)
{
    static char piece[10000];
    struct ends *e = *state;
    struct call_log t = { 0 };
    size_t most = 0;

    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    ends_run(e);
    e->server.stuck = true;
    while (most <= GRPC_HIGH)
        most = grpc_send(t.c, piece, sizeof(piece));
    ends_run(e);
    assert_in_range(e->client.out.len, GRPC_WRITE_HIGH, GRPC_WRITE_HIGH + 100000);
    assert_int_equal(t.drained, 0);
    e->server.stuck = false;
    e->served[0].counts = true;
    ends_run(e);
    assert_int_equal(t.drained, 1);
    assert_int_equal(e->served[0].bytes % sizeof(piece), 0);
}

static void undelivered_input_is_limited_per_connection(void **state)
{
    static char piece[1000000];
    struct ends *e = *state;
    static struct call_log t[80];
    unsigned refused = 0;

    memset(t, 0, sizeof(t));
    for (int i = 0; i < 80; i++) {
        assert_int_equal(ends_call(e, &t[i], "/a/b", NULL, 0), 0);
        ends_run(e);
        grpc_pause(e->served[i % 4].c, true);
        (void)grpc_send(t[i].c, piece, sizeof(piece));
        ends_run(e);
    }
    for (int i = 0; i < 80; i++)
        refused += t[i].status == GRPC_RESOURCE_EXHAUSTED;
    assert_in_range(refused, 10, 20);
}

/* Fail each allocation in turn: every call that was started gets end(), and nothing leaks. */
static void any_allocation_may_fail(void **state)
{
    struct ends e;
    unsigned nth = 1;
    bool whole = false;

    (void)state;
    for (; !whole; nth++) {
        const struct grpc_meta meta[] = { { "a-bin", "\1", 1 }, { "b", "c", 1 } };
        struct call_log t = { .counts = true };
        struct sw_err err;
        int r;

        memset(&e, 0, sizeof(e));
        test_heap_init(&e.heap);
        assert_int_equal(uv_loop_init(&e.loop), 0);
        e.served[0].echo = e.served[0].counts = true;
        test_heap_fail_nth(&e.heap, nth);
        r = ends_start(&e, &err);
        if (r == 0)
            r = ends_call(&e, &t, "/a/b", meta, 2);
        if (r == 0) {
            (void)grpc_send(t.c, "x", 1);
            grpc_send_end(t.c);
            ends_run(&e);
            whole = e.heap.failures == 0;
            if (t.ends == 0) { /* the server's connection broke, and the pipe with it */
                assert_int_equal(e.server.closed, 1);
                grpc_input(e.client.g, NULL, 0);
            }
            assert_int_equal(t.ends, 1);
        } else {
            assert_int_equal(r, -ENOMEM);
        }
        ends_fini(&e);
    }
    assert_true(nth > 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(compressed_messages_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(too_large_messages_are_refused_by_their_length, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(truncated_message_fails_the_call, setup, teardown),
        cmocka_unit_test_setup_teardown(non_http2_input_ends_the_connection, setup, teardown),
        cmocka_unit_test_setup_teardown(protocol_error_is_reported_with_its_reason, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(too_much_metadata_ends_the_call, setup, teardown),
        cmocka_unit_test_setup_teardown(a_paused_call_ends_with_its_connection, setup, teardown),
        cmocka_unit_test_setup_teardown(stalled_server_causes_backpressure, setup, teardown),
        cmocka_unit_test_setup_teardown(undelivered_input_is_limited_per_connection, setup,
                                        teardown),
        cmocka_unit_test(any_allocation_may_fail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
