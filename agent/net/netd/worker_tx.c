/* SPDX-License-Identifier: Apache-2.0
 * worker_tx.c - frames out of the TAPs into the socket.
 *
 * Where the network is slower than the containers, something queues up. Below the socket that is
 * bounded by its send buffer: while that is half full, the TAPs are left alone. In the TAPs,
 * backlog.h slows TCP down.
 *
 * Rejected alternatives:
 *
 * - Bypassing the bridge with "tc mirred", or a TAP without a queueing discipline: no gain in
 *   TCP, UDP or round trip.
 * - Batching reads of the TAP: not built. It needs io_uring, whose operations seccomp cannot
 *   filter, or Linux AIO. A TCP stream already yields 56 KB per read.
 * - Larger UDP_SEGMENT batches: one call already sends a whole super-frame, and is limited to 64
 *   KB.
 * - AF_XDP sockets: not built. They have no GSO or GRO, still copy unless the driver supports
 *   zero-copy, and bypass the node's routing and firewall.
 * - Reading a TAP right after writing to it, without epoll_wait: no gain in TCP or requests.
 * - Receiving 2 datagrams per call instead of 8, and checking the send buffer half as often: no
 *   gain in TCP. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <poll.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/net/netd/packet/beat.h"
#include "agent/net/netd/worker_priv.h"
#include "common/base/macro.h"
#include "common/base/time.h"

/* Of one queue, before the runs are flushed and the socket gets its turn. */
#define FRAMES_MAX 64
#define BYTES_MAX  (256u * 1024u)
#define BYTES_LOOK (64u * 1024u) /* between looks at the socket */
#define BYTES_EACH 512u          /* what the kernel needs beside a small packet */

#define WAIT_MS     1  /* for a full socket, then drop */
#define GSO_RETRY_S 60 /* after the kernel refused UDP_SEGMENT */
#define RUNS_ROOM   ((size_t)VTEP_RUNS * VTEP_BATCH_MAX)
#define FRAME_ROOM  (VTEP_HEADROOM + VTEP_VNET_LEN + VTEP_FRAME_MAX + 1u)
#define ROOM        (RUNS_ROOM + FRAME_ROOM + VTEP_BATCH_MAX)

static void drop(struct netd_worker *w, enum vtep_verdict v, size_t len, size_t size)
{
    vtep_count(&w->drops.n[v], (len + size - 1) / size);
}

static ssize_t send_msg(int fd, const struct msghdr *m)
{
    ssize_t r = sendmsg(fd, m, MSG_DONTWAIT | MSG_NOSIGNAL);

    if (r < 0 && (errno == EAGAIN || errno == ENOBUFS)) {
        struct pollfd p = { .fd = fd, .events = POLLOUT };

        if (poll(&p, 1, WAIT_MS) == 1)
            r = sendmsg(fd, m, MSG_DONTWAIT | MSG_NOSIGNAL);
    }
    return r;
}

/* Allow or forbid IP fragmentation. It is allowed for packets that exceed the path MTU, which
 * happens after the node's MTU was lowered or a router reported a smaller one, until probes have
 * found the new limit. Dropping the packets would let small replies through
 * and lose all large ones. */
static void allow_fragmentation(int fd, const struct msghdr *to, bool yes)
{
    const struct sockaddr *sa = to->msg_name;
    bool v6 = sa->sa_family == AF_INET6;
    int how = v6 ? (yes ? IPV6_PMTUDISC_DONT : IPV6_PMTUDISC_DO)
                 : (yes ? IP_PMTUDISC_DONT : IP_PMTUDISC_DO);

    (void)setsockopt(fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_MTU_DISCOVER : IP_MTU_DISCOVER,
                     &how, sizeof(how));
}

/* Send one packet per system call, without UDP_SEGMENT. Return: true if some were fragmented. */
static bool send_singly(struct netd_worker *w, int fd, const struct vtep_peer *peer,
                        struct msghdr *m, size_t len, size_t size)
{
    struct iovec *whole = m->msg_iov;
    uint8_t *p = whole->iov_base;
    bool fragmented = false;

