/* SPDX-License-Identifier: Apache-2.0
 * Which of two streams with the identity of one node gets its session. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/rules/node/release.h"
#include "manager/dispatcher/session.h"
#include "proto/machine.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/unit/manager/dispatcher/proposals.h"

#define OLD "10.0.0.1:7946"
#define NEW "10.0.0.2:7946"

struct agent {
    Swarm__V1__Machine *machine;
    struct sw_rpc_conn *ends[2];
    struct sw_rpc_method method;
    bool silent; /* it answers no call */
    bool refused;
    bool too_old;
    int error;
};

static struct {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    struct sw_rpc_method method;
    uint64_t node;
    bool acknowledged; /* the nodes' kernels acknowledge data */
    struct agent agents[2];
} f;

static struct agent *const first = &f.agents[0];
static struct agent *const second = &f.agents[1];

bool __wrap_sw_rpc_conn_tcp_info(const struct sw_rpc_conn *conn, struct sw_rpc_tcp_info *out);
bool __wrap_sw_rpc_conn_tcp_info(const struct sw_rpc_conn *conn, struct sw_rpc_tcp_info *out)
{
    (void)conn;
    *out = (struct sw_rpc_tcp_info){ .ack_age_ms = f.acknowledged ? 0 : 60000 };
    return true;
}

static void run_loop(void)
{
    for (unsigned i = 0; i < 20; i++) {
        proposer_done *done = proposals.done;

        proposals.done = NULL;
        if (done != NULL)
            done(proposals.arg, 0, &(struct sw_err){ 0 });
        test_clock_pass(0);
        (void)uv_run(&f.loop, UV_RUN_NOWAIT);
    }
}

static void pass(unsigned ms)
{
    for (unsigned i = 0; i < ms; i += 50) {
        test_clock_pass(50);
        run_loop();
    }
}

static void on_compare(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    const struct agent *a = arg;

    (void)bytes;
    (void)len;
    if (!a->silent)
        sw_rpc_reply_msg(s, &a->machine->base);
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SessionDown *down = NULL;
    struct sw_err err;

    (void)s;
    assert_int_equal(pb_unpack(&swarm__v1__session_down__descriptor, bytes, len, &down, &err), 0);
    ((struct agent *)arg)->refused |= down->duplicate_of != NULL;
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    ((struct agent *)arg)->error = err != NULL ? err->code : 0;
}

static void disconnect(struct agent *a)
{
    sw_rpc_conn_close(sw_steal(a->ends[0]));
    sw_rpc_conn_close(sw_steal(a->ends[1]));
    pb_free(sw_steal(a->machine));
}

static void open_session(struct agent *a, const char *boot_id, const char *addr)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = on_message, .on_close = on_close };
    Swarm__V1__SessionRequest request = SWARM__V1__SESSION_REQUEST__INIT;
    Swarm__V1__NodeDescription description = SWARM__V1__NODE_DESCRIPTION__INIT;
    const struct sw_rpc_open open = { .method = f.method.method, .cb = &cb, .arg = a };
    struct test_rpc_end leader = { .methods = &f.method, .n_methods = 1 };
    struct test_rpc_end node = { .methods = &a->method, .n_methods = 1 };
    struct sw_rpc_stream *stream;
    struct sw_err err;

    disconnect(a);
    a->machine = machine_new(boot_id, addr, "n");
    a->method = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_COMPARE_MACHINE,
                                        .name = "compare",
                                        .allow = SW_RPC_MANAGER,
                                        .on_call = on_compare,
                                        .arg = a };
    leader.sees.purpose = node.sees.purpose = SW_RPC_NODE;
    leader.sees.kind = SW_RPC_WORKER;
    node.sees.kind = SW_RPC_MANAGER;
    memcpy(leader.sees.node_id.b, view_node(f.m.view, f.node)->n->meta->id.data, SW_ID_BYTES);
    test_rpc_pair(&f.loop, &leader, &node, a->ends);
    run_loop();
    description.peer_addr = a->machine->peer_addr;
    description.release = a->too_old ? SW_RELEASE_PREVIOUS - 1 : SW_RELEASE;
    request.description = &description;
    request.machine_boot_id = a->machine->boot_id;
    assert_int_equal(sw_rpc_stream_open(&stream, a->ends[1], &open, &err), 0);
    assert_int_equal(sw_rpc_stream_send_msg(stream, &request.base, &err), 0);
    run_loop();
}

static bool has_session(const struct agent *a)
{
    return dispatcher_conn(f.d, f.node) == a->ends[0];
}

static void no_managers(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out)
{
    (void)arg;
    (void)n;
    (void)out;
}

