/* SPDX-License-Identifier: Apache-2.0
 * port_conflict.h - the node problem that says that a published port is in use on the node. */
#ifndef SWARM_COMMON_RULES_PORT_CONFLICT_H
#define SWARM_COMMON_RULES_PORT_CONFLICT_H

#include <stdbool.h>

#define SW_PORT_CONFLICT "port-conflict"
/* The start of its message in all versions: the port, the protocol and the service's name. */
#define SW_PORT_CONFLICT_FORMAT "port %u/%s of service %s "

/** sw_port_conflict_is_of() - whether the node problem with @kind and @message is a port conflict of
 * the service with the name @service. */
bool sw_port_conflict_is_of(const char *kind, const char *message, const char *service);

#endif
