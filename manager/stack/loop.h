/* SPDX-License-Identifier: Apache-2.0
 * loop.h - the leader's loop that carries out the requests to stacks. Pure. README.md has its phases. */
#ifndef SWARM_MANAGER_STACK_LOOP_H
#define SWARM_MANAGER_STACK_LOOP_H

#include "manager/stack/steps.h"

struct stack_loop { /* set the first three, which are borrowed, and zero the rest */
    const struct view *view;
    struct stack_judge *judge;
    struct stack_writes writes;

    bool is_discarded; /* a result of the last step: its transaction must not be proposed */

    /* private */
    int64_t started_ns;
    uint64_t writer; /* the key of the record that the last step has written */
    size_t batch;
    bool is_removing; /* in the last step */
    struct {          /* why the store cannot take the next objects of a pass */
        uint64_t key, pass;
        struct sw_err err;
    } refused;
};

/* These are those of struct leader_loop_ops. @now_ns is of the wall clock. */
void stack_loop_start(struct stack_loop *l, int64_t now_ns);
void stack_loop_stop(struct stack_loop *l);
bool stack_loop_on_change(struct stack_loop *l, const struct view_change *c);
int64_t stack_loop_step(struct stack_loop *l, int64_t now_ns, struct txn *txn);
void stack_loop_on_refused(struct stack_loop *l, const struct sw_err *err);
void stack_loop_on_outcome(struct stack_loop *l, const struct sw_err *err);

#endif
