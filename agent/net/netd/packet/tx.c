/* SPDX-License-Identifier: Apache-2.0
 * tx.c - see tx.h.
 *
 * Each packet is sealed separately. Sealing a whole super-frame is faster on a perfect network,
 * but one lost datagram would then discard about 45 segments: at 0.5 % loss a prototype reached
 * a third of the throughput. Its fragments could not be authenticated individually either.
 *
 * Inner checksums that the container offloaded are never computed, because the AEAD tag protects
 * the frame. A peer's size limit does not change a container's MTU, and needs neither ICMP nor
 * IP fragments. */
#include "agent/net/netd/packet/tx.h"

#include <assert.h>
#include <string.h>

#include "agent/net/netd/packet/ack.h"
#include "agent/net/netd/packet/cut.h"
#include "agent/net/netd/packet/flood.h"
#include "common/base/macro.h"

void vtep_tx_init(struct vtep_tx *tx, unsigned worker, uint8_t *buf)
{
    *tx = (struct vtep_tx){ .worker = worker };
    for (unsigned i = 0; i < VTEP_RUNS; i++)
        tx->runs[i].buf = buf + (size_t)i * VTEP_BATCH_MAX;
}

/* ---- runs ---- */

static void run_out(struct vtep_tx *tx, struct vtep_run *r)
{
    if (r->n == 0)
        return;
    tx->send(tx->ctx, r->peer, r->buf, r->len, r->size);
    r->len = 0;
    r->n = 0;
}

/* Only the last packet of a run may be shorter. */
static bool run_takes(const struct vtep_run *r, size_t size)
{
    return r->n == 0 || (size <= r->size && r->len + size <= VTEP_BATCH_MAX);
}

/* A packet of @size has been put behind the run. */
static void run_grow(struct vtep_tx *tx, struct vtep_run *r, size_t size)
{
    if (r->n == 0)
        r->size = size;
    r->len += size;
    r->n++;
    vtep_count(&r->peer->count[tx->worker].tx_packets, 1);
    vtep_count(&r->peer->count[tx->worker].tx_bytes, size);
    if (size < r->size || r->n == VTEP_SEGS_MAX)
        run_out(tx, r);
}

/* @plain may be where the packet's payload will be. */
static enum vtep_verdict run_add(struct vtep_tx *tx, struct vtep_run *r, uint8_t contents,
                                 const uint8_t *plain, size_t n)
{
    size_t size = n + VTEP_HDR + VTEP_TAG;

    if (!run_takes(r, size))
        run_out(tx, r);
    if (!vtep_seal(&r->peer->tx[tx->worker], contents, plain, n, r->buf + r->len))
        return VTEP_NO_KEY;
    run_grow(tx, r, size);
    return VTEP_OK;
}

/* ---- fragments ---- */

/* The pieces have equal lengths, so that one UDP_SEGMENT call can send them. */
static enum vtep_verdict run_add_fragments(struct vtep_tx *tx, struct vtep_run *r, uint8_t contents,
                                           const uint8_t *plain, size_t n)
{
    size_t room = r->peer->limit - (VTEP_HDR + VTEP_FRAGMENT_HDR + VTEP_TAG);
    size_t count = (n + room - 1) / room;
    size_t step = (n + count - 1) / count;
    enum vtep_verdict v = count <= VTEP_FRAGMENTS_MAX ? VTEP_OK : VTEP_TOO_BIG;

    for (size_t i = 0; v == VTEP_OK && i < count; i++) {
        size_t len = SW_MIN(step, n - i * step);
        uint8_t *p;

        if (!run_takes(r, VTEP_HDR + VTEP_FRAGMENT_HDR + len + VTEP_TAG))
            run_out(tx, r);
        p = r->buf + r->len + VTEP_HDR;
        p[0] = (uint8_t)i;
        p[1] = (uint8_t)count;
        p[2] = contents;
        p[3] = 0;
        vtep_put_be16(p + 4, (uint16_t)step);
        memcpy(p + VTEP_FRAGMENT_HDR, plain + i * step, len);
        v = run_add(tx, r, VTEP_C_FRAGMENT, p, VTEP_FRAGMENT_HDR + len);
    }
    return v;
}

/* Return: bytes of the largest frame that fits into one packet for @peer. */
static size_t frame_limit(const struct vtep_peer *peer)
{
    return peer->limit != 0 ? peer->limit - VTEP_PKT_ADD : VTEP_FRAME_MAX;
}

/* @plain: VXLAN header and frame, outside the run's buffer. */
static enum vtep_verdict run_add_frame(struct vtep_tx *tx, struct vtep_run *r, uint8_t contents,
                                       const uint8_t *plain, size_t n)
{
    if (n - VTEP_VXLAN > frame_limit(r->peer))
        return run_add_fragments(tx, r, contents, plain, n);
    return run_add(tx, r, contents, plain, n);
}

