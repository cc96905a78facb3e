/* SPDX-License-Identifier: Apache-2.0
 * restore_routes.h - start, list and cancel restores of volumes (manager/backup/volume_restore). */
#ifndef SWARM_MANAGER_API_VOLUME_RESTORE_ROUTES_H
#define SWARM_MANAGER_API_VOLUME_RESTORE_ROUTES_H

#include "common/http/http.h"

extern const struct http_route api_volume_restore_routes[]; /* their argument is the struct api */
extern const size_t api_volume_restore_routes_n;

#endif
