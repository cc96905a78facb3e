/* SPDX-License-Identifier: Apache-2.0
 * response_watch.h - POST /watch: a stream of the responses to some GET requests, as they change. Leader only.
 * README.md has the protocol. */
#ifndef SWARM_MANAGER_API_RESPONSE_WATCH_H
#define SWARM_MANAGER_API_RESPONSE_WATCH_H

#include "common/http/http.h"

struct api;

/** response_watch_add_route() - add the route to @router, which keeps a pointer to @a. Return: as http_router_add(). */
[[nodiscard]] int response_watch_add_route(struct api *a, struct http_router *router,
                                           struct sw_err *err);
/** response_watch_stop() - cut off all watches. */
void response_watch_stop(struct api *a);

#endif
