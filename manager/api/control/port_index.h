/* SPDX-License-Identifier: Apache-2.0
 * port_index.h - who uses a port, so that checking a service's ports does not read every service
 * and node. The index is built at its first use and then follows the view. One thread. */
#ifndef SWARM_MANAGER_API_CONTROL_PORT_INDEX_H
#define SWARM_MANAGER_API_CONTROL_PORT_INDEX_H

#include <stddef.h>
#include <stdint.h>

#include "manager/view/view.h"

struct port_index; /* opaque */

enum port_listener { PORT_OF_MANAGERS, PORT_OF_NODES };

/**
 * port_index_update() - make sure that the index exists and is complete
 * @index: NULL at first; returned, release with port_index_free()
 * @view:  borrowed, must outlive the index
 */
void port_index_update(struct port_index **index, struct view *view);
void port_index_free(struct port_index *index);

/** port_index_ports() - the ports that count as @s's: the allocated ones, or else those of its
 * specification. @ports is borrowed from @s. Return: their number. */
size_t port_index_ports(const Swarm__V1__Service *s, Swarm__V1__PortConfig ***ports);

/** port_index_services() - the keys of the services that publish the number and protocol of @port,
 * in any mode. @keys is borrowed until the view changes. Return: their number. */
size_t port_index_services(const struct port_index *index, const Swarm__V1__PortConfig *port,
                           const uint64_t **keys);

/** port_index_is_listening() - true if one of @who listens on TCP port @port. */
bool port_index_is_listening(const struct port_index *index, enum port_listener who, uint32_t port);

#endif
