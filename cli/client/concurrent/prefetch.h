/* SPDX-License-Identifier: Apache-2.0
 * prefetch.h - send independent requests together, so that they take one round trip.
 *
 * A command first announces requests, and then makes them one after another as usual. The first of them sends all
 * that are announced, and the others find their responses. A response is used once, and may be as old as that
 * first request. So announce a request only when all that must precede it has been answered.
 *
 * An announced request may be sent although it is never made, and is sent again if no daemon has answered. So it
 * must change nothing. Clones and the checks of poll_until() do not use announcements, and neither does a request
 * with another timeout than the client had at the announcement. */
#ifndef SWARM_CLI_CLIENT_CONCURRENT_PREFETCH_H
#define SWARM_CLI_CLIENT_CONCURRENT_PREFETCH_H

#include "cli/client/client.h"

/** client_prefetch() - announce GET @path, which is copied. */
void client_prefetch(struct client *c, const char *path);

struct prefetch_request {
    const char *method, *path;
    const json_t *json;        /* the body, or NULL */
    const char *registry_auth; /* or NULL */
    unsigned
        concurrent_max; /* it waits while so many requests are open; 0: the transport's limit */
};

/** client_prefetch_request() - announce @request, which is copied. */
void client_prefetch_request(struct client *c, const struct prefetch_request *request);

#endif
