/* SPDX-License-Identifier: Apache-2.0
 * net_paths.h - the paths from this node's data plane to its peers. Loop thread only. */
#ifndef SWARM_AGENT_NET_NET_PATHS_H
#define SWARM_AGENT_NET_NET_PATHS_H

#include "common/base/err.h"
#include "swarm/v1/netd.pb-c.h"

#define NET_PING_MS 2000 /* a second of probes, and a second for the last answer */

struct net;

/** net_start_ping() - have swarm-netd probe the peers that @m (borrowed) selects. The result is
 * complete after NET_PING_MS. Return: 0; SW_E_UNAVAILABLE if swarm-netd is not running; -ENOMEM. */
[[nodiscard]] int net_start_ping(struct net *net, Swarm__V1__PathsRequest *m, struct sw_err *err);

/** net_announce_stopping() - have swarm-netd answer pings with "stopping" until it is restarted, so
 * that the leader does not keep this node's tasks. */
void net_announce_stopping(struct net *net);

/** @report is NULL if the request failed with @err. Both are borrowed for the call. */
typedef void net_paths_done(void *arg, const Swarm__V1__PathsReport *report,
                            const struct sw_err *err);
/** net_get_paths() - ask swarm-netd for its paths. @done runs once, unless this call fails.
 * Return: as net_start_ping(). */
[[nodiscard]] int net_get_paths(struct net *net, Swarm__V1__PathsRequest *m, net_paths_done *done,
                                void *arg, struct sw_err *err);

struct net_peer_stats_request; /* opaque */

/** @stats is borrowed for the call, and NULL if swarm-netd did not answer. */
typedef void net_peer_stats_done(void *arg, const Swarm__V1__NetdStats *stats);

/**
 * net_get_peer_stats() - ask swarm-netd for its counters
 * @out:  valid until @done is called or net_cancel_peer_stats()
 * @done: called once, never inside this call
 *
 * Return: 0; SW_E_UNAVAILABLE if swarm-netd is not running; -ENOMEM.
 */
[[nodiscard]] int net_get_peer_stats(struct net_peer_stats_request **out, struct net *net,
                                     net_peer_stats_done *done, void *arg, struct sw_err *err);
/** net_cancel_peer_stats() - the callback will not be called. @q may be NULL. */
void net_cancel_peer_stats(struct net_peer_stats_request *q);

/** net_find_peer() - Return: the peer with the key @node, to be released with pb_free(); NULL if
 * there is none. */
Swarm__V1__DataPeer *net_find_peer(const struct net *net, uint64_t node);

/** net_paths_changed() - set or clear the node's problems according to swarm-netd's summary.
 * @s: borrowed; NULL if swarm-netd has gone. */
void net_paths_changed(struct net *net, const Swarm__V1__NetdPathSummary *s);
/** net_paths_check_nat() - report an unencrypted network on a node behind NAT. Call it regularly. */
void net_paths_check_nat(const struct net *net);

#endif