    m->msg_control = NULL;
    m->msg_controllen = 0;
    for (size_t at = 0; at < len; at += size) {
        struct iovec iov = { p + at, len - at < size ? len - at : size };

        m->msg_iov = &iov;
        if (send_msg(fd, m) >= 0)
            continue;
        if (errno == EMSGSIZE && !fragmented) {
            atomic_store(&w->ws->mtu_node, peer->node);
            atomic_store(&w->ws->mtu, (uint32_t)iov.iov_len);
            fragmented = true;
            (void)pthread_mutex_lock(&w->fragmenting);
            allow_fragmentation(fd, m, true);
            if (send_msg(fd, m) >= 0)
                continue;
        }
        drop(w, errno == EMSGSIZE ? VTEP_TOO_BIG : VTEP_SEND_FULL, 1, 1);
    }
    m->msg_iov = whole;
    if (fragmented) {
        allow_fragmentation(fd, m, false);
        (void)pthread_mutex_unlock(&w->fragmenting);
    }
    return fragmented;
}

static bool gso_usable(struct netd_worker *w)
{
    if (w->sender.no_gso_until == 0)
        return true;
    if (sw_mono_ns() < w->sender.no_gso_until)
        return false;
    w->sender.no_gso_until = 0;
    return true;
}

static void send_direct(struct netd_worker *w, const struct vtep_peer *peer, const uint8_t *buf,
                        size_t len, size_t size)
{
    int fd =
        atomic_load_explicit(peer->from_data_port ? &w->udp_in : &w->udp_out, memory_order_acquire);
    struct iovec iov = { (uint8_t *)(uintptr_t)buf, len };
    union {
        struct cmsghdr align;
        char room[CMSG_SPACE(sizeof(uint16_t))];
    } control;
    struct msghdr m = {
        .msg_name = (uint8_t *)(uintptr_t)peer->addr,
        .msg_namelen = peer->addr_len,
        .msg_iov = &iov,
        .msg_iovlen = 1,
    };

    if (fd < 0) {
        drop(w, VTEP_SEND_FULL, len, size);
        return;
    }
    w->sender.used_data_port |= peer->from_data_port;
    if (len > size) {
        uint16_t seg = (uint16_t)size;

        if (!gso_usable(w)) {
            send_singly(w, fd, peer, &m, len, size);
            return;
        }
        m.msg_control = &control;
        m.msg_controllen = sizeof(control);
        control.align.cmsg_level = SOL_UDP;
        control.align.cmsg_type = UDP_SEGMENT;
        control.align.cmsg_len = CMSG_LEN(sizeof(seg));
        memcpy(CMSG_DATA(&control.align), &seg, sizeof(seg));
    }
    if (send_msg(fd, &m) >= 0)
        return;
    if (errno == EMSGSIZE || errno == EINVAL || errno == EIO) {
        bool other = len > size && errno != EMSGSIZE; /* EIO: the device has no checksum offload */

        /* Until Linux 6.12, exceeding the path MTU also gives EINVAL. That concerns one peer and
         * must not disable UDP_SEGMENT for all. */
        if (!send_singly(w, fd, peer, &m, len, size) && other)
            w->sender.no_gso_until = sw_mono_ns() + GSO_RETRY_S * SW_NS_PER_S;
        return;
    }
    drop(w, VTEP_SEND_FULL, len, size);
}

/* Each packet is sealed once more, for the relay, which must know that a member has sent it. */
static void send_relayed(struct netd_worker *w, const struct vtep_peer *peer, const uint8_t *buf,
                         size_t len, size_t size)
{
    const struct vtep_peer *relay = vtep_table_direct_peer(w->table, peer->relay);
    size_t wrapped = size + VTEP_RELAY_ADD;
    uint8_t *out = w->sender.relayed;
    size_t used = 0;

    if (relay == NULL || wrapped > VTEP_BATCH_MAX) {
        drop(w, VTEP_NOT_RELAYED, len, size);
        return;
    }
    for (size_t at = 0; at < len; at += size) {
        size_t n = SW_MIN(size, len - at);

        if (vtep_seal_relayed(&relay->tx[w->index], peer->node, buf + at, n, out + used))
            used += n + VTEP_RELAY_ADD;
        else
            drop(w, VTEP_NO_KEY, 1, 1);
        if (used > 0 && (at + n == len || used + wrapped > VTEP_BATCH_MAX)) {
            send_direct(w, relay, out, used, wrapped);
            used = 0;
        }
    }
}

static void send_run(void *ctx, const struct vtep_peer *peer, const uint8_t *buf, size_t len,
                     size_t size)
{
    if (peer->relay != 0)
        send_relayed(ctx, peer, buf, len, size);
    else
        send_direct(ctx, peer, buf, len, size);
}

