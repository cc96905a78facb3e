/* SPDX-License-Identifier: Apache-2.0
 * rate.c - the primary measures a resynchronization or a comparison, and sets the rate of decision/pace.h. */
#include <uv.h>

#include "agent/storage/replication/replication_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define WRITTEN_MS 5000 /* a service that has written within this time will probably write again */

struct rate_job {
    struct drbd_device device;
    uint32_t kib;
};

static int set_rate(void *data, struct sw_err *err)
{
    const struct rate_job *j = data;

    return drbd_set_rate(&j->device, j->kib, err);
}

static void on_set(void *arg, void *data, const struct sw_err *failed)
{
    struct volume_copy *c = arg;
    struct rate_watch *w = &c->watch.rate;

    w->job = NULL;
    w->set_kib = failed == NULL ? ((const struct rate_job *)data)->kib : 0;
    if (failed != NULL)
        log_debug("cannot set the rate resource=%s: %s", c->device.resource, failed->msg);
    c->watch.next_ms = 0; /* the next interval begins now */
}

static void measure(struct volume_copy *c, const struct drbd_status *s, uint64_t now_ms)
{
    struct rate_watch *w = &c->watch.rate;
    const uint64_t done_kib = w->left_kib - SW_MIN(w->left_kib, s->left_kib) + s->left_unit_kib;

    pace_update(&w->pace, done_kib * 1000 / SW_MAX(now_ms - w->started_ms, 1u),
                c->all->written_ms != 0 && now_ms < c->all->written_ms + WRITTEN_MS);
}

void watch_rate(struct volume_copy *c, const struct drbd_status *s)
{
    struct rate_watch *w = &c->watch.rate;
    const uint64_t now_ms = uv_now(c->all->o.loop);
    const bool active = s->primary && (s->syncing || s->verifying);
    const bool was_raised = w->set_kib > PACE_FIRST_KIB && s->disk != REPLICA_DISK_NONE;
    struct rate_job *j;

    if (w->job != NULL)
        return;
    if (!active)
        w->pace = (struct pace){ .rate_kib = PACE_FIRST_KIB };
    else if (w->started_ms != 0)
        measure(c, s, now_ms);
    w->started_ms = active ? now_ms : 0;
    w->left_kib = s->left_kib;
    if (!active && !was_raised)
        w->set_kib = 0; /* the next handshake exchanges the settings of the two nodes */
    if (active ? w->set_kib == w->pace.rate_kib : !was_raised)
        return;
    w->started_ms = 0;
    j = sw_malloc(sizeof(*j));
    *j = (struct rate_job){ c->device, w->pace.rate_kib };
    watch_start_job(c, &w->job,
                    (struct sw_work_ops){ .work = set_rate,
                                          .done = on_set,
                                          .data = j,
                                          .what = "set the rate of a resynchronization" });
}
