/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/state.h"

#include "manager/view/stack/compose.h"
#include "manager/view/stack/port_handover.h"

enum stack_state stack_state(const Swarm__V1__Stack *s)
{
    const Swarm__V1__StackAttempt *a = s->attempt;

    if (a->phase == STACK_PHASE(FAILED))
        return STACK_IS_FAILED;
    if (a->is_withdrawn)
        return a->phase == STACK_PHASE(DONE) ? STACK_IS_WITHDRAWN : STACK_IS_WITHDRAWING;
    if (a->phase == STACK_PHASE(REMOVING))
        return STACK_IS_REMOVING;
    if (a->phase == STACK_PHASE(DONE))
        return STACK_IS_DONE;
    return a->phase == STACK_PHASE(APPLYING) ? STACK_IS_APPLYING : STACK_IS_VERIFYING;
}

const char *stack_state_name(enum stack_state state)
{
    static const char *const names[] = { "applying", "verifying", "removing",  "withdrawing",
                                         "paused",   "done",      "withdrawn", "failed" };

    return names[state];
}

const Swarm__V1__StackFailure *stack_failure(const Swarm__V1__Stack *s)
{
    const Swarm__V1__StackAttempt *a = s->attempt;

    return a->is_withdrawn || a->phase == STACK_PHASE(FAILED) ? a->failure : NULL;
}

bool stack_changes_work(const Swarm__V1__Stack *s)
{
    return s->attempt->phase == STACK_PHASE(FAILED) && !s->attempt->is_withdrawn &&
           s->good_pass == s->pass;
}

bool stack_is_replacing(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *m = stack_member(v, s);
    const Swarm__V1__Stack *stack = m != NULL ? stack_find(v, m->stack) : NULL;

    if (stack == NULL || stack->attempt->phase > STACK_PHASE(VERIFYING))
        return false;
    /* A new service may take a route from another one, which has visitors. */
    if (s->meta->key >= stack->first_new_key)
        return stack_handover_to(v, s) != nullptr ||
               (stack->good != 0 && s->spec->endpoint != nullptr && s->spec->endpoint->routed);
    /* A withdrawal is the second pass of its request. */
    return m->replaced_pass + (stack->attempt->is_withdrawn ? 1 : 0) >= stack->pass;
}

bool stack_awaits_verdict(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *m = compose_applies(s->spec) ? stack_member(v, s) : nullptr;
    const Swarm__V1__Stack *stack = m != nullptr ? stack_find(v, m->stack) : nullptr;

    return stack != nullptr && stack->attempt->phase <= STACK_PHASE(VERIFYING);
}
