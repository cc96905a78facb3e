/* SPDX-License-Identifier: Apache-2.0
 * sim_address.c - the leader's plan and the nodes' elections for one address, on a simulated link.
 *
 * The argument is the number of runs.
 *
 * The runs have packet loss, unplugged nodes, lost quorum, moves and drains. There must be one
 * holder at rest, a new one 1.5 s after a failure, and no gap in a drain, even if the new
 * holder is busy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/address/election.h"
#include "common/base/parse.h"
#include "manager/service/address/request.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define ADDRESS       "192.0.2.10"
#define STEP_MS       50
#define NODES_MAX     7
#define DOWN_AFTER_MS 5000
#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition))                                                                          \
            fail_msg("seed %u: %s", seed, #condition);                                             \
    } while (0)

static struct node {
    uint64_t key;
    uint64_t mac;
    int64_t phase_ms;
    int64_t heard_ms;
    int64_t busy_until_ms; /* only its kernel answers before then */
    bool unplugged;
    bool cannot_serve;
    Swarm__V1__AddressOrder *order;
    struct election election;
    struct election_probe probe; /* the result of the last one */
} nodes[NODES_MAX];
static size_t n_nodes;
static struct model m;
static unsigned seed;
static const char *seeds = "";
static int64_t now_ms;
static bool has_quorum;
static unsigned loss_percent;
static bool filters_arp;
static const struct node *neighbor_cache; /* where a client sends its packets */

static const Swarm__V1__Resource *resource(void)
{
    return resource_find(m.view, RESOURCE_FLOATING_ADDRESS, ADDRESS);
}

static bool is_connected(const struct node *n)
{
    return has_quorum && !n->unplugged;
}

static bool arrives(const struct node *n)
{
    return !n->unplugged && !filters_arp && model_below(&m, 100) >= loss_percent;
}

static void tick(struct node *n)
{
    n->probe.connected = is_connected(n);
    n->probe.service = n->cannot_serve ? ADDRESS_CANNOT_SERVE : ADDRESS_SERVES;
    election_tick(&n->election, n->order, n->probe);
    if (n->election.announcements > 0 && n->election.handover == 0) {
        n->election.announcements--;
        if (arrives(n))
            neighbor_cache = n;
    }
    n->probe = (struct election_probe){ 0 };
    for (const struct node *other = nodes; other < nodes + n_nodes; other++) {
        if (other != n && other->election.holds && arrives(n) && arrives(other)) {
            n->probe.answered = true;
            n->probe.offered |= other->election.offering;
            n->probe.higher_mac |= other->mac > n->mac;
        }
    }
}

static void exchange(struct node *n, Swarm__V1__FloatingAddress *a)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AddressOrders *orders = address_orders(m.view, n->key);
    Swarm__V1__AddressReport report = SWARM__V1__ADDRESS_REPORT__INIT;

    pb_free(n->order);
    n->order = orders != NULL ? pb_clone(orders->orders[0])
                              : pb_new(&swarm__v1__address_order__descriptor);
    election_order(&n->election, n->order);
    report.epoch = n->order->epoch;
    report.holds = election_is_sole_holder(&n->election);
    report.unanswered = election_is_unanswered(&n->election, n->order);
    if (report.holds || !n->election.holds)
        address_apply_report(a, n->key, &report, m.now_ns);
    n->heard_ms = now_ms;
}

static void lead(void)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__FloatingAddress *a = pb_clone(address_record(m.view, resource()));

    for (struct node *n = nodes; n < nodes + n_nodes; n++) {
        Swarm__V1__NodeState state =
            now_ms - n->heard_ms > DOWN_AFTER_MS ? NODE_STATE(DOWN) : NODE_STATE(READY);

        if (view_node(m.view, n->key)->n->status->state != state)
            model_node_state(&m, n->key, state);
        if (is_connected(n) && now_ms >= n->busy_until_ms &&
            (model_below(&m, 2) == 0 || now_ms - n->heard_ms >= 200))
            exchange(n, a);
    }
    address_plan(m.view, resource()->meta->key, ADDRESS, a, m.now_ns);
    if (!pb_equal(a, address_record(m.view, resource()))) {
        struct txn *x = model_begin(&m);

        resource_update(x, resource(), a);
        model_commit(&m, x);
    }
}

static void pass(int64_t ms)
{
    for (const int64_t end_ms = now_ms + ms; now_ms < end_ms; now_ms += STEP_MS) {
        m.now_ns += MODEL_MS(STEP_MS);
        if (has_quorum)
            lead();
        for (struct node *n = nodes; n < nodes + n_nodes; n++) {
            if (now_ms % ELECTION_TICK_MS == n->phase_ms && now_ms >= n->busy_until_ms)
                tick(n);
        }
    }
}

/* Return: NULL unless exactly one node on the link has the address. */
static struct node *sole_holder(void)
{
    struct node *found = NULL;
    size_t count = 0;

    for (struct node *n = nodes; n < nodes + n_nodes; n++) {
        if (n->election.holds && !n->unplugged) {
            found = n;
            count++;
        }
    }
    return count == 1 ? found : NULL;
}

