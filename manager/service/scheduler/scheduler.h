/* SPDX-License-Identifier: Apache-2.0
 * scheduler.h - on which node a pending task goes.
 *
 * How it works. A table of nodes (struct of arrays: free CPU and memory, number of active tasks)
 * and the list of unplaced tasks are kept up to date by scheduler_note(). A step groups unplaced
 * tasks by (service, specification version), and chooses for each task among the nodes that pass
 * the filters (place.h): fewest tasks of this service, then fewest tasks, then most free resources,
 * then the older node. Global tasks come with their node and are only checked.
 *
 * Groups take turns, and at first go only to nodes that have no task of their service, so that one
 * service does not take all of a scarce capacity. A replacement that fits nowhere else may be
 * prepared in the place of its predecessor (Task.in_place).
 *
 * A task that fits nowhere stays PENDING with the reason in its status, and is tried again when a
 * node or a resource changes.
 *
 * Pure: time comes with the call, changes go into the collection. One thread.
 * Source: SwarmKit manager/service/scheduler. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_SCHEDULER_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_SCHEDULER_H

#include <stdint.h>

#include "manager/view/txn.h"
#include "manager/view/view.h"

struct scheduler; /* opaque */

#define SCHED_MAX_FAILURES      5 /* as many in the window below put a node last */
#define SCHED_FAILURE_WINDOW_NS (300 * 1000000000ll)
#define SCHED_TASKS_PER_STEP    1000 /* so that a step fits one turn of the event loop */
#define SCHED_NODES_PER_TASK    32 /* so many nodes are looked at in the time of placing one task */
#define SCHED_RETRY_NS          (100 * 1000000ll) /* between two tries of what fitted nowhere */

struct scheduler *scheduler_new(void); /* NULL: memory is gone */
void scheduler_free(struct scheduler *s);
/** scheduler_note(), scheduler_reset(), scheduler_retry(): as in orchestrator.h. */
void scheduler_note(struct scheduler *s, const struct view_change *c);
void scheduler_reset(struct scheduler *s);
void scheduler_retry(struct scheduler *s, const struct view *v,
                     const Swarm__V1__Transaction *failed);
/** scheduler_note_clock_jump() - the time of the next step is ahead by more than has really passed. */
void scheduler_note_clock_jump(struct scheduler *s);
/** scheduler_step() - place what is pending; also tasks that the allocator made PENDING in the same
 * @txn. As the allocator's only when the round before is decided. Return: as in orchestrator.h. */
int64_t scheduler_step(struct scheduler *s, const struct view *v, int64_t now_ns, struct txn *txn);

#endif
