/* SPDX-License-Identifier: Apache-2.0
 * The path state machine (agent/net/netd/path) of two nodes, with a fake clock and a model of the
 * network between them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/netd/path/path.h"

enum { RELAY = 9, BAD_RELAY = 8, PORT = 4789, QUEUE = 256, PROBE = 80 };
enum nat { PUBLIC, SAME_PORT, PORT_PER_DESTINATION };

struct fixture;

struct end {
    struct fixture *f;
    struct path path; /* to the other end */
    struct path_env env;
    enum nat nat;
    struct path_addr advertised, outside; /* the latter as the relay sees it */
    struct path_addr opened;              /* the peer address that its NAT lets in */
    bool closed;                          /* nothing direct arrives */
    bool sending;                         /* it has data for the other end */
    unsigned messages;
};

struct fixture {
    struct end ends[2];
    int64_t now_us;
    uint64_t nonce;
    bool relay_up;
    size_t mtu;
    unsigned lose_every, passed;
    size_t n;
    struct flight {
        struct end *to;
        struct path_addr from;
        struct path_msg m;
        size_t size;
    } queue[QUEUE];
};

static const uint64_t relays[] = { BAD_RELAY, RELAY };

static struct path_addr addr(uint32_t ip, uint16_t port)
{
    return (struct path_addr){ sw_ip4(ip), port };
}

static struct end *other(struct end *e)
{
    return &e->f->ends[e == &e->f->ends[0]];
}

/* The address of the end's data port in packets to the other end. */
static struct path_addr source_of(const struct end *e)
{
    struct path_addr a = e->outside;

    a.port += e->nat == PORT_PER_DESTINATION;
    return a;
}

static bool arrives(struct end *e, const struct path_route *r, struct path_addr from)
{
    struct end *to = other(e);

    if (r->way == PATH_RELAY)
        return r->relay == RELAY && e->f->relay_up;
    if (r->way == PATH_DATA_PORT && sw_ip_equal(r->addr.ip, to->outside.ip))
        e->opened = r->addr;
    return !to->closed && path_addr_equal(r->addr, source_of(to)) &&
           (to->nat == PUBLIC || path_addr_equal(to->opened, from));
}

static void on_send(void *ctx, uint64_t node, const struct path_route *r, const struct path_msg *m,
                    size_t size)
{
    struct end *e = ctx;
    struct fixture *f = e->f;
    struct flight fl = { other(e), source_of(e), *m, size != 0 ? size : PROBE };
    uint8_t bytes[PATH_MSG_BYTES];

    (void)node;
    e->messages++;
    if (r->way == PATH_PLAIN)
        fl.from.port = 40000;
    if (r->way == PATH_RELAY)
        fl.m.addr = e->outside;
    if (!arrives(e, r, fl.from) || fl.size > f->mtu ||
        (f->lose_every != 0 && ++f->passed % f->lose_every == 0))
        return;
    path_msg_encode(&fl.m, bytes);
    assert_true(f->n < QUEUE && path_msg_decode(bytes, sizeof(bytes), &fl.m));
    f->queue[f->n++] = fl;
}

static uint64_t on_random(void *ctx)
{
    return ((struct end *)ctx)->f->nonce += 2;
}

static void connect_ends(struct fixture *f, enum nat a, enum nat b)
{
    for (unsigned i = 0; i < 2; i++) {
        struct end *e = &f->ends[i];

        e->f = f;
        e->nat = i == 0 ? a : b;
        e->outside = addr(0xc0000201 + i, PORT);
        e->advertised = e->nat == PUBLIC ? e->outside : addr(0x0a000001 + i, PORT);
        e->env = (struct path_env){ .eager = true,
                                    .max_size = 1472,
                                    .relays = relays,
                                    .n_relays = 2,
                                    .send = on_send,
                                    .random = on_random,
                                    .ctx = e };
    }
    for (unsigned i = 0; i < 2; i++)
        path_init(&f->ends[i].path, 2 - i, f->ends[1 - i].advertised);
}

/* Heartbeats follow the sender's route. */
static struct path_traffic traffic_of(struct end *e)
{
    const struct path_route *r = &other(e)->path.current.route;
    bool heard = arrives(other(e), r, r->way == PATH_PLAIN ? addr(1, 40000) : source_of(other(e)));

    return (struct path_traffic){ .sent = e->sending, .heard = heard, .overdue = !heard };
}

/* A message takes 10 ms. */
static void run(struct fixture *f, unsigned ms)
{
    for (; ms > 0; ms -= 10) {
        struct flight due[QUEUE];
        size_t n = f->n;

        f->now_us += 10000;
        f->ends[0].env.now_us = f->ends[1].env.now_us = f->now_us;
        memcpy(due, f->queue, n * sizeof(due[0]));
        f->n = 0;
        for (size_t i = 0; i < n; i++)
            path_receive(&due[i].to->path, &due[i].to->env, &due[i].m, due[i].from, due[i].size);
        for (struct end *e = f->ends; e < f->ends + 2; e++) {
            int64_t phase_ms = f->now_us / 1000 + (e - f->ends) * 330;

            if (phase_ms % 1000 == 0 && path_need(&e->path, &e->env, traffic_of(e)))
                path_start(&e->path, &e->env);
            if (phase_ms % PATH_STEP_MS == 0 && path_is_busy(&e->path))
                path_step(&e->path, &e->env);
        }
    }
}

