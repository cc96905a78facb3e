/* SPDX-License-Identifier: Apache-2.0
 * watch.c - the tick, and whether the disk of a copy makes progress. */
#include <uv.h>

#include "agent/storage/replication/drbd/image.h"
#include "agent/storage/replication/replication_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

/* Ticks are counted instead of time, so that a machine that was paused does not blame its disk. Network
 * disks stall for some seconds in normal operation. */
#define HANG_TICKS 30

void watch_init(struct volume_copy *c)
{
    c->watch.position.seen = c->watch.position.stored = replica_position_load(&c->device);
    c->watch.rate.pace.rate_kib = PACE_FIRST_KIB;
}

void watch_fini(struct volume_copy *c)
{
    sw_work_abandon(c->watch.position.job);
    sw_work_abandon(c->watch.rate.job);
    sw_work_abandon(c->watch.samples.job);
    sw_work_abandon(c->watch.move.job);
    sw_free(c->watch.samples.digests);
}

void watch_start_job(struct volume_copy *c, struct sw_work **job, struct sw_work_ops ops)
{
    struct sw_err ignored;

    ops.arg = c;
    ops.free = sw_free;
    if (sw_work_start(job, c->all->o.loop, &ops, &ignored) < 0)
        sw_free(ops.data);
}

/* DRBD also holds requests back while it waits for the peer, so only the loop devices show that the disk has
 * them. An idle volume has only its record to write. */
static bool waits_for_disk(const struct volume_copy *c, const struct drbd_status *s)
{
    if (c->device_job != NULL &&
        (c->device_step == REPLICA_ACCEPT || c->device_step == REPLICA_CLOSE))
        return true;
    return s->uses_disk && drbd_loops_are_busy(s->minor);
}

static void watch_disk(struct volume_copy *c, const struct drbd_status *s)
{
    struct copy_watch *w = &c->watch;
    const bool written = s->written_kib != w->written_kib;

    if (written && !(s->syncing && !s->primary))
        c->all->written_ms = uv_now(c->all->o.loop);
    if (written || s->read_kib != w->read_kib || !waits_for_disk(c, s))
        w->stalled_ticks = 0;
    else if (++w->stalled_ticks == HANG_TICKS)
        log_warn("the disk of a replicated volume does not answer resource=%s", c->device.resource);
    w->written_kib = s->written_kib;
    w->read_kib = s->read_kib;
}

void watch_copy(struct volume_copy *c, const struct drbd_status *s)
{
    const uint64_t now_ms = uv_now(c->all->o.loop);

    if (now_ms < c->watch.next_ms || s->changing)
        return;
    c->watch.next_ms = now_ms + PACE_INTERVAL_MS;
    watch_disk(c, s);
    watch_position(c, s);
    watch_rate(c, s);
    watch_samples(c, s);
    watch_move(c, s);
}

void watch_add_to_report(struct copy_watch *w, Swarm__V1__ReplicaReport *r)
{
    r->has_positions = true;
    r->carried_kib = r->closed == r->paired ? r->closed_kib : watch_carried_kib(w, r->paired);
    if (r->closed == r->paired)
        r->acknowledged_kib = w->position.acknowledged_pairing == r->closed
                                  ? w->position.acknowledged_kib
                                  : r->closed_kib;
    r->disk_hangs = w->stalled_ticks >= HANG_TICKS;
    r->move_checked = w->move.checked;
    r->move_obstacle = w->move.obstacle.msg;
    if (w->samples.digests != NULL) {
        r->samples = w->samples.digests->v;
        r->n_samples = w->samples.digests->n;
    }
}
