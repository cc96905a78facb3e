/* SPDX-License-Identifier: Apache-2.0
 * send.c - complete the core's messages with entries and snapshots, and track the followers. */
#include <errno.h>

#include "common/base/alloc.h"
#include "manager/state/consensus/libraft_0_22/driver.h"
#include "manager/state/consensus/message.h"

struct send {
    struct raft_io_send req;
    struct raft_io_snapshot_get get;
    struct consensus *c;
    struct raft_message m;
    struct raft_entry entries[];
};

/* ---- followers ------------------------------------------------------------------------------- */

static struct cons_follower *find_follower(const struct consensus *c, raft_id id)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(c->driver->followers); i++) {
        if (c->driver->followers[i].id == id)
            return &c->driver->followers[i];
    }
    return NULL;
}

/* @id is in the configuration, so another slot is unused or belongs to a removed member. */
static struct cons_follower *add_follower(struct consensus *c, raft_id id)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    struct cons_follower *f = find_follower(c, id);

    if (f != NULL)
        return f;
    f = c->driver->followers;
    while (cons_conf_find(conf, f->id) < conf->n)
        f++;
    *f = (struct cons_follower){ .id = id };
    return f;
}

uint64_t cons_compat_match_index(const struct consensus *c, unsigned i)
{
    raft_index index = 0;

    (void)raft_match_index(&c->raft, c->raft.configuration.servers[i].id, &index);
    return index;
}

bool cons_compat_is_probing(const struct consensus *c, unsigned i)
{
    const struct cons_follower *f = find_follower(c, c->raft.configuration.servers[i].id);

    return f != NULL && f->repeated;
}

bool cons_compat_awaits_snapshot(const struct consensus *c, unsigned i)
{
    const struct cons_follower *f = find_follower(c, c->raft.configuration.servers[i].id);

    return f != NULL && f->snapshot_index > cons_compat_match_index(c, i);
}

/* The core expects a snapshot to arrive before the next heartbeat, and sends it again when that
 * heartbeat is rejected. It also aborts if a late rejection contradicts an acknowledgement. Such
 * rejections become an acknowledgement of nothing, which still shows that the follower is alive. */
void cons_compat_on_rejection(struct consensus *c, unsigned i, struct raft_append_entries_result *a)
{
    struct cons_follower *f = find_follower(c, c->raft.configuration.servers[i].id);
    uint64_t match = cons_compat_match_index(c, i);
    bool in_transfer = false;

    if (f == NULL || a->term != c->raft.current_term)
        return;
    if (f->snapshot_index > match) {
        in_transfer = f->snapshot_send != NULL;
        if (!in_transfer) { /* it has failed, which the core learns only from this index */
            a->rejected = f->snapshot_index;
            f->snapshot_index = 0;
        }
    }
    if (in_transfer || a->rejected <= match)
        a->rejected = a->last_log_index = 0;
    else
        a->last_log_index = SW_MAX((uint64_t)a->last_log_index, match);
}

/* ---- sending --------------------------------------------------------------------------------- */

static void on_sent(struct raft_io_send *req, int status)
{
    struct send *s = req->data;

    (void)status; /* the core notices a lost message by the next rejection */
    if (s->m.type == RAFT_APPEND_ENTRIES) {
        cons_cache_release(s->entries, s->m.append_entries.n_entries);
    } else if (s->m.type == RAFT_INSTALL_SNAPSHOT) {
        struct cons_follower *f = find_follower(s->c, s->m.server_id);

        if (f != NULL && f->snapshot_send == s)
            f->snapshot_send = NULL;
        cons_message_fini(&s->m);
    }
    sw_free(s);
}

static void submit(struct send *s)
{
    (void)s->c->io.send(&s->c->io, &s->req, &s->m, on_sent); /* it reports errors to on_sent() */
}

