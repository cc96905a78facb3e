/* SPDX-License-Identifier: Apache-2.0
 * watch.h - what a node does for a copy about once a second, beside the steps of the protocol. None of it
 * changes DRBD's state, so it goes on while a step runs or hangs. Loop thread only. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_WATCH_WATCH_H
#define SWARM_AGENT_STORAGE_REPLICATION_WATCH_WATCH_H

#include "agent/storage/replication/decision/pace.h"
#include "agent/storage/replication/drbd/status.h"
#include "agent/storage/replication/files.h"
#include "agent/storage/replication/marked.h"
#include "common/io/work.h"

struct volume_copy;

struct position_watch {
    struct sw_work *job;
    struct replica_position seen, stored;
    uint64_t acknowledged_pairing; /* the last one that this process has seen connected */
    uint64_t acknowledged_kib;
};

struct rate_watch {
    struct sw_work *job;
    struct pace pace;
    uint32_t set_kib;    /* the rate that DRBD has; 0: unknown */
    uint64_t started_ms; /* of the interval that is being measured; 0: none is */
    uint64_t left_kib;   /* at that time */
};

struct sample_watch {
    struct sw_work *job;
    uint64_t verify; /* the comparison that they belong to */
    uint64_t marked; /* its number of marked blocks */
    unsigned ticks;
    struct marked_digests *digests; /* as in ReplicaReport.samples; NULL: there are none yet */
};

struct move_watch {
    struct sw_work *job;
    unsigned ticks;
    bool checked;
    struct sw_err obstacle; /* its text is empty if there is none */
};

struct copy_watch {
    uint64_t next_ms;     /* loop time */
    uint64_t written_kib; /* DRBD's counters at the last tick */
    uint64_t read_kib;
    unsigned stalled_ticks;
    struct position_watch position;
    struct rate_watch rate;
    struct sample_watch samples;
    struct move_watch move;
};

/** watch_init(), watch_fini() - for @c->watch. Call watch_init() after @c->device is set. */
void watch_init(struct volume_copy *c);
void watch_fini(struct volume_copy *c);
/** watch_copy() - call it with each status @s of the copy. */
void watch_copy(struct volume_copy *c, const struct drbd_status *s);
/** watch_read_position() - update the position from @s now, instead of at the next tick. */
void watch_read_position(struct volume_copy *c, const struct drbd_status *s);
/** watch_carried_kib() - the position in @pairing; 0 if there is none. */
uint64_t watch_carried_kib(const struct copy_watch *w, uint64_t pairing);
/** watch_add_to_report() - set the fields of @r that are found here. They are borrowed from @w. */
void watch_add_to_report(struct copy_watch *w, Swarm__V1__ReplicaReport *r);

/* ---- within this folder ---- */

/** watch_start_job() - sw_work_start() with @c as the argument. @ops.data comes from sw_malloc(), and is
 * owned. If no thread is available, a later tick tries again. */
void watch_start_job(struct volume_copy *c, struct sw_work **job, struct sw_work_ops ops);

/** watch_position(), watch_rate(), watch_samples(), watch_move() - one tick of each. */
void watch_position(struct volume_copy *c, const struct drbd_status *s);
void watch_rate(struct volume_copy *c, const struct drbd_status *s);
void watch_samples(struct volume_copy *c, const struct drbd_status *s);
void watch_move(struct volume_copy *c, const struct drbd_status *s);

#endif
