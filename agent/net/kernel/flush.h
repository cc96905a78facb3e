/* SPDX-License-Identifier: Apache-2.0
 * flush.h - whose clients must be led anew when published ports change. Pure. */
#ifndef SWARM_AGENT_NET_KERNEL_FLUSH_H
#define SWARM_AGENT_NET_KERNEL_FLUSH_H

#include "agent/net/model/table.h"

#define FLUSH_PORT_ID(proto, port) ((uint32_t)(proto) << 16 | (port))

struct flush_port {
    uint32_t id;
    bool all; /* also connections that already lead to a task; else only those to the node itself */
};

/**
 * flush_ports() - UDP ports of the mesh whose clients must be led anew
 * @old: NULL: nothing was published
 * @out: returned, ascending, to sw_free(); NULL when there are none
 *
 * Return: 0 or -ENOMEM.
 */
int flush_ports(const struct table *old, const struct table *new, struct flush_port **out,
                size_t *n);
void flush_ports_sort(struct flush_port *p, size_t n);

#endif
