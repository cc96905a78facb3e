/* SPDX-License-Identifier: Apache-2.0
 * position.c - stores how far a copy has got, so that the newer one is found after both nodes have
 * restarted (rule 16 of the protocol). It also reveals a rollback (rule 18). An idle volume causes no writes. */
#include "agent/storage/replication/replication_priv.h"
#include "common/base/alloc.h"

struct position_job {
    struct drbd_device device;
    struct replica_position position;
};

static int store(void *data, struct sw_err *err)
{
    const struct position_job *j = data;

    return replica_position_store(&j->device, j->position, err);
}

/* After a failure, the next tick tries again. A lower position only makes the other copy preferred. */
static void on_stored(void *arg, void *data, const struct sw_err *failed)
{
    struct position_watch *w = &((struct volume_copy *)arg)->watch.position;

    w->job = NULL;
    if (failed == NULL)
        w->stored = ((const struct position_job *)data)->position;
}

void watch_read_position(struct volume_copy *c, const struct drbd_status *s)
{
    struct position_watch *w = &c->watch.position;
    const uint64_t pairing = c->record->paired;

    if (s->disk == REPLICA_DISK_NONE || pairing == 0 || c->note.connection != pairing)
        return;
    /* Until "drbdsetup connect" has succeeded, the counter may be that of the previous pairing. */
    if (w->seen.pairing != pairing && s->link == REPLICA_STANDALONE)
        return;
    replica_position_advance(&w->seen, pairing, s->network_kib);
    if (s->link != REPLICA_CONNECTED)
        return;
    if (w->acknowledged_pairing != pairing)
        w->acknowledged_kib = 0;
    w->acknowledged_pairing = pairing;
    if (w->seen.kib[0] > w->acknowledged_kib + s->in_flight_kib)
        w->acknowledged_kib = w->seen.kib[0] - s->in_flight_kib;
}

uint64_t watch_carried_kib(const struct copy_watch *w, uint64_t pairing)
{
    return w->position.seen.pairing == pairing ? w->position.seen.kib[0] : 0;
}

void watch_position(struct volume_copy *c, const struct drbd_status *s)
{
    struct position_watch *w = &c->watch.position;
    struct position_job *j;

    watch_read_position(c, s);
    if (s->disk == REPLICA_DISK_NONE || w->job != NULL ||
        (w->stored.pairing == w->seen.pairing && w->stored.kib[0] == w->seen.kib[0]))
        return;
    j = sw_malloc(sizeof(*j));
    *j = (struct position_job){ c->device, w->seen };
    watch_start_job(c, &w->job,
                    (struct sw_work_ops){ .work = store,
                                          .done = on_stored,
                                          .data = j,
                                          .what = "store the position of a replicated volume" });
}
