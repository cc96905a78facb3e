/* SPDX-License-Identifier: Apache-2.0
 * tables.h - networks and data-plane peers as nodes need them: views of the store. Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_TABLES_H
#define SWARM_MANAGER_DISPATCHER_TABLES_H

#include <stdbool.h>
#include <stdint.h>

#include "manager/view/stack/port_handover.h"
#include "manager/view/view.h"
#include "swarm/v1/network.pb-c.h"

/** tables_task_is_live() - holds its addresses and has an endpoint: assigned and not ended. */
bool tables_task_is_live(const Swarm__V1__Task *t);
/** tables_task_serves() - behind VIPs and names: RUNNING, meant to, and not being stopped by its
 * node. */
bool tables_task_serves(const Swarm__V1__Task *t);
/** tables_differ() - does this change of a task show in a network's table? */
bool tables_differ(const Swarm__V1__Task *before, const Swarm__V1__Task *after);

/** tables_node_takes_part() - does the node need the table of this network? Every node takes part
 * in the ingress network. */
bool tables_node_takes_part(const struct view_node *n, const Swarm__V1__Network *net);

/** tables_node_has_keys() - true if the node is a peer of the data plane. */
bool tables_node_has_keys(const Swarm__V1__Node *n);
/** tables_service_is_replacing() - the value of NetworkService.replacing. */
bool tables_service_is_replacing(const struct view *v, const Swarm__V1__Service *s);
/** tables_service_attaches() - true if the service is listed on the network even without an endpoint: it names
 * the network, has a VIP on it, or the HTTPS proxy must know that it is being replaced. */
bool tables_service_attaches(const struct view *v, const Swarm__V1__Service *s, uint64_t network,
                             bool ingress);

/* Single entries. Return: release with pb_free(). */

/** tables_settings() - a network's table without endpoints, services, nodes and version. */
Swarm__V1__NetworkTable *tables_settings(const struct view *v, const Swarm__V1__Network *net);
Swarm__V1__NetworkEndpoint *tables_endpoint(const struct view *v, const struct view_task *t,
                                            const Swarm__V1__NetworkAttachment *at);
Swarm__V1__NetworkService *tables_service(const struct view *v, const struct view_service *svc,
                                          uint64_t network, bool ingress);
/** tables_handover() - the ingress network's entry for the removed service of @h. */
Swarm__V1__NetworkService *tables_handover(const Swarm__V1__StackHandover *h);
/** tables_node() - @n must have a description. */
Swarm__V1__NetworkNode *tables_node(const struct view_node *n, uint64_t network);
/** tables_peer() - tables_node_has_keys() must be true. */
Swarm__V1__DataPeer *tables_peer(const struct view_node *n);
/** tables_epochs() - the epochs of the data plane without its peers, and the newest epoch that the
 * leader said to send with (manager/leader/epoch.h). */
Swarm__V1__DataPlaneKeys *tables_epochs(const struct view *v);
/** tables_standalone_endpoint() - NULL if the node no longer asks for the address @a, or has given
 * the container no ID. */
Swarm__V1__NetworkEndpoint *tables_standalone_endpoint(const struct view_node *n,
                                                       const Swarm__V1__StandaloneEndpointAddr *a);

#endif
