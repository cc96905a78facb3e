/* SPDX-License-Identifier: Apache-2.0
 * Small frames that share a packet, and acknowledgements that need not travel. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/agent/net/netd/path.h"

static const struct vtep_vnet none = { 0 };
static const struct vtep_vnet open_sum = {
    .flags = VTEP_VNET_NEEDS_CSUM,
    .csum_start = 34,
    .csum_offset = 16,
};

static void send_udp(struct path *f, const struct flow *fl, size_t n)
{
    path_transmit(f, &none, put_udp(path_frame(f), fl, n));
}

static void small_frames_share_packets(void **state)
{
    struct path *f = *state;
    struct flow fl = flow_a;

    for (unsigned i = 0; i < 33; i++)
        send_udp(f, &fl, 64);
    vtep_tx_flush(&f->tx);
    assert_int_equal(f->n_sent, 1);
    assert_int_equal(f->sent[0].len, 3 * f->sent[0].size); /* 11 frames of 106 in each */
    assert_in_range(f->sent[0].size, 11 * 106, 1280 - 48);
    path_deliver(f);
    assert_int_equal(f->n_frames, 33);
    assert_int_equal(f->last_len, 106);
    assert_int_equal(atomic_load(&f->net_count[0].tx_packets), 33);
    assert_int_equal(atomic_load(&f->net_count[1].rx_packets), 33);
    assert_int_equal(atomic_load(&f->net_count[1].rx_bytes), 33 * 106);
}

/* Sizes on both sides of every limit; each frame says which it is. */
static void frames_of_all_sizes_arrive_in_order(void **state)
{
    static const size_t sizes[] = {
        1, 470, 471, 1376, 0, 5, 5, 1000, 64, 64, 300, 470, 470, 470, 2
    };
    struct path *f = *state;
    struct flow fl = flow_a;

    for (unsigned i = 0; i < SW_ARRAY_LEN(sizes); i++) {
        fl.sport = (uint16_t)i;
        send_udp(f, &fl, sizes[i]);
    }
    vtep_tx_flush(&f->tx);
    for (unsigned i = 0; i < f->n_sent; i++)
        assert_in_range(f->sent[i].size, VTEP_PKT_MIN, 1472);
    path_deliver(f);
    assert_int_equal(f->n_frames, SW_ARRAY_LEN(sizes));
    for (unsigned i = 0; i < f->n_frames; i++) {
        assert_int_equal(f->ports[i], i);
        assert_int_equal(f->lens[i], 42 + sizes[i]);
    }
}

static void a_small_frame_alone_is_an_ordinary_packet(void **state)
{
    struct path *f = *state;

    send_udp(f, &flow_a, 64);
    vtep_tx_flush(&f->tx);
    assert_int_equal(f->sent[0].len, 106 + VTEP_PKT_ADD);
    assert_int_equal(f->sent[0].p[1], 0);
    path_deliver(f);
    assert_int_equal(f->n_frames, 1);
}

static void a_pack_is_of_one_network(void **state)
{
    struct path *f = *state;

    send_udp(f, &flow_a, 64);
    send_udp(f, &flow_a, 64);
    f->table[0]->slots[1].vni = VNI + 1; /* not known to the receiver */
    send_udp(f, &flow_a, 64);
    send_udp(f, &flow_a, 64);
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_int_equal(f->n_frames, 2);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_NETWORK), 1);
}

static void frames_of_a_pack_are_judged_one_by_one(void **state)
{
    struct path *f = *state;
    struct flow foreign = flow_a;

    foreign.src = 0x0a5a0003; /* lives on another node than the sender */
    send_udp(f, &flow_a, 64);
    send_udp(f, &foreign, 64);
    send_udp(f, &flow_a, 64);
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_int_equal(f->n_frames, 2);
    f->rx.now_ns = VTEP_HOLD_NS;
    vtep_rx_release(&f->rx, f->table[1]);
    assert_int_equal(path_drops(f, 1, VTEP_BAD_SOURCE), 1);
}

