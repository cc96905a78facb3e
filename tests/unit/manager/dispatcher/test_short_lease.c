/* SPDX-License-Identifier: Apache-2.0
 * The short lease of a node that announces its heartbeats, and grace periods after an election. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/dispatcher/proposals.h"

#define RAFT_ID 77

static struct {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    uint64_t node;
    struct sw_rpc_conn *ends[2];
    struct sw_rpc_stream *node_stream;
    unsigned answers; /* empty messages that the node has received */
    bool kernel_acknowledges;
    bool has_input;
    bool is_behind;
    bool manager_is_reachable;
} f;

bool __wrap_sw_rpc_conn_tcp_info(const struct sw_rpc_conn *conn, struct sw_rpc_tcp_info *out);
bool __wrap_sw_rpc_conn_has_input(const struct sw_rpc_conn *conn);

bool __wrap_sw_rpc_conn_tcp_info(const struct sw_rpc_conn *conn, struct sw_rpc_tcp_info *out)
{
    (void)conn;
    *out = (struct sw_rpc_tcp_info){ .ack_age_ms = f.kernel_acknowledges ? 950 : 3800 };
    return true;
}

bool __wrap_sw_rpc_conn_has_input(const struct sw_rpc_conn *conn)
{
    (void)conn;
    return f.has_input;
}

static bool is_reachable(void *arg, uint64_t raft_id)
{
    (void)arg;
    return raft_id == RAFT_ID && f.manager_is_reachable;
}

static bool is_behind(void *arg)
{
    (void)arg;
    return f.is_behind;
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s;
    (void)bytes;
    (void)arg;
    f.answers += len == 0;
}

static void on_open(struct sw_rpc_stream *s, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = on_message };

    f.node_stream = s;
    sw_rpc_stream_set_cb(s, &cb, arg);
}

static void turn(void)
{
    for (unsigned i = 0; i < 10; i++)
        (void)uv_run(&f.loop, UV_RUN_NOWAIT);
}

static void complete_write(void)
{
    proposer_done *done = proposals.done;
    struct sw_err err = { 0 };

    proposals.done = NULL;
    if (done != NULL)
        done(proposals.arg, 1, &err);
}

static int setup(void **state)
{
    struct dispatcher_options o = { .loop = &f.loop,
                                    .is_reachable = is_reachable,
                                    .is_behind = is_behind };

    (void)state;
    memset(&f, 0, sizeof(f));
    memset(&proposals, 0, sizeof(proposals));
    test_clock_reset();
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    proposals.m = &f.m;
    f.node = model_node(&f.m, "n0", 1, 1);
    o.view = f.m.view;
    f.d = dispatcher_new(&o);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    complete_write();
    dispatcher_free(f.d);
    sw_rpc_conn_close(f.ends[0]);
    sw_rpc_conn_close(f.ends[1]);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f.loop), 0);
    model_fini(&f.m);
    return 0;
}

static struct session *session(void)
{
    return session_get(f.d, f.node);
}

static void heartbeat(struct session *s)
{
    Swarm__V1__Heartbeat beat = SWARM__V1__HEARTBEAT__INIT;

    beat.next_ms = 1000;
    lease_on_heartbeat(s, &beat);
}

static void heartbeats(unsigned n, unsigned gap_ms)
{
    for (unsigned i = 0; i < n; i++) {
        test_clock_pass(gap_ms);
        heartbeat(session());
        turn();
    }
}

static void start_with_node(void)
{
    static const struct sw_rpc_method method = {
        .method = 1, .name = "session", .allow = SW_RPC_MANAGER, .on_open = on_open
    };
    static const struct sw_rpc_stream_cb cb = { 0 };
    const struct sw_rpc_open open = { .method = 1, .cb = &cb };
    const struct test_rpc_end leader = { .sees = { .purpose = SW_RPC_NODE,
                                                   .kind = SW_RPC_WORKER } };
    const struct test_rpc_end node = { .sees = { .purpose = SW_RPC_NODE, .kind = SW_RPC_MANAGER },
                                       .methods = &method,
                                       .n_methods = 1 };
    struct sw_err err;

    dispatcher_start(f.d);
    test_rpc_pair(&f.loop, &leader, &node, f.ends);
    turn();
    assert_int_equal(sw_rpc_stream_open(&session()->stream, f.ends[0], &open, &err), 0);
    turn();
    heartbeats(3, 1000);
}

static void close_stream(int code)
{
    const struct sw_err err = { .code = code };

    sw_rpc_stream_cancel(sw_steal(session()->stream));
    lease_on_close(session(), &err);
}

static void make_manager(void)
{
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f.m.view, f.node));

    if (n->manager == NULL)
        n->manager = pb_new(&swarm__v1__manager_status__descriptor);
    n->manager->raft_id = RAFT_ID;
    model_commit(&f.m, x);
}

