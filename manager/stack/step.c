/* SPDX-License-Identifier: Apache-2.0
 * step.c - how every step reads and writes the record of its stack, and the invariants of that record. */
#include <assert.h>

#include "manager/stack/steps.h"
#include "proto/pb.h"

#define TO(phase) (1u << STACK_PHASE(phase))

/* README.md has the drawing. One step may pass through REMOVING, if there is nothing to remove. */
static const unsigned next_phases[] = {
    [STACK_PHASE(APPLYING)] = TO(APPLYING) | TO(VERIFYING) | TO(FAILED),
    [STACK_PHASE(VERIFYING)] = TO(APPLYING) | TO(VERIFYING) | TO(REMOVING) | TO(DONE) | TO(FAILED),
    [STACK_PHASE(REMOVING)] = TO(REMOVING) | TO(DONE),
    [STACK_PHASE(DONE)] = TO(DONE),
    [STACK_PHASE(FAILED)] = TO(VERIFYING) | TO(REMOVING) | TO(DONE) | TO(FAILED),
};

/* Only what a step changes is asserted, because the stored record is input. */
static void assert_move(const Swarm__V1__Stack *was, const Swarm__V1__Stack *s)
{
    const Swarm__V1__StackAttempt *from = was->attempt, *to = s->attempt;
    const bool withdraws = to->is_withdrawn && !from->is_withdrawn;

    assert(to->phase == from->phase || (next_phases[from->phase] & 1u << to->phase) != 0);
    /* Only a request replaces the attempt. */
    assert(s->serial == was->serial && to->revision == from->revision && to->kind == from->kind);
    /* A request has at most one withdrawal, and nothing else changes the pass or the target. */
    assert(to->is_withdrawn >= from->is_withdrawn && s->pass == was->pass + withdraws);
    assert(withdraws
               ? to->is_project && to->phase == STACK_PHASE(APPLYING) && to->failure != nullptr
               : s->target == was->target);
    /* Only the revision that the services have can become the good one. */
    assert(s->good == was->good || (s->good == s->target && s->good_pass == s->pass));
    assert(to->phase != STACK_PHASE(FAILED) || from->phase == to->phase || to->failure != nullptr);
}

void stack_step_begin(struct stack_step *x)
{
    const Swarm__V1__Stack *stored = stack_find(x->view, x->name);

    assert(txn_len(x->txn) == 0); /* a refusal must not take the changes of another stack with it */
    x->stack = stored != nullptr ? pb_clone(stored) : nullptr;
}

void stack_step_end(struct stack_step *x)
{
    const Swarm__V1__Resource *r = resource_find(x->view, RESOURCE_STACK, x->name);

    if (x->stack != nullptr && !txn_is_deleted(x->txn, r->meta->key) &&
        (txn_len(x->txn) > 0 || !pb_equal(x->stack, stack_of(x->view, r)))) {
        assert_move(stack_of(x->view, r), x->stack);
        resource_update(x->txn, r, x->stack);
    }
    pb_free(sw_steal(x->stack));
}
