/* SPDX-License-Identifier: Apache-2.0
 * withdrawal.h - what a failed revision returns to, and what that means for the stack's data. Pure. verdict.c decides. */
#ifndef SWARM_MANAGER_STACK_WITHDRAWAL_H
#define SWARM_MANAGER_STACK_WITHDRAWAL_H

#include "manager/stack/draft.h"
#include "manager/stack/steps.h"

struct stack_withdrawal {     /* {0} is empty; release it with stack_withdrawal_fini() */
    uint64_t revision;        /* the number of the one that it returns to; 0: there is none */
    struct stack_draft draft; /* that revision, but with the services of @held as they are now */
    struct sw_strs held; /* they have written data under a newer image from outside (downgrade.h) */
    struct sw_strs images; /* that image, for each */
    uint64_t manifest;     /* of @draft, once it is stored */

    /* As in struct stack_observations. They are borrowed from the view or from this struct. */
    const char *writing, *only_writer, *converting, *refused;
};

/** stack_withdrawal_plan() - fill the empty @w, for a failure of the service @failed or of "". */
void stack_withdrawal_plan(const struct stack_step *x, const char *failed,
                           struct stack_withdrawal *w);
/** stack_withdrawal_store() - add the items that a revision of its own needs to the transaction.
 * Return: false if they need a transaction of their own, after which the step must be repeated. */
bool stack_withdrawal_store(struct stack_step *x, struct stack_withdrawal *w);
/** stack_withdrawal_begin() - begin the pass of the stored @w. */
void stack_withdrawal_begin(struct stack_step *x, const struct stack_withdrawal *w);
void stack_withdrawal_fini(struct stack_withdrawal *w);

#endif
