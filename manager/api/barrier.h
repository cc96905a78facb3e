/* SPDX-License-Identifier: Apache-2.0
 * barrier.h - hold a request until a quorum has confirmed that this manager is still the leader.
 *
 * A leader that is cut off does not know at once that another one has been elected. Without the
 * confirmation it would answer from a view that lacks the new leader's writes.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", section 6.4. */
#ifndef SWARM_MANAGER_API_BARRIER_H
#define SWARM_MANAGER_API_BARRIER_H

#include "manager/api/api.h"

struct api_barrier; /* opaque */

/** api_barrier_new() - @a is borrowed. */
struct api_barrier *api_barrier_new(struct api *a);
/** api_barrier_free() - requests that still wait go to api_put_off(). NULL is legal. */
void api_barrier_free(struct api_barrier *b);
/**
 * api_barrier_pass() - ask for the confirmation, unless @req has it
 *
 * Return: true if the handler may go on. Otherwise the request has been taken over: its handler
 * runs again once it is confirmed, or it goes to api_put_off().
 */
bool api_barrier_pass(struct api_barrier *b, struct http_request *req);

#endif
