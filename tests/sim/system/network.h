/* SPDX-License-Identifier: Apache-2.0
 * network.h - simulated TCP between hosts, behind libuv's uv_tcp_t.
 *
 * As with real TCP, the bytes of one connection arrive in order or not at all. Lost packets appear
 * as retransmission delays, and different connections overtake each other. */
#ifndef SWARM_TESTS_SIM_SYSTEM_NETWORK_H
#define SWARM_TESTS_SIM_SYSTEM_NETWORK_H

#include "tests/sim/system/machine.h"

struct network_settings {
    int64_t latency_ns;    /* one way; each packet takes up to twice as long */
    unsigned loss_percent; /* of packets */
    size_t send_buffer;    /* bytes that a socket accepts before the peer has read them */
    size_t packet_max;     /* bytes */
};

extern struct network_settings network;

/** network_add() - give @h its index, name and address. */
void network_add(struct host *h);
/** network_block() - drop all packets from @from to @to. The other direction is not affected. */
void network_block(const struct host *from, const struct host *to);
bool network_is_blocked(const struct host *from, const struct host *to);
void network_unblock_all(void);
/** network_reset() - reset each connection of @p with a probability of @percent. */
void network_reset(struct process *p, unsigned percent);

/* For machine.c and libuv.c. */
void network_close_all(struct process *p);
void network_close(uv_tcp_t *handle);
/** network_cancel_requests() - complete the pending requests of a closed handle. */
void network_cancel_requests(uv_tcp_t *handle);

#endif
