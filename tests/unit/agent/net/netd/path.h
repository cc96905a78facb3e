/* SPDX-License-Identifier: Apache-2.0
 * path.h - two nodes without a socket between them: node 1 sends, node 2 receives. */
#ifndef SWARM_TESTS_NETD_PATH_H
#define SWARM_TESTS_NETD_PATH_H

#include "agent/net/netd/packet/rx.h"
#include "agent/net/netd/packet/tx.h"
#include "tests/unit/agent/net/netd/frames.h"

enum { NODE_1 = 101, NODE_2 = 102, VNI = 4097, RUNS_MAX = 16, FRAMES_MAX = 128 };

struct path {
    struct vtep_net *net[2];
    struct vtep_table *table[2];
    struct vtep_net_count net_count[2];
    struct vtep_peer peer[2];
    struct vtep_peer_count peer_count[2];
    struct vtep_drops drops[2];
    struct vtep_tx_sa tx_sa;
    struct vtep_rx_sa rx_sa;
    struct vtep_tx tx;
    struct vtep_rx rx;
    uint8_t *runs, *merge, *room;
    unsigned n_sent; /* runs on the wire */
    struct {
        uint8_t *p;
        size_t len, size;
    } sent[RUNS_MAX];
    unsigned n_frames;
    uint16_t ports[FRAMES_MAX]; /* source port and length of each */
    size_t lens[FRAMES_MAX];
    size_t last_len;
    uint8_t last[70000];
    struct vtep_vnet last_vnet;
};

int path_setup(void **state); /* makes a struct path */
int path_teardown(void **state);
uint8_t *path_frame(struct path *f); /* where to put a frame for path_transmit() */
void path_transmit(struct path *f, const struct vtep_vnet *v, size_t n);
void path_deliver(struct path *f); /* everything sent so far */
void path_forget(struct path *f);  /* what was sent */
uint64_t path_drops(const struct path *f, unsigned side, enum vtep_verdict v);

#endif
