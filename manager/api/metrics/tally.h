/* SPDX-License-Identifier: Apache-2.0
 * tally.h - counts of tasks and events that follow the changes of the view. Pure.
 *
 * The counts of tasks are valid only after tally_count() has returned TALLY_COMPLETE, and until the
 * view next changes. The counts of events are always valid. */
#ifndef SWARM_MANAGER_API_METRICS_TALLY_H
#define SWARM_MANAGER_API_METRICS_TALLY_H

#include "common/metrics/histogram.h"
#include "manager/view/view.h"

#define TALLY_TASK_STATES 14

enum { TALLY_MORE = 0, TALLY_COMPLETE = 1 };

struct tally; /* opaque */

struct tally_service {
    /* Tasks that have not ended and have not been told to stop, on nodes that are not down. */
    uint64_t wanted;
    uint64_t running; /* those of them that are running */
    /* Events since tally_new(), while this manager was the leader: */
    uint64_t failures;  /* a task failed or was rejected */
    uint64_t restarts;  /* a task was created to replace one that ended by itself */
    uint64_t updates;   /* a rolling update began */
    uint64_t rollbacks; /* a rollback began */
};

/** tally_new() - start observing @v. @v and @leading are borrowed until tally_free(). */
struct tally *tally_new(struct view *v, const bool *leading);
void tally_free(struct tally *t); /* NULL is legal */

/** tally_count() - count one task that has not been counted yet.
 * Return: TALLY_COMPLETE if there was none; TALLY_MORE. */
[[nodiscard]] int tally_count(struct tally *t);
/** tally_is_complete() - true if tally_count() would have nothing to do. */
bool tally_is_complete(const struct tally *t);

/** tally_service() - the counts of the service with @key. */
struct tally_service tally_service(const struct tally *t, uint64_t key);
/** tally_tasks() - the number of tasks in the state number @i, which is below TALLY_TASK_STATES.
 * @name: set to Docker's name of that state; static. */
uint64_t tally_tasks(const struct tally *t, size_t i, const char **name);
/** tally_start_delay() - how long tasks took from their creation until they ran, without restart
 * delays. Borrowed. */
const struct sw_histogram *tally_start_delay(const struct tally *t);

#endif