static void assert_way(const struct fixture *f, enum path_way way)
{
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(f->ends[i].path.state, PATH_UP);
        assert_int_equal(f->ends[i].path.current.route.way, way);
    }
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));

    f->now_us = 100000000;
    f->relay_up = true;
    f->mtu = 9000;
    connect_ends(f, PUBLIC, PUBLIC);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    test_free(*state);
    return 0;
}

static void idle_public_nodes_probe_once_and_then_never(void **state)
{
    struct fixture *f = *state;

    run(f, 600000);
    assert_way(f, PATH_PLAIN);
    assert_int_equal(f->ends[0].path.mtu.limit, 1472);
    assert_int_equal(f->ends[0].path.rtt_us, 20000);
    assert_int_equal(f->ends[0].messages, 4); /* two probes and two acknowledgements */
    assert_false(path_is_busy(&f->ends[0].path));
}

static void idle_peers_of_a_large_cluster_are_not_probed(void **state)
{
    struct fixture *f = *state;

    f->ends[0].env.eager = f->ends[1].env.eager = false;
    run(f, 60000);
    assert_int_equal(f->ends[0].messages + f->ends[1].messages, 0);
    assert_int_equal(f->ends[0].path.mtu.limit, 0);
}

static void node_behind_nat_is_reached_at_its_mapping(void **state)
{
    struct fixture *f = *state;

    f->relay_up = false;
    connect_ends(f, PUBLIC, PORT_PER_DESTINATION);
    run(f, 3000);
    assert_way(f, PATH_DATA_PORT);
    assert_true(path_addr_equal(f->ends[0].path.current.route.addr, addr(0xc0000202, PORT + 1)));
    assert_true(path_addr_equal(f->ends[1].path.observed, addr(0xc0000202, PORT + 1)));
}

static void changed_mapping_is_followed(void **state)
{
    struct fixture *f = *state;

    f->relay_up = false;
    connect_ends(f, PUBLIC, SAME_PORT);
    run(f, 100000);
    f->ends[1].outside = addr(0xc0000263, 1234);
    run(f, 3000);
    assert_way(f, PATH_DATA_PORT);
    assert_true(path_addr_equal(f->ends[0].path.current.route.addr, addr(0xc0000263, 1234)));
}

static void two_nats_that_keep_the_port_get_a_direct_path(void **state)
{
    struct fixture *f = *state;

    connect_ends(f, SAME_PORT, SAME_PORT);
    run(f, 4000);
    assert_way(f, PATH_DATA_PORT);
}

static void other_nats_stay_on_the_relay_and_search_rarely(void **state)
{
    struct fixture *f = *state;

    connect_ends(f, SAME_PORT, PORT_PER_DESTINATION);
    run(f, 3000);
    assert_way(f, PATH_RELAY);
    assert_int_equal(f->ends[0].path.current.route.relay, RELAY);
    run(f, 200000);
    f->ends[0].messages = 0;
    run(f, 600000);
    assert_way(f, PATH_RELAY);
    assert_in_range(f->ends[0].messages, 1, 1200);
}

static void blocked_path_is_relayed_until_it_works_again(void **state)
{
    struct fixture *f = *state;

    run(f, 3000);
    f->ends[1].closed = true;
    run(f, 4000);
    assert_way(f, PATH_RELAY);
    assert_true(f->ends[0].path.direct_ms >= f->ends[0].path.failed_ms);
    assert_true(f->ends[1].path.direct_ms < f->ends[1].path.failed_ms);
    f->ends[1].closed = false;
    run(f, 5000);
    assert_way(f, PATH_PLAIN);
}

static void both_ends_notice_a_one_way_break_and_recover(void **state)
{
    struct fixture *f = *state;

    run(f, 3000);
    f->relay_up = false;
    f->ends[1].closed = true;
    run(f, 5000);
    assert_int_equal(f->ends[0].path.state, PATH_DOWN);
    assert_int_equal(f->ends[1].path.state, PATH_DOWN);
    run(f, 100000);
    f->ends[1].closed = false;
    run(f, 2000);
    assert_way(f, PATH_PLAIN);
}

