/* SPDX-License-Identifier: Apache-2.0
 * The state of a node whose swarmd is away, depending on what its peers report. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "proto/pb.h"
#include "swarm/v1/paths.pb-c.h"
#include "tests/lib/test_clock.h"
#include "tests/unit/manager/dispatcher/cluster.h"

#define NODES   6
#define STEP_MS 100

struct machine {
    struct sw_rpc_method method;
    bool stalled, dead, stopping;
    bool isolated;  /* its pings reach no node */
    unsigned pings; /* that it was asked for */
};

struct ping {
    struct sw_rpc_stream *stream;
    struct sw_timer timer;
    Swarm__V1__PeerPath path;
};

static struct {
    struct cluster *c;
    struct machine m[NODES];
    unsigned report_ms; /* 0: as requested */
    unsigned now_ms;
    int session_error; /* of the last stream of open_session() */
} f;

static void on_ping_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct ping *p = arg;

    (void)s;
    (void)err;
    sw_timer_fini(&p->timer);
    sw_free(p);
}

static void send_report(void *arg)
{
    Swarm__V1__PathsReport report = SWARM__V1__PATHS_REPORT__INIT;
    struct ping *p = arg;
    Swarm__V1__PeerPath *path = &p->path;

    report.n_paths = 1;
    report.paths = &path;
    sw_rpc_reply_msg(p->stream, &report.base);
}

static void on_ping(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_ping_close };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__PathsRequest *request = NULL;
    struct ping *p = sw_calloc(1, sizeof(*p));
    struct machine *self = arg;
    struct sw_err err;

    assert_int_equal(pb_unpack(&swarm__v1__paths_request__descriptor, bytes, len, &request, &err),
                     0);
    self->pings++;
    p->stream = s;
    swarm__v1__peer_path__init(&p->path);
    p->path.node = request->nodes[0];
    p->path.sent = 7;
    for (size_t i = 0; i < NODES; i++) {
        if (f.c->n[i].key == p->path.node && !f.m[i].dead && !self->isolated) {
            p->path.received = 1;
            p->path.stopping = f.m[i].stopping;
        }
    }
    sw_rpc_stream_set_cb(s, &cb, p);
    sw_timer_init(&p->timer, &f.c->loop, send_report, p);
    if (!self->stalled)
        sw_timer_start(&p->timer, f.report_ms != 0 ? f.report_ms : request->wait_ms);
}

static void pass(unsigned ms)
{
    Swarm__V1__Heartbeat beat = SWARM__V1__HEARTBEAT__INIT;

    beat.next_ms = 1000;
    for (; ms >= STEP_MS; ms -= STEP_MS) {
        test_clock_pass(STEP_MS);
        f.now_ms += STEP_MS;
        for (size_t i = 0; i < NODES && f.now_ms % 1000 == 0; i++) {
            if (f.c->n[i].stream != NULL && !f.m[i].stalled)
                lease_on_heartbeat(cluster_session(f.c, &f.c->n[i]), &beat);
        }
        for (unsigned i = 0; i < 4; i++)
            cluster_turn(f.c);
    }
}

static void start(size_t small_cluster)
{
    memset(&f, 0, sizeof(f));
    f.c = cluster_new(1, NODES, small_cluster);
    for (size_t i = 0; i < NODES; i++) {
        f.m[i].method = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_PING_PEERS,
                                                .name = "ping",
                                                .allow = SW_RPC_MANAGER,
                                                .on_call = on_ping,
                                                .arg = &f.m[i] };
        f.c->n[i].method = &f.m[i].method;
        cluster_connect(f.c, &f.c->n[i]);
    }
    pass(5000);
}

static int setup(void **state)
{
    (void)state;
    start(100);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cluster_free(f.c);
    return 0;
}

static void kill_swarmd(size_t i)
{
    const struct sw_err reset = { .code = SW_E_UNAVAILABLE };
    struct node *n = &f.c->n[i];

    sw_rpc_stream_fail(sw_steal(n->stream), &reset);
    cluster_flush(f.c);
    cluster_disconnect(n);
}

static Swarm__V1__NodeState state_of(size_t i)
{
    return view_node(f.c->m.view, f.c->n[i].key)->n->status->state;
}

static unsigned ms_until_down(size_t i)
{
    unsigned ms = 0;

    for (; state_of(i) != NODE_STATE(DOWN) && ms < 200000; ms += STEP_MS)
        pass(STEP_MS);
    return ms;
}

