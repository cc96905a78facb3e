/* SPDX-License-Identifier: Apache-2.0
 * A peer with a good key sends any packet. First byte: its contents field; the rest is sealed
 * behind a right VXLAN header. */
// uses: agent_netd_packet
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/netd/packet/rx.h"

enum { VNI = 4097, MAX = 20000 };

static void on_emit(void *ctx, int slot, const uint8_t *p, size_t n)
{
    uint8_t sum = 0;

    (void)ctx;
    assert(slot == 0 && n >= VTEP_VNET_LEN + VTEP_ETH);
    for (size_t i = 0; i < n; i++) /* all of it must be there */
        sum ^= p[i];
    __asm__ volatile("" : : "r"(sum));
}

static struct vtep_table *table(struct vtep_rx_sa *sa)
{
    static struct vtep_net_count count;
    struct vtep_table *t = vtep_table_new(1);
    struct vtep_net *net = vtep_net_new(0x0a5a0000, 24);

    assert(vtep_net_add(net, 0x0a5a0001, 1) == 0);
    t->slots[0] = (struct vtep_slot){ .net = net, .vni = VNI, .mtu = 1418, .count = &count };
    assert(vtep_map_add(&t->rx, sa->secret.index, (uintptr_t)sa) == 0);
    return t;
}

/* The source of the first held frame becomes known, and the other frames expire. */
static void release_held(struct vtep_rx *rx, const struct vtep_table *t)
{
    uint32_t addr = rx->hold.n > 0 ? vtep_mac_addr(rx->hold.frames + 6) : 0;

    if (vtep_net_add(t->slots[0].net, addr, 1) < 0)
        abort();
    rx->now_ns += VTEP_HOLD_NS;
    vtep_rx_release(rx, t);
    assert(rx->hold.n == 0 && rx->hold.len == 0);
    if (vtep_net_remove(t->slots[0].net, addr, 1) < 0)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct sw_vtep_secret secret = { .key = "the key of a bad neighbour.....",
                                                  .index = 7 };
    static struct vtep_table *t;
    static struct vtep_tx_sa tx;
    static struct vtep_rx_sa rx_sa;
    static struct vtep_peer_count peer;
    static struct vtep_drops drops;
    static struct vtep_rx rx;
    static uint8_t merge[VTEP_MERGE_BUF], plain[MAX], pkt[MAX + VTEP_HDR + VTEP_TAG];
    struct sw_err err;

    if (t == NULL) {
        if (sw_aead_init(&err) < 0)
            abort();
        vtep_tx_sa_init(&tx, sw_aead_best(SW_AEAD_CHACHA20_POLY1305, sw_aead_suites()), &secret);
        vtep_rx_sa_init(&rx_sa, sw_aead_best(SW_AEAD_CHACHA20_POLY1305, sw_aead_suites()), &secret);
        rx_sa.node = 1;
        rx_sa.count = &peer;
        t = table(&rx_sa);
        t->slots[0].net->multicast = true;
        vtep_merge_init(&rx.merge, merge);
        rx.merge.emit = on_emit;
        rx.merge.uso = true;
        rx.drops = &drops;
    }
    if (size < 1 || size - 1 > MAX - VTEP_VXLAN)
        return 0;
    vtep_put_vxlan(plain, VNI);
    memcpy(plain + VTEP_VXLAN, data + 1, size - 1);
    if (!vtep_seal(&tx, data[0] & 3, plain, size - 1 + VTEP_VXLAN, pkt))
        abort();
    vtep_rx_datagram(&rx, t, pkt, size - 1 + VTEP_VXLAN + VTEP_HDR + VTEP_TAG, 0);
    vtep_merge_flush(&rx.merge);
    release_held(&rx, t);
    return 0;
}