static void set_period(int64_t seconds)
{
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Cluster *c = txn_edit(
        x, sw_list_entry(view_list(f.m.view, VIEW_CLUSTER)->next, struct view_object, link));

    c->spec->heartbeat_period_ns = seconds * SW_NS_PER_S;
    model_commit(&f.m, x);
}

static int64_t ms_until_down(void)
{
    int64_t ms = 0;

    for (; view_node(f.m.view, f.node)->n->status->state != NODE_STATE(DOWN); ms += 200) {
        assert_true(ms < 200000);
        test_clock_pass(200);
    }
    return ms;
}

static void silent_machine_is_down_after_the_short_lease(void **state)
{
    (void)state;
    start_with_node();
    assert_int_equal(f.answers, 3);
    assert_int_equal(ms_until_down(), 3800);
}

static void killed_agent_is_down_after_the_short_lease(void **state)
{
    (void)state;
    start_with_node();
    test_clock_pass(800);
    close_stream(SW_E_UNAVAILABLE);
    assert_int_equal(ms_until_down(), 3800);
}

static void agent_that_stops_in_order_has_the_full_lease(void **state)
{
    (void)state;
    start_with_node();
    close_stream(SW_E_CANCELED);
    assert_int_equal(ms_until_down(), 6600);
}

static void stalled_agent_has_the_full_lease(void **state)
{
    (void)state;
    start_with_node();
    f.kernel_acknowledges = true;
    assert_int_equal(ms_until_down(), 6600);
}

/* No probe can be sent, so the node's kernel has nothing to acknowledge. */
static void stalled_agent_whose_stream_has_no_credit_has_the_full_lease(void **state)
{
    static const uint8_t piece[64 * 1024];
    struct sw_err err;

    (void)state;
    start_with_node();
    sw_rpc_stream_pause(f.node_stream);
    for (unsigned i = 0; sw_rpc_stream_queued(session()->stream) == 0; i++) {
        assert_true(i < 100);
        assert_true(sw_rpc_stream_send(session()->stream, piece, sizeof(piece), &err) >= 0);
        turn();
    }
    assert_int_equal(ms_until_down(), 6600);
}

static void answers_are_not_queued_for_a_node_that_does_not_read(void **state)
{
    const unsigned sent = 200000;

    (void)state;
    start_with_node();
    sw_rpc_stream_pause(f.node_stream);
    for (unsigned i = 0; i < sent; i++) {
        heartbeat(session());
        if (i % 100 == 0)
            turn();
    }
    sw_rpc_stream_resume(f.node_stream);
    for (unsigned before = 0; before != f.answers;) {
        before = f.answers;
        turn();
    }
    assert_in_range(f.answers, 100, sent / 2);
}

static void killed_agent_of_a_reachable_manager_has_the_full_lease(void **state)
{
    (void)state;
    make_manager();
    f.manager_is_reachable = true;
    start_with_node();
    close_stream(SW_E_UNAVAILABLE);
    assert_int_equal(ms_until_down(), 6600);
}

static void lease_does_not_expire_while_input_is_queued(void **state)
{
    (void)state;
    start_with_node();
    f.has_input = true;
    test_clock_pass(20000);
    f.has_input = false;
    assert_in_range(ms_until_down(), 200, 1200);
}

static void disconnected_node_is_kept_while_the_leader_is_behind(void **state)
{
    (void)state;
    start_with_node();
    close_stream(SW_E_UNAVAILABLE);
    f.is_behind = true;
    test_clock_pass(20000);
    f.is_behind = false;
    assert_in_range(ms_until_down(), 200, 1200);
}

static void leader_that_stays_behind_finds_a_dead_node_a_minute_later(void **state)
{
    (void)state;
    start_with_node();
    close_stream(SW_E_UNAVAILABLE);
    f.is_behind = true;
    assert_int_equal(ms_until_down(), 3800 + 60000);
}

static void lease_does_not_expire_before_the_leaders_first_message(void **state)
{
    (void)state;
    start_with_node();
    session()->greeted = true;
    test_clock_pass(20000);
    session()->out.sequence = 1;
    assert_in_range(ms_until_down(), 200, 1200);
}

static void late_heartbeat_lengthens_the_lease(void **state)
{
    (void)state;
    start_with_node();
    heartbeats(1, 2000);
    assert_int_equal(ms_until_down(), 3800 + 3 * 1000);
}

static void late_heartbeat_is_forgotten_after_two_minutes(void **state)
{
    (void)state;
    start_with_node();
    heartbeats(1, 2000);
    heartbeats(120, 1000);
    assert_int_equal(ms_until_down(), 4000);
}

/* The lease is also longer than one round of the timer wheel. */
static void raised_heartbeat_period_turns_the_short_lease_off(void **state)
{
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;

    (void)state;
    set_period(60);
    start_with_node();
    lease_fill_info(f.d, &info);
    assert_int_equal(info.fast_heartbeat_ms, 24000);
    assert_int_equal(ms_until_down(), 79200);
}

