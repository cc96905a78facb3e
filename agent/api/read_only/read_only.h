/* SPDX-License-Identifier: Apache-2.0
 * read_only.h - the node's side of the read-only API. Private to agent/api.
 *
 * Read-only clients have a router of their own, so a route of the full API is not served to them
 * unless routes.c names it. Requests for the cluster's state go to the leader over the node's
 * session, on managers too. The leader decides whether this node may read and removes the
 * confidential fields (manager/api/read_only); nothing unfiltered arrives here. */
#ifndef SWARM_AGENT_API_READ_ONLY_READ_ONLY_H
#define SWARM_AGENT_API_READ_ONLY_READ_ONLY_H

#include "agent/api/api_priv.h"

/** read_only_init() - build @a->read_only_router and @a->leader_events_router, which
 * agent_api_fini() releases, even after a failure. Return: 0; -ENOMEM. */
[[nodiscard]] int read_only_init(struct agent_api *a, const struct http_router_options *o,
                                 struct sw_err *err);

/* The arg of both handlers is the struct agent_api. */

/** read_only_forward() - pass a request to the leader. Waits five seconds for a session. */
http_handler read_only_forward;
/** read_only_on_events() - GET /events, with the cluster's events only. */
http_handler read_only_on_events;

#endif
