/* SPDX-License-Identifier: Apache-2.0
 * From a container's frame on one node to a container's frame on the other, without a socket. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/agent/net/netd/path.h"

static const struct vtep_vnet tso = {
    .flags = VTEP_VNET_NEEDS_CSUM,
    .gso_type = VTEP_GSO_TCPV4,
    .gso_size = 1366,
    .csum_start = 34,
    .csum_offset = 16,
};

static void a_super_frame_arrives_as_the_same_super_frame(void **state)
{
    struct path *f = *state;
    struct flow fl = flow_a;
    uint8_t want[66];

    path_transmit(f, &tso, put_tcp(path_frame(f), &fl, 1366 * 44));
    vtep_tx_flush(&f->tx);
    assert_int_equal(f->n_sent, 1); /* one call for 60 KB */
    assert_int_equal(f->sent[0].size, 1366 + 66 + VTEP_PKT_ADD);
    assert_int_equal(f->sent[0].size, 1472); /* fills 1500 with IPv4 and UDP */
    path_deliver(f);
    assert_int_equal(f->n_frames, 1);
    assert_int_equal(f->last_len, 66 + 1366 * 44);
    assert_int_equal(f->last_vnet.gso_size, 1366);
    assert_int_equal(f->last_vnet.gso_type, VTEP_GSO_TCPV4);
    (void)put_tcp(f->room, &flow_a, 0);
    memcpy(want, f->room, 66);
    vtep_put_be16(want + 16, 52 + 1366 * 44);
    vtep_ip4_csum(want + 14);
    memcpy(want + 50, f->last + 50, 2); /* pseudo sum */
    assert_memory_equal(f->last, want, 66);
    for (size_t i = 0; i < 1366 * 44; i++)
        assert_int_equal(f->last[66 + i], (uint8_t)((1000 + i) * 31));
    assert_int_equal(atomic_load(&f->net_count[0].tx_packets), 44);
    assert_int_equal(atomic_load(&f->net_count[1].rx_packets), 44);
    assert_int_equal(atomic_load(&f->net_count[1].rx_bytes), 44 * (1366 + 66));
    assert_int_equal(atomic_load(&f->peer_count[1].rx_epoch), 3);
}

/* Otherwise each run would begin with the end of one frame, and three would arrive as four. */
static void super_frames_in_a_row_keep_their_borders(void **state)
{
    struct path *f = *state;
    struct flow fl = flow_a;

    for (unsigned i = 0; i < 3; i++) {
        path_transmit(f, &tso, put_tcp(path_frame(f), &fl, 1366 * 36));
        fl.seq += 1366 * 36;
        fl.id = (uint16_t)(fl.id + 36);
    }
    vtep_tx_flush(&f->tx);
    assert_int_equal(f->n_sent, 3);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(f->sent[i].len, 36 * 1472);
    path_deliver(f);
    assert_int_equal(f->n_frames, 3);
    assert_int_equal(f->last_len, 66 + 1366 * 36);
}

static void heartbeat_is_counted_and_delivers_no_frame(void **state)
{
    static const uint8_t nothing[VTEP_VXLAN + VTEP_ETH];
    struct path *f = *state;
    uint8_t p[VTEP_PKT_MIN];

    assert_true(vtep_seal(&f->tx_sa, VTEP_C_BEAT, nothing, sizeof(nothing), p));
    vtep_rx_datagram(&f->rx, f->table[1], p, sizeof(p), 0);
    vtep_merge_flush(&f->rx.merge);
    assert_int_equal(atomic_load(&f->peer_count[1].rx_beats), 1);
    assert_int_equal(atomic_load(&f->peer_count[1].rx_bad), 0);
    assert_int_equal(f->n_frames, 0);
    p[4] ^= 1; /* from an unknown sender */
    vtep_rx_datagram(&f->rx, f->table[1], p, sizeof(p), 0);
    assert_int_equal(path_drops(f, 1, VTEP_UNKNOWN_INDEX), 0);
    p[4] ^= 1;
    vtep_rx_datagram(&f->rx, f->table[1], p, sizeof(p), 0); /* a replay */
    assert_int_equal(atomic_load(&f->peer_count[1].rx_beats), 1);
    assert_int_equal(path_drops(f, 1, VTEP_REPLAYED), 1);
}

