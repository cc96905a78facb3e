/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <sched.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/net/netd/worker_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

#define BATCH    8u /* datagrams of up to 64 KB a call */
#define DATAGRAM 65536u
#define ROOM     ((size_t)BATCH * DATAGRAM + VTEP_MERGE_BUF)

/* The worker yields the CPU after it has delivered this many datagrams within this time. */
#define BURST_DATAGRAMS 48u
#define BURST_NS        (10 * SW_NS_PER_MS)

union source {
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
};

struct rarely_used { /* mapped, so that it takes no memory until it is needed */
    struct netd_path_packet inbox[WORKER_INBOX];
    struct vtep_fragments fragments;
};

struct netd_receiver {
    struct netd_worker *w;
    struct { /* the table that the held frames were last checked with; it may have been freed */
        uintptr_t table;
        uint64_t gen;
    } released;
    int64_t burst_start_ns;
    unsigned burst_datagrams;
    struct vtep_rx rx;
    uint8_t *room;
    struct rarely_used *rare;
    const union source *source; /* of the present datagram */
    union source sources[BATCH];
    struct mmsghdr msgs[BATCH];
    struct iovec iov[BATCH];
    union {
        struct cmsghdr align;
        char room[CMSG_SPACE(sizeof(int))];
    } control[BATCH];
};

/* UDP has no flow control, and a socket's default buffer holds about 270 small datagrams. One batch
 * from the underlay can contain thousands. A receiver that waits for this CPU must therefore run
 * during the batch, or most of it is dropped at its socket. Staying online meanwhile only delays
 * the freeing of old tables. */
static void yield_after_burst(struct netd_receiver *r, unsigned datagrams)
{
    if (r->rx.now_ns - r->burst_start_ns > BURST_NS) {
        r->burst_start_ns = r->rx.now_ns;
        r->burst_datagrams = 0;
    }
    r->burst_datagrams += datagrams;
    if (r->burst_datagrams < BURST_DATAGRAMS)
        return;
    r->burst_datagrams = 0;
    (void)sched_yield();
}

static void write_tap(void *ctx, int slot, const uint8_t *p, size_t n)
{
    struct netd_receiver *r = ctx;
    const struct vtep_merge *m = &r->rx.merge;
    unsigned queue = vtep_steer(&r->w->ws->steer, p + VTEP_VNET_LEN, &m->f, r->w->index,
                                r->w->ws->n, r->rx.now_ns);

    if (write(r->w->table->slots[slot].taps[queue], p, n) < 0)
        vtep_count(&r->w->drops.n[VTEP_TAP_FULL], 1);
    else if (m->f.proto != VTEP_L4_TCP)
        yield_after_burst(r, m->segs);
}

static struct path_addr addr_of(const union source *s)
{
    bool v6 = s->in.sin_family == AF_INET6;
    struct path_addr a = { .ip.len = v6 ? 16 : 4,
                           .port = ntohs(v6 ? s->in6.sin6_port : s->in.sin_port) };

    memcpy(a.ip.b, v6 ? (const void *)&s->in6.sin6_addr : (const void *)&s->in.sin_addr, a.ip.len);
    return a;
}

static void on_path(void *ctx, uint64_t node, const uint8_t *plain, size_t n)
{
    struct netd_receiver *r = ctx;
    struct netd_path_packet *p = n >= PATH_MSG_BYTES ? netd_inbox_slot(r->w) : NULL;

    if (p == NULL)
        return;
    p->node = node;
    p->from = addr_of(r->source);
    p->size = (uint32_t)(n + VTEP_HDR + VTEP_TAG);
    memcpy(p->plain, plain, PATH_MSG_BYTES);
    netd_inbox_commit(r->w);
}

static void on_relay(void *ctx, uint64_t node, const uint8_t *pkt, size_t n)
{
    struct netd_receiver *r = ctx;

    vtep_tx_relay(&r->w->sender.tx, r->w->table, node, pkt, n);
}

static size_t gro_size(struct msghdr *m)
{
    int size = 0;

    for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c)) {
        if (c->cmsg_level == SOL_UDP && c->cmsg_type == UDP_GRO)
            memcpy(&size, CMSG_DATA(c), sizeof(size));
    }
    return size > 0 ? (size_t)size : 0;
}

