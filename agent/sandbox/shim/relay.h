/* SPDX-License-Identifier: Apache-2.0
 * relay.h - the event loop of a proxy process: relays TCP and UDP from IPv6 clients to IPv4. */
#ifndef SWARM_AGENT_SANDBOX_SHIM_RELAY_H
#define SWARM_AGENT_SANDBOX_SHIM_RELAY_H

#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

#define RELAY_DRAIN_SIGNAL SIGUSR1

struct relay_port {
    int fd; /* nonblocking, and bound to an IPv6 address */
    bool udp;
    struct sockaddr_in to;
    struct in_addr source; /* of the connections to @to; 0: the kernel chooses it */
};

/**
 * relay_run() - serve the @n @ports, which are borrowed
 *
 * RELAY_DRAIN_SIGNAL says that the container has exited. The process then passes on what the
 * container has sent, and exits with 0. It exits with 1 if it cannot start.
 */
_Noreturn void relay_run(const struct relay_port *ports, size_t n);

#endif
