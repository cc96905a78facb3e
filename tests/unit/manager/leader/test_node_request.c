/* SPDX-License-Identifier: Apache-2.0
 * Requests to a node over a connection in memory, on the fake clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "manager/leader/node_request.h"
#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"
#include "tests/lib/test_clock.h"
#include "tests/lib/test_rpc_pair.h"

enum { NODE = 7, METHOD = 50, DEADLINE_MS = 3000, RETRY_MS = 10000, LEADER_END = 0, NODE_END };

static struct {
    uv_loop_t loop;
    struct sw_rpc_conn *ends[2];
    struct node_conns conns;
    Swarm__V1__OptionalInt64 question;
    struct node_request_options o;
    struct node_request *r; /* on the heap, so that the sanitizer sees a use after done() */
    uint32_t failures;      /* as of_any_manager() last got it */
    /* what the node has seen */
    struct sw_rpc_stream *served;
    unsigned requests;
    int64_t asked;
    int closed_with;
    /* what the callbacks have seen, and what they do */
    unsigned dones, parts, retries_left;
    int64_t sum;
    struct sw_err failed;
    bool free_in_callback;
} f;

/* The RPC layer measures deadlines by the loop's clock. */
__typeof__(uv_now) __wrap_uv_now;
uint64_t __wrap_uv_now(const uv_loop_t *loop)
{
    (void)loop;
    return (uint64_t)(sw_mono_ns() / SW_NS_PER_MS);
}

static void settle(void)
{
    for (unsigned i = 0; i < 20; i++) {
        (void)uv_run(&f.loop, UV_RUN_NOWAIT);
        test_clock_pass(0);
    }
}

static void pass(uint64_t ms)
{
    settle();
    for (; ms > 1000; ms -= 1000) { /* in steps, so that the connection's pings are answered */
        test_clock_pass(1000);
        settle();
    }
    test_clock_pass(ms);
    settle();
}

/* ---- the node ---- */

static void node_on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__OptionalInt64 *m = NULL;
    struct sw_err err;

    (void)arg;
    assert_int_equal(pb_unpack(&swarm__v1__optional_int64__descriptor, bytes, len, &m, &err), 0);
    f.served = s;
    f.asked = m->value;
    f.requests++;
}

static void node_on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s, (void)arg;
    f.closed_with = err != NULL ? err->code : 0;
}

static void node_on_open(struct sw_rpc_stream *s, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = node_on_message,
                                                .on_close = node_on_close };

    sw_rpc_stream_set_cb(s, &cb, arg);
}

static void node_sends(int64_t value)
{
    Swarm__V1__OptionalInt64 m = SWARM__V1__OPTIONAL_INT64__INIT;
    struct sw_err err;

    m.value = value;
    assert_int_equal(sw_rpc_stream_send_msg(f.served, &m.base, &err), 0);
}

static void node_replies(int64_t value)
{
    node_sends(value);
    sw_rpc_stream_end(f.served);
    settle();
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    (void)err, (void)arg;
    f.ends[conn == f.ends[NODE_END]] = NULL;
}

static void node_connects(void)
{
    static const struct sw_rpc_method method = {
        .method = METHOD, .name = "test", .allow = SW_RPC_MANAGER, .on_open = node_on_open
    };
    const struct test_rpc_end leader = { .sees = { .purpose = SW_RPC_NODE, .kind = SW_RPC_WORKER },
                                         .on_down = on_down };
    const struct test_rpc_end node = { .sees = { .purpose = SW_RPC_NODE, .kind = SW_RPC_MANAGER },
                                       .methods = &method,
                                       .n_methods = 1,
                                       .on_down = on_down };

    test_rpc_pair(&f.loop, &leader, &node, f.ends);
    settle();
}

static void node_disconnects(void)
{
    sw_rpc_conn_close(sw_steal(f.ends[NODE_END]));
    settle();
    assert_null(f.ends[LEADER_END]);
}

/* ---- the manager ---- */

static struct sw_rpc_conn *of_session(void *arg, uint64_t node)
{
    (void)arg;
    return node == NODE ? f.ends[LEADER_END] : NULL;
}

static struct sw_rpc_conn *of_any_manager(void *arg, uint32_t failures)
{
    (void)arg;
    f.failures = failures;
    return failures % 2 == 1 ? f.ends[LEADER_END] : NULL;
}

static void free_request(void)
{
    if (f.r != NULL)
        node_request_cancel(f.r);
    sw_free(sw_steal(f.r));
}

