/* SPDX-License-Identifier: Apache-2.0
 * What probing costs with many peers, and when a peer that never answers is reported. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/netd/keyring_priv.h"
#include "agent/net/netd/netd_client.h"
#include "agent/net/netd/prober.h"
#include "proto/network_diff.h"
#include "proto/pb.h"

enum { SELF = 1, FIRST = 100, MANY = 5000 };

struct fixture {
    struct netd_keyring *ring;
    struct netd_prober *prober;
    struct netd_path_summary summary;
    int64_t now_us;
    unsigned peers, packets;
    enum liveness_change told[MANY]; /* the last report about each peer */
    uint64_t dead;                   /* a peer that sends no heartbeats */
    bool quiet;                      /* no peer sends heartbeats */
};

static void on_retire(void *ctx, struct netd_garbage *g)
{
    (void)ctx;
    g->free(g);
}

static void on_no_key(void *ctx, uint64_t node, const char *text)
{
    (void)ctx;
    fail_msg("no key for %d: %s", (int)node, text);
}

static void on_send(void *ctx, bool from_data_port, struct path_addr to, const uint8_t *p, size_t n)
{
    (void)from_data_port;
    (void)to;
    (void)p;
    (void)n;
    ((struct fixture *)ctx)->packets++;
}

static void on_liveness(void *ctx, uint64_t node, enum liveness_change news)
{
    ((struct fixture *)ctx)->told[node - FIRST] = news;
}

/* All peers have the same identity and key, which the keyring does not mind. */
static void set_peers(struct fixture *f, unsigned n, bool ready)
{
    static Swarm__V1__DataPeer peers[MANY], *peer_ptrs[MANY];
    Swarm__V1__NetdChangePeers m = SWARM__V1__NETD_CHANGE_PEERS__INIT;
    Swarm__V1__DataPlaneKeysDiff diff;
    Swarm__V1__DataPlaneKeys keys = SWARM__V1__DATA_PLANE_KEYS__INIT;
    Swarm__V1__EpochSecret epoch = SWARM__V1__EPOCH_SECRET__INIT, *epochs = &epoch;
    Swarm__V1__NodeDataKey key = SWARM__V1__NODE_DATA_KEY__INIT, *key_ptr = &key;
    uint8_t start[32], secret[32] = { 1 }, signature[64], msg[NETD_KEY_MSG_BYTES];
    struct sw_id self = { { 1 } }, id = { { 2 } };
    struct sw_sign_key sign;
    struct sw_err err;

    assert_int_equal(netd_keyring_make(f->ring, 1, start, &err), 0);
    sw_sign_key_make(&sign);
    key.epoch = epoch.epoch = keys.send_epoch = 1;
    key.suites = sw_aead_suites();
    netd_key_message(&id, 1, start, key.suites, msg);
    assert_int_equal(sw_sign(&sign, NETD_KEY_DOMAIN, msg, sizeof(msg), signature), 0);
    key.start_key = (ProtobufCBinaryData){ 32, start };
    key.signature = (ProtobufCBinaryData){ 64, signature };
    epoch.secret = (ProtobufCBinaryData){ 32, secret };
    for (unsigned i = 0; i < n; i++) {
        Swarm__V1__DataPeer *p = peer_ptrs[i] = &peers[i];

        swarm__v1__data_peer__init(p);
        p->node = FIRST + i;
        p->node_id = (ProtobufCBinaryData){ 16, id.b };
        p->public_key = (ProtobufCBinaryData){ 32, sign.public_key };
        p->data_addr = (char *)(uintptr_t) "192.0.2.2";
        p->data_port = 4789;
        p->keys = &key_ptr;
        p->n_keys = 1;
        p->ready = ready;
    }
    keys.epochs = &epochs;
    keys.n_epochs = 1;
    keys.peers = peer_ptrs;
    keys.n_peers = f->peers = n;
    m.node = SELF;
    m.node_id = (ProtobufCBinaryData){ 16, self.b };
    diff = keys_as_diff(&keys);
    m.diff = &diff;
    assert_int_equal(netd_keyring_change_peers(f->ring, &m, f->now_us / 1000, &err), 0);
}

static struct peer *peer(const struct fixture *f, uint64_t node)
{
    return sw_map_get(&f->ring->by_node, node);
}

