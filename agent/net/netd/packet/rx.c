/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/rx.h"

#include <string.h>

#include "agent/net/netd/packet/beat.h"

/* A frame of a network here must come from its sender's own endpoint. It lies at vtep_merge_dst(),
 * behind room for a VXLAN header. */
static enum vtep_verdict frame_deliver(struct vtep_rx *rx, const struct vtep_table *t, int slot,
                                       const struct vtep_held *from, const uint8_t *frame)
{
    struct vtep_net_count *count = &t->slots[slot].count[rx->worker];
    const struct vtep_net *net = t->slots[slot].net;
    enum vtep_verdict v = VTEP_OK;
    struct vtep_frame f;

    if (!vtep_frame_parse(frame, from->len, &f) || (from->partial && f.proto == 0))
        v = VTEP_BAD_FRAME;
    else if (!vtep_source_ok(net, from->node, frame, from->len, &f))
        v = VTEP_BAD_SOURCE;
    else if ((frame[0] & 1) != 0 && !net->multicast)
        v = VTEP_MULTICAST;
    if (v != VTEP_OK) {
        vtep_merge_cancel(&rx->merge);
        return v;
    }
    vtep_count(&count->rx_packets, 1);
    vtep_count(&count->rx_bytes, from->len);
    vtep_merge_push(&rx->merge, slot, from->len, &f, from->partial);
    return VTEP_OK;
}

/* Whether a later table could give the source MAC of @frame to @node. The address may still have
 * its former owner here. */
static bool source_is_unknown(const struct vtep_net *net, uint64_t node, const uint8_t *frame)
{
    uint32_t addr = vtep_mac_addr(frame + 6);

    return addr != 0 && vtep_net_owner(net, addr) != node;
}

static enum vtep_verdict frame_in(struct vtep_rx *rx, const struct vtep_table *t,
                                  const struct vtep_rx_sa *sa, int slot, uint8_t *frame, size_t n,
                                  bool partial)
{
    struct vtep_held from = { sa->node, rx->now_ns + VTEP_HOLD_NS, t->slots[slot].vni, (uint32_t)n,
                              partial };
    enum vtep_verdict v;

    if (n >= VTEP_ETH && source_is_unknown(t->slots[slot].net, sa->node, frame)) {
        v = vtep_hold_add(&rx->hold, &from, frame) ? VTEP_OK : VTEP_BAD_SOURCE;
        vtep_merge_cancel(&rx->merge); /* only now, because it overwrites the frame's headers */
    } else {
        v = frame_deliver(rx, t, slot, &from, frame);
    }
    if (v != VTEP_OK)
        vtep_count(&sa->count[rx->worker].rx_bad, 1);
    return v;
}

struct release {
    struct vtep_rx *rx;
    const struct vtep_table *table;
};

/* Return: true if the frame has to wait longer. */
static bool release_frame(void *arg, const struct vtep_held *held, const uint8_t *frame)
{
    const struct release *r = arg;
    const struct vtep_peer *peer = vtep_table_peer(r->table, held->node);
    int slot = vtep_table_vni(r->table, held->vni);
    enum vtep_verdict v = VTEP_BAD_NETWORK;
    struct vtep_rx *rx = r->rx;

    if (slot >= 0 && source_is_unknown(r->table->slots[slot].net, held->node, frame)) {
        if (rx->now_ns < held->until_ns)
            return true;
        v = VTEP_BAD_SOURCE;
    } else if (slot >= 0) {
        uint8_t *dst = vtep_merge_dst(&rx->merge) + VTEP_VXLAN;

        memcpy(dst, frame, held->len);
        v = frame_deliver(rx, r->table, slot, held, dst);
    }
    if (v != VTEP_OK)
        vtep_count(&rx->drops->n[v], 1);
    if (v != VTEP_OK && peer != NULL)
        vtep_count(&peer->count[rx->worker].rx_bad, 1);
    return false;
}

void vtep_rx_release(struct vtep_rx *rx, const struct vtep_table *t)
{
    struct release r = { rx, t };

    vtep_hold_filter(&rx->hold, release_frame, &r);
    vtep_merge_flush(&rx->merge);
}

