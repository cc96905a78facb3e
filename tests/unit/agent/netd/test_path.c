/* SPDX-License-Identifier: Apache-2.0
 * From a container's frame on one node to a container's frame on the other, without a socket. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/agent/netd/path.h"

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
    assert_int_equal(f->n_frames, 0);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_SOURCE), 1);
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
        TEST(a_frame_for_a_network_that_is_not_here_is_dropped),
        TEST(what_has_no_place_to_go_never_leaves_the_node),
        TEST(garbage_is_counted_and_harmless),
    };
    struct sw_err err;

    if (sw_aead_init(&err) < 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
