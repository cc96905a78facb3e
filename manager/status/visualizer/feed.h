/* SPDX-License-Identifier: Apache-2.0
 * feed.h - the texts of the event stream: everything once, then what changed.
 *
 * How it works: observes the view and notes the keys of changed objects; an event holds those
 * objects only, however large the cluster is. When more than FEED_DIRTY_MAX changed between two
 * events the feed says so once (feed_overflowed()) and everybody gets the whole state again, which
 * is bounded too: FEED_TASKS_MAX tasks at most, those that have not ended first. The state is
 * written in slices (struct feed_dump). No I/O, no timers.
 *
 * Events (HTML standard, 9.2.6):
 *   event: state   {now, self, leader, cut, kept, nodes, stacks, services, tasks, changes, problems,
 *                   spans, output, hidden}
 *   event: change  {now, self, leader, cut, kept, nodes, stacks, services, tasks, changes, gone}: the
 *                  new changes only; all problems, or all spans, when one of them is different;
 *                  changeIds when entries were merged: the ids of those that remain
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
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_FEED_H
#define SWARM_MANAGER_STATUS_VISUALIZER_FEED_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "manager/view/cursor.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define FEED_TASKS_MAX 4000
#define FEED_DIRTY_MAX 1000
/* In a cluster of more than FEED_TASKS_MAX tasks, the history restarts if it would have to store
 * more versions than this in one second. */
#define FEED_VERSIONS_PER_S 1000
#define FEED_SLICE_BYTES    ((size_t)64 << 10) /* of objects, written by one feed_dump_more() */
#define FEED_PRESENT        INT64_MAX          /* the time that selects the current state */
#define FEED_MORE           (-1)
#define FEED_BEHIND         1

struct feed; /* opaque */

struct feed_options {
    struct view *view; /* borrowed, observed */
    /** now_ms() - the clock, milliseconds since 1970. */
    int64_t (*now_ms)(void);
    /** changed() - there is something to tell; called for every transaction. */
    void (*changed)(void *arg);
    void *arg;
};

/** feed_new() - @o is copied, and its view must outlive the feed. Return: never NULL; release with feed_free(). */
struct feed *feed_new(const struct feed_options *o);
void feed_free(struct feed *f);

/** feed_set_raft() - Raft ids of this manager and of the leader, 0: unknown. */
void feed_set_raft(struct feed *f, uint64_t self, uint64_t leader);
/** feed_set_unwritable() - see problems_set_unwritable(). */
void feed_set_unwritable(struct feed *f, int64_t since_ms, const char *error);
struct unconfirmed;
/** feed_set_unconfirmed() - show the nodes of @u, which is borrowed, as unknown. Call it again when they change. */
void feed_set_unconfirmed(struct feed *f, const struct unconfirmed *u);
/** feed_set_usage() - what a node uses now; told when it moved by a hundredth of what it has, or
 * when a file system has changed. @usage is copied. */
void feed_set_usage(struct feed *f, const Swarm__V1__NodeUsage *usage);
/** feed_set_output() - choose whether tasks include their last lines of output. The default is
 * no. */
void feed_set_output(struct feed *f, bool output);
/** feed_set_watched() - say whether there are viewers. Without any, and with more than FEED_TASKS_MAX tasks, the health of
 * a service that changes is left unknown, because finding it reads all its tasks. The default is none. */
void feed_set_watched(struct feed *f, bool is_watched);

/** feed_judge() - do one slice of updating the health of services and the problems. Call it after changed(), even if there are
 * no viewers.
 * Return: FEED_MORE if it must be called again in the next turn of the loop. Otherwise the time in
 * ms after which it must be called again even without a change; 0 for never. */
int64_t feed_judge(struct feed *f);
/** feed_expire() - discard history older than an hour. Call it periodically. */
void feed_expire(struct feed *f);

/** feed_edition() - a number that differs whenever feed_save() would save something else. Never 0. */
uint64_t feed_edition(const struct feed *f);
/** feed_save() - append the history, the spans and the latest changes to @out.
 * Return: 0; FEED_BEHIND if the view has not caught up with a restored history yet; -ENOMEM. */
[[nodiscard]] int feed_save(struct feed *f, struct sw_buf *out);
/**
 * feed_restore() - continue from @text of feed_save(); call it before the view is filled
 * @alive_ms: see history_decode()
 *
 * The time from its end until now becomes a span of the kind "gap". The transactions that it
 * includes are not recorded again when the log is replayed, and later ones are recorded with their
 * own times. If a snapshot skips some of those, the earlier states cannot be rebuilt, and only the
 * spans and changes are kept.
 *
 * Return: 0; the errors of history_decode(), and the history is empty.
 */
[[nodiscard]] int feed_restore(struct feed *f, const struct sw_buf *text, int64_t alive_ms,
                               struct sw_err *err);

/* The whole state as one JSON object, written over several turns of the loop. Each object has a
 * value that it had during that time. An object that changes meanwhile may appear twice; the
 * later one counts. The members are private to feed.c. */
struct feed_dump {
    int64_t at_ms;
    unsigned part; /* 0 before the head; then nodes, services, tasks, ended tasks */
    struct view_cursor cursor;
    uint64_t end_key;
    size_t n_items;
};

/** feed_dump_init() - prepare for the state at FEED_PRESENT, or at the recorded moment for @at_ms
 * (see past.h). A past state has that moment as "now", and no changes, spans, cut, usage, stacks or health. */
void feed_dump_init(struct feed_dump *d, int64_t at_ms);
/** feed_dump_fini() - legal on a zeroed struct and twice. Call it before the view is freed. */
void feed_dump_fini(struct feed_dump *d);
/** feed_dump_more() - append the next slice to @out. The text has no line breaks.
 * Return: 1 if there is more; 0 at the end; -ENOMEM; -ESTALE if the view was replaced or the moment
 * has been dropped from the history. */
[[nodiscard]] int feed_dump_more(const struct feed *f, struct feed_dump *d, struct sw_buf *out);

/**
 * feed_change() - what changed since the last call or feed_forget()
 * @out: returned, sw_free(); NULL when there is nothing to tell
 *
 * Return: 0; -ENOMEM: what it would have told is lost, the whole state is due.
 */
[[nodiscard]] int feed_change(struct feed *f, char **out);
/** feed_forget() - nobody listens, or all get the state: drop what was noted. */
void feed_forget(struct feed *f);
/** feed_overflowed() - too much changed to tell it one by one. Reset by feed_forget(). */
bool feed_overflowed(const struct feed *f);
/** feed_beat() - the beat event. sw_free(); NULL when memory is gone. */
char *feed_beat(const struct feed *f);

#endif
