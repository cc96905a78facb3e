/* SPDX-License-Identifier: Apache-2.0
 * use_route.h - POST /nodes/volumes/use: make a copy of a volume the current one. Also the checks
 * whether an import needs that request. */
#ifndef SWARM_MANAGER_API_VOLUME_USE_ROUTE_H
#define SWARM_MANAGER_API_VOLUME_USE_ROUTE_H

#include "common/http/http.h"
#include "manager/api/volume/resolve.h"

http_handler api_on_volume_use; /* its arg is the struct api */

#define VOLUME_IMPORT_NEEDS_USE 1

/** volume_check_import() - may @target be imported without a user's choice? Pure.
 * Return: 0 if it is a home, or the volume has none; VOLUME_IMPORT_NEEDS_USE if the home is elsewhere and has no
 * data; SW_E_CONFLICT if the volume, or another one of the same tasks, has data elsewhere. */
[[nodiscard]] int volume_check_import(const struct view *v, const struct resolved_volume *target,
                                      struct sw_err *err);
/** volume_check_import_use() - will "volume use" be possible once @target was imported? @from: as in that
 * request; may be NULL. Return: 0; as volume_use(). */
[[nodiscard]] int volume_check_import_use(const struct view *v,
                                          const struct resolved_volume *target, const char *from,
                                          struct sw_err *err);

#endif
