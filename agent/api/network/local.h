/* SPDX-License-Identifier: Apache-2.0
 * local.h - the Engine API for local networks: those created on this node, as opposed to the
 * swarm's overlays. */
#ifndef SWARM_AGENT_API_NETWORK_LOCAL_H
#define SWARM_AGENT_API_NETWORK_LOCAL_H

#include "agent/api/api_priv.h"
#include "swarm/v1/network.pb-c.h"

struct net;
struct net_local_member;

/** network_add_member() - add @m to the object "Containers" of a network. */
void network_add_member(void *containers, const struct net_local_member *m);

/** network_local_json() - Return: a new object as in GET /networks/{id}. @members: include the
 * attached containers, which lists omit. */
json_t *network_local_json(const struct net *net, const Swarm__V1__NetworkTable *t, bool members);
/** network_local_bridge() - add the subnet, the options and, with @members, the containers of the
 * default bridge to @o. */
void network_local_bridge(const struct net *net, json_t *o, bool members);
/** network_local_list() - Return: a new array of the local networks, or with @swarm_scope of this
 * node's instances of the swarm's node-local networks. It is empty if @net is NULL. */
json_t *network_local_list(const struct net *net, bool swarm_scope);

/** network_local_named() - find a local network by name, ID or ID prefix. On a manager a short
 * prefix does not match, because it may be the name of a swarm network. Return: borrowed until the
 * next loop iteration; NULL if there is none. */
const Swarm__V1__NetworkTable *network_local_named(const struct agent_api *a, const char *name);

/** network_local_create(), network_local_remove() - both reply to @req, at once or later. */
void network_local_create(struct http_request *req, const struct agent_api *a, const json_t *body);
void network_local_remove(struct http_request *req, const struct agent_api *a,
                          const Swarm__V1__NetworkTable *t);
/** network_local_emit() - emit the network event @action, "create" or "destroy". */
void network_local_emit(struct event_log *events, const char *action, const char *id,
                        const char *name, const char *driver);

#endif
