/* SPDX-License-Identifier: Apache-2.0
 * routes.h - /snapshots, an extension: scheduled backups. */
#ifndef SWARM_MANAGER_API_BACKUP_ROUTES_H
#define SWARM_MANAGER_API_BACKUP_ROUTES_H

#include "common/http/http.h"

extern const struct http_route api_backup_routes[];
extern const size_t api_backup_routes_n;

#endif