static unsigned pings(void)
{
    unsigned n = 0;

    for (size_t i = 0; i < NODES; i++)
        n += f.m[i].pings;
    return n;
}

static void disconnect_first_node(void)
{
    kill_swarmd(0);
    pass(20000);
    assert_int_equal(state_of(0), NODE_STATE(DISCONNECTED));
}

static void node_that_answers_is_down_after_90_seconds(void **state)
{
    (void)state;
    kill_swarmd(0);
    assert_int_equal(ms_until_down(0), 3800 + 90000);
    assert_in_range(pings(), 90, 2 * 94);
}

static void node_that_returns_is_ready_and_no_longer_pinged(void **state)
{
    unsigned before;

    (void)state;
    disconnect_first_node();
    cluster_connect(f.c, &f.c->n[0]);
    before = pings();
    pass(20000);
    assert_int_equal(state_of(0), NODE_STATE(READY));
    assert_int_equal(pings(), before);
}

static void dead_machine_is_down_after_the_short_lease(void **state)
{
    (void)state;
    f.m[0].dead = true;
    kill_swarmd(0);
    assert_int_equal(ms_until_down(0), 3800);
}

static void machine_that_is_cut_off_is_not_pinged(void **state)
{
    (void)state;
    f.m[0].stalled = true; /* a connection in memory has no TCP acknowledgements */
    assert_int_equal(ms_until_down(0), 3800);
    assert_int_equal(pings(), 0);
}

static void stopping_node_is_not_kept(void **state)
{
    (void)state;
    f.m[0].stopping = true;
    cluster_disconnect(&f.c->n[0]);
    assert_int_equal(ms_until_down(0), 6600);
}

/* Its HTTPS proxy accepts connections for three seconds after the announcement. */
static void disconnected_node_that_begins_to_stop_is_down_after_the_next_ping(void **state)
{
    (void)state;
    disconnect_first_node();
    f.m[0].stopping = true;
    assert_in_range(ms_until_down(0), 0, 1500);
}

static void disconnected_node_that_dies_is_down_in_four_seconds(void **state)
{
    (void)state;
    disconnect_first_node();
    f.m[0].dead = true;
    assert_in_range(ms_until_down(0), 2000, 4000);
}

static void slow_peers_do_not_make_the_node_down(void **state)
{
    (void)state;
    f.report_ms = 3300;
    disconnect_first_node();
}

static void peers_without_a_path_are_replaced(void **state)
{
    (void)state;
    disconnect_first_node();
    for (size_t i = 1; i < NODES; i++)
        f.m[i].isolated = f.m[i].pings > 0;
    pass(20000);
    assert_int_equal(state_of(0), NODE_STATE(DISCONNECTED));
}

static void new_leader_continues_the_check(void **state)
{
    (void)state;
    disconnect_first_node();
    cluster_elect(f.c);
    pass(2000);
    for (size_t i = 1; i < NODES; i++)
        cluster_connect(f.c, &f.c->n[i]);
    pass(3000);
    f.m[0].dead = true;
    assert_in_range(ms_until_down(0), 2000, 4000);
}

static void nodes_are_kept_while_swarmd_is_away_on_all(void **state)
{
    (void)state;
    for (size_t i = 0; i < NODES; i++) {
        kill_swarmd(i);
        pass(200); /* the fake proposer completes only one write per turn */
    }
    pass(20000);
    f.m[1].dead = true;
    cluster_connect(f.c, &f.c->n[0]);
    assert_in_range(ms_until_down(1), 100, 4000);
    pass(10000);
    for (size_t i = 2; i < NODES; i++)
        assert_int_equal(state_of(i), NODE_STATE(DISCONNECTED));
}

static void node_can_be_removed_during_the_check(void **state)
{
    (void)state;
    disconnect_first_node();
    pass(500);
    model_node_remove(&f.c->m, f.c->n[0].key);
    pass(5000);
}

static void large_cluster_asks_a_node_with_a_published_task(void **state)
{
    Swarm__V1__Service *web = build_service("web", 1);

    (void)state;
    start(2);
    build_publish(web, 80, 80, false);
    build_constraint(web, "node.hostname==n4");
    (void)model_create(&f.c->m, VIEW_SERVICE, web);
    model_run(&f.c->m);
    disconnect_first_node();
    assert_int_equal(f.m[4].pings, pings());
}

