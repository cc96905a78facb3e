/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/redirects.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"

#define HOPS_MAX 20 /* browsers give up then */

struct route_patterns route_patterns_of(const char *name)
{
    struct route_patterns p = { .hosts[2] = SW_ROUTE_ANY_HOST };
    const int len = (int)strcspn(name, "/");
    const int label = (int)strcspn(name, "./");

    (void)snprintf(p.hosts[0], sizeof(p.hosts[0]), "%.*s", len, name);
    (void)snprintf(p.hosts[1], sizeof(p.hosts[1]), "*%.*s", len - label, name + label);
    return p;
}

/* Return: the route that gets a request for @url, which is a host and a path; or NULL. */
static const Swarm__V1__HttpsRoute *match(const struct route_lookup *routes, const char *url)
{
    const struct route_patterns p = route_patterns_of(url);
    const Swarm__V1__HttpsRoute *r = NULL;

    if (!routes->has_host(routes->arg, p.hosts[0]))
        return NULL;
    for (size_t i = 0; r == NULL && i < ROUTE_PATTERNS; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s%s", p.hosts[i], strchrnul(url, '/'));
        char *slash;

        while ((r = routes->find(routes->arg, name)) == NULL &&
               (slash = strrchr(name, '/')) != NULL)
            *slash = '\0';
    }
    return r;
}

bool route_redirect_loops(const struct route_lookup *routes, const Swarm__V1__HttpsRoute *start)
{
    char url[2 * SW_ROUTE_NAME_MAX] = ""; /* a longer path is cut, far beyond that of any route */
    const Swarm__V1__HttpsRoute *r = start;
    bool returned = false;

    (void)snprintf(url, sizeof(url), "%s", start->path);
    for (unsigned hop = 0; hop < HOPS_MAX; hop++) {
        SW_CLEANUP(sw_free_ptr)
        char *rest = sw_strdup(strchrnul(url, '/') + (r->strip ? strlen(r->path) : 0));

        (void)snprintf(url, sizeof(url), "%s%s", r->redirect, rest);
        r = match(routes, url);
        if (r == NULL || r->redirect[0] == '\0' || r->http == SWARM__V1__HTTPS_ROUTE__HTTP__ONLY)
            return false;
        returned = returned || r == start;
    }
    return returned;
}