static_assert(VTEP_PACK_FRAME + VTEP_PKT_ADD <= VTEP_LIMIT_MIN,
              "a small frame is never fragmented");

/* ---- packs ---- */

static uint8_t *pack_at(const struct vtep_run *r)
{
    return r->buf + r->len + VTEP_HDR;
}

/* Bytes of a pack with one more frame of @len, without the VXLAN header. */
static size_t pack_with(const struct vtep_run *r, size_t len)
{
    return r->pack.len + len + 2u * (r->pack.n + 1u) + 1u;
}

/* A pack of one is an ordinary packet. */
static void pack_close(struct vtep_tx *tx, struct vtep_run *r)
{
    unsigned frames = r->pack.n;
    size_t n = VTEP_VXLAN + r->pack.len;
    uint8_t contents = VTEP_C_PACK;
    uint8_t *plain = pack_at(r);

    if (frames == 0)
        return;
    r->pack.n = 0;
    r->pack.len = 0;
    vtep_put_vxlan(plain, r->pack.vni);
    if (frames == 1) {
        contents = (r->pack.lens[0] & VTEP_PACK_PARTIAL) != 0 ? VTEP_C_PARTIAL : 0;
    } else {
        for (unsigned i = 0; i < frames; i++, n += 2)
            vtep_put_be16(plain + n, r->pack.lens[i]);
        plain[n++] = (uint8_t)frames;
    }
    if (!run_takes(r, n + VTEP_HDR + VTEP_TAG)) {
        run_out(tx, r);
        memmove(pack_at(r), plain, n);
        plain = pack_at(r);
    }
    if (run_add(tx, r, contents, plain, n) != VTEP_OK)
        vtep_count(&tx->drops->n[VTEP_NO_KEY], frames);
}

/* An acknowledgement takes the place of its flow's last one if it makes that needless. */
static bool pack_replace(const struct vtep_run *r, const struct vtep_cut *c)
{
    uint16_t word = (uint16_t)(c->n | (c->partial ? VTEP_PACK_PARTIAL : 0));
    uint8_t *p = pack_at(r) + VTEP_VXLAN + r->pack.len;

    if (r->pack.n == 0 || !vtep_ack_is_plain(c->frame, c->n, &c->f))
        return false;
    for (unsigned i = r->pack.n; i-- > 0;) {
        size_t len = r->pack.lens[i] & (VTEP_PACK_PARTIAL - 1u);
        enum vtep_ack_verdict v;

        p -= len;
        v = vtep_ack_judge(c->frame, c->n, &c->f, p, len);
        if (v == VTEP_ACK_REPLACE && r->pack.lens[i] == word)
            memcpy(p, c->frame, c->n);
        if (v != VTEP_ACK_OTHER)
            return v == VTEP_ACK_REPLACE && r->pack.lens[i] == word;
    }
    return false;
}

/* @c is one small frame. Return: false when it took the place of another. */
static bool pack_add(struct vtep_tx *tx, struct vtep_run *r, const struct vtep_slot *slot,
                     const struct vtep_cut *c)
{
    if (r->pack.vni == slot->vni && pack_replace(r, c))
        return false;
    if (r->pack.n == VTEP_PACK_FRAMES || r->pack.vni != slot->vni ||
        pack_with(r, c->n) > SW_MIN(VTEP_PACK_SIZE, (size_t)slot->mtu + VTEP_ETH) ||
        pack_with(r, c->n) > frame_limit(r->peer))
        pack_close(tx, r);
    if (r->pack.n == 0 && r->len + VTEP_PACK_MAX + VTEP_HDR + VTEP_TAG > VTEP_BATCH_MAX)
        run_out(tx, r);
    r->pack.vni = slot->vni;
    memcpy(pack_at(r) + VTEP_VXLAN + r->pack.len, c->frame, c->n);
    r->pack.len += c->n;
    r->pack.lens[r->pack.n++] = (uint16_t)(c->n | (c->partial ? VTEP_PACK_PARTIAL : 0));
    return true;
}

static_assert(VTEP_PACK_MAX + VTEP_HDR + VTEP_TAG <= VTEP_BATCH_MAX, "a run has room for a pack");

/* ---- frames ---- */

static void run_send(struct vtep_tx *tx, struct vtep_run *r)
{
    pack_close(tx, r);
    run_out(tx, r);
}

static struct vtep_run *run_for(struct vtep_tx *tx, const struct vtep_peer *peer)
{
    struct vtep_run *empty = NULL;

