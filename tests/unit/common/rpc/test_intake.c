/* SPDX-License-Identifier: Apache-2.0
 * A server spreads a burst of input over several turns of its loop. All traffic is on loopback. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/common/rpc/world.h"

#define DIALERS 48
#define MESSAGE 20000 /* bytes; enough to make the server stop reading a deferred connection */

static const struct sw_rpc_limits limits = { .per_second = 1000, .handshake_ms = 60000 };
static unsigned from_workers;
static unsigned from_workers_before_manager;
static unsigned from_managers;

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)arg;
    assert_int_equal(len, MESSAGE);
    assert_int_equal(bytes[MESSAGE - 1], 'x');
    if (sw_rpc_stream_peer(s)->kind != SW_RPC_MANAGER) {
        from_workers++;
        return;
    }
    from_managers++;
    from_workers_before_manager = from_workers;
}

static const struct sw_rpc_stream_cb stream_cb = { .on_message = on_message };

static void on_open(struct sw_rpc_stream *s, void *arg)
{
    sw_rpc_stream_set_cb(s, &stream_cb, arg);
}

static const struct sw_rpc_method method = {
    .method = METHOD_STREAM, .name = "test.count", .allow = SW_RPC_MEMBER, .on_open = on_open
};

static void dial_all(struct fixture *f, struct sw_rpc_conn *conns[DIALERS])
{
    struct sw_rpc_listen l = { .limits = &limits, .methods = &method, .n_methods = 1 };

    from_workers = from_managers = 0;
    f->server = world_listen(&f->w, &l, &f->at_server, f->address);
    for (int i = 0; i < DIALERS; i++)
        conns[i] = world_dial(&f->w, &(struct sw_rpc_dial){ .timeout_ms = 60000 }, &f->at_dialer,
                              f->address);
}

static void close_all(struct sw_rpc_conn *conns[DIALERS])
{
    for (int i = 0; i < DIALERS; i++)
        sw_rpc_conn_close(conns[i]);
}

static void send_one(struct fixture *f, struct sw_rpc_conn *conn)
{
    const struct sw_rpc_open open = { .method = METHOD_STREAM, .cb = &stream_cb };
    static char message[MESSAGE];
    struct sw_rpc_stream *s;

    memset(message, 'x', sizeof(message));
    assert_int_equal(sw_rpc_stream_open(&s, conn, &open, &f->w.err), 0);
    assert_int_equal(sw_rpc_stream_send(s, message, sizeof(message), &f->w.err), 0);
}

/* Runs the loop until @*counter is @n. Return: its largest increase in one turn. */
static unsigned most_in_one_turn(struct fixture *f, const unsigned *counter, unsigned n)
{
    uint64_t deadline_ns = uv_hrtime() + 30000000000u;
    unsigned most = 0;

    while (*counter < n) {
        unsigned before = *counter;

        assert_true(uv_hrtime() < deadline_ns);
        (void)uv_run(&f->w.loop, UV_RUN_NOWAIT);
        most = SW_MAX(most, *counter - before);
    }
    return most;
}

static void simultaneous_handshakes_take_several_turns(void **state)
{
    struct sw_rpc_conn *conns[DIALERS];
    struct fixture *f = *state;

    dial_all(f, conns);
    assert_in_range(most_in_one_turn(f, &f->at_server.ups, DIALERS), 1, 10);
    close_all(conns);
}

static void simultaneous_messages_take_several_turns(void **state)
{
    struct sw_rpc_conn *conns[DIALERS];
    struct fixture *f = *state;

    dial_all(f, conns);
    run_until(&f->w, &f->at_dialer.ups, DIALERS);
    /* The second round shows that the server reads again. */
    for (unsigned round = 1; round <= 2; round++) {
        for (int i = 0; i < DIALERS; i++)
            send_one(f, conns[i]);
        assert_in_range(most_in_one_turn(f, &from_workers, round * DIALERS), 1, 4);
    }
    close_all(conns);
}

