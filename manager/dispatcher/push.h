/* SPDX-License-Identifier: Apache-2.0
 * push.h - decide which sessions are sent a message in this turn of the loop (private to the
 * folder).
 *
 * A change wakes the sessions that it concerns, which then wait in a queue. Each turn sends one
 * message to as many of them as its budget allows, and those with more to send go to the end of the
 * queue. Idle sessions, and those whose stream has no credit, are not visited.
 *
 * In a large cluster, sessions are woken for changed tasks at a limited rate. Under sustained load a
 * message then carries many tasks, where otherwise each task would cost a round trip. */
#ifndef SWARM_MANAGER_DISPATCHER_PUSH_H
#define SWARM_MANAGER_DISPATCHER_PUSH_H

#include "common/io/timer.h"
#include "common/io/turn.h"
#include "manager/dispatcher/outbox.h"

struct dispatcher;

struct push { /* part of the dispatcher */
    struct sw_timer timer;
    struct sw_turn turn;
    bool armed;              /* @timer or @turn is about to run */
    struct sw_list queue;    /* outbox.link */
    struct sw_list paced;    /* outbox.paced_link: sessions with changed tasks, not yet woken */
    int64_t paced_ns;        /* monotonic time up to which their rate limit is used up */
    int64_t marked_ns;       /* monotonic time at which a task was last marked, roughly */
    bool marked;             /* one was since @marked_ns was set */
    struct catalog *catalog; /* NULL on a follower */
    struct sw_list closed;   /* catalogs that are being freed */
    struct spec_cache specs;
    bool large;            /* the cluster has more nodes than dispatcher_options.small_cluster */
    struct sw_buf cluster; /* a SessionDown with `epochs` and `revoked` */
    struct sw_buf trust;   /* a SessionInfo with the cluster's settings, to notice their changes */
    uint64_t fast_heartbeat_ms; /* as last sent to all nodes */
    struct sw_buf message;      /* reused for each message */
    uint64_t visits;            /* sessions taken from @queue, for tests */
};

void push_init(struct dispatcher *d);
void push_fini(struct dispatcher *d);
/** push_stop() - this manager is no longer the leader. All sessions must have been closed. */
void push_stop(struct dispatcher *d);

/** push_on_change() - update the tables for a change of the view. */
void push_on_change(struct dispatcher *d, const struct view_change *change);
/** push_task() - send the task to its node, or its removal. */
void push_task(struct dispatcher *d, const Swarm__V1__Task *t);
/** push_info() - send every node its SessionInfo. */
void push_info(struct dispatcher *d);
/** push_review_heartbeat() - call push_info() if the heartbeat interval, which depends on the number
 * of sessions, has changed by a quarter. */
void push_review_heartbeat(struct dispatcher *d);
/** push_arm() - call push_run() in a moment. */
void push_arm(struct dispatcher *d);
/** push_run() - do one turn's work, and arrange for the next turn if more remains. */
void push_run(struct dispatcher *d);

#endif
