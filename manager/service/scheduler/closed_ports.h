/* SPDX-License-Identifier: Apache-2.0
 * closed_ports.h - which ports of a service a node's firewall closes, and how to open a port. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_CLOSED_PORTS_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_CLOSED_PORTS_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/** closed_ports_firewall() - the first node that has a firewall and may serve the port @p of @spec,
 * whatever the port's address. Return: borrowed from @v; NULL if there is none. */
const Swarm__V1__NodeDescription *closed_ports_firewall(const struct view *v,
                                                        const Swarm__V1__ServiceSpec *spec,
                                                        const Swarm__V1__PortConfig *p);

/** closed_ports_find() - true if a firewall closes a port of the resolved @spec. The ports, a node and
 * the remedy are described in @out, which may be NULL. */
bool closed_ports_find(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                       struct sw_buf *out);

/** closed_ports_name() - append "port 8080", or "the port for target 80" if it is dynamic. */
void closed_ports_name(const Swarm__V1__PortConfig *p, struct sw_buf *out);
/** closed_ports_edit() - append the edit that opens @p to other machines, or that closes it. */
void closed_ports_edit(const Swarm__V1__PortConfig *p, bool open, struct sw_buf *out);

#endif
