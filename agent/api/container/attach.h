/* SPDX-License-Identifier: Apache-2.0
 * attach.h - attach the client of a one-off task (one_off.c). */
#ifndef SWARM_AGENT_API_CONTAINER_ATTACH_H
#define SWARM_AGENT_API_CONTAINER_ATTACH_H

#include "agent/api/api_priv.h"

struct attach; /* opaque */

struct attach_observer {
    /** ended() - called once, when the stream has ended or its client has left. @n_bytes: of output so far. */
    void (*ended)(void *arg, uint64_t n_bytes, bool has_left);
    void *arg;
};

/** attach_observed() - serve @req like POST /containers/{id}/attach?stream=1, but lose no output and end the container's
 * input with the client's. @o: copied. Return: borrowed until ended(); NULL if @req has been answered with an error. */
struct attach *attach_observed(struct http_request *req, const struct agent_api *n,
                               const struct attach_observer *o);
/** attach_cancel() - end the stream now, unless the process has been started. */
void attach_cancel(struct attach *t);

#endif