static void on_part(void *arg, const void *part)
{
    (void)arg;
    f.parts++;
    f.sum += ((const Swarm__V1__OptionalInt64 *)part)->value;
    if (f.free_in_callback)
        free_request();
}

static void done(void *arg, const void *reply, const struct sw_err *failed)
{
    (void)arg;
    assert_false(node_request_in_flight(f.r));
    if (f.free_in_callback)
        sw_free(sw_steal(f.r));
    f.dones++;
    f.failed = failed != NULL ? *failed : (struct sw_err){ 0 };
    assert_int_equal(reply != NULL, failed == NULL && f.o.on_part == NULL);
    if (reply != NULL)
        f.sum += f.o.reply_type != NULL ? ((const Swarm__V1__OptionalInt64 *)reply)->value
                                        : (int64_t)((const struct node_bytes *)reply)->len;
    if (failed != NULL && f.retries_left > 0) {
        f.retries_left--;
        node_request_retry(f.r, RETRY_MS);
    }
}

static void start(void)
{
    unsigned before = f.dones;

    node_request_start(f.r, &f.o);
    assert_int_equal(f.dones, before);
    settle();
}

/* Also shows that nothing more happens afterwards. */
static void assert_ended(unsigned dones, int code)
{
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(f.dones, dones);
        assert_int_equal(f.failed.code, code);
        pass(DEADLINE_MS + RETRY_MS);
    }
}

static int setup(void **state)
{
    (void)state;
    test_clock_reset();
    memset(&f, 0, sizeof(f));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    f.conns = (struct node_conns){ &f.loop, of_session, of_any_manager, NULL };
    swarm__v1__optional_int64__init(&f.question);
    f.question.value = 41;
    f.o = (struct node_request_options){ .conns = &f.conns,
                                         .node = NODE,
                                         .method = METHOD,
                                         .deadline_ms = DEADLINE_MS,
                                         .message = &f.question,
                                         .reply_type = &swarm__v1__optional_int64__descriptor,
                                         .done = done };
    f.r = sw_calloc(1, sizeof(*f.r));
    node_connects();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sw_free(f.r); /* every test leaves it idle */
    sw_rpc_conn_close(f.ends[NODE_END]);
    sw_rpc_conn_close(f.ends[LEADER_END]);
    settle();
    test_clock_reset(); /* fails if a timer is left */
    return uv_loop_close(&f.loop);
}

static void reply_is_decoded_and_done_may_free_the_request(void **state)
{
    (void)state;
    f.free_in_callback = true;
    start();
    assert_true(node_request_in_flight(f.r));
    assert_int_equal(f.asked, 41);
    node_replies(42);
    assert_int_equal(f.sum, 42);
    assert_ended(1, 0);
}

static void bytes_are_passed_unchanged_in_both_directions(void **state)
{
    (void)state;
    f.o.message = f.o.reply_type = NULL;
    f.o.bytes = (struct node_bytes){ (const uint8_t *)"\x08\x05", 2 };
    start();
    assert_int_equal(f.asked, 5);
    sw_rpc_reply(f.served, "\xff\xff\xff", 3);
    settle();
    assert_int_equal(f.sum, 3);
    assert_ended(1, 0);
}

static void malformed_and_oversized_replies_are_failures(void **state)
{
    (void)state;
    f.o.reply_max_bytes = 2;
    start();
    sw_rpc_reply(f.served, "\xff", 1);
    settle();
    assert_ended(1, SW_E_PROTOCOL);
    start();
    node_replies(128); /* three bytes */
    assert_string_equal(f.failed.msg, "the node's reply is too long");
    start();
    node_replies(127);
    assert_ended(3, 0);
}

static void node_of_an_earlier_version_lacks_the_method(void **state)
{
    (void)state;
    f.o.method = METHOD + 1;
    start();
    assert_false(f.r->unreachable);
    assert_ended(1, SW_E_UNSUPPORTED);
}

static void silent_node_fails_at_the_deadline(void **state)
{
    (void)state;
    start();
    pass(DEADLINE_MS - 1);
    assert_int_equal(f.dones, 0);
    pass(1);
    assert_int_equal(f.closed_with, SW_E_DEADLINE);
    assert_ended(1, SW_E_DEADLINE);
}

static void lost_session_ends_the_request_at_once(void **state)
{
    (void)state;
    start();
    node_disconnects();
    assert_false(f.r->unreachable);
    assert_true(f.failed.code < 0);
    assert_ended(1, f.failed.code);
}