    for (unsigned i = 0; i < VTEP_RUNS; i++) {
        if (tx->runs[i].peer == peer)
            return &tx->runs[i];
        if (empty == NULL && tx->runs[i].peer == NULL)
            empty = &tx->runs[i];
    }
    if (empty == NULL) {
        empty = &tx->runs[tx->next++ % VTEP_RUNS];
        run_send(tx, empty);
    }
    empty->peer = peer;
    return empty;
}

static enum vtep_verdict frame_cut(struct vtep_tx *tx, const struct vtep_peer *peer,
                                   const struct vtep_slot *slot, struct vtep_cut *cut)
{
    struct vtep_net_count *count = &slot->count[tx->worker];
    struct vtep_run *run = run_for(tx, peer);
    size_t max = (size_t)slot->mtu + cut->f.l3;
    uint64_t packets = 0, bytes = 0;
    enum vtep_verdict v = VTEP_OK;
    uint8_t *pkt;
    size_t len;

    vtep_cut_limit(cut, frame_limit(peer));
    if (tx->shed && vtep_cut_shed(cut)) {
        tx->shed = false;
        vtep_count(&tx->drops->n[VTEP_SHED], 1);
    }
    if (cut->at == 0 && cut->n <= VTEP_PACK_FRAME && cut->n <= max) {
        if (pack_add(tx, run, slot, cut)) {
            vtep_count(&count->tx_packets, 1);
            vtep_count(&count->tx_bytes, cut->n);
        }
        return VTEP_OK;
    }
    pack_close(tx, run);
    /* A super-frame that travels in one run arrives as one, too. */
    if (run->len + vtep_cut_room(cut) > VTEP_BATCH_MAX)
        run_out(tx, run);
    while (v == VTEP_OK && vtep_cut_next(cut, &pkt, &len)) {
        if (len > max || len < VTEP_ETH) {
            v = VTEP_TOO_BIG;
            break;
        }
        vtep_put_vxlan(pkt - VTEP_VXLAN, slot->vni);
        v = run_add_frame(tx, run, cut->partial ? VTEP_C_PARTIAL : 0, pkt - VTEP_VXLAN,
                          len + VTEP_VXLAN);
        packets++;
        bytes += len;
    }
    vtep_count(&count->tx_packets, packets);
    vtep_count(&count->tx_bytes, bytes);
    return v;
}

/* ---- multicast and broadcast ---- */

struct flood {
    struct vtep_tx *tx;
    const struct vtep_table *table;
    uint8_t contents;
    const uint8_t *plain; /* VXLAN header and frame */
    size_t len;
};

static void flood_to(void *arg, uint64_t node)
{
    const struct flood *f = arg;
    const struct vtep_peer *peer = vtep_table_peer(f->table, node);
    struct vtep_run *run;

    if (node == f->table->self || peer == NULL || peer->tx == NULL)
        return;
    run = run_for(f->tx, peer);
    pack_close(f->tx, run);
    if (run_add_frame(f->tx, run, f->contents, f->plain, f->len) != VTEP_OK)
        vtep_count(&f->tx->drops->n[VTEP_NO_KEY], 1);
}

static enum vtep_verdict frame_flood(struct vtep_tx *tx, const struct vtep_table *t,
                                     const struct vtep_slot *slot, struct vtep_cut *cut)
{
    struct vtep_net_count *count = &slot->count[tx->worker];
    uint8_t *pkt;
    size_t len;

    while (vtep_cut_next(cut, &pkt, &len)) {
        struct flood f = { tx, t, cut->partial ? VTEP_C_PARTIAL : 0, pkt - VTEP_VXLAN,
                           len + VTEP_VXLAN };

        if (len > (size_t)slot->mtu + cut->f.l3 || len < VTEP_ETH)
            return VTEP_TOO_BIG;
        if (!vtep_flood_admit(&slot->count[0].flood_paid_until_ns, slot->net->n_members,
                              tx->now_ns))
            return VTEP_MULTICAST;
        vtep_put_vxlan(pkt - VTEP_VXLAN, slot->vni);
        vtep_map_each(&slot->net->members, flood_to, &f);
        vtep_count(&count->tx_packets, 1);
        vtep_count(&count->tx_bytes, len);
    }
    return VTEP_OK;
}

/* The bridge answers ARP requests for other nodes' addresses and floods the rest. Those are for
 * containers of this node, or for an address that the bridge is just about to learn, so they need
 * to reach the owner at most. Return: the address in question (RFC 826) if @frame is ARP for the
 * network's subnet, otherwise 0. */