/* The check comes 20 s late, as on an overloaded machine or a paused VM. */
static void lease_does_not_expire_while_the_manager_is_stalled(void **state)
{
    int64_t ms = 0;

    (void)state;
    start_with_node();
    leases_stop(f.d);
    test_clock_pass(20000);
    for (; proposals.attempts == 0 && ms < 20000; ms += 200) {
        dispatcher_look(f.d, sw_mono_ns());
        test_clock_pass(200);
    }
    assert_int_equal(ms, 3800);
}

static void node_of_a_failed_leader_has_a_short_grace_period(void **state)
{
    (void)state;
    make_manager();
    dispatcher_start(f.d);
    dispatcher_leader_failed(f.d, RAFT_ID, 400 * SW_NS_PER_MS);
    assert_int_equal(ms_until_down(), 2800 + 3 * 400);
}

/* All connections are reset under the same leader, and 20 nodes return each second. */
static void nodes_that_reconnect_slowly_are_kept(void **state)
{
    static uint64_t nodes[400];
    const size_t n = SW_ARRAY_LEN(nodes);
    struct txn *x = model_begin(&f.m);

    (void)state;
    for (size_t i = 0; i < n; i++)
        nodes[i] = txn_create(x, VIEW_NODE, pb_new(&swarm__v1__node__descriptor));
    model_commit(&f.m, x);
    start_with_node();
    close_stream(SW_E_UNAVAILABLE);
    for (size_t i = 0; i < n; i++)
        heartbeat(session_get(f.d, nodes[i]));
    for (size_t back = 0; back < n; back += 20) {
        for (size_t i = 0; i < back; i++)
            heartbeat(session_get(f.d, nodes[i]));
        for (size_t i = back; i < back + 20; i++)
            lease_on_open(session_get(f.d, nodes[i]));
        test_clock_pass(1000);
    }
    assert_int_equal(proposals.attempts, 0);
    for (unsigned second = 0; second < 5; second++) {
        for (size_t i = 0; i < n; i++)
            heartbeat(session_get(f.d, nodes[i]));
        test_clock_pass(1000);
    }
    assert_int_equal(proposals.attempts, 1); /* the one that does not return */
}

/* The leader accepts only 100 sessions per second. The old leader's node is the last. */
static void many_nodes_return_slowly_and_then_cost_nothing(void **state)
{
    static uint64_t nodes[5000];
    const size_t n = SW_ARRAY_LEN(nodes);
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    struct txn *x;
    size_t back = 0;

    (void)state;
    make_manager();
    x = model_begin(&f.m);
    for (size_t i = 0; i < n - 1; i++) {
        Swarm__V1__Node *node = pb_new(&swarm__v1__node__descriptor);

        nodes[i] = txn_create(x, VIEW_NODE, node);
    }
    model_commit(&f.m, x);
    nodes[n - 1] = f.node;
    dispatcher_start(f.d);
    dispatcher_leader_failed(f.d, RAFT_ID, 0);
    for (unsigned second = 0; second < 70; second++) {
        if (second == 55)
            f.d->leases.visits = 0;
        back = SW_MIN(back + 100, n);
        for (size_t i = 0; i < back; i++)
            heartbeat(session_get(f.d, nodes[i]));
        test_clock_pass(1000);
    }
    assert_int_equal(proposals.attempts, 0);
    assert_int_equal(f.d->leases.visits, 0);
    lease_fill_info(f.d, &info);
    assert_int_equal(info.fast_heartbeat_ms, 2000);
}

static void short_lease_hardly_grows_with_the_interval_of_a_large_cluster(void **state)
{
    Swarm__V1__Heartbeat beat = SWARM__V1__HEARTBEAT__INIT;

    (void)state;
    start_with_node();
    beat.next_ms = 2000;
    lease_on_heartbeat(session(), &beat);
    assert_int_equal(ms_until_down(), 4000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(silent_machine_is_down_after_the_short_lease),
        T(short_lease_hardly_grows_with_the_interval_of_a_large_cluster),
        T(killed_agent_is_down_after_the_short_lease),
        T(agent_that_stops_in_order_has_the_full_lease),
        T(stalled_agent_has_the_full_lease),
        T(stalled_agent_whose_stream_has_no_credit_has_the_full_lease),
        T(answers_are_not_queued_for_a_node_that_does_not_read),
        T(killed_agent_of_a_reachable_manager_has_the_full_lease),
        T(lease_does_not_expire_while_input_is_queued),
        T(disconnected_node_is_kept_while_the_leader_is_behind),
        T(leader_that_stays_behind_finds_a_dead_node_a_minute_later),
        T(lease_does_not_expire_before_the_leaders_first_message),
        T(late_heartbeat_lengthens_the_lease),
        T(late_heartbeat_is_forgotten_after_two_minutes),
        T(raised_heartbeat_period_turns_the_short_lease_off),
        T(lease_does_not_expire_while_the_manager_is_stalled),
        T(node_of_a_failed_leader_has_a_short_grace_period),
        T(nodes_that_reconnect_slowly_are_kept),
        T(many_nodes_return_slowly_and_then_cost_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