/* Frames of a pack are judged one by one, as they would be in packets of their own. */
static enum vtep_verdict pack_in(struct vtep_rx *rx, const struct vtep_table *t,
                                 const struct vtep_rx_sa *sa, int slot, size_t n)
{
    const uint8_t *p = rx->pack + VTEP_VXLAN;
    const uint8_t *lens;
    size_t frames = rx->pack[n - 1];

    if (frames < 2 || frames > VTEP_PACK_FRAMES || VTEP_VXLAN + 2 * frames + 1 > n)
        return VTEP_MALFORMED;
    lens = rx->pack + n - 1 - 2 * frames;
    for (size_t i = 0; i < frames; i++) {
        uint16_t word = vtep_be16(lens + 2 * i);
        size_t len = word & (VTEP_PACK_PARTIAL - 1u);
        enum vtep_verdict v;
        uint8_t *dst;

        if (len > VTEP_PACK_FRAME || len > (size_t)(lens - p))
            return VTEP_MALFORMED;
        dst = vtep_merge_dst(&rx->merge) + VTEP_VXLAN;
        memcpy(dst, p, len);
        v = frame_in(rx, t, sa, slot, dst, len, (word & VTEP_PACK_PARTIAL) != 0);
        if (v != VTEP_OK)
            vtep_count(&rx->drops->n[v], 1);
        p += len;
    }
    return VTEP_OK;
}

/* Return: the path whose tag is right, @v VTEP_OK; else NULL, @v says why. */
static struct vtep_rx_sa *open_packet(struct vtep_rx *rx, const struct vtep_table *t,
                                      const uint8_t *pkt, size_t n, uint8_t *plain,
                                      enum vtep_verdict *v)
{
    struct vtep_rx_sa *sa, *last = NULL;
    size_t it = 0;

    *v = VTEP_UNKNOWN_INDEX;
    while ((sa = vtep_table_rx(t, vtep_le32(pkt + 4), &it)) != NULL) {
        last = sa;
        *v = vtep_open(sa, pkt, n, plain);
        if (*v == VTEP_OK)
            break;
    }
    if (sa == NULL) {
        if (last != NULL)
            vtep_count(&last->count[rx->worker].rx_bad, 1);
        return NULL;
    }
    if (sa->control) /* a probe may have come by any route, so it says nothing about the peer's */
        return sa;
    vtep_count(&sa->count[rx->worker].rx_packets, 1);
    vtep_count(&sa->count[rx->worker].rx_bytes, n);
    if (atomic_load_explicit(&sa->count[rx->worker].rx_epoch, memory_order_relaxed) < sa->epoch)
        atomic_store_explicit(&sa->count[rx->worker].rx_epoch, sa->epoch, memory_order_relaxed);
    return sa;
}

/* Return: slot of the network that an opened packet is for; -1: none of this node's. */
static int slot_of(const struct vtep_table *t, const uint8_t *plain)
{
    uint32_t vni = vtep_vxlan_vni(plain);

    return vni != 0 ? vtep_table_vni(t, vni) : -1;
}

/* ---- packets that hold no whole frame ---- */

/* One peer must not be able to keep the control thread from the other peers' messages. */
static bool path_message_is_allowed(struct vtep_peer_count *count, int64_t now_ns)
{
    int64_t second = now_ns / 1000000000;

    if (count->path_second != second) {
        count->path_second = second;
        count->path_messages = 0;
    }
    return count->path_messages++ < VTEP_PATH_MESSAGES;
}

static enum vtep_verdict beat_in(struct vtep_rx *rx, const struct vtep_rx_sa *sa,
                                 const uint8_t *plain, size_t n)
{
    if (sa->echo != NULL)
        vtep_echo_read(sa->echo, plain + VTEP_BEAT_ECHO_AT);
    if (!sa->control)
        vtep_beat_received(sa->count, rx->worker, plain);
    else if (rx->on_path != NULL && path_message_is_allowed(&sa->count[rx->worker], rx->now_ns))
        rx->on_path(rx->ctx, sa->node, plain, n);
    return VTEP_OK;
}

static enum vtep_verdict relay_in(struct vtep_rx *rx, const struct vtep_rx_sa *sa,
                                  const uint8_t *plain, size_t n)
{
    const uint8_t *inner = plain + VTEP_RELAY_HDR;

    if (rx->on_relay == NULL || !vtep_hdr_ok(inner, n - VTEP_RELAY_HDR) ||
        inner[1] == VTEP_C_RELAY || vtep_le64(plain) == sa->node)
        return VTEP_MALFORMED;
    rx->on_relay(rx->ctx, vtep_le64(plain), inner, n - VTEP_RELAY_HDR);
    return VTEP_OK;
}

