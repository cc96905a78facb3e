/* SPDX-License-Identifier: Apache-2.0
 * orchestrator.h - which tasks should exist, and in which state they should be.
 *
 * How it works. A service's tasks fall into slots: numbers for replicated services and jobs, nodes
 * for global ones. All decisions are taken from what a slot holds now, never from the event that
 * changed it, hence a lost or repeated event does no harm and a new leader decides the same:
 *
 *   restart.c    a wanted task ended or lost its node
 *   update.c     tasks are of an older specification
 *   succeed.c    an old task must hand over to its replacement
 *   drain.c      several running tasks have to leave their nodes
 *   scale.c      there are too few or too many slots
 *   stop.c       the service is stopped, or was started again
 *   global.c     a node became fit or unfit for the service
 *   one_off.c    the task of "service run" has ended, or must end
 *   job.c        completions are missing
 *   cron.c       a scheduled run of a job is due, or has ended
 *   dependency.c a task must wait for other services
 *   project_files.c  tasks with one project volume have different files
 *   first_start.c  a new service has a deadline
 *   move.c       the scheduler wants a running task on another node
 *   volume_move.c  a task's volumes are being moved to another node
 *   enforcer.c   a node's tasks no longer fit it
 *   reaper.c     there is more history than is kept
 *
 * The cache of slots (cache.h) is fed by orchestrator_note() and holds keys and numbers only; a
 * step looks at the slots and services marked dirty, never at all tasks.
 *
 * Pure: time and random numbers come with the call, changes go into the collection. One thread. */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_ORCHESTRATOR_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_ORCHESTRATOR_H

#include <stdint.h>

#include "manager/view/txn.h"
#include "manager/view/view.h"

struct orchestrator; /* opaque */

/* Defaults: SwarmKit api/defaults/service.go. */
#define ORCH_RESTART_DELAY_NS (5 * 1000000000ll)
/* how long to wait for an old task after its grace period */
#define ORCH_OLD_TASK_LIMIT_NS (60 * 1000000000ll)
/* how long a drain waits for one replacement, in addition to its grace and start periods */
#define ORCH_DRAIN_WAIT_NS (300 * 1000000000ll)
/* tolerated difference between the clocks of leaders */
#define ORCH_CLOCK_SLACK_NS (60 * 1000000000ll)
#define ORCH_TASK_HISTORY   5
/* What a node that is DOWN so long ran is given up, addresses and all. */
#define ORCH_ORPHAN_NS (24 * 3600 * 1000000000ll)

/** orchestrator_new() - knows nothing until orchestrator_reset(). */
struct orchestrator *orchestrator_new(void);
void orchestrator_free(struct orchestrator *o);

/** orchestrator_note() - an applied change, from a view observer. Cheap. */
void orchestrator_note(struct orchestrator *o, const struct view_change *c);

/** orchestrator_reset() - leadership was gained or a snapshot restored: take everything from the
 * view at the next step. */
void orchestrator_reset(struct orchestrator *o);

/** orchestrator_retry() - @failed, taken from a collection of ours, did not apply: whatever it
 * touches is looked at again at the next step. */
void orchestrator_retry(struct orchestrator *o, const struct view *v,
                        const Swarm__V1__Transaction *failed);

struct orchestrator_sessions {
    /** is_connected() - true if @node has a session with this leader, so that the stored statuses of
     * its tasks are from its current boot. */
    bool (*is_connected)(void *arg, uint64_t node);
    void *arg;
};

/** orchestrator_set_sessions() - @sessions is copied. Without it, every node counts as connected. */
void orchestrator_set_sessions(struct orchestrator *o,
                               const struct orchestrator_sessions *sessions);

/** orchestrator_set_clock_lead() - for the next step, by how many nanoseconds its @now_ns is ahead
 * of the wall clock, which schedules follow. That happens when the wall clock is set back. */
void orchestrator_set_clock_lead(struct orchestrator *o, int64_t lead_ns);

/**
 * orchestrator_step() - decide on everything that is dirty
 * @now_ns: the leader's clock, never decreasing between calls
 * @txn:    changes are added, with a mark behind each group that must stay together
 *
 * May be called at any time; without news it changes nothing.
 * Return: when to call again at the latest, ns; 0: not before the next note.
 */
int64_t orchestrator_step(struct orchestrator *o, const struct view *v, int64_t now_ns,
                          struct txn *txn);

#endif
