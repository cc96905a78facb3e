/* SPDX-License-Identifier: Apache-2.0
 * revision.c - the list of a stack's revisions, and which of them a withdrawal returns to. */
#include <string.h>

#include "manager/stack/steps.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/stack/migration.h"
#include "proto/pb.h"

Swarm__V1__StackRevision *stack_add_revision(Swarm__V1__Stack *s, uint64_t manifest,
                                             uint64_t fingerprint, int64_t now_ns)
{
    Swarm__V1__StackRevision *r = pb_new(&swarm__v1__stack_revision__descriptor);

    r->number = s->n_revisions > 0 ? s->revisions[s->n_revisions - 1]->number + 1 : 1;
    r->manifest = manifest;
    r->fingerprint = fingerprint;
    r->time_ns = (uint64_t)now_ns;
    pb_add(&s->n_revisions, &s->revisions, r);
    return r;
}

void stack_take_completed(Swarm__V1__StackRevision *to, const Swarm__V1__StackRevision *from)
{
    for (size_t i = 0; from != nullptr && i < from->n_completed; i++) {
        if (!stack_has_completed(to, from->completed[i]))
            pb_add(&to->n_completed, &to->completed, sw_strdup(from->completed[i]));
    }
}

/* Return: the number of the revision to which a rollback from the good one leads, or 0. */
static uint64_t before_good(const Swarm__V1__Stack *s)
{
    Swarm__V1__Stack at_good = *s;

    at_good.target = s->good;
    return stack_previous(&at_good) != nullptr ? stack_previous(&at_good)->number : 0;
}

void stack_drop_old_revisions(Swarm__V1__Stack *s)
{
    const Swarm__V1__StackRevision *target = stack_revision(s, s->target);
    const uint64_t fingerprint = target != nullptr ? target->fingerprint : 0;
    const uint64_t earlier = before_good(s);
    size_t n = 0;

    for (size_t i = 0; i < s->n_revisions; i++) {
        const uint64_t number = s->revisions[i]->number;

        /* A rollback that leaves a service as it is names a command with the restored revision. */
        if (i + STACK_REVISIONS_MAX >= s->n_revisions || number == s->good || number == earlier ||
            number == s->attempt->previous ||
            (number == s->attempt->restores && s->revisions[i]->fingerprint != fingerprint))
            s->revisions[n++] = s->revisions[i];
        else
            pb_free(s->revisions[i]);
    }
    s->n_revisions = n;
}

/* ---- what ran before a request --------------------------------------------------------------- */

/* False if its update still waits, as for a step that has failed. */
static bool has_been_tried(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (status_state(t->t) >= SWARM__V1__TASK_STATE__TASK_RUNNING &&
            status_state(t->t) != SWARM__V1__TASK_STATE__TASK_SHUTDOWN &&
            spec_is_current(view_task_spec(t, nullptr), s->s->spec))
            return true;
    }
    return false;
}

static void add_sick(Swarm__V1__StackAttempt *a, const char *name)
{
    pb_add(&a->n_sick, &a->sick, sw_strdup(name));
}

void stack_note_previous(const struct view *v, const char *name, const Swarm__V1__Stack *s,
                         uint64_t running, Swarm__V1__StackAttempt *next)
{
    SW_CLEANUP(keys_fini) struct keys all = { 0 };
    const Swarm__V1__StackAttempt *last = s->attempt;
    const bool has_failed = last != nullptr && last->phase == STACK_PHASE(FAILED);
    const Swarm__V1__StackFailure *failure = !has_failed          ? nullptr
                                             : last->is_withdrawn ? last->withdrawal_failure
                                                                  : last->failure;

    next->base_pass = s->pass;
    next->previous = running;
    if (running == s->good)
        return;
    if (last != nullptr &&
        (last->phase <= STACK_PHASE(VERIFYING) || last->is_unwritten || running == s->target)) {
        next->base_pass = last->base_pass;
        next->previous = last->previous;
        for (size_t i = 0; i < last->n_sick; i++)
            add_sick(next, last->sick[i]);
        return;
    }
    stack_list_services(v, name, &all);
    for (size_t i = 0; i < all.n; i++) {
        const struct view_service *each = view_service(v, all.v[i]);
        const char *its = each->s->spec->annotations->name;

        if (stack_service_serves(each, stack_is_step(v, each->s)) &&
            (failure == nullptr || failure->hold == STACK_HOLD(NOT_CAUSED) ||
             strcmp(failure->service, its) != 0))
            continue;
        add_sick(next, its);
        if (last != nullptr && stack_has_changed(s, stack_member(v, each->s)) &&
            !has_been_tried(each))
            next->base_pass = last->base_pass;
    }
}

uint64_t stack_return_target(const Swarm__V1__Stack *s, const char *failed)
{
    const Swarm__V1__StackAttempt *a = s->attempt;
    bool has_served = a->previous > s->good && stack_revision(s, a->previous) != nullptr;

    for (size_t i = 0; i < a->n_sick; i++)
        has_served &= strcmp(a->sick[i], failed) != 0;
    return has_served ? a->previous : stack_revision(s, s->good) != nullptr ? s->good : 0;
}
