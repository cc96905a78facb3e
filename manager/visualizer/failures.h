/* SPDX-License-Identifier: Apache-2.0
 * failures.h - how often each replica has failed. Pure.
 *
 * A replica is a slot of a service, or a node of a global one; its tasks are its attempts. The
 * store keeps only the last few, so failures are counted here as they happen. After a start or a
 * snapshot the count begins with what the store still has.
 *
 * FAILURES_LOOP failures within FAILURES_WINDOW_MS begin a crash loop. It ends when none follows
 * for that long, or when the service is given something else to run. */
#ifndef SWARM_MANAGER_VISUALIZER_FAILURES_H
#define SWARM_MANAGER_VISUALIZER_FAILURES_H

#include "manager/view/view.h"

#define FAILURES_LOOP         3
#define FAILURES_WINDOW_MS    300000
#define FAILURES_REPLICAS_MAX 4000

struct failed_replica {
    uint64_t id; /* failures_replica() */
    uint64_t service;
    uint32_t count;
    int64_t at_ms[FAILURES_LOOP]; /* of the last failures, newest first; 0: none */
    uint32_t in_loop;             /* failures of its latest loop; 0: the last one was in none */
    int64_t loop_ms;              /* the first of those */
    uint64_t task;                /* that failed last, */
    int exit_code;                /* and how */
    char *error;                  /* may be NULL */
    uint64_t newest;              /* of its wanted tasks, else of all; as of failures_sweep() */
};

struct failures {           /* {0} is empty */
    struct sw_map replicas; /* id -> struct failed_replica, owned */
};

void failures_fini(struct failures *f);
/** failures_reset() - count anew from the tasks of @v. Without memory some go uncounted. */
void failures_reset(struct failures *f, const struct view *v);
/** failures_add() - look at one applied change. */
void failures_add(struct failures *f, const struct view_change *c);
/** failures_sweep() - forget replicas that are no more; one pass over all tasks. */
void failures_sweep(struct failures *f, const struct view *v);

/** failures_replica() - a number that the tasks of one replica have in common. */
uint64_t failures_replica(const Swarm__V1__Task *t);
/** failures_of() - of the task's replica, borrowed until the next change; NULL: it never failed. */
const struct failed_replica *failures_of(const struct failures *f, const Swarm__V1__Task *t);
/** failures_before() - how often its replica had failed before @t; 0 for attempts older than the
 * one that failed last. */
uint32_t failures_before(const struct failures *f, const Swarm__V1__Task *t);

#endif