static void long_queue_is_served_faster(void **state)
{
    struct sw_rpc_conn *conns[6 * DIALERS];
    const unsigned n = SW_ARRAY_LEN(conns);
    struct fixture *f = *state;

    dial_all(f, conns);
    run_until(&f->w, &f->at_dialer.ups, DIALERS);
    for (unsigned i = DIALERS; i < n; i++)
        conns[i] = dial_up(f, &(struct sw_rpc_dial){ 0 });
    for (unsigned i = 0; i < n; i++)
        send_one(f, conns[i]);
    assert_in_range(most_in_one_turn(f, &from_workers, n), 4, 8); /* two fit in one budget */
    for (unsigned i = 0; i < n; i++)
        sw_rpc_conn_close(conns[i]);
}

static void manager_does_not_wait_behind_workers(void **state)
{
    struct sw_rpc_conn *conns[DIALERS];
    struct fixture *f = *state;
    struct sw_rpc_conn *manager;

    dial_all(f, conns);
    run_until(&f->w, &f->at_dialer.ups, DIALERS);
    manager = dial_up(f, &(struct sw_rpc_dial){ .identity = f->w.manager });
    for (int i = 0; i < DIALERS; i++)
        send_one(f, conns[i]);
    (void)most_in_one_turn(f, &from_workers, 1);
    send_one(f, manager);
    run_until(&f->w, &from_managers, 1);
    assert_in_range(from_workers_before_manager, 1, DIALERS / 2);
    sw_rpc_conn_close(manager);
    close_all(conns);
}

static void deferred_message_is_delivered_before_the_close(void **state)
{
    struct sw_rpc_conn *conns[DIALERS];
    struct fixture *f = *state;

    dial_all(f, conns);
    run_until(&f->w, &f->at_dialer.ups, DIALERS);
    for (int i = 0; i < DIALERS; i++)
        send_one(f, conns[i]);
    (void)most_in_one_turn(f, &from_workers, 1);
    close_all(conns);
    run_until(&f->w, &f->at_server.downs, DIALERS);
    assert_int_equal(from_workers, DIALERS);
}

static void server_is_freed_with_deferred_input(void **state)
{
    struct sw_rpc_conn *conns[DIALERS];
    struct fixture *f = *state;
    unsigned delivered;

    dial_all(f, conns);
    run_until(&f->w, &f->at_dialer.ups, DIALERS);
    for (int i = 0; i < DIALERS; i++)
        send_one(f, conns[i]);
    (void)most_in_one_turn(f, &from_workers, 1);
    delivered = from_workers;
    sw_rpc_server_free(f->server);
    f->server = NULL;
    run_until(&f->w, &f->at_dialer.downs, DIALERS);
    assert_int_equal(from_workers, delivered);
}

static void waiting_peers_are_pinged(void **state)
{
    struct sw_rpc_conn *conns[DIALERS];
    struct fixture *f = *state;
    unsigned heard = 0;
    uint64_t since_ms;

    dial_all(f, conns);
    run_until(&f->w, &f->at_dialer.ups, DIALERS);
    for (int i = 0; i < DIALERS; i++)
        send_one(f, conns[i]);
    (void)most_in_one_turn(f, &from_workers, 4);
    since_ms = uv_now(&f->w.loop);
    uv_sleep(1100);
    (void)most_in_one_turn(f, &from_workers, DIALERS / 2);
    assert_true(sw_rpc_server_is_behind(f->server));
    for (int i = 0; i < DIALERS; i++)
        heard += sw_rpc_conn_silent_ms(conns[i]) < uv_now(&f->w.loop) - since_ms;
    assert_in_range(heard, DIALERS * 3 / 4, DIALERS);
    close_all(conns);
}

static void idle_server_is_not_behind(void **state)
{
    struct fixture *f = *state;

    listen_plain(f);
    assert_false(sw_rpc_server_is_behind(f->server));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(simultaneous_handshakes_take_several_turns),
        T(simultaneous_messages_take_several_turns),
        T(long_queue_is_served_faster),
        T(manager_does_not_wait_behind_workers),
        T(deferred_message_is_delivered_before_the_close),
        T(server_is_freed_with_deferred_input),
        T(waiting_peers_are_pinged),
        T(idle_server_is_not_behind),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