static void set_role(size_t i, Swarm__V1__NodeRole role)
{
    struct txn *x = model_begin(&f.c->m);

    txn_edit_node(x, view_node(f.c->m.view, f.c->n[i].key))->role = role;
    model_commit(&f.c->m, x);
    pass(1000);
    cluster_check(f.c);
}

static void large_cluster_without_a_published_task_asks_a_manager(void **state)
{
    (void)state;
    start(2);
    set_role(3, SWARM__V1__NODE_ROLE__MANAGER);
    set_role(4, SWARM__V1__NODE_ROLE__MANAGER);
    set_role(3, SWARM__V1__NODE_ROLE__WORKER);
    disconnect_first_node();
    pass(60000);
    assert_int_equal(state_of(0), NODE_STATE(DISCONNECTED));
    assert_int_equal(f.m[4].pings, pings());
}

static void ignore_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s;
    (void)bytes;
    (void)len;
    (void)arg;
}

static void on_session_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)arg;
    f.session_error = err != NULL ? err->code : 0;
}

/* Opens a stream as the first node, and ends it after the decision. Return: 0 if it was admitted. */
static int open_session(const char *boot_id, const char *addr)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = ignore_message,
                                                .on_close = on_session_close };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionRequest *request = pb_new(&swarm__v1__session_request__descriptor);
    const struct sw_rpc_open open = { .method = f.c->method.method, .cb = &cb };
    struct node *n = &f.c->n[0];
    struct sw_rpc_stream *stream;
    struct sw_err err;

    request->description = pb_clone(view_node(f.c->m.view, n->key)->n->description);
    pb_set_string(&request->description->peer_addr, addr);
    pb_set_string(&request->machine_boot_id, boot_id);
    f.session_error = 0;
    assert_int_equal(sw_rpc_stream_open(&stream, n->ends[1], &open, &err), 0);
    assert_int_equal(sw_rpc_stream_send_msg(stream, &request->base, &err), 0);
    for (unsigned i = 0; f.session_error == 0 && !cluster_session(f.c, n)->up; i++) {
        assert_true(i < 200);
        pass(STEP_MS);
    }
    if (f.session_error != 0)
        return f.session_error;
    sw_rpc_stream_cancel(stream);
    pass(STEP_MS);
    return 0;
}

static void stop_swarmd_of_a_known_machine(void)
{
    sw_rpc_stream_cancel(sw_steal(f.c->n[0].stream));
    pass(STEP_MS);
    assert_int_equal(open_session("a", "10.0.0.1:7946"), 0);
}

static void reports_of_workers_only_delay_a_machine_with_a_new_address(void **state)
{
    int r = SW_E_UNAVAILABLE;

    (void)state;
    stop_swarmd_of_a_known_machine();
    while (r == SW_E_UNAVAILABLE && f.now_ms < 200000)
        r = open_session("b", "10.0.0.2:7946");
    assert_int_equal(r, 0);
    assert_in_range(f.now_ms, 90000, 130000);
}

static void report_of_a_manager_refuses_a_copy(void **state)
{
    struct txn *x = model_begin(&f.c->m);

    (void)state;
    txn_edit_node(x, view_node(f.c->m.view, f.c->n[3].key))->manager =
        pb_new(&swarm__v1__manager_status__descriptor);
    model_commit(&f.c->m, x);
    stop_swarmd_of_a_known_machine();
    assert_int_equal(open_session("b", "10.0.0.2:7946"), SW_E_PERMISSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(node_that_answers_is_down_after_90_seconds),
        T(node_that_returns_is_ready_and_no_longer_pinged),
        T(dead_machine_is_down_after_the_short_lease),
        T(machine_that_is_cut_off_is_not_pinged),
        T(stopping_node_is_not_kept),
        T(disconnected_node_that_begins_to_stop_is_down_after_the_next_ping),
        T(disconnected_node_that_dies_is_down_in_four_seconds),
        T(slow_peers_do_not_make_the_node_down),
        T(peers_without_a_path_are_replaced),
        T(new_leader_continues_the_check),
        T(nodes_are_kept_while_swarmd_is_away_on_all),
        T(node_can_be_removed_during_the_check),
        T(reports_of_workers_only_delay_a_machine_with_a_new_address),
        T(report_of_a_manager_refuses_a_copy),
        cmocka_unit_test_teardown(large_cluster_asks_a_node_with_a_published_task, teardown),
        cmocka_unit_test_teardown(large_cluster_without_a_published_task_asks_a_manager, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
