/* SPDX-License-Identifier: Apache-2.0
 * describe.h - GET /stacks and GET /stacks/{name}, and what other responses say about a stack. */
#ifndef SWARM_MANAGER_API_STACK_DESCRIBE_H
#define SWARM_MANAGER_API_STACK_DESCRIBE_H

#include "manager/api/api_priv.h"
#include "manager/view/stack/state.h"

#define STACK_TEXT_MAX  2048 /* bytes */
#define STACK_NOT_FOUND "stack %s has no revisions"

/** stack_present_state() - stack_state() of @r, for which stack_of() is not NULL, or STACK_IS_PAUSED. */
enum stack_state stack_present_state(const struct api *a, const Swarm__V1__Resource *r);
/** stack_describe_state() - {"State", "Revision", "Failure", "CompletedSteps"} of @r. Returned. */
json_t *stack_describe_state(const struct api *a, const Swarm__V1__Resource *r);

#endif