/* Return: the packets sent in the last second. */
static unsigned run(struct fixture *f, unsigned seconds)
{
    for (; seconds > 0; seconds--) {
        f->packets = 0;
        for (uint64_t node = FIRST; !f->quiet && node < FIRST + f->peers; node++) {
            vtep_count(&peer(f, node)->count[0].rx_beats, node != f->dead);
            vtep_count(&peer(f, node)->count[0].rx_packets, node != f->dead);
        }
        netd_prober_tick(f->prober, f->now_us, sw_ip4(0xc0000201), 1418, &f->summary);
        (void)netd_keyring_liveness(f->ring, f->now_us / 1000, on_liveness, f);
        for (unsigned i = 0; i < 1000 / PATH_STEP_MS; i++)
            netd_prober_step(f->prober, f->now_us += PATH_STEP_MS * 1000);
    }
    return f->packets;
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    const struct netd_keyring_hooks ring_hooks = { f, on_retire, on_no_key };
    const struct netd_prober_hooks hooks = { f, on_send };
    struct sw_err err;

    f->now_us = 100000000;
    assert_int_equal(netd_keyring_new(&f->ring, 1, &ring_hooks, &err), 0);
    assert_int_equal(netd_prober_new(&f->prober, f->ring, &hooks, &err), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    netd_prober_free(f->prober);
    netd_keyring_free(f->ring);
    test_free(f);
    return 0;
}

static void many_peers_cost_nothing_when_idle_and_a_bounded_amount_when_lost(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__PathsRequest all = SWARM__V1__PATHS_REQUEST__INIT;
    Swarm__V1__PathsReport *report;

    set_peers(f, MANY, true);
    assert_int_equal(run(f, 5), 0);
    assert_false(netd_prober_is_busy(f->prober));

    f->dead = FIRST + 4000; /* heartbeats alone would take 80 s */
    vtep_count(&peer(f, f->dead)->count[0].tx_packets, 1);
    run(f, 4);
    assert_int_equal(f->told[4000], LIVENESS_NO_PATH);

    f->quiet = true;
    for (unsigned i = 0; i < 90; i++)
        assert_in_range(run(f, 1), 0, 6000);
    assert_int_equal(peer(f, FIRST + MANY - 1)->path.state, PATH_DOWN);

    report = netd_prober_report(f->prober, &all);
    assert_int_equal(report->n_paths, 1024);
    assert_int_equal(report->omitted, MANY - 1024);
    pb_free(report);
}

static void unreachable_peers_count_only_while_the_managers_consider_them_ready(void **state)
{
    struct fixture *f = *state;

    set_peers(f, 2, true);
    f->dead = FIRST;
    run(f, 8);
    assert_int_equal(f->summary.unreachable, 0);
    run(f, 1);
    assert_int_equal(f->summary.unreachable, 2);
    assert_int_equal(f->summary.one_way, 1);
    assert_int_equal(f->told[1], LIVENESS_NO_PATH); /* although its heartbeats arrive */
    set_peers(f, 2, false);
    run(f, 20);
    assert_int_equal(f->summary.unreachable, 0);
    set_peers(f, 2, true);
    run(f, 3);
    assert_int_equal(f->summary.unreachable, 0);
}

/* Unencrypted networks avoid only silent peers. */
static void peer_without_a_path_is_silent_only_when_its_heartbeats_stop(void **state)
{
    struct fixture *f = *state;

    set_peers(f, 2, true);
    f->dead = FIRST;
    run(f, 20);
    assert_int_equal(f->told[1], LIVENESS_NO_PATH);
    f->quiet = true;
    run(f, 5);
    assert_int_equal(f->told[0], LIVENESS_NO_PATH); /* never heard */
    assert_int_equal(f->told[1], LIVENESS_SILENT);
    f->quiet = false;
    run(f, 1);
    assert_int_equal(f->told[1], LIVENESS_NO_PATH);
    f->told[0] = LIVENESS_SAME;
    netd_keyring_liveness_again(f->ring);
    peer(f, FIRST + 1)->path.state = PATH_UP;
    run(f, 1);
    assert_int_equal(f->told[0], LIVENESS_NO_PATH);
    assert_int_equal(f->told[1], LIVENESS_HEARD);
}

/* Return: the NAT address that is reported once @node says that it sees this node at @addr. */
static struct sw_ip claim(struct fixture *f, uint64_t node, uint32_t addr)
{
    struct path *path = &peer(f, node)->path;

    path->state = PATH_UP;
    path->observed = (struct path_addr){ sw_ip4(addr), 4789 };
    netd_prober_tick(f->prober, f->now_us, sw_ip4(0xc0000201), 1418, &f->summary);
    return f->summary.nat_addr;
}

static void nat_is_reported_if_two_peers_agree_or_none_contradicts(void **state)
{
    struct fixture *f = *state;

    set_peers(f, 4, true);
    assert_true(sw_ip_equal(claim(f, FIRST, 0xc6336401), sw_ip4(0xc6336401)));
    assert_int_equal(claim(f, FIRST + 1, 0xc0000201).len, 0);
    assert_int_equal(claim(f, FIRST + 2, 0xc6336402).len, 0);
    assert_true(sw_ip_equal(claim(f, FIRST + 3, 0xc6336402), sw_ip4(0xc6336402)));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(many_peers_cost_nothing_when_idle_and_a_bounded_amount_when_lost),
        TEST(unreachable_peers_count_only_while_the_managers_consider_them_ready),
        TEST(peer_without_a_path_is_silent_only_when_its_heartbeats_stop),
        TEST(nat_is_reported_if_two_peers_agree_or_none_contradicts),
    };
    struct sw_err err;

    if (sw_aead_init(&err) < 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
