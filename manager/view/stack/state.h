/* SPDX-License-Identifier: Apache-2.0
 * state.h - the state of a stack as users see it. Pure. */
#ifndef SWARM_MANAGER_VIEW_STACK_STATE_H
#define SWARM_MANAGER_VIEW_STACK_STATE_H

#include "manager/view/stack/stack.h"

enum stack_state {
    STACK_IS_APPLYING,
    STACK_IS_VERIFYING,
    STACK_IS_REMOVING,
    STACK_IS_WITHDRAWING,
    /* The last request has a result. */
    STACK_IS_PAUSED, /* it is not stored: only the leader can tell it from the states above */
    STACK_IS_DONE,
    STACK_IS_WITHDRAWN,
    STACK_IS_FAILED,
};

/** stack_state() - by the stored attempt of @s. */
enum stack_state stack_state(const Swarm__V1__Stack *s);
/** stack_state_name() - static, as in the API. */
const char *stack_state_name(enum stack_state state);
/** stack_failure() - why the requested revision has failed. Borrowed; NULL if it has not, or works by now. */
const Swarm__V1__StackFailure *stack_failure(const Swarm__V1__Stack *s);
/** stack_changes_work() - true if the requested revision of @s has worked, and only another service keeps the stack failed. */
bool stack_changes_work(const Swarm__V1__Stack *s);
/** stack_is_replacing() - true if a deploy, withdrawal or rollback that has no result yet has replaced the tasks
 * of @s, or has created it with a route, or with the port of a service that it has removed. A first deploy replaces nothing.
 * A change of the stack's record never makes it true, but one of the service's StackMember does. */
bool stack_is_replacing(const struct view *v, const Swarm__V1__Service *s);
/** stack_awaits_verdict() - true if @s belongs to a project whose last request has no result yet. */
bool stack_awaits_verdict(const struct view *v, const Swarm__V1__Service *s);

#endif
