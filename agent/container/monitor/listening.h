/* SPDX-License-Identifier: Apache-2.0
 * listening.h - the TCP ports on which others can connect to a container. */
#ifndef SWARM_AGENT_CONTAINER_MONITOR_LISTENING_H
#define SWARM_AGENT_CONTAINER_MONITOR_LISTENING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CTR_LISTENING_MAX 256
#define CTR_EPHEMERAL_MIN                                                                          \
    32768 /* the default of ip_local_port_range in a new namespace; see ip(7) */

struct ctr;
struct ctr_listening_query; /* opaque */

/* Sockets on a loopback address are left out, and with them that of the embedded resolver. So are those with an
 * ephemeral port on one IPv6 address, which is where the shim forwards IPv6 (agent/net/kernel/proxy.h). */
struct ctr_listening {
    uint32_t ports[CTR_LISTENING_MAX]; /* the lowest ones, in ascending order */
    size_t n;
    bool
        is_busy; /* a connection to one of them has a request in progress, as far as its traffic shows */
};

/**
 * ctr_listening_query() - list the ports of a running container, on another thread
 * @with_connections: during a delayed stop, also set is_busy, for which the kernel walks all TCP sockets of the machine
 * @done: called once, later, on the loop. @found is borrowed, and empty if the sockets could not be listed.
 *
 * Return: valid until @done or ctr_listening_cancel(). NULL if the container has no interfaces of its own, as with
 * the host's network; @done is not called then.
 */
struct ctr_listening_query *
ctr_listening_query(const struct ctr *ctr, bool with_connections,
                    void (*done)(void *arg, const struct ctr_listening *found), void *arg);
/** ctr_listening_cancel() - done() is not called. @q may be NULL. */
void ctr_listening_cancel(struct ctr_listening_query *q);

#endif
