/* SPDX-License-Identifier: Apache-2.0
 * net_https.h - what agent/https needs from the network: the endpoints of the ingress network, the
 * filter for the proxy's outgoing connections, and the rules of a node that drains. */
#ifndef SWARM_AGENT_NET_NET_HTTPS_H
#define SWARM_AGENT_NET_NET_HTTPS_H

#include <stdbool.h>

#include "common/base/err.h"
#include "common/base/ip.h"
#include "common/base/strs.h"
#include "swarm/v1/network.pb-c.h"

struct net;

/* The callbacks run on the loop after the kernel has the change, so a new endpoint is reachable, and
 * before the callback of net_when_applied(). */
struct net_ingress_watch {
    /** on_table() - a difference, or a complete copy in one piece. @diff is borrowed. */
    void (*on_table)(void *arg, const Swarm__V1__NetworkTableDiff *diff);
    /** on_silent() - the data plane of @node has stopped answering, or answers again. */
    void (*on_silent)(void *arg, uint64_t node, bool silent);
    /** on_synced() - the table now comes from a leader, and no longer only from the disk. */
    void (*on_synced)(void *arg);
    void *arg;
};

enum net_watcher { NET_WATCHER_PROXY, NET_WATCHER_HEALTH, NET_WATCHERS };

/** net_watch_ingress() - report the present state inside this call, and then each change. @watch is
 * borrowed until it is replaced; NULL ends the watch. */
void net_watch_ingress(struct net *net, enum net_watcher who,
                       const struct net_ingress_watch *watch);

/** net_port_conflict() - say which program or container of this node has a port that @service
 * publishes. Release the result with sw_free(). Return: "" if none is known. */
char *net_port_conflict(struct net *net, uint64_t service);

/** net_ingress_bind() - let the socket @fd connect only into the ingress network. Any thread.
 * Return: 0; -1 with errno set. */
[[nodiscard]] int net_ingress_bind(int fd);

/**
 * net_https_drain() - send new connections for ports 80 and 443 to the drain ports of one proxy
 * @len:      the length of an address of the family to change
 * @proxy:    its address of that family; empty: leave the connections to the routing mesh again
 * @host_ips: borrowed; the @n entries of HttpsSettings.host_ips
 *
 * The effect ends when the rules of the routing mesh are rebuilt. Blocks; any thread, also while no
 * swarmd runs. Return: 0; an error of nft_run(), also if the node has no such rules.
 */
[[nodiscard]] int net_https_drain(uint8_t len, struct sw_ip proxy, char *const *host_ips, size_t n,
                                  struct sw_err *err);

enum net_filter_change { NET_FILTER_REPLACE, NET_FILTER_ADD, NET_FILTER_DELETE };

/**
 * net_https_filter() - change the only destinations to which the proxy may open connections
 * @netns_fd:     borrowed; the proxy's network namespace
 * @destinations: borrowed; each has the form "10.0.0.5 . 80"
 *
 * The first change must be NET_FILTER_REPLACE. Blocks; any thread.
 * Return: 0 or a negative error. syscalls: setns
 */
[[nodiscard]] int net_https_filter(int netns_fd, enum net_filter_change change,
                                   const struct sw_strs *destinations, struct sw_err *err);

#endif
