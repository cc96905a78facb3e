/* SPDX-License-Identifier: Apache-2.0
 * worker_priv.h - what worker.c (control side), worker_loop.c, worker_tx.c, worker_rx.c and
 * worker_probe.c share. */
#ifndef SWARM_AGENT_NET_NETD_WORKER_PRIV_H
#define SWARM_AGENT_NET_NETD_WORKER_PRIV_H

#include <pthread.h>
#include <stdatomic.h>

#include "agent/net/netd/packet/backlog.h"
#include "agent/net/netd/packet/rx.h"
#include "agent/net/netd/packet/steer.h"
#include "agent/net/netd/packet/tx.h"
#include "agent/net/netd/worker.h"

/* epoll data: slot of a network whose TAP queue is readable, or one of these. */
#define WORKER_WAKE UINT32_MAX
#define WORKER_UDP  (UINT32_MAX - 1)

#define WORKER_INBOX 1024u /* path messages; a power of two */

struct netd_receiver; /* opaque, worker_rx.c */

struct netd_sender {
    struct vtep_tx tx;
    struct vtep_backlog backlog;
    bool left;            /* some TAP was not emptied since the last flush */
    size_t unlooked;      /* bytes read since the last look at the socket */
    bool full;            /* the socket has enough: TAPs wait until it has room */
    int full_fd;          /* which socket that is */
    bool used_data_port;  /* since the receiving socket last had room for sending */
    unsigned beat;        /* heartbeat rounds so far */
    int64_t no_gso_until; /* 0: UDP_SEGMENT works as far as we know */
    uint8_t *runs, *frame, *relayed;
};

struct netd_inbox {
    _Atomic unsigned head; /* written by the worker */
    _Atomic unsigned tail; /* written by the control thread */
    struct netd_path_packet *slots;
};

struct netd_worker {
    _Atomic uint64_t seen; /* generation in use; 0: offline */
    struct netd_workers *ws;
    unsigned index;
    pthread_t id;
    bool started;
    int epoll, wake;
    _Atomic int udp_in, udp_out;    /* -1: none */
    const struct vtep_table *table; /* while it is online */
    pthread_mutex_t fragmenting;    /* held while one of its sockets allows IP fragmentation */
    struct netd_inbox inbox;
    struct vtep_drops drops;
    struct netd_sender sender;
    struct netd_receiver *receiver;
} __attribute__((aligned(128)));

struct netd_workers {
    unsigned n;
    _Atomic bool stop;
    _Atomic bool uso;
    /* worker 0 is to send heartbeats to one in this many peers; 0: none due */
    _Atomic unsigned beat;
    _Atomic uint64_t gen;
    _Atomic(struct vtep_table *) table;
    struct vtep_steer steer;
    _Atomic uint64_t mtu_node;
    _Atomic uint32_t mtu;
    struct sw_list fresh;   /* retired since the last publish */
    struct sw_list garbage; /* tagged, ascending */
    bool udp;
    int inbox_wake; /* an eventfd for the control thread */
    struct netd_worker workers[VTEP_WORKERS];
};

void *netd_worker_main(void *arg); /* of struct netd_worker */
/**
 * netd_worker_update_table() - switch to the newest table; call it after each read of packets
 *
 * Peers and containers use a key or an address as soon as its table is published, so the table must
 * not be older than the packets. It would be if the thread was preempted since its turn began. The
 * former table stays valid until the turn ends.
 *
 * Return: true if @w->table has changed.
 */
bool netd_worker_update_table(struct netd_worker *w);

[[nodiscard]] int netd_sender_init(struct netd_worker *w, struct sw_err *err);
void netd_sender_fini(struct netd_worker *w);
/** netd_sender_drain() - frames that wait in the TAP queue of the network in slot @index. */
void netd_sender_drain(struct netd_worker *w, unsigned index);
/** netd_sender_beat() - send the heartbeats that are due. */
void netd_sender_beat(struct netd_worker *w, const struct vtep_table *t);
/** netd_sender_flush() - ends each turn of the loop, whether or not a TAP had its turn. */
void netd_sender_flush(struct netd_worker *w);

[[nodiscard]] int netd_receiver_init(struct netd_worker *w, struct sw_err *err);
void netd_receiver_fini(struct netd_worker *w);
/** netd_receiver_step() - one batch from the socket into the TAPs. */
void netd_receiver_step(struct netd_worker *w);
/** netd_receiver_release() - deliver or drop held frames (packet/hold.h) if the table is new or their
 * time is over. Call it before any other use of a new table, so that frames keep their order. */
void netd_receiver_release(struct netd_worker *w);
bool netd_receiver_is_holding(const struct netd_worker *w);

/** netd_inbox_slot() - where to put a path message for the control thread, which
 * netd_inbox_commit() then hands over. Return: NULL if the ring is full. */
struct netd_path_packet *netd_inbox_slot(struct netd_worker *w);
void netd_inbox_commit(struct netd_worker *w);

/** netd_worker_map() - zeroed pages. Return: NULL when memory is gone. */
uint8_t *netd_worker_map(size_t n);

#endif
