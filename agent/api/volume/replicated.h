/* SPDX-License-Identifier: Apache-2.0
 * replicated.h - replicated volumes in /volumes. A manager shows all of them and passes changes to the
 * leader. A worker shows those of which it has a copy. */
#ifndef SWARM_AGENT_API_VOLUME_REPLICATED_H
#define SWARM_AGENT_API_VOLUME_REPLICATED_H

#include "agent/api/api_priv.h"

/** api_replicated_create() - take @req over if @w asks for the built-in driver. A plugin of the driver's name
 * takes precedence, and so does a plugin's volume of the volume's name. Return: true if so. */
bool api_replicated_create(struct http_request *req, const struct agent_api *a,
                           const struct volume_wish *w);
/** api_replicated_serve() - take over a GET or DELETE of @name, which is no other volume of this node,
 * if it may be a replicated one. Return: true if so. */
bool api_replicated_serve(struct http_request *req, const struct agent_api *a, const char *name);

/* @volumes is a borrowed array of Docker's Volume objects; NULL if the manager did not answer. */
typedef void api_replicated_listed(struct http_request *req, const struct agent_api *a,
                                   const json_t *volumes);
/** api_replicated_list() - call @done once, possibly inside this call. */
void api_replicated_list(struct http_request *req, const struct agent_api *a,
                         api_replicated_listed *done);

#endif