static void a_small_frame_may_be_above_a_small_mtu(void **state)
{
    struct path *f = *state;

    f->table[0]->slots[1].mtu = 200;
    send_udp(f, &flow_a, 200 - 28);
    send_udp(f, &flow_a, 200 - 27);
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_int_equal(f->n_frames, 1);
    assert_int_equal(path_drops(f, 0, VTEP_TOO_BIG), 1);
}

/* What a peer with a good key may try: VXLAN header, @body, lengths as given, their number. */
static void send_raw(struct path *f, size_t body, const uint16_t *lens, size_t n, uint8_t number)
{
    uint8_t plain[VTEP_PACK_MAX], pkt[VTEP_PACK_MAX + VTEP_HDR + VTEP_TAG];
    size_t at = VTEP_VXLAN;

    vtep_put_vxlan(plain, VNI);
    memset(plain + at, 0, body);
    at += body;
    for (size_t i = 0; i < n; i++, at += 2)
        vtep_put_be16(plain + at, lens[i]);
    plain[at++] = number;
    assert_true(vtep_seal(&f->tx_sa, VTEP_C_PACK, plain, at, pkt));
    vtep_rx_datagram(&f->rx, f->table[1], pkt, at + VTEP_HDR + VTEP_TAG, 0);
}

static void packs_that_lie_are_dropped(void **state)
{
    static const struct {
        size_t body;
        uint16_t lens[3];
        size_t n;
        uint8_t number;
    } rows[] = {
        { 60, { 0 }, 0, 0 },                         /* none */
        { 60, { 60 }, 1, 1 },                        /* one is no pack */
        { 60, { 30, 30 }, 2, 200 },                  /* more lengths than bytes */
        { 60, { 30, 30 }, 2, VTEP_PACK_FRAMES + 1 }, /* too many */
        { 60, { 61, 1 }, 2, 2 },                     /* longer than what is there */
        { 600, { VTEP_PACK_FRAME + 1, 1 }, 2, 2 },   /* too long for a pack */
    };
    struct path *f = *state;

    for (unsigned i = 0; i < SW_ARRAY_LEN(rows); i++) {
        send_raw(f, rows[i].body, rows[i].lens, rows[i].n, rows[i].number);
        assert_int_equal(path_drops(f, 1, VTEP_MALFORMED), i + 1);
        assert_int_equal(atomic_load(&f->peer_count[1].rx_bad), i + 1);
    }
    vtep_merge_flush(&f->rx.merge);
    assert_int_equal(f->n_frames, 0);
}

/* ---- acknowledgements ---- */

static void send_ack(struct path *f, const struct flow *fl)
{
    path_transmit(f, &open_sum, put_tcp(path_frame(f), fl, 0));
}

static uint32_t last_ack(const struct path *f)
{
    return vtep_be32(f->last + 34 + 8);
}

static void of_several_acknowledgements_the_last_travels(void **state)
{
    struct path *f = *state;
    struct flow a = flow_a, b = flow_a;

    b.sport++;
    a.ack = 0xffffff00; /* numbers wrap */
    for (unsigned i = 0; i < 8; i++) {
        a.ack += 100;
        a.id++;
        a.window++;
        send_ack(f, &a);
        send_ack(f, &b); /* never anything new: all of them stay */
    }
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_int_equal(f->n_frames, 1 + 8);
    assert_int_equal(f->ports[0], a.sport);
    assert_int_equal(f->ports[8], b.sport);
    path_forget(f);
    f->n_frames = 0;
    a.ack += 100;
    send_ack(f, &a);
    a.ack += 100;
    send_ack(f, &a);
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_int_equal(f->n_frames, 1);
    assert_int_equal(last_ack(f), a.ack);
}

