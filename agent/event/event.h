/* SPDX-License-Identifier: Apache-2.0
 * event.h - what happened on this node, for whoever listens.
 *
 * Modules tell events; the log keeps the last EVENT_KEPT of them in the order of their time and
 * hands each to every reader. A reader gets what is kept from a time on, then all that comes, each
 * once. What it can't take at the moment waits for it. One that lets more than EVENT_UNREAD_MAX
 * wait is ended: it would miss some, and must not believe that it has them all. An event has all
 * labels of what it is about, so there are limits in bytes, too.
 *
 * No I/O and no loop. One thread. */
#ifndef SWARM_AGENT_EVENT_EVENT_H
#define SWARM_AGENT_EVENT_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define EVENT_KEPT         256  /* for those who ask later, as dockerd */
#define EVENT_UNREAD_MAX   1024 /* that wait for one reader */
#define EVENT_KEPT_BYTES   ((size_t)1 << 20)
#define EVENT_UNREAD_BYTES ((size_t)8 << 20)

struct event_log;    /* opaque */
struct event_reader; /* opaque */

struct event_attribute {
    const char *name;
    const char *value;
};

struct event {
    const char *type;   /* "container" */
    const char *action; /* "start" */
    const char *id;     /* of what it is about; NULL: of nothing in particular */
    const struct event_attribute *attributes; /* of two with one name the later one counts */
    size_t n_attributes;
    const char *scope; /* NULL: "local" */
    int64_t time_ns;   /* since 1970; 0: now */
    bool late; /* it was not told when it happened: only for who listened or asks since then */
};

/** event_log_new() - @now_ns: the clock, nanoseconds since 1970. Return: 0, -ENOMEM. */
int event_log_new(struct event_log **out, int64_t (*now_ns)(void), struct sw_err *err);
/** event_log_free() - ends all readers. NULL is legal. */
void event_log_free(struct event_log *l);

/** event_emit() - it happened. @l: NULL: nobody listens. @e: copied; without memory for that it is
 * lost, and all readers are ended. */
void event_emit(struct event_log *l, const struct event *e);
/** event_lost() - some happened that nobody can tell any more: ends all readers. @why: for the log. */
void event_lost(struct event_log *l, const char *why);
int64_t event_now(const struct event_log *l); /* by its clock */
/** event_readers() - how many there are; 0 for NULL. */
size_t event_readers(const struct event_log *l);
/** event_value() - of an attribute. Return: NULL: it has none of that name. */
const char *event_value(const struct event *e, const char *name);

/* @e is borrowed for each call. None may tell events or free a reader. */
struct event_reader_options {
    int64_t since_ns; /* 0: only what comes; with until_ns: all that is kept */
    int64_t until_ns; /* later ones are left out; 0: none is */
    /** wants() - NULL: all. */
    bool (*wants)(const struct event *e, void *arg);
    /** take() - Return: false: this one was taken, the next ones wait for event_reader_go_on(). */
    bool (*take)(const struct event *e, void *arg);
    /** ended() - the last call: the reader is gone. */
    void (*ended)(void *arg);
    void *arg;
};

/** event_reader_new() - @out: returned, event_reader_free(). @o: copied. Nothing is handed over
 * before the first event_reader_go_on(). Return: 0, -ENOMEM. */
int event_reader_new(struct event_reader **out, struct event_log *l,
                     const struct event_reader_options *o, struct sw_err *err);
void event_reader_go_on(struct event_reader *r);
/** event_reader_unread() - how many wait for event_reader_go_on(). */
size_t event_reader_unread(const struct event_reader *r);
void event_reader_free(struct event_reader *r); /* without ended(); NULL is legal */

#endif
