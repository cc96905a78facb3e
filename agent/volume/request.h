/* SPDX-License-Identifier: Apache-2.0
 * request.h - for drivers: a request completes when all its parts have, or at the first error. */
#ifndef SWARM_AGENT_VOLUME_REQUEST_H
#define SWARM_AGENT_VOLUME_REQUEST_H

#include "agent/volume/mounts.h"
#include "agent/volume/plugin/client/call.h"

#define CHANGE_WAIT_MS (2 * PLUGIN_CALL_MS + PLUGIN_WAIT_MS) /* enough for a Create and a Mount */

/** volume_request_new() - @optional: neither the deadline nor a failed part is an error. */
struct volume_request *volume_request_new(struct volumes *all, uint64_t wait_ms, bool optional,
                                          volume_done *done, void *arg);
/** volume_request_add_part() - @r stays allocated until volume_request_end_part(). Return: @r. */
struct volume_request *volume_request_add_part(struct volume_request *r);
void volume_request_end_part(struct volume_request *r, const struct sw_err *err);
void volume_request_fail(struct volume_request *r, const struct sw_err *err);
/** volume_request_is_over() - whether nobody waits for the remaining parts. */
bool volume_request_is_over(const struct volume_request *r);
/** volume_requests_abort() - fail all requests now. They must have no parts left. */
void volume_requests_abort(struct volumes *all);

#endif
