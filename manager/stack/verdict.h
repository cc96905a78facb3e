/* SPDX-License-Identifier: Apache-2.0
 * verdict.h - the verdict on a revision: one function from observations to a decision. Pure.
 *
 * README.md has its table. The loop stores the decision in the stack's record, from which the deploy, "swarm status" and
 * the page read it (manager/view/stack/state.h). */
#ifndef SWARM_MANAGER_STACK_VERDICT_H
#define SWARM_MANAGER_STACK_VERDICT_H

#include "manager/stack/judge.h"

struct stack_observations {       /* names are those of services, borrowed; NULL if there is none */
    enum stack_finding finding;   /* on all services together */
    bool is_overdue;              /* nothing has made progress for StackAttempt.patience_ns */
    bool changes_work;            /* those that the revision has changed do */
    bool awaits_only_others;      /* likewise, and no service that is pending has a route */
    bool is_withdrawal;           /* the pass */
    bool has_failed;              /* the pass has ended so before */
    bool is_modified;             /* a service that it has changed was changed by hand since */
    enum stack_route_fault route; /* if the answer of a route is the reason */
    bool may_withdraw; /* the request asks for that, and the pass is not the withdrawal itself */

    /* These cost more. They count, and are observed, only if stack_verdict_considers_return(). */
    bool nothing_worked;   /* there is no revision to return to */
    bool is_restored;      /* the cluster's state, during the pass */
    bool is_not_caused;    /* by this revision */
    const char *stated_by; /* it has failed, and its failure action is "pause" or "continue" */
    const char
        *migrating;      /* a step that runs, or another migration that a withdrawal would affect */
    const char *writing; /* a task that would be replaced is still starting, and may be writing */
    const char *only_writer; /* likewise, and the writes are known to be its own */
    const char
        *converting; /* it may have converted its data, and cannot stay while the others return */
    const char *refused; /* the checks of data refuse its return */
};

enum stack_decision {
    STACK_WAIT,
    STACK_ACCEPT,
    STACK_PAUSE, /* until a user promotes the update */
    STACK_WITHDRAW,
    STACK_FAIL, /* the revision stays */
};

struct stack_verdict {
    enum stack_decision decision;
    Swarm__V1__StackFailure__Hold hold; /* for STACK_FAIL: why it is not withdrawn */
    bool has_worked;                    /* the revision becomes the good one */
    const char *held_by;                /* a name of the observations, or NULL */
};

/** stack_verdict_considers_return() - true if the decision depends on the second part of @o. */
bool stack_verdict_considers_return(const struct stack_observations *o);
/** stack_verdict() - the first row of the table that applies to @o. */
struct stack_verdict stack_verdict(const struct stack_observations *o);

#endif