static uint32_t arp_target(const struct vtep_net *net, const uint8_t *frame, size_t n)
{
    uint32_t addr;

    if (n < VTEP_ETH + 28u || vtep_be16(frame + 12) != VTEP_ETH_ARP)
        return 0;
    addr = vtep_be32(frame + VTEP_ETH + 24);
    return sw_subnets_has4(&net->subnets, addr) ? addr : 0;
}

/* Replace a source MAC that belongs to no endpoint, which the receiver would reject, by that of the
 * packet's source address. Containers cannot send such frames; the bridge does for service VIPs. */
static void restore_source_mac(const struct vtep_net *net, uint8_t *frame, size_t n)
{
    const uint16_t type = vtep_be16(frame + 12);
    struct sw_ip ip6 = { .len = sizeof(ip6.b) };
    uint32_t addr = 0;

    if (vtep_net_owner(net, vtep_mac_addr(frame + 6)) != 0)
        return;
    if (type == VTEP_ETH_IPV4 && n >= VTEP_ETH + 20u) {
        addr = vtep_be32(frame + VTEP_ETH + 12);
    } else if (type == VTEP_ETH_IPV6 && n >= VTEP_ETH + 40u) {
        memcpy(ip6.b, frame + VTEP_ETH + 8, sizeof(ip6.b));
        addr = sw_subnets_addr4(&net->subnets, ip6);
    }
    if (sw_subnets_has4(&net->subnets, addr))
        memcpy(frame + 8, sw_ip4(addr).b, 4);
}

/* ---- interface ---- */

static enum vtep_verdict frame_out(struct vtep_tx *tx, const struct vtep_table *t,
                                   const struct vtep_slot *slot, const struct vtep_vnet *vnet,
                                   uint8_t *frame, size_t n)
{
    const struct vtep_peer *peer;
    struct vtep_cut cut;
    uint64_t node;
    uint32_t addr;
    bool group;

    if (n < VTEP_ETH)
        return VTEP_BAD_FRAME;
    group = (frame[0] & 1) != 0;
    if (group && !slot->net->multicast)
        return VTEP_MULTICAST;
    addr = group ? arp_target(slot->net, frame, n) : vtep_mac_addr(frame);
    if (group && addr == 0)
        return vtep_cut_start(&cut, vnet, frame, n) ? frame_flood(tx, t, slot, &cut)
                                                    : VTEP_BAD_FRAME;
    node = vtep_net_owner(slot->net, addr);
    if (node == 0 || node == t->self)
        return group ? VTEP_OK : VTEP_UNKNOWN_UNICAST;
    peer = vtep_table_peer(t, node);
    if (peer == NULL || peer->tx == NULL)
        return VTEP_NO_KEY;
    if (slot->net->restore_source)
        restore_source_mac(slot->net, frame, n);
    if (!vtep_cut_start(&cut, vnet, frame, n))
        return VTEP_BAD_FRAME;
    return frame_cut(tx, peer, slot, &cut);
}

void vtep_tx_frame(struct vtep_tx *tx, const struct vtep_table *t, const struct vtep_slot *slot,
                   const struct vtep_vnet *vnet, uint8_t *frame, size_t n)
{
    struct vtep_net_count *count = &slot->count[tx->worker];
    enum vtep_verdict v = frame_out(tx, t, slot, vnet, frame, n);

    if (v == VTEP_OK)
        return;
    if (v == VTEP_UNKNOWN_UNICAST)
        vtep_count(&count->unknown_unicast, 1);
    else if (v == VTEP_MULTICAST)
        vtep_count(&count->multicast, 1);
    vtep_count(&tx->drops->n[v], 1);
}

void vtep_tx_relay(struct vtep_tx *tx, const struct vtep_table *t, uint64_t node,
                   const uint8_t *pkt, size_t n)
{
    const struct vtep_peer *peer = vtep_table_direct_peer(t, node);
    struct vtep_run *run;

    /* A peer has no limit until a probe has shown that it is at its address. Other nodes' bytes are
     * not sent there before; counting the packet has the control thread probe. */
    if (peer != NULL && peer->limit == 0)
        vtep_count(&peer->count[tx->worker].tx_packets, 1);
    /* What is too large is dropped, so that its sender's probes find the MTU of both hops. */
    if (peer == NULL || n > peer->limit) {
        vtep_count(&tx->drops->n[VTEP_NOT_RELAYED], 1);
        return;
    }
    run = run_for(tx, peer);
    pack_close(tx, run);
    if (!run_takes(run, n))
        run_out(tx, run);
    memcpy(run->buf + run->len, pkt, n);
    run_grow(tx, run, n);
}

void vtep_tx_flush(struct vtep_tx *tx)
{
    for (unsigned i = 0; i < VTEP_RUNS; i++) {
        run_send(tx, &tx->runs[i]);
        tx->runs[i].peer = NULL;
    }
}
