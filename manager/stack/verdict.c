/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/verdict.h"

static struct stack_verdict decide(enum stack_decision decision)
{
    return (struct stack_verdict){ .decision = decision };
}

static struct stack_verdict stay(Swarm__V1__StackFailure__Hold hold, const char *by)
{
    return (struct stack_verdict){ .decision = STACK_FAIL, .hold = hold, .held_by = by };
}

static bool fails(const struct stack_observations *o)
{
    return !o->has_failed &&
           (o->finding == STACK_FAILED || (o->finding == STACK_PENDING && o->is_overdue));
}

bool stack_verdict_considers_return(const struct stack_observations *o)
{
    return fails(o) && o->may_withdraw && !o->changes_work;
}

struct stack_verdict stack_verdict(const struct stack_observations *o)
{
    /* A failed revision stays failed if a user corrects one of its services by hand. */
    if (o->has_failed && o->is_modified)
        return decide(STACK_WAIT);
    if (o->finding == STACK_READY ||
        (o->changes_work && o->is_withdrawal && (fails(o) || o->has_failed)))
        return (struct stack_verdict){ .decision = STACK_ACCEPT, .has_worked = true };
    if (o->finding == STACK_PAUSED)
        return decide(STACK_PAUSE);
    if (!fails(o))
        return (struct stack_verdict){ .decision = STACK_WAIT,
                                       .has_worked = o->awaits_only_others ||
                                                     (o->has_failed && o->changes_work) };
    if (o->changes_work)
        return (struct stack_verdict){ .decision = STACK_FAIL,
                                       .hold = STACK_HOLD(NOT_CAUSED),
                                       .has_worked = true };
    if (!o->may_withdraw)
        return stay(STACK_HOLD(NONE), nullptr);
    if (o->nothing_worked)
        return stay(STACK_HOLD(NOTHING_WORKED), nullptr);
    /* Its tasks may be held, and the data may be that of a later time than the state. */
    if (o->is_restored)
        return stay(STACK_HOLD(RESTORED), nullptr);
    if (o->route == STACK_ROUTE_STILL_BROKEN || o->is_not_caused)
        return stay(STACK_HOLD(NOT_CAUSED), nullptr);
    if (o->stated_by != nullptr)
        return stay(STACK_HOLD(STATED), o->stated_by);
    /* The end of a migration decides what the message must say, and ending it could damage the data. */
    if (o->migrating != nullptr)
        return o->is_overdue ? stay(STACK_HOLD(DATA), o->migrating) : decide(STACK_WAIT);
    if (o->writing != nullptr && !o->is_overdue)
        return decide(STACK_WAIT);
    if (o->only_writer != nullptr)
        return stay(STACK_HOLD(DATA), o->only_writer);
    if (o->converting != nullptr)
        return stay(STACK_HOLD(DATA), o->converting);
    if (o->refused != nullptr)
        return stay(STACK_HOLD(REFUSED), o->refused);
    return decide(STACK_WITHDRAW);
}
