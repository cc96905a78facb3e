/* SPDX-License-Identifier: Apache-2.0
 * port_handover.h - the published ports that pass from a removed service to a new one. Pure.
 *
 * When "web" is renamed to "site", the pass removes web, then creates site, and the allocator then gives site the port.
 * So that no connection is refused meanwhile, the ingress table lists web with that port until the request has a result.
 * Of two services with one port, nodes use the newer. A service with routes is listed even without a port, so that their
 * requests wait too. */
#ifndef SWARM_MANAGER_VIEW_STACK_PORT_HANDOVER_H
#define SWARM_MANAGER_VIEW_STACK_PORT_HANDOVER_H

#include "manager/view/stack/stack.h"

/** stack_handover_at() - the handover @i of @stack (may be NULL). Borrowed; NULL at the end, and once the request has a
 * result. */
const Swarm__V1__StackHandover *stack_handover_at(const Swarm__V1__Stack *stack, size_t i);
/** stack_handover_from() - the one of the removed service with the key @service, or NULL. */
const Swarm__V1__StackHandover *stack_handover_from(const Swarm__V1__Stack *stack,
                                                    uint64_t service);
/** stack_handover_to() - the latest one whose port, or else whose route, the service @s of a stack takes, or NULL. */
const Swarm__V1__StackHandover *stack_handover_to(const struct view *v,
                                                  const Swarm__V1__Service *s);
/** stack_ports_clash() - true if two services cannot have these ports. */
bool stack_ports_clash(const Swarm__V1__PortConfig *a, const Swarm__V1__PortConfig *b);

#endif
