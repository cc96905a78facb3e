/* SPDX-License-Identifier: Apache-2.0
 * compat.c - start and close the driver (driver.h), and run its jobs.
 *
 * The disk layer is still libraft's, and manager/state/aio_destroy.c applies to it unchanged.
 *
 * What has changed for the guards (guard.h) since 0.15:
 *
 * - G1: the core counts replicas only for its own term. The barrier still tells a new leader
 *   when it is ready.
 * - G2: the quorum is evaluated at each acknowledged index. Batches still save writes.
 * - G3: a follower acknowledges only what it has matched with the current leader.
 * - G4: a member no longer campaigns with unstored entries, but it still answers vote requests.
 * - G5: the disk layer retries a failed write without end, and tells only its tracer. We watch
 *   the tracer.
 * - G6: the faults of 0.15 are fixed. But the core records a change under the index of the first
 *   entry of its append, and then misses the rollback.
 * - G8: the disk layer refuses unpadded entries, but still drops a damaged end of the log
 *   silently.
 * - G12: the disk layer queues its barriers, and closing waits for a truncation.
 *
 * The driver also corrects these faults of 0.22:
 *
 * - The core aborts on an entry whose term is lower than the one before. 0.15 writes one when it
 *   recovers from lost quorum (cache.h).
 * - A leader takes a follower for unreachable if it was silent for one tick. We count over an
 *   election timeout (step.c).
 * - A leader sends a snapshot again at each heartbeat that is rejected during the transfer, and
 *   aborts on a delayed rejection (send.c).
 * - A leadership transfer fails if the target still lacks entries at its first acknowledgement
 *   (send.c).
 * - A late reply to a pre-vote raises the term of a follower, and repeating a vote erases it
 *   from the disk for a moment (step.c). */
#include "manager/state/consensus/compat.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/io/work.h"
#include "manager/state/consensus/libraft_0_22/driver.h"

#define DISK_RETRY_MS    500u
#define INFLIGHT_ENTRIES 2048u /* sent to one follower and not acknowledged */

/* ---- failed writes (G5) ---------------------------------------------------------------------- */

/* The disk layer does not say why it could not create a file. */
static void creation_failed(struct consensus *c, const char *what)
{
    (void)snprintf(c->disk->errmsg, sizeof(c->disk->errmsg),
                   "not enough space for a new file, or an I/O error");
    cons_disk_failed(c, RAFT_IOERR, what);
}

/* The disk layer never completes a failed write. It retries it without end, and reports that only
 * to its tracer. Worker threads call this too, but never with these messages. */
static void on_disk_trace(struct raft_tracer *tracer, int type, const void *data)
{
    const struct raft_tracer_info *info = data;
    struct consensus *c = tracer->impl;

    if (type != RAFT_TRACER_DIAGNOSTIC)
        return;
    if (sw_text_starts(info->diagnostic.message, "retry failed write")) {
        cons_disk_failed(c, RAFT_IOERR, "write the raft log");
    } else if (sw_text_starts(info->diagnostic.message, "retry snapshot write")) {
        creation_failed(c, "write a raft snapshot");
    } else if (sw_text_starts(info->diagnostic.message, "retry creating segment")) {
        /* Segments are created in advance, so this matters only when a write needs one. */
        if (c->driver->lacks_segment)
            creation_failed(c, "write the raft log");
        c->driver->lacks_segment = c->guard.writes > 0;
    }
}

/* ---- start ----------------------------------------------------------------------------------- */

int cons_compat_uv_init(struct consensus *c)
{
    c->null_transport.version = 1;
    return raft_uv_init(&c->own_disk, c->o.loop, c->dir.log, &c->null_transport);
}

int cons_compat_init(struct consensus *c)
{
    struct cons_driver *d = sw_calloc(1, sizeof(*d));
    int code = raft_init(&c->raft, NULL, NULL, c->o.member, c->o.address);

    if (code == 0) {
        code = c->io.init(&c->io, c->o.member, c->o.address);
        if (code != 0)
            raft_close(&c->raft, NULL);
    }
    if (code != 0) {
        sw_free(d);
        return code;
    }
    c->driver = d;
    sw_list_init(&d->requests);
    raft_set_max_inflight_entries(&c->raft, INFLIGHT_ENTRIES);
    c->disk->version = 0; /* otherwise the disk layer calls the library's own driver */
    if (c->disk == &c->own_disk) {
        d->disk_tracer = (struct raft_tracer){ .impl = c, .version = 2, .emit = on_disk_trace };
        raft_uv_set_tracer(c->disk, &d->disk_tracer);
        raft_uv_set_disk_retry(c->disk, DISK_RETRY_MS);
    }
    return 0;
}

