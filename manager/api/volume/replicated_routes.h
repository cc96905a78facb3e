/* SPDX-License-Identifier: Apache-2.0
 * replicated_routes.h - /replicated-volumes, and the part of /volumes that swarmd passes on. */
#ifndef SWARM_MANAGER_API_VOLUME_REPLICATED_ROUTES_H
#define SWARM_MANAGER_API_VOLUME_REPLICATED_ROUTES_H

#include "manager/api/api_priv.h"

extern const struct http_route api_replicated_routes[];
extern const size_t api_replicated_routes_n;

#endif