static void nothing_of_the_frame_is_readable_on_the_wire(void **state)
{
    struct path *f = *state;
    struct flow fl = flow_a;
    uint8_t clear[2000];
    size_t n = put_tcp(clear, &fl, 1000);

    path_transmit(f, &tso, put_tcp(path_frame(f), &fl, 1366 * 2));
    vtep_tx_flush(&f->tx);
    for (size_t at = 0; at + 8 <= f->sent[0].len; at++) {
        for (size_t i = 0; i + 8 <= n; i += 8)
            assert_memory_not_equal(f->sent[0].p + at, clear + i, 8);
    }
}

static void packets_of_one_size_share_a_run(void **state)
{
    const struct vtep_vnet none = { 0 };
    struct path *f = *state;

    for (unsigned i = 0; i < 64 + 3; i++)
        path_transmit(f, &none, put_udp(path_frame(f), &flow_a, 640));
    path_transmit(f, &none, put_udp(path_frame(f), &flow_a, 600)); /* shorter: ends the run */
    path_transmit(f, &none, put_udp(path_frame(f), &flow_a, 640));
    path_transmit(f, &none, put_udp(path_frame(f), &flow_a, 650)); /* longer: begins another */
    vtep_tx_flush(&f->tx);
    assert_int_equal(f->n_sent, 4);
    assert_int_equal(f->sent[0].len, 64 * f->sent[0].size);
    assert_int_equal(f->sent[1].len, 4 * f->sent[1].size - 40);
    path_deliver(f);
    assert_int_equal(f->n_frames, 64 + 3 + 3); /* checksums are computed: not merged */
}

static void a_recorded_run_is_dropped_whole(void **state)
{
    struct path *f = *state;

    path_transmit(f, &tso, put_tcp(path_frame(f), &flow_a, 1366 * 4));
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    path_deliver(f);
    assert_int_equal(f->n_frames, 1);
    assert_int_equal(path_drops(f, 1, VTEP_REPLAYED), 4);
    assert_int_equal(atomic_load(&f->peer_count[1].rx_bad), 4);
}

static void one_altered_packet_is_lost_alone(void **state)
{
    struct path *f = *state;

    path_transmit(f, &tso, put_tcp(path_frame(f), &flow_a, 1366 * 4));
    vtep_tx_flush(&f->tx);
    f->sent[0].p[1472 + 700] ^= 1; /* in the second packet */
    path_deliver(f);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_TAG), 1);
    assert_int_equal(f->n_frames, 2); /* 1, then 3 and 4 together */
    assert_int_equal(f->last_len, 66 + 2 * 1366);
    for (size_t i = 0; i < 2 * 1366; i++)
        assert_int_equal(f->last[66 + i], (uint8_t)((1000 + 2 * 1366 + i) * 31));
}

static void a_frame_from_somebody_elses_endpoint_is_dropped(void **state)
{
    const struct vtep_vnet none = { 0 };
    struct path *f = *state;
    struct flow fl = flow_a;

    fl.src = 0x0a5a0003; /* lives on node 103, comes from node 101 */
    path_transmit(f, &none, put_udp(path_frame(f), &fl, 64));
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    f->rx.now_ns = 2 * SW_NS_PER_S;
    vtep_rx_release(&f->rx, f->table[1]);
    assert_int_equal(f->n_frames, 0);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_SOURCE), 1);
    assert_int_equal(f->rx.hold.n, 0);
}

#define ADDR_NEW 0x0a5a0009u

static void send_from(struct path *f, uint32_t addr, uint16_t port, size_t n)
{
    const struct vtep_vnet none = { 0 };
    struct flow fl = flow_a;

    fl.src = addr;
    fl.sport = port;
    path_transmit(f, &none, put_udp(path_frame(f), &fl, n));
}

static void frames_of_a_new_endpoint_wait_for_its_table_entry(void **state)
{
    struct path *f = *state;

    send_from(f, ADDR_NEW, 1, 64); /* in a pack */
    send_from(f, ADDR_A, 2, 64);
    send_from(f, ADDR_NEW + 1, 3, 700);
    send_from(f, ADDR_NEW, 4, 1000);
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    f->rx.now_ns = 2 * SW_NS_PER_S - 1;
    vtep_rx_release(&f->rx, f->table[1]);
    assert_int_equal(f->n_frames, 1);
    assert_int_equal(f->ports[0], 2);

    assert_int_equal(vtep_net_add(f->net[1], ADDR_NEW, NODE_1), 0);
    vtep_rx_release(&f->rx, f->table[1]);
    assert_int_equal(f->n_frames, 3);
    assert_int_equal(f->ports[1], 1);
    assert_int_equal(f->ports[2], 4);
    assert_int_equal(f->last_len, 42 + 1000);
    assert_memory_equal(f->last, path_frame(f), f->last_len);

    assert_int_equal(vtep_net_add(f->net[1], ADDR_NEW + 1, NODE_1), 0);
    vtep_rx_release(&f->rx, f->table[1]);
    assert_int_equal(f->n_frames, 4);
    assert_int_equal(f->ports[3], 3);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_SOURCE), 0);
}

