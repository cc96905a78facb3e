/* SPDX-License-Identifier: Apache-2.0
 * routes.h - the requests that change a stack. README.md has the protocol. */
#ifndef SWARM_MANAGER_API_STACK_ROUTES_H
#define SWARM_MANAGER_API_STACK_ROUTES_H

#include "common/http/http.h"

struct api;
struct stack_judge;

/** api_stack_judge() - borrowed. The loop keeps its findings there, and the routes show them. */
struct stack_judge *api_stack_judge(const struct api *a);
/** api_stack_requests_stop() - answer the requests that are being checked with status 503. */
void api_stack_requests_stop(struct api *a);
/** api_stack_proposes_indexes() - whether the log may have indexes of chunks that the view does not show yet. */
bool api_stack_proposes_indexes(const struct api *a);

#endif
