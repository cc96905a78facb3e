/* SPDX-License-Identifier: Apache-2.0
 * routes.h - the HTTPS routes of a service and their certificates, as the page shows them. Pure. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_ROUTES_H
#define SWARM_MANAGER_STATUS_VISUALIZER_ROUTES_H

#include <jansson.h>

#include "manager/view/view.h"

#define ROUTES_SHOWN_MAX 20

/** routes_put() - if @s has routes, set "routeCount" and "routes" in @j. Each has "name", and where
 * available "issuer", "expires" (ms), "problem" and "plain" (1 without TLS). Those with a problem come first. */
void routes_put(json_t *j, const struct view *v, const Swarm__V1__Service *s);

#endif
