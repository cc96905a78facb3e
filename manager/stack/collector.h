/* SPDX-License-Identifier: Apache-2.0
 * collector.h - the leader's loop that deletes what no stack needs any more: items, members, the files of projects,
 * and the records of stacks without services. Pure. It decides when to look, and collect.c what is needed. */
#ifndef SWARM_MANAGER_STACK_COLLECTOR_H
#define SWARM_MANAGER_STACK_COLLECTOR_H

#include "manager/stack/steps.h"

struct stack_collector { /* set @view, which is borrowed, and zero the rest */
    const struct view *view;

    struct sw_strs untidy;  /* the stacks that may have something to collect */
    int64_t sweep_ns;       /* when all may; 0: never */
    bool has_unused_chunks; /* possibly */
    bool has_unused_inputs; /* of removed stacks; possibly */
};

/* These are those of struct leader_loop_ops. @now_ns is of the wall clock. */
bool stack_collector_is_needed(const struct view *v);
void stack_collector_start(struct stack_collector *l, int64_t now_ns);
void stack_collector_stop(struct stack_collector *l);
bool stack_collector_on_change(struct stack_collector *l, const struct view_change *c);
/** @indexes_are_undecided: the log may have indexes that the view does not show yet. No chunk is deleted then, because
 * the deletion would follow the answer that it is stored. */
int64_t stack_collector_step(struct stack_collector *l, int64_t now_ns, bool indexes_are_undecided,
                             struct txn *txn);

#endif