static enum vtep_verdict reassembled_in(struct vtep_rx *rx, const struct vtep_table *t,
                                        const struct vtep_rx_sa *sa,
                                        const struct vtep_reassembly *whole)
{
    int slot = slot_of(t, whole->data);
    uint8_t *dst;

    if (slot < 0) {
        vtep_count(&sa->count[rx->worker].rx_bad, 1);
        return VTEP_BAD_NETWORK;
    }
    dst = vtep_merge_dst(&rx->merge);
    memcpy(dst, whole->data, whole->len);
    return frame_in(rx, t, sa, slot, dst + VTEP_VXLAN, whole->len - VTEP_VXLAN, whole->partial);
}

/* The plaintext may be as large as a frame, so it is opened where a frame would be. */
static enum vtep_verdict other_packet_in(struct vtep_rx *rx, const struct vtep_table *t,
                                         const uint8_t *pkt, size_t n)
{
    const struct vtep_reassembly *whole = NULL;
    size_t len = n - VTEP_HDR - VTEP_TAG;
    uint8_t *plain = vtep_merge_dst(&rx->merge);
    enum vtep_verdict v;
    const struct vtep_rx_sa *sa = open_packet(rx, t, pkt, n, plain, &v);

    if (sa != NULL && pkt[1] == VTEP_C_BEAT)
        v = beat_in(rx, sa, plain, len);
    else if (sa != NULL && pkt[1] == VTEP_C_RELAY)
        v = relay_in(rx, sa, plain, len);
    else if (sa != NULL && rx->fragments == NULL)
        v = VTEP_MALFORMED;
    else if (sa != NULL)
        v = vtep_fragments_add(rx->fragments, sa, vtep_le64(pkt + 8), plain, len, &whole);
    vtep_merge_cancel(&rx->merge);
    if (v == VTEP_UNKNOWN_INDEX && pkt[1] == VTEP_C_BEAT)
        return VTEP_OK; /* the sender may have our key before we have its own: not a drop */
    if (sa != NULL && v != VTEP_OK)
        vtep_count(&sa->count[rx->worker].rx_bad, 1);
    return whole != NULL ? reassembled_in(rx, t, sa, whole) : v;
}

/* ---- all packets ---- */

static enum vtep_verdict packet_in(struct vtep_rx *rx, const struct vtep_table *t,
                                   const uint8_t *pkt, size_t n)
{
    size_t plain_len = n - VTEP_HDR - VTEP_TAG;
    const struct vtep_rx_sa *sa;
    enum vtep_verdict v;
    uint8_t *plain;
    int slot = -1;
    bool pack;

    if (!vtep_hdr_ok(pkt, n))
        return VTEP_MALFORMED;
    pack = pkt[1] == VTEP_C_PACK;
    if (plain_len > (pack ? VTEP_PACK_MAX : VTEP_VXLAN + VTEP_FRAME_MAX))
        return VTEP_MALFORMED;
    if (pkt[1] >= VTEP_C_BEAT)
        return other_packet_in(rx, t, pkt, n);
    plain = pack ? rx->pack : vtep_merge_dst(&rx->merge);
    sa = open_packet(rx, t, pkt, n, plain, &v);
    if (sa != NULL) {
        slot = slot_of(t, plain);
        if (slot < 0) {
            vtep_count(&sa->count[rx->worker].rx_bad, 1);
            v = VTEP_BAD_NETWORK;
        }
    }
    if (slot < 0) {
        if (!pack)
            vtep_merge_cancel(&rx->merge);
        return v;
    }
    if (pack) {
        v = pack_in(rx, t, sa, slot, plain_len);
        if (v != VTEP_OK)
            vtep_count(&sa->count[rx->worker].rx_bad, 1);
        return v;
    }
    return frame_in(rx, t, sa, slot, plain + VTEP_VXLAN, plain_len - VTEP_VXLAN,
                    pkt[1] == VTEP_C_PARTIAL);
}

void vtep_rx_datagram(struct vtep_rx *rx, const struct vtep_table *t, const uint8_t *p, size_t n,
                      size_t size)
{
    if (size == 0 || size > n)
        size = n;
    for (size_t at = 0; at < n; at += size) {
        size_t len = n - at < size ? n - at : size;
        enum vtep_verdict v = packet_in(rx, t, p + at, len);

        if (v != VTEP_OK)
            vtep_count(&rx->drops->n[v], 1);
    }
    vtep_merge_pause(&rx->merge);
}
