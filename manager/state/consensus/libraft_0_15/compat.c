/* SPDX-License-Identifier: Apache-2.0
 * compat.c - compat.h for libraft 0.15, whose core drives c->io and c->fsm itself. */
#include "manager/state/consensus/compat.h"

#include "manager/state/consensus/core.h"

/* The values of raft_progress.state, which raft.h does not name. */
enum { PROGRESS_PROBE = 0, PROGRESS_SNAPSHOT = 2 };

/* ---- life cycle ------------------------------------------------------------------------------ */

int cons_compat_uv_init(struct consensus *c)
{
    return raft_uv_init(&c->own_disk, c->o.loop, c->dir.log, &c->null_transport);
}

int cons_compat_init(struct consensus *c)
{
    return raft_init(&c->raft, &c->io, &c->fsm, c->o.member, c->o.address);
}

int cons_compat_start(struct consensus *c)
{
    return raft_start(&c->raft);
}

void cons_compat_close(struct consensus *c, raft_close_cb closed)
{
    raft_close(&c->raft, closed);
}

static int on_work(struct raft_io_async_work *req)
{
    struct cons_job *job = req->data;

    job->work(job);
    return 0;
}

static void on_work_done(struct raft_io_async_work *req, int status)
{
    struct cons_job *job = req->data;

    job->ran = status == 0;
    job->done(job);
}

bool cons_compat_queue_job(struct consensus *c, struct cons_job *job)
{
    job->req.data = job;
    job->req.work = on_work;
    return c->disk->async_work(c->disk, &job->req, on_work_done) == 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

int cons_compat_apply(struct consensus *c, struct raft_apply *req, const struct raft_buffer bufs[],
                      unsigned n, raft_apply_cb cb)
{
    return raft_apply(&c->raft, req, bufs, n, cb);
}

int cons_compat_barrier(struct consensus *c, struct raft_barrier *req, raft_barrier_cb cb)
{
    return raft_barrier(&c->raft, req, cb);
}

int cons_compat_add(struct consensus *c, struct raft_change *req, raft_id id, const char *address,
                    raft_change_cb cb)
{
    return raft_add(&c->raft, req, id, address, cb);
}

int cons_compat_assign(struct consensus *c, struct raft_change *req, raft_id id, int role,
                       raft_change_cb cb)
{
    return raft_assign(&c->raft, req, id, role, cb);
}

int cons_compat_remove(struct consensus *c, struct raft_change *req, raft_id id, raft_change_cb cb)
{
    return raft_remove(&c->raft, req, id, cb);
}

int cons_compat_transfer(struct consensus *c, struct raft_transfer *req, raft_id id,
                         raft_transfer_cb cb)
{
    return raft_transfer(&c->raft, req, id, cb);
}

/* ---- applying ---------------------------------------------------------------------------------
 *
 * libraft applies everything up to its commit index in one call. Lowering that index ends its loop,
 * and to libraft this is the same as learning of the commit later. It has no call that continues
 * applying, so we pass it a message that changes nothing else: a heartbeat on a follower, and its
 * own acknowledgement on a leader. */

uint64_t cons_compat_commit_index(const struct consensus *c)
{
    return c->raft.commit_index;
}

uint64_t cons_compat_configuration_index(const struct consensus *c)
{
    return c->raft.configuration_index;
}

void cons_compat_limit_apply(struct consensus *c, uint64_t index)
{
    c->raft.commit_index = index;
}

/* The state "snapshot in progress" keeps libraft from replying to the acknowledgement. */
static void continue_as_leader(struct consensus *c)
{
    struct raft *r = &c->raft;
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT,
                              .server_id = r->id,
                              .server_address = r->address };
    unsigned i = cons_conf_find(&r->configuration, r->id);
    struct raft_progress saved;

    if (i == r->configuration.n)
        return;
    saved = r->leader_state.progress[i];
    r->leader_state.progress[i].state = PROGRESS_SNAPSHOT;
    r->leader_state.progress[i].snapshot_index = (raft_index)-1;
    r->leader_state.progress[i].match_index = 0;
    m.append_entries_result.term = r->current_term;
    m.append_entries_result.last_log_index = r->last_stored;
    r->commit_index = cons_apply_committed(c);
    c->recv(&c->io, &m);
    if (r->state == RAFT_LEADER)
        r->leader_state.progress[i] = saved;
}

static void continue_as_follower(struct consensus *c, raft_id leader, const char *address)
{
    struct raft *r = &c->raft;
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES,
                              .server_id = leader,
                              .server_address = address };
    raft_time timer = r->election_timer_start;

    m.append_entries.term = r->current_term;
    m.append_entries.leader_commit = c->backlog.commit_index;
    c->backlog.muted = true;
    c->recv(&c->io, &m);
    c->backlog.muted = false;
    r->election_timer_start = timer;
}

/* The heartbeat names this member as its sender, and libraft is then made to forget that. A candidate
 * becomes a follower, which is always safe, and campaigns again at its next timeout. */
static void continue_without_leader(struct consensus *c)
{
    struct raft *r = &c->raft;

    continue_as_follower(c, r->id, r->address);
    if (r->state != RAFT_FOLLOWER)
        return;
    raft_free(r->follower_state.current_leader.address);
    r->follower_state.current_leader.address = NULL;
    r->follower_state.current_leader.id = 0;
}

/* Only the replay after a start goes on without a leader, because it interrupts a campaign. Any other
 * backlog continues with the next leader's first message. */
void cons_compat_continue_apply(struct consensus *c)
{
    const struct raft *r = &c->raft;

    if (r->state == RAFT_LEADER)
        continue_as_leader(c);
    else if (r->state == RAFT_FOLLOWER && r->follower_state.current_leader.id != 0)
        continue_as_follower(c, r->follower_state.current_leader.id,
                             r->follower_state.current_leader.address);
    else if (r->last_applied < c->backlog.replay_index)
        continue_without_leader(c);
}

/* ---- followers ------------------------------------------------------------------------------- */

static struct raft_progress *progress(const struct consensus *c, unsigned i)
{
    const struct raft *r = &c->raft;

    if (r->state != RAFT_LEADER || r->leader_state.progress == NULL)
        return NULL;
    return &r->leader_state.progress[i];
}

uint64_t cons_compat_match_index(const struct consensus *c, unsigned i)
{
    const struct raft_progress *p = progress(c, i);

    return p == NULL ? 0 : p->match_index;
}

bool cons_compat_is_probing(const struct consensus *c, unsigned i)
{
    const struct raft_progress *p = progress(c, i);

    return p != NULL && p->state == PROGRESS_PROBE;
}

bool cons_compat_awaits_snapshot(const struct consensus *c, unsigned i)
{
    const struct raft_progress *p = progress(c, i);

    return p != NULL && p->state == PROGRESS_SNAPSHOT;
}

void cons_compat_on_rejection(struct consensus *c, unsigned i, struct raft_append_entries_result *a)
{
    struct raft_progress *p = progress(c, i);

    if (p == NULL || p->state != PROGRESS_PROBE)
        return;
    /* After a failed send, libraft assumes an empty log unless the follower has acknowledged
     * something in this term. It would send a snapshot to every member that was down during the
     * election. */
    if (p->next_index == 1)
        p->next_index = SW_MIN(a->last_log_index, raft_last_index(&c->raft)) + 1;
    p->last_send = 0; /* the next probe need not wait for a heartbeat to be due */
}