static void only_the_right_recent_nonce_moves_a_route(void **state)
{
    struct fixture *f = *state;
    struct end *e = &f->ends[0];
    struct path_addr elsewhere = addr(0xc0000263, 5555);
    struct path_msg m = { .type = PATH_PROBE, .way = PATH_DATA_PORT, .flags = PATH_F_FAILED };

    f->relay_up = false;
    f->ends[0].closed = f->ends[1].closed = true;
    run(f, 6000);
    path_receive(&e->path, &e->env, &m, elsewhere, PROBE);
    run(f, 6000);
    m = (struct path_msg){ .type = PATH_ACK, .way = PATH_DATA_PORT, .time_us = f->now_us };
    path_receive(&e->path, &e->env, &m, elsewhere, PROBE);
    m.nonce = 4711;
    path_receive(&e->path, &e->env, &m, elsewhere, PROBE);
    m.nonce = e->path.candidates[PATH_SOURCE].nonce;
    m.time_us = f->now_us - 6000000;
    path_receive(&e->path, &e->env, &m, elsewhere, PROBE);
    assert_int_equal(e->path.state, PATH_DOWN);
    assert_true(path_addr_equal(e->path.current.route.addr, f->ends[1].advertised));
    m.time_us = f->now_us - 1000;
    path_receive(&e->path, &e->env, &m, elsewhere, PROBE);
    assert_true(path_addr_equal(e->path.current.route.addr, elsewhere));
}

static void reported_addresses_that_no_nat_has_are_not_probed(void **state)
{
    static const char *const texts[] = {
        "127.0.0.1", "169.254.0.9", "224.0.0.1", "0.0.0.0",
        "::1",       "fe80::1",     "ff02::1",   "::ffff:127.0.0.1"
    };
    struct end *e = &((struct fixture *)*state)->ends[0];
    struct path_msg m = {
        .type = PATH_PROBE, .way = PATH_RELAY, .relay = RELAY, .addr.port = PORT
    };

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_true(sw_ip_parse(texts[i], &m.addr.ip));
        path_receive(&e->path, &e->env, &m, e->outside, PROBE);
        assert_int_equal(e->path.candidates[PATH_REPORTED].nonce, 0);
    }
    assert_true(sw_ip_parse("2001:db8::1", &m.addr.ip));
    path_receive(&e->path, &e->env, &m, e->outside, PROBE);
    assert_int_not_equal(e->path.candidates[PATH_REPORTED].nonce, 0);
}

static void every_mtu_is_found_exactly(void **state)
{
    static const size_t sizes[] = { 560, 1252, 1372, 1471, 1472, 8971, 8972 };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        connect_ends(f, PUBLIC, PUBLIC);
        f->ends[0].env.max_size = 8972;
        f->mtu = sizes[i];
        run(f, 5000);
        assert_int_equal(f->ends[0].path.mtu.limit, sizes[i]);
        assert_false(path_is_busy(&f->ends[0].path));
    }
}

static void black_hole_under_traffic_lowers_the_limit_and_its_end_raises_it(void **state)
{
    struct fixture *f = *state;

    f->ends[0].sending = true;
    run(f, 3000);
    f->mtu = 1372;
    run(f, 4000);
    assert_in_range(f->ends[0].path.mtu.limit, PATH_MTU_BASE, 1372);
    run(f, 3000);
    assert_int_equal(f->ends[0].path.mtu.limit, 1372);
    f->mtu = 9000;
    run(f, 10000);
    assert_int_equal(f->ends[0].path.mtu.limit, 1472);
}

static void loss_is_measured_and_changes_neither_route_nor_mtu(void **state)
{
    struct fixture *f = *state;
    struct end *e = &f->ends[0];

    e->sending = true;
    f->lose_every = 5;
    run(f, 60000);
    assert_way(f, PATH_PLAIN);
    assert_int_equal(e->path.mtu.limit, 1472);
    path_ping(&e->path, &e->env);
    run(f, 2000);
    assert_int_equal(e->path.ping.sent, 10);
    assert_in_range(e->path.ping.received, 4, 9);
    assert_int_equal(e->path.ping.rtt_sum_us, e->path.ping.received * 20000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void ping_reports_that_the_peer_is_stopping(void **state)
{
    struct fixture *f = *state;
    struct end *e = &f->ends[0];

    for (int stopping = 1; stopping >= 0; stopping--) {
        f->ends[1].env.stopping = stopping;
        path_ping(&e->path, &e->env);
        run(f, 2000);
        assert_int_equal(e->path.ping.received, 10);
        assert_int_equal(e->path.ping.stopping, stopping);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(idle_public_nodes_probe_once_and_then_never),
        TEST(idle_peers_of_a_large_cluster_are_not_probed),
        TEST(node_behind_nat_is_reached_at_its_mapping),
        TEST(ping_reports_that_the_peer_is_stopping),
        TEST(changed_mapping_is_followed),
        TEST(two_nats_that_keep_the_port_get_a_direct_path),
        TEST(other_nats_stay_on_the_relay_and_search_rarely),
        TEST(blocked_path_is_relayed_until_it_works_again),
        TEST(both_ends_notice_a_one_way_break_and_recover),
        TEST(only_the_right_recent_nonce_moves_a_route),
        TEST(reported_addresses_that_no_nat_has_are_not_probed),
        TEST(every_mtu_is_found_exactly),
        TEST(black_hole_under_traffic_lowers_the_limit_and_its_end_raises_it),
        TEST(loss_is_measured_and_changes_neither_route_nor_mtu),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
