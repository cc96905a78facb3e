/* SPDX-License-Identifier: Apache-2.0
 * event.h - the node's event log, behind `docker events`.
 *
 * Modules emit events. The log keeps the last EVENT_KEPT of them, sorted by time, and delivers each
 * new one to every reader. A reader first receives the kept events since a given time, and then all
 * new ones, each exactly once. Events are queued while a reader is busy. A reader whose queue
 * exceeds EVENT_UNREAD_MAX is ended, so that it never misses events without noticing. An event
 * carries all labels of its object, so there are limits in bytes as well.
 *
 * This file uses no I/O and no event loop, and is not thread-safe. */
#ifndef SWARM_AGENT_BASE_EVENT_EVENT_H
#define SWARM_AGENT_BASE_EVENT_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define EVENT_KEPT         256  /* history for later readers, as in dockerd */
#define EVENT_UNREAD_MAX   1024 /* queued events per reader */
#define EVENT_KEPT_BYTES   ((size_t)1 << 20)
#define EVENT_UNREAD_BYTES ((size_t)8 << 20)

struct event_log;    /* opaque */
struct event_reader; /* opaque */

struct event_attribute {
    const char *name;
    const char *value;
};

struct event {
    const char *type;                         /* "container" */
    const char *action;                       /* "start" */
    const char *id;                           /* ID of the object concerned, or NULL */
    const struct event_attribute *attributes; /* if a name repeats, the later value wins */
    size_t n_attributes;
    const char *scope; /* NULL: "local" */
    int64_t time_ns;   /* since 1970; 0: now */
    bool late;         /* reported after the fact: only for readers whose start time is not later */
};

/** event_log_new() - @now_ns returns the time in nanoseconds since 1970. */
struct event_log *event_log_new(int64_t (*now_ns)(void));
/** event_log_free() - ends all readers. Accepts NULL. */
void event_log_free(struct event_log *l);

/** event_emit() - record @e (copied) and deliver it to the readers. Does nothing if @l is NULL. If
 * the copy cannot be allocated, the event is lost and all readers are ended. */
void event_emit(struct event_log *l, const struct event *e);
/** event_lost() - end all readers, because some events cannot be delivered. @why is logged. */
void event_lost(struct event_log *l, const char *why);
int64_t event_now(const struct event_log *l); /* reads the log's clock */
/** event_readers() - the number of readers; 0 if @l is NULL. */
size_t event_readers(const struct event_log *l);
/** event_count() - the number of events that have been emitted since @l was created. */
uint64_t event_count(const struct event_log *l);
/** event_value() - the value of the attribute @name, or NULL. */
const char *event_value(const struct event *e, const char *name);

/* @e is valid only during each callback. Callbacks must not emit events or free a reader. */
struct event_reader_options {
    int64_t since_ns; /* 0: new events only or, if until_ns is set, all kept events */
    int64_t until_ns; /* later events are skipped; 0: no limit */
    /** wants() - filter; NULL accepts every event. */
    bool (*wants)(const struct event *e, void *arg);
    /** take() - consume one event. Return false to have further events queued until
     * event_reader_go_on(). */
    bool (*take)(const struct event *e, void *arg);
    /** ended() - the last callback; the reader has already been freed. */
    void (*ended)(void *arg);
    void *arg;
};

/** event_reader_new() - @o is copied; release the result with event_reader_free(). Nothing is delivered
 * before the first event_reader_go_on(). */
struct event_reader *event_reader_new(struct event_log *l, const struct event_reader_options *o);
/** event_reader_go_on() - resume delivery, starting with the queued events. */
void event_reader_go_on(struct event_reader *r);
/** event_reader_unread() - the number of queued events. */
size_t event_reader_unread(const struct event_reader *r);
void event_reader_free(struct event_reader *r); /* does not call ended(); accepts NULL */

#endif