static bool socket_has_room(struct netd_worker *w, int fd)
{
    struct pollfd p = { fd, POLLOUT, 0 };

    w->sender.full_fd = fd;
    return fd < 0 || poll(&p, 1, 0) != 0; /* without a socket frames are dropped */
}

static bool has_room(struct netd_worker *w)
{
    if (w->sender.used_data_port &&
        !socket_has_room(w, atomic_load_explicit(&w->udp_in, memory_order_acquire)))
        return false;
    w->sender.used_data_port = false;
    return socket_has_room(w, atomic_load_explicit(&w->udp_out, memory_order_acquire));
}

/* Return: slot @index of @t; NULL if it no longer has the network of @old. The counters belong to the
 * network, so their address identifies it. */
static const struct vtep_slot *same_network(const struct vtep_table *t, unsigned index,
                                            const struct vtep_slot *old)
{
    return index < t->n_slots && t->slots[index].count == old->count ? &t->slots[index] : NULL;
}

void netd_sender_drain(struct netd_worker *w, unsigned index)
{
    const struct vtep_slot *slot = &w->table->slots[index];
    struct netd_sender *s = &w->sender;
    uint8_t *p = s->frame + VTEP_HEADROOM;
    size_t bytes = 0;

    s->tx.now_ns = sw_mono_ns();
    for (unsigned i = 0; i < FRAMES_MAX && bytes < BYTES_MAX; i++) {
        struct vtep_vnet vnet;
        ssize_t n;

        if (s->unlooked >= BYTES_LOOK) {
            s->full = !has_room(w);
            s->unlooked = 0;
        }
        if (s->full)
            break;
        n = read(slot->taps[w->index], p, VTEP_VNET_LEN + VTEP_FRAME_MAX + 1);
        if (n < (ssize_t)VTEP_VNET_LEN)
            return;
        if (netd_worker_update_table(w))
            slot = same_network(w->table, index, slot);
        if (slot == NULL)
            return;
        bytes += (size_t)n;
        s->unlooked += (size_t)n + BYTES_EACH;
        memcpy(&vnet, p, sizeof(vnet));
        vtep_tx_frame(&s->tx, w->table, slot, &vnet, p + VTEP_VNET_LEN, (size_t)n - VTEP_VNET_LEN);
    }
    s->left = true;
}

void netd_sender_flush(struct netd_worker *w)
{
    struct netd_sender *s = &w->sender;

    vtep_tx_flush(&s->tx);
    if (s->full)
        s->full = !has_room(w);
    else if (!s->left) {
        vtep_backlog_empty(&s->backlog);
        s->tx.shed = false;
        return;
    }
    if (vtep_backlog_shed(&s->backlog, sw_mono_ns()))
        s->tx.shed = true;
    s->left = false;
}

struct beat_round {
    struct netd_worker *w;
    unsigned interval;
};

static void beat_peer(void *arg, uint64_t value)
{
    const struct beat_round *round = arg;
    const struct vtep_peer *peer = (const struct vtep_peer *)(uintptr_t)value;
    struct netd_worker *w = round->w;
    uint8_t plain[VTEP_BEAT_BYTES];
    uint8_t packet[VTEP_PKT_MIN];

    if (peer->tx != NULL && vtep_beat_is_due(peer, w->sender.beat, round->interval, plain) &&
        vtep_seal(&peer->tx[w->index], VTEP_C_BEAT, plain, sizeof(plain), packet))
        send_run(w, peer, packet, sizeof(packet), sizeof(packet));
}

void netd_sender_beat(struct netd_worker *w, const struct vtep_table *t)
{
    struct beat_round round = { w, w->index == 0 ? atomic_exchange(&w->ws->beat, 0) : 0 };

    if (round.interval == 0)
        return;
    w->sender.beat++;
    vtep_map_each(&t->peers, beat_peer, &round);
}

int netd_sender_init(struct netd_worker *w, struct sw_err *err)
{
    struct netd_sender *s = &w->sender;

    s->runs = netd_worker_map(ROOM);
    if (s->runs == NULL)
        return sw_err_set(err, -ENOMEM, "packet worker");
    s->frame = s->runs + RUNS_ROOM;
    s->relayed = s->frame + FRAME_ROOM;
    vtep_tx_init(&s->tx, w->index, s->runs);
    s->tx.drops = &w->drops;
    s->tx.send = send_run;
    s->tx.ctx = w;
    return 0;
}

void netd_sender_fini(struct netd_worker *w)
{
    if (w->sender.runs != NULL)
        (void)munmap(w->sender.runs, ROOM);
}
