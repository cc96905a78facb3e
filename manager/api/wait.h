/* SPDX-License-Identifier: Apache-2.0
 * wait.h - requests that wait for a leader.
 *
 * While leadership changes hands (a second or two) a request is neither answered nor passed on: it
 * waits here and its handler runs again when there is somebody to decide, and now and then: a
 * handover that came to nothing, say, is told by nobody. Bounded in number and time; what can't be
 * waited for is answered with the reason. One loop thread. */
#ifndef SWARM_MANAGER_API_WAIT_H
#define SWARM_MANAGER_API_WAIT_H

#include "common/http/http.h"

struct uv_loop_s;
struct api_waiting; /* opaque */

#define API_WAIT_MS  5000 /* after its arrival the client learns that there is no leader */
#define API_WAIT_MAX 256  /* requests that wait at a time; one more is answered at once */

/** api_waiting_new() - @loop is borrowed; requests wait for @ms milliseconds at most. */
struct api_waiting *api_waiting_new(struct uv_loop_s *loop, unsigned ms);
/** api_waiting_free() - answers those still waiting with 503. NULL is legal. */
void api_waiting_free(struct api_waiting *w);
/**
 * api_wait() - hold a request back
 * @reason: copied; the answer (500) when nothing changes in time
 *
 * For requests of which certainly nothing was done: they are started from the beginning.
 */
void api_wait(struct api_waiting *w, struct http_request *req, const char *reason);
/** api_wait_status() - the same, with another HTTP @status for that answer. */
void api_wait_status(struct api_waiting *w, struct http_request *req, int status,
                     const char *reason);
/** api_wait_over() - start all of them again; those for which it is too early wait on, each with
 * the deadline it had. */
void api_wait_over(struct api_waiting *w);
/** api_wait_count() - how many wait. */
size_t api_wait_count(const struct api_waiting *w);

#endif
