/* SPDX-License-Identifier: Apache-2.0
 * snapshot.c - write this member's snapshots and those of the leader, and tell the core. */
#include <errno.h>

#include "common/base/alloc.h"
#include "manager/state/consensus/libraft_0_22/driver.h"

struct put {
    struct raft_io_snapshot_put req;
    struct consensus *c;
    struct raft_snapshot snapshot;
    struct raft_buffer received;
    unsigned trailing;
};

/* The core owns the configuration once it has the event. */
static struct raft_snapshot_metadata move_metadata(struct raft_snapshot *s)
{
    struct raft_snapshot_metadata m = { s->index, s->term, s->configuration,
                                        s->configuration_index };

    raft_configuration_init(&s->configuration);
    return m;
}

static void put_free(struct put *p)
{
    raft_configuration_close(&p->snapshot.configuration);
    raft_free(p->received.base);
    sw_free(p);
}

static void on_taken(struct raft_io_snapshot_put *req, int status)
{
    struct put *p = req->data;
    struct consensus *c = p->c;

    c->driver->taking_snapshot = false;
    (void)c->fsm.snapshot_finalize(&c->fsm, &p->snapshot.bufs, &p->snapshot.n_bufs);
    if (status == 0 && !cons_driver_is_stopped(c)) {
        struct raft_event event = { .type = RAFT_SNAPSHOT,
                                    .snapshot = { move_metadata(&p->snapshot), p->trailing } };

        cons_driver_notify(c, &event);
        c->driver->snapshot_index = p->snapshot.index;
        if (p->snapshot.index > p->trailing)
            cons_cache_compact(&c->driver->cache, p->snapshot.index - p->trailing);
    }
    put_free(p);
}

/* After a failure, the next applied entry starts another attempt. */
void cons_driver_take_snapshot(struct consensus *c)
{
    struct cons_driver *d = c->driver;
    const struct raft *r = &c->raft;
    const struct cons_cached *last = cons_cache_get(&d->cache, r->last_applied);
    struct put *p;

    if (d->taking_snapshot || last == NULL ||
        r->last_applied - d->snapshot_index < r->legacy.snapshot_threshold)
        return;
    p = sw_try_calloc(1, sizeof(*p));
    if (p == NULL)
        return;
    p->req.data = p;
    p->c = c;
    p->snapshot.index = r->last_applied;
    p->snapshot.term = last->entry.term;
    p->snapshot.configuration_index = r->configuration_committed_index;
    if (cons_conf_copy(&r->configuration_committed, &p->snapshot.configuration) < 0 ||
        c->fsm.snapshot(&c->fsm, &p->snapshot.bufs, &p->snapshot.n_bufs) != 0) {
        put_free(p);
        return;
    }
    p->trailing = r->legacy.snapshot_trailing; /* fsm.snapshot() has just set it */
    d->taking_snapshot = true;
    if (c->io.snapshot_put(&c->io, p->trailing, &p->req, &p->snapshot, on_taken) != 0)
        on_taken(&p->req, RAFT_IOERR);
}

static void on_installed(struct raft_io_snapshot_put *req, int status)
{
    struct put *p = req->data;
    struct consensus *c = p->c;

    if (status == 0 && !cons_driver_is_stopped(c) && c->fsm.restore(&c->fsm, &p->received) == 0) {
        struct raft_event event = { .type = RAFT_PERSISTED_SNAPSHOT,
                                    .persisted_snapshot.last = true };

        p->received.base = NULL; /* restore() has freed it */
        c->raft.last_applied = c->driver->snapshot_index = p->snapshot.index;
        if (!cons_driver_is_stopped(c)) /* the state machine may have closed us */
            event.persisted_snapshot.metadata = move_metadata(&p->snapshot);
        cons_driver_notify(c, &event);
    }
    put_free(p);
}

void cons_driver_install_snapshot(struct consensus *c, struct raft_update *update)
{
    struct raft_snapshot_metadata *m = &update->snapshot.metadata;
    struct put *p = sw_try_calloc(1, sizeof(*p));

    cons_cache_reset(&c->driver->cache, m->index + 1);
    if (p == NULL) {
        raft_configuration_close(&m->configuration);
        raft_free(update->snapshot.chunk.base);
        cons_fatal(c, -ENOMEM, "write a raft snapshot");
        return;
    }
    *p = (struct put){ .req.data = p, .c = c, .received = update->snapshot.chunk };
    p->snapshot = (struct raft_snapshot){ .index = m->index,
                                          .term = m->term,
                                          .configuration = m->configuration,
                                          .configuration_index = m->configuration_index,
                                          .bufs = &p->received,
                                          .n_bufs = 1 };
    if (c->io.snapshot_put(&c->io, 0, &p->req, &p->snapshot, on_installed) != 0)
        put_free(p); /* fatal (G5) */
}
