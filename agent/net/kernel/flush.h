/* SPDX-License-Identifier: Apache-2.0
 * flush.h - computes which published ports need their conntrack entries deleted after a change.
 * Does no I/O; flush.c deletes the entries. */
#ifndef SWARM_AGENT_NET_KERNEL_FLUSH_H
#define SWARM_AGENT_NET_KERNEL_FLUSH_H

#include "agent/net/model/table.h"

#define FLUSH_PORT_ID(proto, port) ((uint32_t)(proto) << 16 | (port))

struct flush_port {
    uint32_t id;
    bool all; /* true: also entries with DNAT to a task; false: only entries for the node itself */
};

/**
 * flush_ports() - list the UDP ports of the routing mesh whose conntrack entries are stale
 * @old: the previous table; NULL if nothing was published
 * @out: returned, sorted by id; release with sw_free(), also on failure
 */
void flush_ports(const struct table *old, const struct table *new, struct flush_port **out,
                 size_t *n);
void flush_ports_sort(struct flush_port *p, size_t n);

#endif
