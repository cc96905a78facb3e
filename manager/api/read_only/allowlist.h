/* SPDX-License-Identifier: Apache-2.0
 * allowlist.h - everything that the read-only API serves: routes, parameters, filters and fields. */
#ifndef SWARM_MANAGER_API_READ_ONLY_ALLOWLIST_H
#define SWARM_MANAGER_API_READ_ONLY_ALLOWLIST_H

#include "manager/api/read_only/json_filter.h"

struct read_only_route { /* the lists of names end with NULL */
    const char *pattern; /* of a GET route of the full API */
    const char *const *parameters;
    const char *const *filters;
    const struct json_field *fields;
    /* For /events only: the types of event. The response is then a stream that does not end. */
    const char *const *event_types;
};

#define READ_ONLY_ROUTES 14 /* the rows of the table */
extern const struct read_only_route read_only_routes[READ_ONLY_ROUTES];
extern const struct json_field read_only_error_fields[]; /* of a response other than 200 */

#endif
