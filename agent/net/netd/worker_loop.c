/* SPDX-License-Identifier: Apache-2.0
 * worker_loop.c - one worker's thread: both directions, so that acknowledgements are taken in
 * between data without waking anybody (measured: 10 to 14 % less processor time per byte than a
 * thread for each direction).
 *
 * A worker sleeps as soon as it has nothing to do. swarmd gives the process a cgroup with a high
 * CPU weight, so a worker that wakes up preempts a container. That has a cost when a container
 * floods small datagrams and no CPU is idle: about half as many arrive as with the default
 * weight.
 *
 * Rejected alternatives. Differences below a tenth are within the noise of the measurement.
 *
 * - Polling for 50 us before sleeping, during a transfer: no gain.
 * - Polling for 50 us after sending a small packet: back-to-back round trips are 15 us shorter
 *   for 28 % more CPU time. No gain after a pause.
 * - Sleeping for 100 us to collect small frames: several times larger batches, but a fifth fewer
 *   datagrams arrive.
 * - Sealing and sending in two threads, pinning workers to CPUs, or SCHED_BATCH: no gain.
 * - sched_yield after each turn of the loop: no gain in requests.
 * - All flows on one worker: for requests, the workers are scheduled 60 % less often and use a
 *   fifth less CPU time, at the same rate. With sched_yield as well, the rate is a fifth higher.
 *   But it limits a node to one CPU, and moving active flows to other workers would reorder
 *   their frames.
 * - A higher priority for workers: better next to busy containers, but four streams lose a tenth
 *   and small datagrams a third. */
#include <errno.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/net/netd/worker_priv.h"
#include "common/base/macro.h"

#define EVENTS_MAX 32
#define ROOM_MS    10
#define HOLD_MS    5 /* between checks for a new table while frames are held */

uint8_t *netd_worker_map(size_t n)
{
    void *p = mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    return p == MAP_FAILED ? NULL : p;
}

/* The thread is offline. */
static int wait_events(struct netd_worker *w, struct epoll_event *ev)
{
    int n = epoll_wait(w->epoll, ev, EVENTS_MAX, netd_receiver_is_holding(w) ? HOLD_MS : -1);

    return n < 0 ? 0 : n;
}

/* The socket has enough for now: only what arrives is handled until it has room. Descriptors may be
 * changed meanwhile, so that this never waits for long. */
static int wait_room(struct netd_worker *w, struct epoll_event *ev)
{
    struct pollfd p[] = { { w->sender.full_fd, POLLOUT, 0 },
                          { atomic_load(&w->udp_in), POLLIN, 0 },
                          { w->wake, POLLIN, 0 } };
    int n = 0;

    if (poll(p, SW_ARRAY_LEN(p), ROOM_MS) <= 0)
        return 0;
    if (p[1].revents != 0)
        ev[n++].data.u32 = WORKER_UDP;
    if (p[2].revents != 0)
        ev[n++].data.u32 = WORKER_WAKE;
    return n;
}

/* Sequentially consistent on both sides: either publish() sees that this worker is online, or this
 * worker sees the new table. */
static void go_online(struct netd_worker *w)
{
    atomic_store(&w->seen, atomic_load(&w->ws->gen));
    w->table = atomic_load(&w->ws->table);
    netd_receiver_release(w);
}

static void go_offline(struct netd_worker *w)
{
    atomic_store_explicit(&w->seen, 0, memory_order_release);
}

bool netd_worker_update_table(struct netd_worker *w)
{
    const struct vtep_table *t = atomic_load(&w->ws->table);

    if (t == w->table)
        return false;
    vtep_tx_flush(&w->sender.tx); /* or later frames to the same peer could overtake these */
    w->table = t;
    netd_receiver_release(w);
    return true;
}

static void handle(struct netd_worker *w, uint32_t what)
{
    uint64_t count;

    if (what == WORKER_UDP) {
        netd_receiver_step(w);
    } else if (what == WORKER_WAKE) {
        (void)!read(w->wake, &count, sizeof(count));
        netd_sender_beat(w, w->table);
    } else if (what < w->table->n_slots && w->table->slots[what].net != NULL) {
        netd_sender_drain(w, what);
    }
}

void *netd_worker_main(void *arg)
{
    struct netd_worker *w = arg;
    struct epoll_event ev[EVENTS_MAX];

    while (!atomic_load_explicit(&w->ws->stop, memory_order_relaxed)) {
        int n = w->sender.full ? wait_room(w, ev) : wait_events(w, ev);

        go_online(w);
        for (int i = 0; i < n; i++)
            handle(w, ev[i].data.u32);
        netd_sender_flush(w);
        go_offline(w);
    }
    return NULL;
}
