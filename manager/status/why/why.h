/* SPDX-License-Identifier: Apache-2.0
 * why.h - answers HTTP requests for a report on why a service does not run as specified.
 *
 * Reports are made one at a time, a slice in each turn of the loop, because each needs tables of
 * the size of the cluster. Loop thread only. */
#ifndef SWARM_MANAGER_STATUS_WHY_WHY_H
#define SWARM_MANAGER_STATUS_WHY_WHY_H

#include "common/http/http.h"
#include "manager/status/why/report.h"

#define WHY_QUEUE_MAX   32    /* requests; one more gets status 503 */
#define WHY_DEADLINE_MS 30000 /* from the arrival of a request; then it gets status 503 */

struct sw_turn_queue;
struct uv_loop_s;
struct why; /* opaque */

/**
 * why_new() - create an idle server
 * @loop:  borrowed
 * @view:  borrowed; observed while a report is being made
 * @turns: borrowed for the call, may be NULL; see turn_queue.h
 *
 * Return: release with why_free()
 */
struct why *why_new(struct uv_loop_s *loop, struct view *view, struct sw_turn_queue *turns);
/** why_free() - answer the waiting requests with status 503, and free @w. NULL is legal. */
void why_free(struct why *w);

/** why_serve() - finish @req with the report, now or later. @o: copied. */
void why_serve(struct why *w, struct http_request *req, const struct why_options *o);
/** why_refuse_all() - answer the waiting requests with status 503. */
void why_refuse_all(struct why *w);

#endif
