/* SPDX-License-Identifier: Apache-2.0
 * Frames on a path with a size limit, and packets that a node relays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/agent/net/netd/path.h"

static const struct vtep_vnet plain = { 0 };
static struct vtep_fragments fragments;

static int setup(void **state)
{
    struct path *f;

    (void)path_setup(state);
    f = *state;
    memset(fragments.slots, 0, sizeof(fragments.slots));
    f->rx.fragments = &fragments;
    f->peer[0].limit = 600;
    return 0;
}

static void send_udp(struct path *f, size_t payload)
{
    path_transmit(f, &plain, put_udp(path_frame(f), &flow_a, payload));
    vtep_tx_flush(&f->tx);
}

static void deliver_one(struct path *f, unsigned run, size_t i)
{
    size_t at = i * f->sent[run].size;
    size_t left = f->sent[run].len - at;

    vtep_rx_datagram(&f->rx, f->table[1], f->sent[run].p + at,
                     left < f->sent[run].size ? left : f->sent[run].size, 0);
    vtep_merge_flush(&f->rx.merge);
}

static void frames_of_every_size_fit_the_limit_and_arrive_whole(void **state)
{
    struct path *f = *state;
    uint8_t want[1500];

    for (size_t payload = 400; payload <= 1390; payload++) {
        send_udp(f, payload);
        assert_int_equal(f->n_sent, 1);
        assert_true(f->sent[0].size <= 600);
        assert_int_equal(f->sent[0].p[1] == VTEP_C_FRAGMENT, 42 + payload + 40 > 600);
        path_deliver(f);
        assert_int_equal(f->n_frames, 1);
        assert_int_equal(f->last_len, put_udp(want, &flow_a, payload));
        assert_memory_equal(f->last, want, f->last_len);
        path_forget(f);
        f->n_frames = 0;
    }
}

static void tcp_super_frames_are_cut_smaller_instead(void **state)
{
    const struct vtep_vnet tso = { .flags = VTEP_VNET_NEEDS_CSUM,
                                   .gso_type = VTEP_GSO_TCPV4,
                                   .gso_size = 1366,
                                   .csum_start = 34,
                                   .csum_offset = 16 };
    struct path *f = *state;

    f->peer[0].limit = 1252;
    path_transmit(f, &tso, put_tcp(path_frame(f), &flow_a, 1366 * 10));
    vtep_tx_flush(&f->tx);
    assert_int_equal(f->sent[0].size, 1252);
    assert_int_equal(f->sent[0].p[1], VTEP_C_PARTIAL);
    path_deliver(f);
    assert_int_equal(f->last_len, 66 + 1366 * 10);
}

static void packs_stay_within_the_limit(void **state)
{
    struct path *f = *state;

    for (unsigned i = 0; i < 6; i++)
        path_transmit(f, &plain, put_udp(path_frame(f), &flow_a, 200));
    vtep_tx_flush(&f->tx);
    assert_int_equal(f->sent[0].size, 2 * (242 + 2) + 1 + 40);
}

static void fragments_may_be_reordered_and_mixed_with_others(void **state)
{
    struct path *f = *state;

    send_udp(f, 1390);
    send_udp(f, 1300);
    deliver_one(f, 0, 2);
    deliver_one(f, 1, 1);
    deliver_one(f, 1, 0);
    deliver_one(f, 0, 0);
    deliver_one(f, 0, 0);
    assert_int_equal(f->n_frames, 0);
    assert_int_equal(path_drops(f, 1, VTEP_REPLAYED), 1);
    deliver_one(f, 1, 2);
    deliver_one(f, 0, 1);
    assert_int_equal(f->n_frames, 2);
    assert_int_equal(f->lens[0], 1342);
    assert_int_equal(f->lens[1], 1432);
}

static void incomplete_frames_do_not_block_later_ones(void **state)
{
    struct path *f = *state;

    for (unsigned i = 0; i < 3 * VTEP_FRAGMENT_SLOTS; i++) {
        send_udp(f, 1000);
        deliver_one(f, 0, 0);
        path_forget(f);
    }
    send_udp(f, 1000);
    path_deliver(f);
    assert_int_equal(f->n_frames, 1);
}

static void one_peer_cannot_displace_the_frames_of_another(void **state)
{
    const struct vtep_rx_sa quiet = { .node = 1 }, busy = { .node = 2 };
    const uint8_t first[6 + 100] = { 0, 2, 0, 0, 0, 100 };
    const uint8_t last[6 + 50] = { 1, 2, 0, 0, 0, 100 };
    const struct vtep_reassembly *whole;

    (void)state;
    for (uint64_t i = 0; i < 200; i++) {
        if (i == 0 || i == 100) /* into a free slot, and when there is none */
            assert_int_equal(vtep_fragments_add(&fragments, &quiet, i, first, 106, &whole),
                             VTEP_OK);
        assert_int_equal(vtep_fragments_add(&fragments, &busy, 2 * i, first, 106, &whole), VTEP_OK);
    }
    for (uint64_t i = 0; i <= 100; i += 100) {
        assert_int_equal(vtep_fragments_add(&fragments, &quiet, i + 1, last, 56, &whole), VTEP_OK);
        assert_non_null(whole);
    }
}