static void one_node_fills_only_a_quarter_of_the_held_frames(void **state)
{
    const struct vtep_held other = { .node = 103, .len = 60 };
    struct path *f = *state;

    for (uint16_t i = 0; i < 130; i++)
        send_from(f, ADDR_NEW, i, 10);
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_int_equal(f->rx.hold.n, 128);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_SOURCE), 2);
    assert_true(vtep_hold_add(&f->rx.hold, &other, path_frame(f)));
}

static void held_frames_of_a_removed_network_are_dropped(void **state)
{
    struct path *f = *state;

    send_from(f, ADDR_NEW, 1, 64);
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    f->table[1]->slots[1].vni = 9;
    assert_int_equal(vtep_net_add(f->net[1], ADDR_NEW, NODE_1), 0);
    vtep_rx_release(&f->rx, f->table[1]);
    assert_int_equal(f->n_frames, 0);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_NETWORK), 1);
}

static void enable_multicast(struct path *f)
{
    f->net[0]->multicast = f->net[1]->multicast = true;
    for (uint64_t node = NODE_1; node <= 103; node++) /* 103 is no peer */
        assert_int_equal(vtep_net_set_member(f->net[0], node, true), 0);
}

static void send_broadcast(struct path *f)
{
    const struct vtep_vnet none = { 0 };
    size_t n = put_udp(path_frame(f), &flow_a, 64);

    memset(path_frame(f), 0xff, 6);
    path_transmit(f, &none, n);
    vtep_tx_flush(&f->tx);
}

static void broadcast_goes_once_to_each_other_member(void **state)
{
    struct path *f = *state;

    enable_multicast(f);
    send_broadcast(f);
    path_deliver(f);
    assert_int_equal(f->n_frames, 1);
    assert_memory_equal(f->last, path_frame(f), 42 + 64);
    path_forget(f);
    assert_int_equal(vtep_net_set_member(f->net[0], NODE_2, false), 0);
    send_broadcast(f);
    assert_int_equal(f->n_sent, 0);
}

static void ingress_network_accepts_no_broadcast(void **state)
{
    struct path *f = *state;

    enable_multicast(f);
    f->net[1]->multicast = false;
    send_broadcast(f);
    path_deliver(f);
    assert_int_equal(f->n_frames, 0);
    assert_int_equal(path_drops(f, 1, VTEP_MULTICAST), 1);
}

static unsigned broadcasts_sent(struct path *f, unsigned tries)
{
    unsigned sent = 0;

    for (unsigned i = 0; i < tries; i++) {
        send_broadcast(f);
        sent += f->n_sent;
        path_forget(f);
    }
    return sent;
}

static void broadcast_is_limited_in_frames_and_in_copies(void **state)
{
    struct path *f = *state;

    enable_multicast(f);
    assert_int_equal(broadcasts_sent(f, 1100), 1000);
    assert_int_equal(path_drops(f, 0, VTEP_MULTICAST), 100);
    f->tx.now_ns = 10 * SW_NS_PER_MS;
    assert_int_equal(broadcasts_sent(f, 100), 10);
    for (uint64_t node = NODE_1; node < NODE_1 + 200; node++)
        assert_int_equal(vtep_net_set_member(f->net[0], node, true), 0);
    f->tx.now_ns = 60 * SW_NS_PER_S;
    assert_int_equal(broadcasts_sent(f, 200), 100);
}

static unsigned arp_requests_sent(struct path *f, uint32_t target)
{
    const struct vtep_vnet none = { 0 };
    uint8_t *p = path_frame(f);

    path_forget(f);
    memset(p, 0, 42);
    memset(p, 0xff, 6);
    vtep_put_be16(p + 12, VTEP_ETH_ARP);
    vtep_put_be32(p + 38, target);
    path_transmit(f, &none, 42);
    vtep_tx_flush(&f->tx);
    return f->n_sent;
}

static void arp_request_for_the_subnet_goes_to_the_owner_at_most(void **state)
{
    struct path *f = *state;

    enable_multicast(f);
    assert_int_equal(arp_requests_sent(f, ADDR_B), 1);
    assert_int_equal(arp_requests_sent(f, ADDR_A), 0);
    assert_int_equal(arp_requests_sent(f, ADDR_NEW), 0);
    assert_int_equal(arp_requests_sent(f, 0xc0000201), 1); /* a router's address is flooded */
}

