/* SPDX-License-Identifier: Apache-2.0
 * links.h - the network paths between the two copies of replicated volumes. Addresses are IPv4, in
 * host byte order. */
#ifndef SWARM_AGENT_NET_REPLICATION_LINKS_H
#define SWARM_AGENT_NET_REPLICATION_LINKS_H

#include <stddef.h>
#include <stdint.h>

/* DRBD listens on LOCAL + the volume's port, and connects to REMOTE + that port. */
#define NET_REPLICATION_LOCAL  0x7f520000u /* 127.82.0.0 */
#define NET_REPLICATION_REMOTE 0x7f530000u /* 127.83.0.0 */
#define NET_REPLICATION_PORT   789u        /* the TCP port at both addresses */

struct net;

struct net_replication_link {
    uint32_t port; /* 1 .. 65535; unique among the volumes */
    uint32_t peer; /* the other node's gateway on the ingress network; 0: none */
};

/** net_set_replication_links() - replace the list by a copy of @links. The rules are installed in the
 * background, and again after a failure. Loop thread only. */
void net_set_replication_links(struct net *net, const struct net_replication_link *links, size_t n);

#endif
