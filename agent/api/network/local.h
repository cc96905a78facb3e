/* SPDX-License-Identifier: Apache-2.0
 * local.h - networks that were made on this node, as the Engine API has them. */
#ifndef SWARM_AGENT_API_NETWORK_LOCAL_H
#define SWARM_AGENT_API_NETWORK_LOCAL_H

#include "agent/api/api_priv.h"
#include "swarm/v1/network.pb-c.h"

struct net;

/** network_local_json() - as of GET /networks/{id}; in lists without who is on it. */
json_t *network_local_json(const struct net *net, const Swarm__V1__NetworkTable *t, bool members);
/** network_local_bridge() - add to the node's bridge what there is to know of it. */
void network_local_bridge(const struct net *net, json_t *o, bool members);
/** network_local_list() - a new array of all. @net: NULL: none. */
json_t *network_local_list(const struct net *net);

/** network_local_named() - by name, id, or the beginning of an id; where there are managers to ask, too, a
 * short one may be a name of theirs. Return: NULL: none; borrowed until the loop's next turn. */
const Swarm__V1__NetworkTable *network_local_named(const struct agent_api *a, const char *name);

/** network_local_create(), network_local_remove() - finish @req, now or later. */
void network_local_create(struct http_request *req, const struct agent_api *a, const json_t *body);
void network_local_remove(struct http_request *req, const struct agent_api *a,
                          const Swarm__V1__NetworkTable *t);
/** network_local_emit() - an event: "create", "destroy". */
void network_local_emit(struct event_log *events, const char *action, const char *id,
                        const char *name, const char *driver);

/** network_prune() - a http_handler; @arg: struct agent_api */
void network_prune(struct http_request *req, void *arg);

#endif
