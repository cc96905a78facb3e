/* SPDX-License-Identifier: Apache-2.0
 * volume_routes.h - the routes that list, locate, inspect, remove, export and import
 * the volumes of all nodes. */
#ifndef SWARM_MANAGER_API_VOLUME_VOLUME_ROUTES_H
#define SWARM_MANAGER_API_VOLUME_VOLUME_ROUTES_H

#include "common/http/http.h"

extern const struct http_route api_volume_routes[]; /* their argument is the struct api */
extern const size_t api_volume_routes_n;

#endif
