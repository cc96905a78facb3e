/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/agent/net/netd/path.h"

static void on_send(void *ctx, const struct vtep_peer *peer, const uint8_t *buf, size_t len,
                    size_t size)
{
    struct path *f = ctx;

    assert_int_equal(peer->node, NODE_2);
    assert_true(f->n_sent < RUNS_MAX && len <= VTEP_BATCH_MAX);
    f->sent[f->n_sent].p = malloc(len);
    memcpy(f->sent[f->n_sent].p, buf, len);
    f->sent[f->n_sent].len = len;
    f->sent[f->n_sent++].size = size;
}

static void on_emit(void *ctx, int slot, const uint8_t *p, size_t n)
{
    struct path *f = ctx;

    assert_int_equal(slot, 1);
    memcpy(&f->last_vnet, p, VTEP_VNET_LEN);
    f->last_len = n - VTEP_VNET_LEN;
    memcpy(f->last, p + VTEP_VNET_LEN, f->last_len);
    assert_true(f->n_frames < FRAMES_MAX);
    f->ports[f->n_frames] = vtep_be16(f->last + 34);
    f->lens[f->n_frames++] = f->last_len;
}

static void make_tables(struct path *f)
{
    for (unsigned i = 0; i < 2; i++) {
        f->net[i] = vtep_net_new(0x0a5a0000, 24);
        assert_int_equal(vtep_net_add(f->net[i], ADDR_A, NODE_1), 0);
        assert_int_equal(vtep_net_add(f->net[i], ADDR_B, NODE_2), 0);
        assert_int_equal(vtep_net_add(f->net[i], 0x0a5a0003, 103), 0);
        f->table[i] = vtep_table_new(2);
        f->table[i]->self = i == 0 ? NODE_1 : NODE_2;
        f->table[i]->slots[1] = (struct vtep_slot){
            .net = f->net[i],
            .vni = VNI,
            .mtu = 1418,
            .count = &f->net_count[i],
        };
        f->peer[i].node = i == 0 ? NODE_2 : NODE_1;
        f->peer[i].count = &f->peer_count[i];
        assert_int_equal(vtep_map_add(&f->table[i]->peers, f->peer[i].node, (uintptr_t)&f->peer[i]),
                         0);
    }
    f->peer[0].tx = &f->tx_sa;
    assert_int_equal(vtep_map_add(&f->table[1]->rx, f->rx_sa.secret.index, (uintptr_t)&f->rx_sa),
                     0);
}

int path_setup(void **state)
{
    struct path *f = test_calloc(1, sizeof(*f));
    struct sw_vtep_secret secret = { .index = 42 };
    const struct sw_aead *aead = sw_aead_best(sw_aead_suites(), sw_aead_suites());

    vtep_tx_sa_init(&f->tx_sa, aead, &secret);
    vtep_rx_sa_init(&f->rx_sa, aead, &secret);
    f->rx_sa.node = NODE_1;
    f->rx_sa.count = &f->peer_count[1];
    f->rx_sa.epoch = 3;
    f->runs = test_malloc((size_t)VTEP_RUNS * VTEP_BATCH_MAX);
    f->merge = test_malloc(VTEP_MERGE_BUF);
    f->room = test_malloc(VTEP_HEADROOM + 70000);
    vtep_tx_init(&f->tx, 0, f->runs);
    f->tx.drops = &f->drops[0];
    f->tx.send = on_send;
    f->tx.ctx = f;
    f->rx.drops = &f->drops[1];
    vtep_merge_init(&f->rx.merge, f->merge);
    f->rx.merge.emit = on_emit;
    f->rx.merge.ctx = f;
    f->rx.merge.uso = true;
    make_tables(f);
    *state = f;
    return 0;
}

void path_forget(struct path *f)
{
    for (unsigned i = 0; i < f->n_sent; i++)
        free(f->sent[i].p);
    f->n_sent = 0;
}

int path_teardown(void **state)
{
    struct path *f = *state;

    path_forget(f);
    vtep_tx_sa_fini(&f->tx_sa);
    vtep_rx_sa_fini(&f->rx_sa);
    vtep_table_free(f->table[0]);
    vtep_table_free(f->table[1]);
    test_free(f->runs);
    test_free(f->merge);
    test_free(f->room);
    test_free(f);
    return 0;
}

uint8_t *path_frame(struct path *f)
{
    return f->room + VTEP_HEADROOM;
}

void path_transmit(struct path *f, const struct vtep_vnet *v, size_t n)
{
    vtep_tx_frame(&f->tx, f->table[0], &f->table[0]->slots[1], v, path_frame(f), n);
}

void path_deliver(struct path *f)
{
    for (unsigned i = 0; i < f->n_sent; i++)
        vtep_rx_datagram(&f->rx, f->table[1], f->sent[i].p, f->sent[i].len, f->sent[i].size);
    vtep_merge_flush(&f->rx.merge);
}

uint64_t path_drops(const struct path *f, unsigned side, enum vtep_verdict v)
{
    return atomic_load(&f->drops[side].n[v]);
}
