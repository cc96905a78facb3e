/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/migration.h"

#include "manager/view/each.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/compose.h"
#include "manager/view/stack/stack.h"

#define TASK(name) SWARM__V1__TASK_STATE__TASK_##name

bool stack_is_step(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackService *item = stack_member_item(v, s);

    return item != nullptr && item->is_step;
}

bool stack_task_is_under_way(const struct view_task *t)
{
    return task_is_live(t->t) && t->t->desired > TASK(READY) && status_state(t->t) >= TASK(READY) &&
           !view_task_is_away(t) && one_off_of(t->t) == nullptr;
}

/* The task that shows this may have been deleted, as after several failed attempts. */
static bool had_completed_before_request(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *m = stack_member(v, s);
    const Swarm__V1__Stack *stack = m != nullptr ? stack_find(v, m->stack) : nullptr;

    return stack != nullptr && stack_has_completed(stack_revision(stack, stack->attempt->previous),
                                                   s->spec->annotations->name);
}

bool stack_runs_to_completion(const struct view *v, const struct view_service *s)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    bool has_completed;

    if (s->s->cron != nullptr)
        return false;
    if (stack_is_step(v, s->s))
        return true;
    if (!mode_is_job(spec) && !compose_may_complete(spec))
        return false;
    has_completed = had_completed_before_request(v, s->s);
    service_each_task(t, s)
    {
        if (one_off_of(t->t) != nullptr)
            continue;
        /* A failed attempt says nothing, because it may be repeated. */
        if (status_state(t->t) == TASK(COMPLETE) || compose_is_server(spec, t->t) ||
            (status_state(t->t) == TASK(SHUTDOWN) && t->t->status->running_ns != 0))
            has_completed = status_state(t->t) == TASK(COMPLETE) && !compose_is_server(spec, t->t);
    }
    return has_completed;
}

const struct view_task *stack_find_migration(const struct view *v, const struct view_service *s)
{
    if (!stack_runs_to_completion(v, s))
        return nullptr;
    service_each_task(t, s)
    {
        if (stack_task_is_under_way(t))
            return t;
    }
    return nullptr;
}
