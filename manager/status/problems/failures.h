/* SPDX-License-Identifier: Apache-2.0
 * failures.h - count the failures of each replica and detect crash loops. Pure.
 *
 * A replica is a slot of a replicated service or a node of a global one; its tasks are its
 * attempts. The store keeps only the last few tasks, so failures are counted here as they happen.
 * After a restart or a snapshot, counting starts from the tasks that the store still has.
 *
 * An exit with 0 counts as a failure if the task is restarted rapidly: both the time for which it ran
 * and its configured restart delay are below FAILURES_RAPID_MS. Otherwise the service is taken to run
 * periodically on purpose.
 *
 * FAILURES_LOOP failures within FAILURES_WINDOW_MS start a crash loop. It ends when there is no
 * failure for that long, or when the service's task specification changes.
 *
 * A slower loop starts after FAILURES_LOOP intervals between failures that are too long for that, but
 * at most FAILURES_SLOW_MS. It ends after twice the longest interval. Only tasks that were healthy count
 * for it, because outages.h covers the others.
 *
 * Only the failures in the current run of a job are counted, and a stop resets the counts. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_FAILURES_H
#define SWARM_MANAGER_STATUS_PROBLEMS_FAILURES_H

#include "common/rules/service/verdict.h"
#include "manager/view/cursor.h"

#define FAILURES_LOOP         SW_LOOP_FAILURES
#define FAILURES_WINDOW_MS    SW_LOOP_WINDOW_MS
#define FAILURES_SLOW_MS      1800000
#define FAILURES_RAPID_MS     30000
#define FAILURES_REPLICAS_MAX 4000

struct failed_replica {
    uint64_t id; /* failures_replica() */
    uint64_t service;
    int64_t at_ms[FAILURES_LOOP]; /* times of the last failures, newest first; 0 if none */
    /* failures in its latest crash loop; 0 if the last failure was not part of one */
    uint32_t in_loop;
    int64_t loop_ms;     /* time of the first failure in that loop */
    int64_t loop_end_ms; /* when that loop ends unless there is another failure */
    struct slow_failures {
        uint32_t intervals, failures;
        int64_t first_ms, longest_ms;
    } slow;
    uint64_t task;         /* key of the task that failed last */
    uint64_t spec_version; /* of that task */
    uint32_t of_version;   /* consecutive failures with that version */
    int exit_code;         /* of that task */
    char *error;           /* of that task; may be NULL */
    bool completed;        /* that task exited with 0 */
    /* its newest task, preferring those that should run; set by failures_sweep_task() */
    uint64_t newest;
    bool newest_wanted;
    uint64_t swept;   /* the last sweep that found a task of it */
    uint64_t counted; /* the sweep during or after which its last failure was counted */
};

struct failures {               /* {0} is empty */
    const struct view *view;    /* of the counted tasks; borrowed */
    struct sw_map replicas;     /* id -> struct failed_replica, owned */
    struct sw_map outages;      /* service key -> a map of its replicas, owned; see outages.h */
    uint64_t sweep;             /* the number of the current or last sweep */
    struct view_cursor recount; /* open from failures_reset() until all tasks are counted */
    uint64_t recount_end;       /* tasks from this key on are newer than the recount */
};

void failures_fini(struct failures *f);
/** failures_reset() - begin to recount from the tasks in @v, which is borrowed. */
void failures_reset(struct failures *f, const struct view *v);
/** failures_recount() - continue the recount with up to @max tasks. Return: true if more remain. */
bool failures_recount(struct failures *f, size_t max);
/** failures_add() - update the counts for one applied change. */
void failures_add(struct failures *f, const struct view *v, const struct view_change *c);
/** failures_sweep_begin(), _task(), _end() - find the newest task of each replica of one service,
 * and forget the replicas that no longer exist. Pass all its tasks in the order of their keys. */
void failures_sweep_begin(struct failures *f);
void failures_sweep_task(struct failures *f, const Swarm__V1__Task *t);
void failures_sweep_end(struct failures *f, uint64_t service);

/** failures_replica() - an id that all tasks of one replica share. */
uint64_t failures_replica(const struct view *v, const Swarm__V1__Task *t);
/** failures_of() - the record of the task's replica, borrowed until the next change; NULL if it has
 * never failed. */
const struct failed_replica *failures_of(const struct failures *f, const Swarm__V1__Task *t);
/** failures_before() - how often the replica had failed with the specification of task @t before it. It is 0
 * for tasks older than the last failed one. */
uint32_t failures_before(const struct failures *f, const Swarm__V1__Task *t);

#endif
