/* SPDX-License-Identifier: Apache-2.0
 * loop.h - the leader's loop that carries out the requests to stacks. README.md has its phases. */
#ifndef SWARM_MANAGER_API_STACK_LOOP_H
#define SWARM_MANAGER_API_STACK_LOOP_H

#include "manager/leader/runner.h"

struct api;

extern const struct leader_loop_ops stack_loop_ops;

/** stack_loop_new() - the loop's state. *@api must be set before the loop starts, and stay until it has stopped. */
void *stack_loop_new(struct api *const *api, struct leader_loop *loop);

#endif