/* Each row changes the flow's middle frame of three; what it says must arrive, in its place. */
static void acknowledgements_that_say_more_stay(void **state)
{
    static const struct {
        uint8_t flags, tos;
        size_t payload;
        int sack;
    } rows[] = {
        { 0x18, 0, 10, 0 }, /* data */
        { 0x11, 0, 0, 0 },  /* FIN */
        { 0x50, 0, 0, 0 },  /* ECE: the way was congested */
        { 0x10, 3, 0, 0 },  /* so was its own */
        { 0x10, 0, 0, 1 },  /* something is missing */
    };

    for (unsigned i = 0; i < SW_ARRAY_LEN(rows); i++) {
        struct path *f = *state;
        struct flow fl = flow_a, middle;
        size_t n;

        f->n_frames = 0;
        send_ack(f, &fl);
        middle = fl;
        middle.ack += 100;
        middle.flags = rows[i].flags;
        middle.tos = rows[i].tos;
        n = put_tcp(path_frame(f), &middle, rows[i].payload);
        if (rows[i].sack)
            path_frame(f)[34 + 20 + 2] = 5;
        path_transmit(f, &open_sum, n);
        fl.ack += 200;
        send_ack(f, &fl);
        vtep_tx_flush(&f->tx);
        path_deliver(f);
        path_forget(f);
        assert_int_equal(f->n_frames, 3);
        assert_int_equal(last_ack(f), fl.ack);
    }
}

static void send_tagged_ack(struct path *f, const struct flow *fl, uint8_t vlan)
{
    struct vtep_vnet v = open_sum;
    uint8_t *p = path_frame(f);
    size_t n = put_tcp(p, fl, 0);

    memmove(p + 16, p + 12, n - 12);
    memcpy(p + 12, (const uint8_t[]){ 0x81, 0, 0, vlan }, 4);
    v.csum_start += 4;
    path_transmit(f, &v, n + 4);
}

static void two_vlans_may_use_the_same_addresses(void **state)
{
    struct path *f = *state;
    struct flow fl = flow_a;

    for (uint8_t i = 0; i < 4; i++, fl.ack += 100)
        send_tagged_ack(f, &fl, 1 + i % 2);
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_int_equal(f->n_frames, 2);
}

/* Their difference is what the network lost. */
static void both_ends_count_the_same(void **state)
{
    struct path *f = *state;
    struct flow fl = flow_a;

    for (unsigned i = 0; i < 20; i++, fl.ack += 100) {
        send_ack(f, &fl);
        send_udp(f, &fl, i * 60);
    }
    vtep_tx_flush(&f->tx);
    path_deliver(f);
    assert_in_range(f->n_frames, 20, 39);
    assert_int_equal(atomic_load(&f->net_count[0].tx_packets), f->n_frames);
    assert_int_equal(atomic_load(&f->net_count[1].rx_packets), f->n_frames);
    assert_int_equal(atomic_load(&f->net_count[0].tx_bytes),
                     atomic_load(&f->net_count[1].rx_bytes));
    assert_int_equal(atomic_load(&f->peer_count[0].tx_packets),
                     atomic_load(&f->peer_count[1].rx_packets));
}

int main(void)
{
#define TEST(t) cmocka_unit_test_setup_teardown(t, path_setup, path_teardown)
    const struct CMUnitTest tests[] = {
        TEST(small_frames_share_packets),
        TEST(frames_of_all_sizes_arrive_in_order),
        TEST(a_small_frame_alone_is_an_ordinary_packet),
        TEST(a_pack_is_of_one_network),
        TEST(frames_of_a_pack_are_judged_one_by_one),
        TEST(a_small_frame_may_be_above_a_small_mtu),
        TEST(packs_that_lie_are_dropped),
        TEST(of_several_acknowledgements_the_last_travels),
        TEST(acknowledgements_that_say_more_stay),
        TEST(two_vlans_may_use_the_same_addresses),
        TEST(both_ends_count_the_same),
    };
    struct sw_err err;

    if (sw_aead_init(&err) < 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
