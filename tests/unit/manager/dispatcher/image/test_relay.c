/* SPDX-License-Identifier: Apache-2.0
 * The limits and the idle timeout of image transfers that the leader relays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "manager/dispatcher/image/relay.h"
#include "swarm/v1/node.pb-c.h"
#include "tests/lib/test_clock.h"
#include "tests/lib/test_rpc_pair.h"

#define METHOD SWARM__V1__METHOD__METHOD_BLOB_GET

enum { HOLDER = 17, NODES, NODE_END = 0, LEADER_END };

struct transfer {
    struct sw_rpc_stream *s; /* NULL once it has closed */
    int error;
    unsigned messages;
};

static struct fixture {
    uv_loop_t loop;
    struct sw_rpc_conn *conns[NODES][2];
    struct transfer requests[140];
    unsigned n_requests;
    struct transfer served; /* the holder's latest stream */
} f;

struct sw_rpc_conn *dispatcher_conn(struct dispatcher *d, uint64_t node)
{
    (void)d;
    return f.conns[node][LEADER_END];
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s, (void)bytes, (void)len;
    ((struct transfer *)arg)->messages++;
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct transfer *t = arg;

    (void)s;
    t->s = NULL;
    t->error = err != NULL ? err->code : 0;
}

static const struct sw_rpc_stream_cb transfer_cb = { on_message, NULL, NULL, on_close };

static void leader_on_open(struct sw_rpc_stream *s, void *arg)
{
    (void)arg;
    image_relay_open(&f.loop, NULL, s, METHOD);
}

static void holder_on_open(struct sw_rpc_stream *s, void *arg)
{
    (void)arg;
    f.served = (struct transfer){ .s = s };
    sw_rpc_stream_set_cb(s, &transfer_cb, &f.served);
}

static void settle(void)
{
    for (unsigned i = 0; i < 50; i++) {
        (void)uv_run(&f.loop, UV_RUN_NOWAIT);
        test_clock_pass(0);
    }
}

static void pass(unsigned seconds)
{
    settle();
    for (; seconds > 0; seconds--) {
        test_clock_pass(1000);
        settle();
    }
}

static struct transfer *request(unsigned node)
{
    struct transfer *t = &f.requests[f.n_requests++];
    const struct sw_rpc_open open = { .method = METHOD, .cb = &transfer_cb, .arg = t };
    Swarm__V1__BlobGetRequest m = SWARM__V1__BLOB_GET_REQUEST__INIT;
    struct sw_err err;

    m.holder = HOLDER;
    assert_int_equal(sw_rpc_stream_open(&t->s, f.conns[node][NODE_END], &open, &err), 0);
    assert_int_equal(sw_rpc_stream_send_msg(t->s, &m.base, &err), 0);
    settle();
    return t;
}

static int setup(void **state)
{
    static const struct sw_rpc_method leader = {
        .method = METHOD, .name = "relay", .allow = SW_RPC_WORKER, .on_open = leader_on_open
    };
    static const struct sw_rpc_method holder = {
        .method = METHOD, .name = "serve", .allow = SW_RPC_MANAGER, .on_open = holder_on_open
    };
    struct test_rpc_end a = { .methods = &holder, .n_methods = 1, .sees.kind = SW_RPC_MANAGER };
    struct test_rpc_end b = { .methods = &leader, .n_methods = 1, .sees.kind = SW_RPC_WORKER };

    (void)state;
    test_clock_reset();
    memset(&f, 0, sizeof(f));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    a.sees.purpose = b.sees.purpose = SW_RPC_NODE;
    for (unsigned i = 0; i < NODES; i++) {
        b.sees.node_id.b[0] = (uint8_t)(i + 1);
        test_rpc_pair(&f.loop, &a, &b, f.conns[i]);
    }
    settle();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (unsigned i = 0; i < NODES; i++) {
        sw_rpc_conn_close(f.conns[i][NODE_END]);
        sw_rpc_conn_close(f.conns[i][LEADER_END]);
    }
    settle();
    test_clock_reset(); /* fails if a relay is left */
    return uv_loop_close(&f.loop);
}

static void node_at_its_limit_does_not_block_others(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 8; i++)
        assert_non_null(request(0)->s);
    assert_int_equal(request(0)->error, SW_E_UNAVAILABLE);
    assert_non_null(request(1)->s);
    sw_rpc_stream_cancel(f.requests[0].s);
    assert_non_null(request(0)->s);
}

static void total_number_of_streams_is_limited(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 128; i++)
        assert_non_null(request(i / 8)->s);
    assert_int_equal(request(16)->error, SW_E_UNAVAILABLE);
    pass(31);
    assert_non_null(request(16)->s);
}

static void stream_ends_30_seconds_after_the_holders_last_message(void **state)
{
    struct transfer *t = request(0);
    struct sw_err err;

    (void)state;
    pass(29);
    assert_int_equal(sw_rpc_stream_send(f.served.s, "x", 1, &err), 0);
    pass(29);
    assert_non_null(t->s);
    assert_int_equal(t->messages, 1);
    pass(2);
    assert_int_equal(t->error, SW_E_DEADLINE);
    assert_int_equal(f.served.error, SW_E_CANCELED);
}

static void stream_is_canceled_if_the_requester_does_not_read(void **state)
{
    static const uint8_t chunk[60000];
    struct transfer *t = request(0);
    struct sw_err err;

    (void)state;
    sw_rpc_stream_pause(t->s);
    for (unsigned i = 0; i < 100 && sw_rpc_stream_queued(f.served.s) == 0; i++) {
        assert_true(sw_rpc_stream_send(f.served.s, chunk, sizeof(chunk), &err) >= 0);
        settle();
    }
    pass(31);
    assert_int_equal(f.served.error, SW_E_CANCELED);
    if (t->s != NULL)
        sw_rpc_stream_resume(t->s);
    settle();
    assert_int_equal(t->error, SW_E_CANCELED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(node_at_its_limit_does_not_block_others),
        TEST(total_number_of_streams_is_limited),
        TEST(stream_ends_30_seconds_after_the_holders_last_message),
        TEST(stream_is_canceled_if_the_requester_does_not_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
