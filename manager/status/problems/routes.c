/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/routes.h"

#include <string.h>

int64_t routes_failing_since_ms(const Swarm__V1__Service *s, struct sw_buf *why)
{
    const Swarm__V1__RouteStatus *first = NULL;
    size_t n = 0;

    for (size_t i = 0; i < s->n_routes; i++) {
        const Swarm__V1__RouteStatus *r = s->routes[i];

        if (r->since_ms == 0 || strcmp(r->cause, "certificate") == 0)
            continue;
        n++;
        if (first == NULL || r->since_ms < first->since_ms)
            first = r;
    }
    if (first == NULL)
        return 0;
    sw_buf_printf(why, "%s%s%s", first->name, first->name[0] != '\0' ? ": " : "", first->problem);
    if (n > 1)
        sw_buf_printf(why, " (and %zu more; see \"swarm route ls\")", n - 1);
    return first->since_ms;
}
