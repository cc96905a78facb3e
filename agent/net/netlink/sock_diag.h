/* SPDX-License-Identifier: Apache-2.0
 * sock_diag.h - lists sockets and aborts TCP connections; see sock_diag(7). */
#ifndef SWARM_AGENT_NET_NETLINK_SOCK_DIAG_H
#define SWARM_AGENT_NET_NETLINK_SOCK_DIAG_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/ip.h"

/* IPv4-mapped IPv6 addresses appear as IPv4 addresses. */
struct sock_diag_conn {
    struct sw_ip local, peer;
    uint16_t local_port, peer_port;
    uint32_t mark;
    bool closed;      /* the local FIN has been sent, and so has all data before it */
    bool peer_closed; /* CLOSE_WAIT */
    bool has_unacked_data;
    bool owes_reply; /* no data was sent in a later jiffy than the last was received */
    bool
        has_file; /* a process has the socket; that of a connection which nobody has accepted has none */
    uint32_t received_ms, sent_ms; /* since data last passed in that direction; UINT32_MAX: never */
    uint32_t idle_ms;              /* since data last passed in either direction */
};

/**
 * sock_diag_visit() - call @visit for each connection that is established or being closed
 * @ns:    a descriptor of the network namespace; borrowed
 * @home:  that of the calling thread's namespace
 * @visit: returns true to abort the connection, which sends the peer a reset. That needs
 *         CONFIG_INET_DIAG_DESTROY.
 *
 * The kernel scans its table of all TCP sockets once for each address family.
 *
 * Return: 0 or -errno.
 */
[[nodiscard]] int sock_diag_visit(int ns, int home,
                                  bool (*visit)(void *arg, const struct sock_diag_conn *c),
                                  void *arg, struct sw_err *err);

struct sock_diag_listener {
    struct sw_ip addr; /* the unspecified address stands for all of its family */
    uint16_t port;
    uint32_t uid;
};

/**
 * sock_diag_listeners() - call @visit for each address of a listening socket or unconnected UDP
 * socket of the calling thread's namespace, and for a dual-stack socket once for each family
 * @proto:        IPPROTO_TCP, IPPROTO_UDP or IPPROTO_SCTP
 * @first, @last: the range of ports, which the kernel ignores for SCTP
 *
 * The time does not depend on the number of TCP connections, but the kernel walks all UDP sockets.
 * It finds none without CONFIG_INET_DIAG and, for UDP and SCTP, their own diag modules.
 *
 * Return: 0 or -errno.
 */
[[nodiscard]] int sock_diag_listeners(uint8_t proto, uint16_t first, uint16_t last,
                                      void (*visit)(void *arg, const struct sock_diag_listener *l),
                                      void *arg, struct sw_err *err);

#endif
