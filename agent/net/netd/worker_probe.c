/* SPDX-License-Identifier: Apache-2.0
 * worker_probe.c - carries path messages between the workers' sockets and the control thread.
 *
 * Each worker puts the messages that it has verified into its own ring, which only the control
 * thread reads. A full ring drops them, as the network may. */
#include <sys/socket.h>
#include <unistd.h>

#include "agent/net/netd/worker_priv.h"
#include "common/io/hostport.h"

struct netd_path_packet *netd_inbox_slot(struct netd_worker *w)
{
    struct netd_inbox *in = &w->inbox;
    unsigned head = atomic_load_explicit(&in->head, memory_order_relaxed);

    if (head - atomic_load_explicit(&in->tail, memory_order_acquire) == WORKER_INBOX)
        return NULL;
    return &in->slots[head % WORKER_INBOX];
}

void netd_inbox_commit(struct netd_worker *w)
{
    uint64_t one = 1;

    /* Sequentially consistent, like the reader: either it sees this message before it stops, or
     * this thread sees that the ring was empty. */
    if (atomic_fetch_add(&w->inbox.head, 1) == atomic_load(&w->inbox.tail))
        (void)!write(w->ws->inbox_wake, &one, sizeof(one));
}

int netd_workers_inbox_fd(const struct netd_workers *ws)
{
    return ws->inbox_wake;
}

void netd_workers_read_inbox(struct netd_workers *ws,
                             void (*handle)(void *ctx, const struct netd_path_packet *p), void *ctx)
{
    uint64_t count;

    (void)!read(ws->inbox_wake, &count, sizeof(count));
    for (unsigned i = 0; i < ws->n; i++) {
        struct netd_inbox *in = &ws->workers[i].inbox;
        unsigned tail = atomic_load(&in->tail);

        for (unsigned n = 0; n < WORKER_INBOX && tail != atomic_load(&in->head); n++) {
            handle(ctx, &in->slots[tail % WORKER_INBOX]);
            atomic_store(&in->tail, ++tail);
        }
        count = 1;
        if (tail != atomic_load(&in->head)) /* the rest in the next turn of the loop */
            (void)!write(ws->inbox_wake, &count, sizeof(count));
    }
}

void netd_workers_send(struct netd_workers *ws, bool from_data_port, struct path_addr to,
                       const uint8_t *packet, size_t n)
{
    struct netd_worker *w = &ws->workers[0];
    int fd = atomic_load(from_data_port ? &w->udp_in : &w->udp_out);
    bool may_be_fragmented = n > VTEP_LIMIT_MIN;
    struct sockaddr_storage sa;
    socklen_t len = sw_ip_sockaddr(to.ip, to.port, &sa);

    /* A probe that arrives in IP fragments would confirm too large an MTU. */
    if (fd < 0 || (may_be_fragmented && pthread_mutex_trylock(&w->fragmenting) != 0))
        return;
    (void)sendto(fd, packet, n, MSG_DONTWAIT | MSG_NOSIGNAL, (const struct sockaddr *)&sa, len);
    if (may_be_fragmented)
        (void)pthread_mutex_unlock(&w->fragmenting);
}