static void start(void)
{
    const Swarm__V1__FloatingAddress settings = SWARM__V1__FLOATING_ADDRESS__INIT;
    struct sw_err err;
    struct txn *x;

    model_init(&m, seed);
    n_nodes = 2 + model_below(&m, NODES_MAX - 1);
    now_ms = 0;
    has_quorum = true;
    for (size_t i = 0; i < n_nodes; i++) {
        nodes[i] = (struct node){ .key = model_node(&m, (char[]){ (char)('a' + i), 0 }, 1, 1),
                                  .order = pb_new(&swarm__v1__address_order__descriptor) };
        nodes[i].mac = model_random(&m);
        nodes[i].phase_ms = STEP_MS * model_below(&m, ELECTION_TICK_MS / STEP_MS);
    }
    x = model_begin(&m);
    CHECK(address_add(m.view, ADDRESS, &settings, m.now_ns, x, &err) == 0);
    model_commit(&m, x);
}

static void disturb(void)
{
    struct node *n = &nodes[model_below(&m, n_nodes)];
    struct txn *x = model_begin(&m);
    struct sw_err err;

    switch (model_below(&m, 7)) {
    case 0:
        n->unplugged = !n->unplugged;
        break;
    case 1:
        has_quorum = !has_quorum;
        break;
    case 2:
        loss_percent = model_below(&m, 60);
        break;
    case 3: /* a reboot */
        election_withdraw(&n->election);
        break;
    case 4:
        model_node_availability(&m, n->key, model_below(&m, 3));
        break;
    case 5:
        n->cannot_serve = !n->cannot_serve;
        break;
    default:
        (void)address_move(m.view, ADDRESS, view_node(m.view, n->key), m.now_ns, x, &err);
    }
    model_commit(&m, x);
    pass(model_below(&m, 3000));
}

static struct node *settle(void)
{
    uint64_t index;

    has_quorum = true;
    loss_percent = 0;
    for (struct node *n = nodes; n < nodes + n_nodes; n++) {
        n->unplugged = n->cannot_serve = false;
        model_node_availability(&m, n->key, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    }
    pass(8000);
    index = m.index;
    pass(2000);
    CHECK(m.index == index && address_record(m.view, resource())->confirmed);
    CHECK(sole_holder() != NULL &&
          sole_holder()->key == address_record(m.view, resource())->holder);
    return sole_holder();
}

static void check_failover(struct node *first)
{
    const struct node *second;

    has_quorum = model_below(&m, 2);
    first->unplugged = true;
    pass(1500);
    second = sole_holder();
    CHECK(second != NULL && neighbor_cache == second);
    pass(1000 + model_below(&m, 8000));
    first->unplugged = false;
    pass(2000);
    CHECK(sole_holder() == second && neighbor_cache == second);
}

static struct node *node_of(uint64_t key)
{
    struct node *n = nodes;

    while (n->key != key)
        n++;
    return n;
}

static void restart_swarmd(struct node *n)
{
    n->election = (struct election){ .epoch = n->order->epoch };
    election_adopt(&n->election, n->order);
}

static void check_drain(struct node *first)
{
    struct node *next = node_of(address_record(m.view, resource())->standbys[0]);

    next->busy_until_ms = now_ms + model_below(&m, 4000);
    model_node_availability(&m, first->key, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    while (now_ms < next->busy_until_ms + 1500) {
        if (first->election.holds && first->order->moving && model_below(&m, 50) == 0)
            restart_swarmd(first);
        pass(STEP_MS);
        CHECK(neighbor_cache->election.holds);
    }
    CHECK(sole_holder() == neighbor_cache && neighbor_cache == next);
}

/* Only the last standby can serve, and then the former holder instead. */
static void check_yielding(struct node *first)
{
    const Swarm__V1__FloatingAddress *a = address_record(m.view, resource());
    struct node *last = node_of(a->standbys[a->n_standbys - 1]);

    has_quorum = model_below(&m, 2);
    for (struct node *n = nodes; n < nodes + n_nodes; n++)
        n->cannot_serve = true;
    pass(10000);
    CHECK(sole_holder() == first);
    last->cannot_serve = false;
    for (int i = 0; i < 8000 / STEP_MS; i++) {
        pass(STEP_MS);
        CHECK(neighbor_cache->election.holds);
    }
    CHECK(sole_holder() == last && neighbor_cache == last);
    if (has_quorum)
        return;
    last->cannot_serve = true;
    first->cannot_serve = false;
    pass(8000);
    CHECK(sole_holder() == first && neighbor_cache == first);
}

static void finish(void)
{
    for (size_t i = 0; i < n_nodes; i++)
        pb_free(nodes[i].order);
    model_fini(&m);
}

static void address_has_one_holder_after_any_faults(void **state)
{
    (void)state;
    for (seed = 1; seed <= sw_uint_or(seeds, 30); seed++) {
        start();
        for (int i = 0; i < 20; i++)
            disturb();
        check_failover(settle());
        check_drain(settle());
        check_yielding(settle());
        finish();
    }
}

static void address_stays_and_has_a_problem_if_the_network_filters_arp(void **state)
{
    (void)state;
    for (seed = 1; seed <= sw_uint_or(seeds, 30); seed++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;

        start();
        if (seed % 2 == 0)
            (void)settle();
        filters_arp = true;
        (void)settle();
        CHECK(address_problem(m.view, resource(), &problem) != 0);
        CHECK(strstr(sw_buf_str(&problem), "--hook") != NULL);
        filters_arp = false;
        (void)settle();
        CHECK(address_problem(m.view, resource(), &problem) == 0);
        finish();
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(address_has_one_holder_after_any_faults),
        cmocka_unit_test(address_stays_and_has_a_problem_if_the_network_filters_arp),
    };

    if (argc > 1)
        seeds = argv[1];
    return cmocka_run_group_tests(tests, NULL, NULL);
}