static void fragments_that_would_leave_a_gap_are_refused(void **state)
{
    struct path *f = *state;
    const struct vtep_reassembly *whole;
    uint8_t first[6 + 100] = { 0, 2, 0, 0, 0, 100 };
    uint8_t last[6 + 50] = { 1, 2, 0, 0, 0, 200 };

    assert_int_equal(vtep_fragments_add(&fragments, &f->rx_sa, 7, first, 56, &whole),
                     VTEP_MALFORMED);
    assert_int_equal(vtep_fragments_add(&fragments, &f->rx_sa, 7, first, 106, &whole), VTEP_OK);
    assert_int_equal(vtep_fragments_add(&fragments, &f->rx_sa, 8, last, 56, &whole),
                     VTEP_MALFORMED);
    assert_null(whole);
}

static void send_on(void *ctx, uint64_t node, const uint8_t *pkt, size_t n)
{
    struct path *f = ctx;

    vtep_tx_relay(&f->tx, f->table[0], node, pkt, n);
}

static void relay_one(struct path *f, uint64_t node, const uint8_t *inner, size_t n)
{
    uint8_t outer[800];

    assert_true(vtep_seal_relayed(&f->tx_sa, node, inner, n, outer));
    vtep_rx_datagram(&f->rx, f->table[1], outer, n + VTEP_RELAY_ADD, 0);
    vtep_tx_flush(&f->tx);
}

static void a_relay_sends_unchanged_what_fits_a_direct_path(void **state)
{
    struct path *f = *state;
    uint8_t inner[601] = { VTEP_TYPE_DATA, 0, 0, 0, 1, 2, 3 };

    f->rx.on_relay = send_on;
    f->rx.ctx = f;
    relay_one(f, NODE_2, inner, 600);
    assert_int_equal(f->n_sent, 1);
    assert_int_equal(f->sent[0].len, 600);
    assert_memory_equal(f->sent[0].p, inner, 600);
    relay_one(f, NODE_2, inner, 601);
    relay_one(f, 4711, inner, 600);
    f->peer[0].relay = 103;
    relay_one(f, NODE_2, inner, 600);
    f->peer[0].relay = 0;
    f->peer[0].limit = 0; /* it has answered no probe */
    relay_one(f, NODE_2, inner, 600);
    assert_int_equal(path_drops(f, 0, VTEP_NOT_RELAYED), 4);
    relay_one(f, NODE_1, inner, 600); /* back to the sender */
    inner[1] = VTEP_C_RELAY;
    relay_one(f, NODE_2, inner, 600);
    assert_int_equal(path_drops(f, 1, VTEP_MALFORMED), 2);
    assert_int_equal(f->n_sent, 1);
}

static void count_message(void *ctx, uint64_t node, const uint8_t *p, size_t n)
{
    (void)node;
    (void)p;
    (void)n;
    ++*(unsigned *)ctx;
}

static void path_messages_of_one_peer_are_rate_limited(void **state)
{
    struct path *f = *state;
    uint8_t message[48] = { 0 }, pkt[80];
    unsigned passed = 0;

    f->rx_sa.control = true;
    f->rx.on_path = count_message;
    f->rx.ctx = &passed;
    for (f->rx.now_ns = 0; f->rx.now_ns < 2000000000; f->rx.now_ns += 1000000) {
        assert_true(vtep_seal(&f->tx_sa, VTEP_C_BEAT, message, sizeof(message), pkt));
        vtep_rx_datagram(&f->rx, f->table[1], pkt, sizeof(pkt), 0);
    }
    assert_int_equal(passed, 600);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, path_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(frames_of_every_size_fit_the_limit_and_arrive_whole),
        TEST(tcp_super_frames_are_cut_smaller_instead),
        TEST(packs_stay_within_the_limit),
        TEST(fragments_may_be_reordered_and_mixed_with_others),
        TEST(incomplete_frames_do_not_block_later_ones),
        TEST(one_peer_cannot_displace_the_frames_of_another),
        TEST(fragments_that_would_leave_a_gap_are_refused),
        TEST(path_messages_of_one_peer_are_rate_limited),
        TEST(a_relay_sends_unchanged_what_fits_a_direct_path),
    };
    struct sw_err err;

    if (sw_aead_init(&err) < 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
