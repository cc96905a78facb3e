/* SPDX-License-Identifier: Apache-2.0
 * prober.h - runs the path state machine (path/path.h) of every peer in the keyring.
 *
 * It decides which peers are probed within a fixed budget, seals the probes, and marks a peer as
 * changed when its route or its size limit has changed. It does no I/O itself. Control thread only.
 * All times are monotonic, in microseconds. */
#ifndef SWARM_AGENT_NET_NETD_PROBER_H
#define SWARM_AGENT_NET_NETD_PROBER_H

#include "agent/net/netd/keyring.h"
#include "agent/net/netd/path/path.h"

#define NETD_PROBES_URGENT  256u /* checks or searches begun in a second, for waiting traffic */
#define NETD_PROBES_ROUTINE 128u /* and for other reasons */
#define NETD_PING_PEERS     1024u

struct netd_prober; /* opaque */

struct netd_prober_hooks {
    void *ctx;
    /** send() - send the sealed @packet, borrowed, without IP fragmentation. It may be dropped. */
    void (*send)(void *ctx, bool from_data_port, struct path_addr to, const uint8_t *packet,
                 size_t n);
};

struct netd_path_summary { /* see NetdPathSummary in netd.proto */
    uint32_t reachable, unreachable, one_way, blocked;
    struct sw_ip unreachable_addr, blocked_addr, nat_addr;
};

/** netd_prober_new() - @k: borrowed, must outlive the prober. Return: 0 or -ENOMEM. */
[[nodiscard]] int netd_prober_new(struct netd_prober **out, struct netd_keyring *k,
                                  const struct netd_prober_hooks *hooks, struct sw_err *err);
void netd_prober_free(struct netd_prober *pr); /* NULL is legal */

/**
 * netd_prober_tick() - look at every peer's counters and begin the probing that is due
 * @own:     this node's advertised address
 * @net_mtu: the largest MTU of this node's encrypted networks, in bytes
 * @summary: returned
 *
 * Call it once a second, before netd_keyring_liveness().
 */
void netd_prober_tick(struct netd_prober *pr, int64_t now_us, struct sw_ip own, uint32_t net_mtu,
                      struct netd_path_summary *summary);
/** netd_prober_is_busy() - whether netd_prober_step() has to be called every PATH_STEP_MS. */
bool netd_prober_is_busy(const struct netd_prober *pr);
void netd_prober_step(struct netd_prober *pr, int64_t now_us);
/** netd_prober_receive() - handle the plaintext of a verified path message from @node.
 * @size: the bytes of its packet. A malformed message is ignored. */
void netd_prober_receive(struct netd_prober *pr, int64_t now_us, uint64_t node,
                         struct path_addr from, const uint8_t plain[PATH_MSG_BYTES], size_t size);

/** netd_prober_ping() - begin a series of probes to the peers that @m selects. */
void netd_prober_ping(struct netd_prober *pr, int64_t now_us, const Swarm__V1__PathsRequest *m);
/** netd_prober_set_stopping() - whether answers to probes say that this node is stopping its tasks. */
void netd_prober_set_stopping(struct netd_prober *pr, bool stopping);
/** netd_prober_report() - describe the paths to the peers that @m selects.
 * Return: returned, pb_free(); NULL if out of memory. */
Swarm__V1__PathsReport *netd_prober_report(const struct netd_prober *pr,
                                           const Swarm__V1__PathsRequest *m);
/** netd_prober_stats() - add the path to each peer that netd_keyring_stats() has just put in @s. */
void netd_prober_stats(const struct netd_prober *pr, Swarm__V1__NetdStats *s);

#endif
