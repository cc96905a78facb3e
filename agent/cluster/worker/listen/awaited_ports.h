/* SPDX-License-Identifier: Apache-2.0
 * awaited_ports.h - which ports a task must listen on before it is ready, and which it passes on to its
 * replacement. Pure.
 *
 * A port is *stated* if the service publishes or exposes it, or has a route to it. It is *ephemeral* if it is not
 * stated and the kernel may have chosen it, which nothing but its number tells. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_LISTEN_AWAITED_PORTS_H
#define SWARM_AGENT_CLUSTER_WORKER_LISTEN_AWAITED_PORTS_H

#include <stdbool.h>

#include "agent/container/monitor/listening.h"
#include "swarm/v1/dispatcher.pb-c.h"

/** awaited_ports_include() - true if @port is among the @n @ports, which are borrowed. */
bool awaited_ports_include(const uint32_t *ports, size_t n, uint32_t port);
/** awaited_ports_is_stated() - true if the service of @t publishes or exposes @port, or has a route to it. */
bool awaited_ports_is_stated(const Swarm__V1__AssignedTask *t, uint32_t port);

/** awaited_ports_missing() - a port that @t, with the status @s, must still open; 0 if there is none. These are its
 * predecessor's ports, or its own when it starts again in place. Another ephemeral port replaces an ephemeral one,
 * and a new stated port replaces one that is not stated. */
uint32_t awaited_ports_missing(const Swarm__V1__AssignedTask *t, const Swarm__V1__TaskStatus *s,
                               const struct ctr_listening *found);
/** awaited_ports_missing_stated() - the same, but only a stated port. */
uint32_t awaited_ports_missing_stated(const Swarm__V1__AssignedTask *t,
                                      const Swarm__V1__TaskStatus *s,
                                      const struct ctr_listening *found);

/** awaited_ports_select() - the ports of @found for TaskStatus.listening. If the task's wait has @timed_out, new
 * ephemeral ones are left out. A program that opens one only for its first request would make each replacement time out. */
void awaited_ports_select(const Swarm__V1__AssignedTask *t, bool timed_out,
                          const struct ctr_listening *found, struct ctr_listening *out);

#endif
