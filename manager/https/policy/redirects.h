/* SPDX-License-Identifier: Apache-2.0
 * redirects.h - follow the redirects of routes as a client would, to find loops. Pure. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_REDIRECTS_H
#define SWARM_MANAGER_HTTPS_POLICY_REDIRECTS_H

#include <stdbool.h>

#include "common/rules/route.h"
#include "swarm/v1/https.pb-c.h"

#define ROUTE_PATTERNS 3

struct route_patterns { /* the hosts of the routes that can match a host, by precedence */
    char hosts[ROUTE_PATTERNS][SW_ROUTE_HOST_MAX + 1];
};

struct route_lookup {
    /** find() - the route with that host and path, borrowed; or NULL. */
    const Swarm__V1__HttpsRoute *(*find)(const void *arg, const char *name);
    /** has_host() - true if a route has exactly that host. */
    bool (*has_host)(const void *arg, const char *host);
    const void *arg;
};

/** route_patterns_of() - @name is a valid host, which a path may follow. */
struct route_patterns route_patterns_of(const char *name);
/** route_redirect_loops() - true if a request for the host and path of @start is redirected back to
 * that route without end. A host that no route names may be served elsewhere, so it ends the search. */
bool route_redirect_loops(const struct route_lookup *routes, const Swarm__V1__HttpsRoute *start);

#endif
