/* SPDX-License-Identifier: Apache-2.0
 * use_route.h - POST /nodes/volumes/use: make a copy of a volume the current one. */
#ifndef SWARM_MANAGER_API_VOLUME_USE_ROUTE_H
#define SWARM_MANAGER_API_VOLUME_USE_ROUTE_H

#include "common/http/http.h"

http_handler api_on_volume_use; /* its arg is the struct api */

#endif
