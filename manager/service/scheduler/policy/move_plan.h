/* SPDX-License-Identifier: Apache-2.0
 * move_plan.h - which running tasks of a service should move, and to which nodes.
 *
 * Tasks that violate an affinity or anti-affinity of their service go first, each to the node that
 * a new task would get. So do tasks whose anti-affinity keeps a task of the other service pending,
 * since the result would otherwise depend on which service was created first.
 *
 * If none of those can move and the service is rebalanced, a task goes from one group of nodes to
 * another one that has at least two tasks fewer. The groups are the values of the first placement
 * preference, within those the values of the second one, and finally single nodes.
 *
 * Rebalancing ends, because each move lowers the sum of the squared task counts at one level and
 * leaves the levels above it unchanged. Moves for an affinity end, because their destinations
 * violate no rule and affinities form no cycle.
 *
 * A task with a volume that keeps its data on the node never moves, nor does one on a paused node.
 * Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_MOVE_PLAN_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_MOVE_PLAN_H

#include "common/base/buf.h"
#include "manager/service/scheduler/policy/policy.h"

struct move {
    const struct view_task *task; /* borrowed from the view */
    uint32_t to;                  /* node index */
};

struct move_plan {
    /* input; the pointers are borrowed */
    struct scheduler *s;
    const struct policy *policy;
    const struct view *view;
    int64_t now_ns;
    uint32_t avoided[MOVER_FAILURES_MAX]; /* indexes of nodes that are no destination */
    size_t n_avoided;

    /* output; zero before the call */
    struct move moves[SW_REBALANCE_PARALLELISM_MAX];
    size_t n_moves;
    bool lacks_room;  /* more moves may be possible when other tasks have ended */
    bool node_is_new; /* a node was left out because it has not been ready for the whole delay */
    size_t looks;     /* the tasks and nodes that were looked at are added */
};

/** move_plan_make() - choose at most as many moves as the service's parallelism allows. All wanted
 * tasks of the service must be running. The scheduler's tables are the same afterwards. */
void move_plan_make(struct move_plan *plan);

/** move_plan_has_local_data() - true if a folder or a volume keeps @vt on its node. An unwritten one does so
 * only if other slots use it too. The task's specification must be known. */
bool move_plan_has_local_data(const struct view *v, const struct view_task *vt);

/** move_plan_explain() - append to @out which task of @s is being moved, or else that volumes keep
 * tasks of a rebalanced service where they are, or nothing. For manager/status/why. */
void move_plan_explain(const struct view *v, const struct view_service *s, int64_t now_ns,
                       struct sw_buf *out);

/** move_plan_is_network_mount() - true if the driver options of @m name a network file system. */
bool move_plan_is_network_mount(const Swarm__V1__Mount *m);

#endif
