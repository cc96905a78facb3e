/* SPDX-License-Identifier: Apache-2.0
 * A peer with a good key sends a series of fragments, packets to relay and path messages. Each
 * begins with a byte that chooses among those, and a length (u16 BE). */
// uses: agent_netd_packet
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/netd/packet/rx.h"
#include "agent/net/netd/packet/tx.h"

enum { VNI = 4097, MAX = 65535, TARGET = 2, LIMIT = 1400 };

static struct vtep_table *table;
static struct vtep_tx tx;

static void touch(const uint8_t *p, size_t n)
{
    uint8_t sum = 0;

    for (size_t i = 0; i < n; i++)
        sum ^= p[i];
    __asm__ volatile("" : : "r"(sum));
}

static void on_emit(void *ctx, int slot, const uint8_t *p, size_t n)
{
    (void)ctx;
    assert(slot == 0 && n >= VTEP_VNET_LEN + VTEP_ETH);
    touch(p, n);
}

static void on_path(void *ctx, uint64_t node, const uint8_t *p, size_t n)
{
    (void)ctx;
    assert(node == 1);
    touch(p, n);
}

static void on_relay(void *ctx, uint64_t node, const uint8_t *p, size_t n)
{
    (void)ctx;
    vtep_tx_relay(&tx, table, node, p, n);
}

static void on_send(void *ctx, const struct vtep_peer *peer, const uint8_t *p, size_t n,
                    size_t size)
{
    (void)ctx;
    assert(peer->node == TARGET && size <= LIMIT && n <= VTEP_BATCH_MAX && p[1] != VTEP_C_RELAY);
    touch(p, n);
}

static void setup(struct vtep_tx_sa *sender, struct vtep_rx *rx)
{
    static const struct sw_vtep_secret secret = { .index = 7 };
    static uint8_t merge[VTEP_MERGE_BUF], runs[VTEP_RUNS * VTEP_BATCH_MAX];
    static struct vtep_fragments fragments;
    static struct vtep_net_count net_count;
    static struct vtep_peer_count count;
    static struct vtep_drops drops;
    static struct vtep_rx_sa sa;
    static struct vtep_peer target;
    struct vtep_net *net = vtep_net_new(0x0a5a0000, 24);
    struct sw_err err;

    if (sw_aead_init(&err) < 0)
        abort();
    vtep_tx_sa_init(sender, sw_aead_best(SW_AEAD_CHACHA20_POLY1305, sw_aead_suites()), &secret);
    vtep_rx_sa_init(&sa, sw_aead_best(SW_AEAD_CHACHA20_POLY1305, sw_aead_suites()), &secret);
    sa.node = 1;
    sa.count = &count;
    sa.control = true;
    target = (struct vtep_peer){ .node = TARGET, .count = &count, .tx = sender, .limit = LIMIT };
    assert(vtep_net_add(net, 0x0a5a0001, 1) == 0);
    table = vtep_table_new(1);
    table->slots[0] = (struct vtep_slot){ .net = net, .vni = VNI, .count = &net_count };
    assert(vtep_map_add(&table->rx, secret.index, (uintptr_t)&sa) == 0);
    assert(vtep_map_add(&table->peers, TARGET, (uintptr_t)&target) == 0);
    vtep_merge_init(&rx->merge, merge);
    rx->merge.emit = on_emit;
    rx->drops = &drops;
    rx->fragments = &fragments;
    rx->on_path = on_path;
    rx->on_relay = on_relay;
    vtep_tx_init(&tx, 0, runs);
    tx.drops = &drops;
    tx.send = on_send;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t contents[] = { VTEP_C_FRAGMENT, VTEP_C_RELAY, VTEP_C_BEAT };
    static uint8_t pkt[MAX + VTEP_HDR + VTEP_TAG];
    static struct vtep_tx_sa sender;
    static struct vtep_rx rx;

    if (table == NULL)
        setup(&sender, &rx);
    rx.now_ns += 1000000000; /* for the rate limit of path messages */
    memset(rx.fragments->slots, 0, sizeof(rx.fragments->slots));
    while (size >= 3 && vtep_be16(data + 1) <= size - 3) {
        size_t n = vtep_be16(data + 1);

        if (!vtep_seal(&sender, contents[data[0] % 3], data + 3, n, pkt))
            abort();
        vtep_rx_datagram(&rx, table, pkt, n + VTEP_HDR + VTEP_TAG, 0);
        data += 3 + n;
        size -= 3 + n;
    }
    vtep_merge_flush(&rx.merge);
    vtep_tx_flush(&tx);
    return 0;
}
