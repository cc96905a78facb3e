/* SPDX-License-Identifier: Apache-2.0
 * watch.h - GET /stacks/{name}/watch and POST /services/watch: the progress of a request, until it has a result.
 * Leader only. */
#ifndef SWARM_MANAGER_API_STACK_WATCH_H
#define SWARM_MANAGER_API_STACK_WATCH_H

#include "common/http/http.h"
#include "manager/stack/judge.h"

struct api;

http_handler stack_on_watch, stack_on_watch_services; /* their arg is the struct api */

/** stack_watch_wake() - let the watches of the stack @name, or all if it is NULL, send what has changed. They do
 * so on a later turn of the loop, and are cut off if this manager no longer leads. */
void stack_watch_wake(struct api *a, const char *name);
/** stack_watch_stop() - cut off all watches. */
void stack_watch_stop(struct api *a);
/** stack_watch_source() - for a judge whose findings the watches of @a show. */
struct stack_judge_source stack_watch_source(struct api *a);

#endif
