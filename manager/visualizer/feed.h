/* SPDX-License-Identifier: Apache-2.0
 * feed.h - the texts of the event stream: everything once, then what changed.
 *
 * How it works: observes the view and notes the keys of changed objects; an event holds those
 * objects only, however large the cluster is. When more than FEED_DIRTY_MAX changed between two
 * events the feed says so once (feed_overflowed()) and everybody gets the whole state again, which
 * is bounded too: FEED_TASKS_MAX tasks at most, those that have not ended first. No I/O, no timers.
 *
 * Events (HTML standard, 9.2.6):
 *   event: state   {now, self, leader, cut, kept, nodes, services, tasks, changes, problems, spans,
 *                   output, hidden}
 *   event: change  {now, self, leader, cut, kept, nodes, services, tasks, changes, gone}: the new
 *                  changes only; all problems, or all spans, when one of them is different
 *   event: beat    {now}
 *
 * now:          this manager's clock, in ms
 * self, leader: Raft ids as text; "" if unknown
 * cut:          since when this manager has had no leader; 0 if it has one
 * kept:         the time at which the recorded history begins
 * output:       true if tasks include their last lines of output
 * hidden:       the number of tasks that were left out
 * gone:         the keys of deleted objects
 * See also state.h, changes.h, problems.h and spans.h. */
#ifndef SWARM_MANAGER_VISUALIZER_FEED_H
#define SWARM_MANAGER_VISUALIZER_FEED_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "common/base/err.h"
#include "manager/view/view.h"

#define FEED_TASKS_MAX 4000
#define FEED_DIRTY_MAX 1000

struct feed; /* opaque */

struct feed_options {
    struct view *view; /* borrowed, observed */
    /** now_ms() - the clock, milliseconds since 1970. */
    int64_t (*now_ms)(void);
    /** changed() - there is something to tell; called for every transaction. */
    void (*changed)(void *arg);
    void *arg;
};

int feed_new(struct feed **out, const struct feed_options *o, struct sw_err *err);
void feed_free(struct feed *f);

/** feed_set_raft() - Raft ids of this manager and of the leader, 0: unknown. */
void feed_set_raft(struct feed *f, uint64_t self, uint64_t leader);
/** feed_set_usage() - what a node uses now; told when it moved by a hundredth of what it has. */
void feed_set_usage(struct feed *f, uint64_t node, int64_t nano_cpus, int64_t memory_bytes);
/** feed_set_output() - choose whether tasks include their last lines of output. The default is
 * no. */
void feed_set_output(struct feed *f, bool output);

/** feed_judge() - recompute the problems, in one pass over all tasks. Call it after changed(), even
 * if there are no viewers.
 * Return: the time in ms after which it must be called again even without a change; 0 for
 * never. */
int64_t feed_judge(struct feed *f);
/** feed_expire() - discard history older than an hour. Call it periodically. */
void feed_expire(struct feed *f);

/** feed_past_json() - the state at the recorded moment for @at_ms (see past.h), with that moment as
 * "now". It has no changes, spans, cut or usage.
 * Return: a value to release with json_decref(); NULL if out of memory. */
json_t *feed_past_json(const struct feed *f, int64_t at_ms);
/** feed_state_json() - everything, as in the state event. json_decref(); NULL: memory. */
json_t *feed_state_json(const struct feed *f);
/** feed_state() - the state event. Return: sw_free(); NULL when memory is gone. */
char *feed_state(const struct feed *f);
/**
 * feed_change() - what changed since the last call or feed_forget()
 * @out: returned, sw_free(); NULL when there is nothing to tell
 *
 * Return: 0; -ENOMEM: what it would have told is lost, the whole state is due.
 */
int feed_change(struct feed *f, char **out);
/** feed_forget() - nobody listens, or all get the state: drop what was noted. */
void feed_forget(struct feed *f);
/** feed_overflowed() - too much changed to tell it one by one. Reset by feed_forget(). */
bool feed_overflowed(const struct feed *f);
/** feed_beat() - the beat event. sw_free(); NULL when memory is gone. */
char *feed_beat(const struct feed *f);

#endif