/* Moves the buffers of @s to the cache, and leaves the terms for the core in @s. */
static void cache_entries(struct cons_cache *cache, struct cons_stored *s)
{
    raft_term term = 0;

    cons_cache_reset(cache, s->start);
    for (size_t i = 0; i < s->n; i++) {
        term = SW_MAX(term, s->entries[i].term);
        cons_cache_push(cache, &s->entries[i], term);
        s->entries[i].term = term;
    }
}

static int start_core(struct consensus *c, struct cons_stored *s)
{
    struct raft_event event = { .type = RAFT_START };
    struct raft_snapshot_metadata metadata;

    c->driver->stored_term = event.start.term = s->term;
    c->driver->stored_vote = event.start.voted_for = s->voted_for;
    event.start.start_index = s->start;
    event.start.entries = s->entries;
    event.start.n_entries = (unsigned)s->n;
    c->raft.last_applied = s->n > 0; /* the first entry is the same on all members */
    if (s->snapshot != NULL) {
        metadata = (struct raft_snapshot_metadata){ s->snapshot->index, s->snapshot->term,
                                                    s->snapshot->configuration,
                                                    s->snapshot->configuration_index };
        raft_configuration_init(&s->snapshot->configuration); /* moved */
        event.start.metadata = &metadata;
        c->raft.last_applied = c->driver->snapshot_index = metadata.index;
    }
    return cons_driver_step(c, &event);
}

int cons_compat_start(struct consensus *c)
{
    struct cons_stored s = { 0 };
    int code = c->io.load(&c->io, &s.term, &s.voted_for, &s.snapshot, &s.start, &s.entries, &s.n);

    if (code == 0 && s.snapshot != NULL) {
        code = c->fsm.restore(&c->fsm, s.snapshot->bufs);
        if (code == 0)
            s.snapshot->bufs[0].base = NULL; /* it has freed that */
    }
    if (code == 0) {
        cache_entries(&c->driver->cache, &s);
        code = start_core(c, &s);
        s.n = 0;
    }
    cons_stored_fini(&s);
    if (code != 0)
        return code;
    cons_driver_apply(c); /* the only voter has committed its whole log */
    return c->io.start(&c->io, c->raft.heartbeat_timeout, cons_driver_on_tick,
                       cons_driver_on_message);
}

/* ---- close ----------------------------------------------------------------------------------- */

static void finish_close(struct consensus *c)
{
    struct cons_driver *d = c->driver;

    if (!d->disk_closed || d->jobs > 0)
        return;
    cons_cache_reset(&d->cache, 0);
    raft_close(&c->raft, NULL);
    c->raft.state = RAFT_UNAVAILABLE;
    d->closed(&c->raft);
}

static void on_disk_closed(struct raft_io *io)
{
    struct consensus *c = sw_container_of(io, struct consensus, io);

    c->driver->disk_closed = true;
    finish_close(c);
}

void cons_compat_close(struct consensus *c, raft_close_cb closed)
{
    c->driver->closed = closed;
    cons_driver_complete(c, UINT64_MAX, RAFT_LEADERSHIPLOST);
    c->io.close(&c->io, on_disk_closed);
}

/* ---- jobs ------------------------------------------------------------------------------------ */

static void on_work(void *arg)
{
    struct cons_job *job = arg;

    job->work(job);
}

static void on_work_done(void *arg)
{
    struct cons_job *job = arg;
    struct consensus *c = job->req;

    job->ran = true;
    job->done(job); /* may free or reuse @job */
    c->driver->jobs--;
    finish_close(c);
}

bool cons_compat_queue_job(struct consensus *c, struct cons_job *job)
{
    job->req = c;
    sw_work_queue(c->o.loop, SW_WORK_BULK, on_work, on_work_done, job);
    c->driver->jobs++;
    return true;
}
