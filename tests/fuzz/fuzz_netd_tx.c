/* SPDX-License-Identifier: Apache-2.0
 * Containers of several networks send to more peers than there are runs. Each packet that leaves
 * must fit the network and open; in them every frame must lie unchanged and in its peer's order,
 * but for plain acknowledgements, which newer ones may replace.
 *
 * Six bytes make a frame: peer and network; length (big-endian); kind: TCP if odd, may be large if
 * below 64; one byte of it and where. */
// uses: agent_netd_packet
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/netd/packet/ack.h"
#include "agent/net/netd/packet/tx.h"

enum { PEERS = 10, NETS = 3, OP = 6, FRAMES = 1024, SELF = 99 };

static const uint32_t mtus[NETS] = { 1418, 65435, 300 };

static struct peer {
    struct vtep_tx_sa tx;
    struct vtep_rx_sa rx;
    struct vtep_peer_count count;
    uint64_t sums[FRAMES]; /* of the frames under way */
    size_t sent, seen;
} peers[PEERS];

static uint64_t sum_of(const uint8_t *p, size_t n)
{
    uint64_t h = n;

    for (size_t i = 0; i < n; i++)
        h = (h ^ p[i]) * 0x100000001b3u;
    return h;
}

static bool replaceable(const uint8_t *p, size_t n)
{
    struct vtep_frame f;

    return vtep_frame_parse(p, n, &f) && vtep_ack_is_plain(p, n, &f);
}

static void frame_seen(struct peer *to, const uint8_t *p, size_t n)
{
    if (replaceable(p, n))
        return;
    assert(to->seen < to->sent && to->sums[to->seen] == sum_of(p, n));
    to->seen++;
}

static void packet_seen(struct peer *to, const uint8_t *pkt, size_t n)
{
    static uint8_t plain[VTEP_BATCH_MAX];
    const uint8_t *p = plain + VTEP_VXLAN, *lens;
    uint32_t vni;

    assert(vtep_hdr_ok(pkt, n) && vtep_open(&to->rx, pkt, n, plain) == VTEP_OK);
    vni = vtep_vxlan_vni(plain);
    assert(vni >= 1 && vni <= NETS);
    n -= VTEP_PKT_ADD;
    assert(n <= mtus[vni - 1] + VTEP_ETH + (pkt[1] == VTEP_C_PACK ? 0 : 8u));
    if (pkt[1] != VTEP_C_PACK) {
        frame_seen(to, p, n);
        return;
    }
    lens = p + n - 1 - 2u * p[n - 1];
    for (const uint8_t *l = lens; l < plain + VTEP_VXLAN + n - 1; p += vtep_be16(l), l += 2)
        frame_seen(to, p, vtep_be16(l));
    assert(p == lens);
}

static void on_send(void *ctx, const struct vtep_peer *peer, const uint8_t *buf, size_t len,
                    size_t size)
{
    (void)ctx;
    assert(len <= VTEP_BATCH_MAX && len <= size * VTEP_SEGS_MAX);
    for (size_t at = 0; at < len; at += size)
        packet_seen(&peers[peer->node - 1], buf + at, len - at < size ? len - at : size);
}

static struct vtep_table *make_table(void)
{
    static struct vtep_net_count counts[NETS];
    static struct vtep_peer targets[PEERS];
    struct vtep_table *t = vtep_table_new(NETS);
    struct vtep_net *net = vtep_net_new(0x0a5a0000, 24);
    struct sw_vtep_secret secret = { .key = "as many keys as there are peers" };

    t->self = SELF;
    for (uint32_t i = 0; i < PEERS; i++) {
        secret.index = i;
        vtep_tx_sa_init(&peers[i].tx, sw_aead_best(SW_AEAD_CHACHA20_POLY1305, sw_aead_suites()),
                        &secret);
        vtep_rx_sa_init(&peers[i].rx, sw_aead_best(SW_AEAD_CHACHA20_POLY1305, sw_aead_suites()),
                        &secret);
        assert(vtep_net_add(net, 0x0a5a0001 + i, i + 1) == 0);
        targets[i].node = i + 1;
        targets[i].tx = &peers[i].tx;
        targets[i].count = &peers[i].count;
        assert(vtep_map_add(&t->peers, i + 1, (uintptr_t)&targets[i]) == 0);
    }
    for (uint32_t i = 0; i < NETS; i++)
        t->slots[i] = (struct vtep_slot){
            .net = i == 0 ? net : vtep_net_ref(net),
            .vni = i + 1,
            .mtu = mtus[i],
            .count = &counts[i],
        };
    return t;
}

/* An acknowledgement, if it is 66 bytes long and the input's byte does not change that. */
static void put_frame(uint8_t *p, size_t n, const uint8_t *op, uint32_t number)
{
    static const uint8_t tcp[] = { 0x80, 0x10, 1, 0, 0, 0, 0, 0, 1, 1, 8, 10 };

    memset(p, 0, n);
    if (op[3] % 2 != 0 && n >= 66) {
        memcpy(p + 12, (const uint8_t[]){ 8, 0, 0x45 }, 3);
        vtep_put_be16(p + 16, (uint16_t)(n - 14));
        p[23] = VTEP_L4_TCP;
        vtep_put_be32(p + 42, number);
        memcpy(p + 46, tcp, sizeof(tcp));
    }
    vtep_put_be32(p + n - 4, number);
    p[op[4] % n] = op[5];
    memcpy(p, (const uint8_t[]){ 2, 0x42, 10, 90, 0, (uint8_t)(1 + op[0] % PEERS) }, 6);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct vtep_table *t;
    static struct vtep_drops drops;
    static const struct vtep_vnet none;
    static uint8_t *runs[VTEP_RUNS], room[VTEP_HEADROOM + VTEP_FRAME_MAX];
    uint8_t *frame = room + VTEP_HEADROOM;
    struct vtep_tx tx = { .drops = &drops, .send = on_send };
    struct sw_err err;

    if (t == NULL) {
        if (sw_aead_init(&err) < 0)
            abort();
        t = make_table();
        for (unsigned i = 0; i < VTEP_RUNS; i++)
            runs[i] = malloc(VTEP_BATCH_MAX);
    }
    for (unsigned i = 0; i < VTEP_RUNS; i++)
        tx.runs[i].buf = runs[i]; /* apart, so that writing past one is noticed */
    for (uint32_t i = 0; i < FRAMES && size >= OP; i++, data += OP, size -= OP) {
        size_t n =
            18 + ((size_t)data[1] << 8 | data[2]) % (data[3] < 64 ? VTEP_FRAME_MAX - 18 : 600);
        struct peer *to = &peers[data[0] % PEERS];
        uint64_t big = drops.n[VTEP_TOO_BIG], bad = drops.n[VTEP_BAD_FRAME];

        put_frame(frame, n, data, i);
        if (!replaceable(frame, n))
            to->sums[to->sent++] = sum_of(frame, n);
        vtep_tx_frame(&tx, t, &t->slots[data[0] / PEERS % NETS], &none, frame, n);
        if (drops.n[VTEP_TOO_BIG] != big || drops.n[VTEP_BAD_FRAME] != bad)
            to->sent--;
    }
    vtep_tx_flush(&tx);
    for (unsigned i = 0; i < PEERS; i++) {
        assert(peers[i].seen == peers[i].sent);
        peers[i].seen = peers[i].sent = 0;
    }
    return 0;
}