static void a_frame_for_a_network_that_is_not_here_is_dropped(void **state)
{
    const struct vtep_vnet none = { 0 };
    struct path *f = *state;

    f->table[0]->slots[1].vni = 9;
    path_transmit(f, &none, put_udp(path_frame(f), &flow_a, 64));
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_int_equal(f->n_frames, 0);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_NETWORK), 1);
}

static void what_has_no_place_to_go_never_leaves_the_node(void **state)
{
    const struct vtep_vnet none = { 0 };
    struct path *f = *state;
    struct flow fl = flow_a;
    size_t n;

    n = put_udp(path_frame(f), &fl, 64);
    memset(path_frame(f), 0xff, 6);
    path_transmit(f, &none, n);
    fl.dst = 0x0a5a0044; /* nobody */
    path_transmit(f, &none, put_udp(path_frame(f), &fl, 64));
    fl.dst = ADDR_A; /* here */
    path_transmit(f, &none, put_udp(path_frame(f), &fl, 64));
    fl.dst = 0x0a5a0003; /* on a node that is no peer */
    path_transmit(f, &none, put_udp(path_frame(f), &fl, 64));
    f->peer[0].tx = NULL; /* peer without a key */
    path_transmit(f, &none, put_udp(path_frame(f), &flow_a, 64));
    f->peer[0].tx = &f->tx_sa;
    path_transmit(f, &none, put_udp(path_frame(f), &flow_a, 1418)); /* larger than the MTU */
    path_transmit(f, &none, 13);
    vtep_tx_flush(&f->tx);
    assert_int_equal(f->n_sent, 0);
    assert_int_equal(path_drops(f, 0, VTEP_MULTICAST), 1);
    assert_int_equal(path_drops(f, 0, VTEP_UNKNOWN_UNICAST), 2);
    assert_int_equal(path_drops(f, 0, VTEP_NO_KEY), 2);
    assert_int_equal(path_drops(f, 0, VTEP_TOO_BIG), 1);
    assert_int_equal(path_drops(f, 0, VTEP_BAD_FRAME), 1);
    assert_int_equal(atomic_load(&f->net_count[0].unknown_unicast), 2);
    assert_int_equal(atomic_load(&f->net_count[0].multicast), 1);
}

static void garbage_is_counted_and_harmless(void **state)
{
    struct path *f = *state;
    uint8_t p[200] = { 1, 0, 0, 0, 1, 2, 3, 4 };

    vtep_rx_datagram(&f->rx, f->table[1], p, sizeof(p), 0); /* index nobody has */
    vtep_rx_datagram(&f->rx, f->table[1], p, 20, 0);        /* short */
    p[0] = 2;
    vtep_rx_datagram(&f->rx, f->table[1], p, sizeof(p), 100); /* two of another type */
    assert_int_equal(path_drops(f, 1, VTEP_UNKNOWN_INDEX), 1);
    assert_int_equal(path_drops(f, 1, VTEP_MALFORMED), 3);
}

int main(void)
{
#define TEST(t) cmocka_unit_test_setup_teardown(t, path_setup, path_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_super_frame_arrives_as_the_same_super_frame),
        TEST(super_frames_in_a_row_keep_their_borders),
        TEST(heartbeat_is_counted_and_delivers_no_frame),
        TEST(nothing_of_the_frame_is_readable_on_the_wire),
        TEST(packets_of_one_size_share_a_run),
        TEST(a_recorded_run_is_dropped_whole),
        TEST(one_altered_packet_is_lost_alone),
        TEST(a_frame_from_somebody_elses_endpoint_is_dropped),
        TEST(frames_of_a_new_endpoint_wait_for_its_table_entry),
        TEST(one_node_fills_only_a_quarter_of_the_held_frames),
        TEST(held_frames_of_a_removed_network_are_dropped),
        TEST(broadcast_goes_once_to_each_other_member),
        TEST(ingress_network_accepts_no_broadcast),
        TEST(broadcast_is_limited_in_frames_and_in_copies),
        TEST(arp_request_for_the_subnet_goes_to_the_owner_at_most),
        TEST(a_frame_for_a_network_that_is_not_here_is_dropped),
        TEST(what_has_no_place_to_go_never_leaves_the_node),
        TEST(garbage_is_counted_and_harmless),
    };
    struct sw_err err;

    if (sw_aead_init(&err) < 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
