/* SPDX-License-Identifier: Apache-2.0
 * backup_routes.h - pass the requests for captures and restores of volumes to their node (agent/api/backup). */
#ifndef SWARM_MANAGER_API_VOLUME_BACKUP_ROUTES_H
#define SWARM_MANAGER_API_VOLUME_BACKUP_ROUTES_H

#include "common/http/http.h"

extern const struct http_route api_volume_backup_routes[]; /* their argument is the struct api */
extern const size_t api_volume_backup_routes_n;

#endif
