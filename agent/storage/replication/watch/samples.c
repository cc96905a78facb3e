/* SPDX-License-Identifier: Apache-2.0
 * samples.c - after a comparison, both nodes read the marked blocks again and again. The leader then sees
 * which of them stay different, and which were only being written. */
#include <string.h>

#include "agent/storage/replication/drbd/metadata.h"
#include "agent/storage/replication/replication_priv.h"
#include "common/base/alloc.h"

#define SAMPLE_TICKS 3

struct sample_job {
    char dir[PATH_MAX];
    struct marked_digests digests;
};

static int read_samples(void *data, struct sw_err *err)
{
    struct sample_job *j = data;

    return marked_digest(j->dir, &j->digests, err);
}

/* Without samples, the leader takes all marked blocks to differ. */
static void on_read(void *arg, void *data, const struct sw_err *failed)
{
    struct sample_watch *w = &((struct volume_copy *)arg)->watch.samples;
    const struct marked_digests *now = &((const struct sample_job *)data)->digests;

    w->job = NULL;
    if (failed != NULL || now->n != w->marked) /* DRBD may not have stored its bitmap yet */
        return;
    if (w->digests == NULL) {
        w->digests = sw_malloc(sizeof(*now));
        *w->digests = *now;
    }
    for (size_t i = 0; i < now->n; i++) {
        if (w->digests->v[i] != now->v[i])
            w->digests->v[i] = 0;
    }
}

void watch_samples(struct volume_copy *c, const struct drbd_status *s)
{
    struct sample_watch *w = &c->watch.samples;
    const uint64_t marked = s->marked_kib * 1024 / DRBD_BLOCK_BYTES;
    const bool wanted = c->order != NULL && s->link == REPLICA_CONNECTED && !s->verifying &&
                        marked != 0 && marked <= REPLICA_SAMPLES_MAX;
    const uint64_t verify = wanted ? replica_in_effect(c->order->config).verify : 0;
    struct sample_job *j;

    if (verify != w->verify || marked != w->marked) {
        sw_work_abandon(sw_steal(w->job));
        sw_free(w->digests);
        *w = (struct sample_watch){ .verify = verify, .marked = marked };
    }
    if (verify == 0 || w->job != NULL || w->ticks++ % SAMPLE_TICKS != 0)
        return;
    j = sw_malloc(sizeof(*j));
    memcpy(j->dir, c->device.dir, sizeof(j->dir));
    watch_start_job(c, &w->job,
                    (struct sw_work_ops){ .work = read_samples,
                                          .done = on_read,
                                          .data = j,
                                          .what = "read blocks of a replicated volume" });
}
