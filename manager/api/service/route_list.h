/* SPDX-License-Identifier: Apache-2.0
 * route_list.h - the state of HTTPS routes, for responses other than GET /routes. */
#ifndef SWARM_MANAGER_API_SERVICE_ROUTE_LIST_H
#define SWARM_MANAGER_API_SERVICE_ROUTE_LIST_H

#include <jansson.h>

#include "manager/view/view.h"

/** api_service_routes_json() - the elements of GET /routes for @s. If it has any, the time is
 * proportional to its tasks. @proxy_problem: from https_health_problem(). Release with json_decref(). */
json_t *api_service_routes_json(const struct view *v, const struct view_service *s,
                                const char *proxy_problem);

#endif
