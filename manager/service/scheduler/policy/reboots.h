/* SPDX-License-Identifier: Apache-2.0
 * reboots.h - advance the records of planned reboots (manager/view/node/reboot.h).
 *
 * While a record is PREPARING, the node's tasks are examined five times a second, and those that can
 * move get a Task.move_to. The orchestrator carries a move out or cancels it (orchestrator/move.c), so a
 * task keeps running if its replacement fails. The record becomes PREPARED when no move is in progress
 * or possible, and gets an error when one has failed REBOOTS_ATTEMPTS times. The attempts are not
 * stored, so a new leader counts again. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_REBOOTS_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_REBOOTS_H

#include "common/base/map.h"
#include "common/base/time.h"
#include "manager/view/txn.h"

#define REBOOTS_ATTEMPTS 3
/* A node that is still ready after this time in the stage STOPPING is not shutting down. Its record is
 * removed, so that its tasks get traffic again. */
#define REBOOTS_SHUTDOWN_NS (120 * SW_NS_PER_S)

struct scheduler;

struct reboots {            /* all zero: empty */
    struct sw_map nodes;    /* the set of the keys of nodes that have a record */
    struct sw_map attempts; /* task key -> struct attempts, owned */
    int64_t awake_ns;       /* the time of this leader's first step */
    int64_t examined_ns;    /* when the tasks were last examined */
};

/** reboots_fini() - forget everything. @r can be used again. */
void reboots_fini(struct reboots *r);
/** reboots_note() - an applied change. Cheap. */
void reboots_note(struct reboots *r, const struct view_change *c);
/** reboots_step() - add the moves and the changes of records to @txn.
 * Return: the time at which to call again, on the clock of @now_ns; 0: only after
 * reboots_note(). */
int64_t reboots_step(struct scheduler *s, const struct view *v, int64_t now_ns, struct txn *txn);

#endif