static void send_append(struct send *s)
{
    struct raft_append_entries *a = &s->m.append_entries;
    struct cons_cache *cache = &s->c->driver->cache;
    const struct cons_cached *prev = cons_cache_get(cache, a->prev_log_index);
    struct cons_follower *f = add_follower(s->c, s->m.server_id);

    if (prev != NULL)
        a->prev_log_term = prev->entry.term; /* see cache.h */
    a->entries = NULL;
    if (a->n_entries > 0) {
        a->entries = s->entries;
        cons_cache_acquire(cache, a->prev_log_index + 1, a->entries, a->n_entries);
        f->repeated = f->sent_from == a->prev_log_index + 1;
        f->sent_from = a->prev_log_index + 1;
    }
    submit(s);
}

/* The snapshot on the disk may be newer than the one that the core has named. */
static void on_snapshot_read(struct raft_io_snapshot_get *get, struct raft_snapshot *snapshot,
                             int status)
{
    struct send *s = get->data;
    struct raft_install_snapshot *a = &s->m.install_snapshot;
    const struct cons_follower *f = find_follower(s->c, s->m.server_id);

    if (status == 0) {
        a->last_index = snapshot->index;
        a->last_term = snapshot->term;
        a->conf = snapshot->configuration;
        a->conf_index = snapshot->configuration_index;
        a->data = snapshot->bufs[0];
        raft_free(snapshot->bufs);
        raft_free(snapshot);
    }
    if (status == 0 && f != NULL && f->snapshot_send == s && !cons_driver_is_stopped(s->c))
        submit(s);
    else
        on_sent(&s->req, RAFT_CANCELED);
}

static void send_snapshot(struct send *s)
{
    struct raft_install_snapshot *a = &s->m.install_snapshot;
    struct cons_follower *f = add_follower(s->c, s->m.server_id);

    f->snapshot_index = a->last_index;
    f->snapshot_send = s;
    *a = (struct raft_install_snapshot){ .term = a->term };
    s->get.data = s;
    if (s->c->io.snapshot_get(&s->c->io, &s->get, on_snapshot_read) != 0)
        on_sent(&s->req, RAFT_CANCELED);
}

static bool is_from_earlier_term(const struct consensus *c, const struct raft_message *m)
{
    if (m->type == RAFT_APPEND_ENTRIES)
        return m->append_entries.term < c->raft.current_term;
    return m->type == RAFT_INSTALL_SNAPSHOT && m->install_snapshot.term < c->raft.current_term;
}

static void send_append_result(struct send *s, const struct raft_message *cause)
{
    struct raft_append_entries_result *a = &s->m.append_entries_result;
    const struct raft *r = &s->c->raft;

    if (cause != NULL && is_from_earlier_term(s->c, cause))
        a->last_log_index = 0; /* the core leaves it uninitialized */
    else if (a->rejected == 0) /* G10 hides the applied entries of an append from the core */
        a->last_log_index = SW_MAX(a->last_log_index, SW_MIN(r->last_applied, r->last_stored));
    submit(s);
}

/* The core sends TimeoutNow after any acknowledgement of the target, and only once. A target that
 * still lacks entries ignores it. */
static bool is_early_timeout_now(struct raft *r, const struct raft_message *m)
{
    raft_index match = 0;

    return m->type == RAFT_TIMEOUT_NOW && raft_match_index(r, m->server_id, &match) == 0 &&
           match < raft_last_index(r);
}

void cons_driver_send(struct consensus *c, const struct raft_message *m,
                      const struct raft_message *cause)
{
    unsigned n = m->type == RAFT_APPEND_ENTRIES ? m->append_entries.n_entries : 0;
    struct send *s;

    if (m->server_id == 0)
        return; /* an acknowledgement for a leader that we have given up */
    if (is_early_timeout_now(&c->raft, m)) {
        c->raft.leader_state.transferring = false;
        return;
    }
    s = sw_try_malloc(sizeof(*s) + n * sizeof(*s->entries));
    if (s == NULL) {
        cons_fatal(c, -ENOMEM, "send raft message");
        return;
    }
    *s = (struct send){ .req.data = s, .c = c, .m = *m };
    s->m.server_address = NULL; /* messages are addressed by id */
    if (m->type == RAFT_APPEND_ENTRIES)
        send_append(s);
    else if (m->type == RAFT_INSTALL_SNAPSHOT)
        send_snapshot(s);
    else if (m->type == RAFT_APPEND_ENTRIES_RESULT)
        send_append_result(s, cause);
    else
        submit(s);
}
