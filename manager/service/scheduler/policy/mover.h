/* SPDX-License-Identifier: Apache-2.0
 * mover.h - when running tasks are moved to other nodes, to restore an affinity or to rebalance.
 *
 * How it works. A service is checked once its delay has passed after a change that concerns it: of
 * the service or its tasks, of a service that it names, or of a node. If all its tasks run and no
 * update or move is in progress, move_plan.h chooses a batch of moves. Each is recorded as
 * Task.move_to, and the orchestrator carries it out or cancels it (orchestrator/move.c). That
 * changes tasks, which leads to the next check.
 *
 *   idle --a change--> CHANGED --the next step--> TIMER --the delay--> check
 *   check --> BLOCKED if a node lacks room, until something is freed; otherwise idle
 *
 * Failed moves are counted, so that a task that cannot start elsewhere is not tried forever. The
 * count is not stored: it restarts with a new leader, an update of the service, or a node that
 * becomes available. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_MOVER_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_MOVER_H

#include "manager/view/txn.h"

#define MOVER_FAILURES_PER_NODE 2 /* after which the node is no destination for the service */
#define MOVER_FAILURES_MAX      6 /* after which no task of the service is moved */

struct scheduler;

enum mover_state { MOVER_IDLE, MOVER_CHANGED, MOVER_TIMER, MOVER_BLOCKED };

struct mover_service { /* a member of struct policy */
    enum mover_state state;
    struct sw_list link;                 /* in the list of struct mover for @state */
    int64_t due_ns;                      /* MOVER_TIMER: when it is checked */
    uint32_t failed[MOVER_FAILURES_MAX]; /* the destinations of failed moves, as node indexes */
    size_t n_failed;
    uint64_t planned_version; /* of the specification at the last batch */
};

struct mover {
    struct sw_list changed, timers, blocked; /* mover_service.link */
    int64_t due_ns;                          /* no timer is earlier; 0 if there is none */
    bool check_all;                          /* a node or the links between services changed */
    bool node_arrived;                       /* one became available */
};

/** mover_init() - nothing to check; allocates nothing. */
void mover_init(struct mover *m);
/** mover_note() - an applied change that the tables of @s already reflect. Cheap. */
void mover_note(struct scheduler *s, const struct view_change *c);
/** mover_retry() - a change of a task of @service (a key) was refused. */
void mover_retry(struct scheduler *s, uint64_t service);
/** mover_unblock() - something was freed on a node. */
void mover_unblock(struct mover *m);
/** mover_step() - check the services that are due, as many as fit a step, and add their moves to
 * @txn. Return: when to call again, in ns; 0: after a note. */
int64_t mover_step(struct scheduler *s, const struct view *v, int64_t now_ns, struct txn *txn);

#endif