void netd_receiver_step(struct netd_worker *w)
{
    struct netd_receiver *r = w->receiver;
    int fd = atomic_load_explicit(&w->udp_in, memory_order_acquire);
    int n = fd >= 0 ? recvmmsg(fd, r->msgs, BATCH, MSG_DONTWAIT, NULL) : -1;

    (void)netd_worker_update_table(w);
    r->rx.now_ns = sw_mono_ns();
    r->rx.merge.uso = atomic_load_explicit(&w->ws->uso, memory_order_relaxed);
    for (int i = 0; i < n; i++) {
        struct msghdr *m = &r->msgs[i].msg_hdr;

        r->source = &r->sources[i];
        if ((m->msg_flags & MSG_TRUNC) != 0)
            vtep_count(&w->drops.n[VTEP_MALFORMED], 1);
        else
            vtep_rx_datagram(&r->rx, w->table, r->iov[i].iov_base, r->msgs[i].msg_len, gro_size(m));
        m->msg_controllen = sizeof(r->control[0]);
        m->msg_namelen = sizeof(r->sources[0]);
    }
    vtep_merge_flush(&r->rx.merge);
}

bool netd_receiver_is_holding(const struct netd_worker *w)
{
    return w->receiver->rx.hold.n > 0;
}

/* Neither the address nor the generation alone shows that a table is new: an address can be used
 * again, and the generation is incremented only after the table has been published. */
void netd_receiver_release(struct netd_worker *w)
{
    struct netd_receiver *r = w->receiver;
    uint64_t gen = atomic_load_explicit(&w->seen, memory_order_relaxed);

    if (!netd_receiver_is_holding(w))
        return;
    r->rx.now_ns = sw_mono_ns();
    if ((uintptr_t)w->table != r->released.table || gen != r->released.gen ||
        vtep_hold_has_expired(&r->rx.hold, r->rx.now_ns))
        vtep_rx_release(&r->rx, w->table);
    r->released.table = (uintptr_t)w->table;
    r->released.gen = gen;
}

int netd_receiver_init(struct netd_worker *w, struct sw_err *err)
{
    struct netd_receiver *r = sw_try_calloc(1, sizeof(*r));

    if (r == NULL)
        return sw_err_set(err, -ENOMEM, "packet worker");
    w->receiver = r;
    r->room = netd_worker_map(ROOM);
    r->rare = (struct rarely_used *)(void *)netd_worker_map(sizeof(*r->rare));
    if (r->room == NULL || r->rare == NULL)
        return sw_err_set(err, -ENOMEM, "packet worker");
    r->w = w;
    r->rx.worker = w->index;
    r->rx.drops = &w->drops;
    r->rx.fragments = &r->rare->fragments;
    r->rx.on_path = on_path;
    r->rx.on_relay = on_relay;
    r->rx.ctx = r;
    w->inbox.slots = r->rare->inbox;
    vtep_merge_init(&r->rx.merge, r->room + (size_t)BATCH * DATAGRAM);
    r->rx.merge.emit = write_tap;
    r->rx.merge.ctx = r;
    for (unsigned i = 0; i < BATCH; i++) {
        r->iov[i] = (struct iovec){ r->room + (size_t)i * DATAGRAM, DATAGRAM };
        r->msgs[i].msg_hdr = (struct msghdr){
            .msg_name = &r->sources[i],
            .msg_namelen = sizeof(r->sources[i]),
            .msg_iov = &r->iov[i],
            .msg_iovlen = 1,
            .msg_control = &r->control[i],
            .msg_controllen = sizeof(r->control[i]),
        };
    }
    return 0;
}

void netd_receiver_fini(struct netd_worker *w)
{
    if (w->receiver != NULL && w->receiver->room != NULL)
        (void)munmap(w->receiver->room, ROOM);
    if (w->receiver != NULL && w->receiver->rare != NULL)
        (void)munmap(w->receiver->rare, sizeof(*w->receiver->rare));
    sw_free(w->receiver);
}