static void missing_session_is_reported_after_start_has_returned(void **state)
{
    (void)state;
    f.free_in_callback = true;
    f.o.node = NODE + 1;
    start();
    assert_true(f.r->unreachable);
    pass(1);
    assert_string_equal(f.failed.msg, "the node is not connected to the leader");
    assert_ended(1, SW_E_UNAVAILABLE);
}

static void cancel_in_any_state_prevents_done(void **state)
{
    (void)state;
    node_request_cancel(f.r); /* zeroed */
    start();
    node_request_cancel(f.r); /* in flight */
    settle();
    assert_int_equal(f.closed_with, SW_E_CANCELED);
    node_request_retry(f.r, RETRY_MS);
    node_request_cancel(f.r); /* before a retry */
    assert_ended(0, 0);
    f.o.node = NODE + 1;
    start();
    node_request_cancel(f.r); /* before the report of a missing session */
    assert_ended(0, 0);
    assert_int_equal(f.requests, 1);
}

static void start_replaces_a_request_in_flight(void **state)
{
    (void)state;
    start();
    start();
    assert_int_equal(f.closed_with, SW_E_CANCELED);
    node_replies(42);
    assert_ended(1, 0);
}

static void retry_uses_the_next_session_of_the_node(void **state)
{
    (void)state;
    f.retries_left = 2;
    start();
    node_disconnects();
    pass(RETRY_MS + 1);
    assert_int_equal(f.dones, 2);
    assert_true(f.r->unreachable);
    node_connects();
    f.asked = 0;
    pass(RETRY_MS - 1);
    assert_int_equal(f.requests, 1);
    pass(1);
    assert_int_equal(f.asked, 41);
    pass(DEADLINE_MS - 1); /* each attempt has its own deadline */
    node_replies(42);
    assert_false(f.r->unreachable);
    assert_ended(3, 0);
}

static void retry_for_any_manager_counts_the_failure(void **state)
{
    (void)state;
    f.retries_left = 1;
    f.o.node = NODE_ANY_MANAGER;
    f.o.failures = 4;
    start();
    pass(1);
    assert_string_equal(f.failed.msg, "the manager has no connection to a swarmd");
    pass(RETRY_MS);
    assert_int_equal(f.failures, 5);
    node_replies(42);
    assert_ended(2, 0);
}

static void reply_in_parts_needs_no_deadline(void **state)
{
    (void)state;
    f.o.on_part = on_part;
    f.o.deadline_ms = 0;
    start();
    node_sends(1);
    pass(60000);
    assert_int_equal(f.parts, 1);
    assert_int_equal(f.dones, 0);
    node_replies(2);
    assert_int_equal(f.sum, 3);
    assert_ended(1, 0);
}

static void malformed_part_ends_the_request_on_both_sides(void **state)
{
    struct sw_err err;

    (void)state;
    f.o.on_part = on_part;
    start();
    assert_int_equal(sw_rpc_stream_send(f.served, "\xff", 1, &err), 0);
    node_sends(1);
    settle();
    assert_int_equal(f.parts, 0);
    assert_int_equal(f.closed_with, SW_E_CANCELED);
    assert_ended(1, SW_E_PROTOCOL);
}

static void callback_of_a_part_may_cancel_and_free_the_request(void **state)
{
    (void)state;
    f.o.on_part = on_part;
    f.free_in_callback = true;
    start();
    node_sends(1);
    node_replies(2);
    assert_int_equal(f.parts, 1);
    assert_ended(0, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(reply_is_decoded_and_done_may_free_the_request),
        TEST(bytes_are_passed_unchanged_in_both_directions),
        TEST(malformed_and_oversized_replies_are_failures),
        TEST(node_of_an_earlier_version_lacks_the_method),
        TEST(silent_node_fails_at_the_deadline),
        TEST(lost_session_ends_the_request_at_once),
        TEST(missing_session_is_reported_after_start_has_returned),
        TEST(cancel_in_any_state_prevents_done),
        TEST(start_replaces_a_request_in_flight),
        TEST(retry_uses_the_next_session_of_the_node),
        TEST(retry_for_any_manager_counts_the_failure),
        TEST(reply_in_parts_needs_no_deadline),
        TEST(malformed_part_ends_the_request_on_both_sides),
        TEST(callback_of_a_part_may_cancel_and_free_the_request),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