static int setup(void **state)
{
    struct dispatcher_options o = { .loop = &f.loop, .managers = no_managers };

    (void)state;
    memset(&f, 0, sizeof(f));
    test_clock_reset();
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 1);
    proposals = (struct proposals){ .m = &f.m };
    f.node = model_node(&f.m, "n", 1000000000, 1 << 30);
    o.view = f.m.view;
    f.d = dispatcher_new(&o);
    f.method = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_SESSION,
                                       .name = "session",
                                       .allow = SW_RPC_MEMBER,
                                       .on_open = dispatcher_on_session,
                                       .arg = f.d };
    dispatcher_start(f.d);
    open_session(first, "a", OLD);
    assert_true(has_session(first));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    dispatcher_free(f.d);
    disconnect(first);
    disconnect(second);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    model_fini(&f.m);
    return uv_loop_close(&f.loop);
}

static void copy_is_refused_while_the_first_machine_answers(void **state)
{
    (void)state;
    open_session(second, "b", NEW);
    pass(100);
    assert_true(second->refused);
    assert_true(has_session(first));
}

static void copy_with_the_same_boot_id_is_refused(void **state)
{
    (void)state;
    open_session(second, "a", NEW);
    pass(100);
    assert_true(second->refused);
}

static void restarted_agent_is_admitted_at_once(void **state)
{
    (void)state;
    first->silent = true;
    open_session(second, "a", OLD);
    assert_true(has_session(second));
}

static void rebooted_machine_is_admitted_when_its_old_connection_is_reset(void **state)
{
    (void)state;
    first->silent = true;
    open_session(second, "b", OLD);
    disconnect(first);
    pass(100);
    assert_true(has_session(second));
}

static void reboot_with_a_new_address_keeps_the_node_ready(void **state)
{
    (void)state;
    first->silent = true;
    pass(3000);
    open_session(second, "b", NEW);
    pass(4900);
    assert_int_equal(view_node(f.m.view, f.node)->n->status->state,
                     SWARM__V1__NODE_STATE__NODE_READY);
    pass(200);
    assert_true(has_session(second));
}

static void stalled_agent_keeps_its_session_without_a_final_refusal(void **state)
{
    (void)state;
    first->silent = f.acknowledged = true;
    open_session(second, "b", NEW);
    pass(5100);
    assert_true(has_session(first));
    assert_false(second->refused);
}

static void retries_of_a_copy_do_not_keep_a_stalled_node_ready(void **state)
{
    (void)state;
    first->silent = f.acknowledged = true;
    for (unsigned i = 0; i < 4 && has_session(first); i++) {
        open_session(second, "b", NEW);
        pass(5100);
    }
    assert_false(has_session(first));
}

static void copy_that_is_first_after_an_election_is_refused(void **state)
{
    (void)state;
    dispatcher_stop(f.d);
    dispatcher_start(f.d);
    open_session(second, "b", NEW);
    pass(4000);
    open_session(first, "a", OLD);
    pass(100);
    assert_true(second->refused);
    assert_true(has_session(first));
}

static void node_that_is_down_moves_without_delay(void **state)
{
    (void)state;
    disconnect(first);
    pass(20000);
    open_session(second, "b", NEW);
    assert_true(has_session(second));
}

static void lost_leadership_ends_the_wait(void **state)
{
    (void)state;
    first->silent = true;
    open_session(second, "b", NEW);
    dispatcher_stop(f.d);
    pass(6000);
    assert_int_equal(second->error, SW_E_UNAVAILABLE);
}

static void old_release_is_refused_and_keeps_its_tasks_while_it_retries(void **state)
{
    const Swarm__V1__Node *n;

    (void)state;
    first->too_old = true;
    for (unsigned i = 0; i < 40; i++) {
        first->error = 0;
        open_session(first, "a", OLD);
        assert_int_equal(first->error, SW_E_PERMISSION);
        pass(5000);
        n = view_node(f.m.view, f.node)->n;
        assert_int_equal(n->status->state, NODE_STATE(DISCONNECTED));
        assert_non_null(strstr(n->status->message, "upgrade to 2.0 first"));
        assert_int_equal(n->description->release, SW_RELEASE);
    }
    assert_int_equal(proposals.attempts, 2); /* the first session, and the first refusal */
    first->too_old = false;
    open_session(first, "a", OLD);
    assert_true(has_session(first));
    assert_int_equal(view_node(f.m.view, f.node)->n->status->state, NODE_STATE(READY));
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(copy_is_refused_while_the_first_machine_answers),
        T(copy_with_the_same_boot_id_is_refused),
        T(restarted_agent_is_admitted_at_once),
        T(rebooted_machine_is_admitted_when_its_old_connection_is_reset),
        T(reboot_with_a_new_address_keeps_the_node_ready),
        T(stalled_agent_keeps_its_session_without_a_final_refusal),
        T(retries_of_a_copy_do_not_keep_a_stalled_node_ready),
        T(copy_that_is_first_after_an_election_is_refused),
        T(node_that_is_down_moves_without_delay),
        T(lost_leadership_ends_the_wait),
        T(old_release_is_refused_and_keeps_its_tasks_while_it_retries),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
