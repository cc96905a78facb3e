/* SPDX-License-Identifier: Apache-2.0
 * consensus.c - life of a member: open, the kick, the tick, close.
 *
 * Close:  kick: complete the user's requests, stop the transport
 *         -> last outstanding send back -> raft_close() -> disk half closed -> some turns
 *         -> kick handle closed -> free, closed() */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/state/consensus/core.h"
#include "manager/state/consensus/heap.h"

#define DISK_CHECK_TICKS 10
#define GRACE_TURNS      16

int cons_error(int raft_code)
{
    switch (raft_code) {
    case 0:
        return 0;
    case RAFT_NOMEM:
        return -ENOMEM;
    case RAFT_NOTLEADER:
        return SW_E_NO_LEADER;
    case RAFT_LEADERSHIPLOST:
        return SW_E_UNAVAILABLE;
    case RAFT_CANTCHANGE:
    case RAFT_DUPLICATEID:
    case RAFT_DUPLICATEADDRESS:
    case RAFT_BUSY:
        return SW_E_CONFLICT;
    case RAFT_BADID:
    case RAFT_NOTFOUND:
        return SW_E_NOT_FOUND;
    case RAFT_NOSPACE:
        return SW_E_EXHAUSTED;
    case RAFT_SHUTDOWN:
    case RAFT_CANCELED:
        return SW_E_CANCELED;
    default:
        return SW_E_INTERNAL;
    }
}

void cons_fatal(struct consensus *c, int code, const char *fmt, ...)
{
    va_list ap;

    if (c->failed)
        return;
    c->failed = true;
    c->fatal.code = code;
    va_start(ap, fmt);
    (void)vsnprintf(c->fatal.msg, sizeof(c->fatal.msg), fmt, ap);
    va_end(ap);
    cons_kick(c);
}

static void prepare_connections(struct consensus *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;

    if (c->o.transport.prepare == NULL || c->removed)
        return;
    for (unsigned i = 0; i < conf->n; i++) {
        if (conf->servers[i].id != c->o.member)
            c->o.transport.prepare(c->o.transport.arg, conf->servers[i].id,
                                   cons_out_address(c, conf->servers[i].id));
    }
}

static void check_disk_space(struct consensus *c)
{
    struct cons_dir_space space = cons_dir_space(&c->dir);
    bool low = space.low;

    if (low && !c->disk_low)
        log_error("the disk of this manager is nearly full, so it cannot be the leader dir=%s",
                  c->dir.path);
    if (!low && c->disk_low)
        log_info("the disk of this manager has enough free space again dir=%s", c->dir.path);
    c->disk_low = low;
    c->progress.disk_full = space.full;
    c->progress.read_only = space.read_only;
}

static void check_commits(struct consensus *c)
{
    uint64_t index = cons_apply_committed(c);

    if (!c->leading || index != c->progress.commit_index || index + 1 >= c->log.next_index)
        c->progress.committed_ms = cons_now(c);
    c->progress.commit_index = index;
    c->progress.commit_wait_ms = cons_now(c) - c->progress.committed_ms;
}

void cons_tick(struct consensus *c)
{
    if (!cons_is_usable(c))
        return;
    if (c->has_dir && c->ticks++ % DISK_CHECK_TICKS == 0)
        check_disk_space(c);
    check_commits(c);
    prepare_connections(c);
    if (cons_failure_tick(c) && cons_guard_may_tick(c))
        c->tick(&c->io);
    cons_react(c);
    if (cons_is_usable(c))
        cons_failure_campaign(c);
    if (!cons_is_usable(c))
        return;
    cons_member_yield(c);
    if (c->transfer.active)
        cons_kick(c);
    cons_read_tick(c);
    cons_snap_tick(c);
    cons_in_tick(c);
    cons_out_tick(c);
}

/* ---- close --------------------------------------------------------------------------------- */

static void free_all(struct consensus *c)
{
    cons_snap_unload(c);
    cons_stored_fini(&c->load.stored);
    cons_out_fini(c);
    cons_guard_fini(c);
    cons_in_fini(c);
    cons_history_fini(&c->history);
    cons_log_fini(&c->log);
    cons_dir_close(&c->dir);
    sw_buf_fini(&c->plain);
    sw_free(c->driver);
    sw_free((void *)(uintptr_t)c->o.dir);
    sw_free((void *)(uintptr_t)c->o.address);
    sw_free(c);
}

static void on_kick_closed(uv_handle_t *handle)
{
    struct consensus *c = handle->data;
    void (*closed)(void *arg) = c->closed;
    void *arg = c->closed_arg;

    free_all(c);
    if (closed != NULL)
        closed(arg);
}

/* libraft's disk half says it is closed while its writers' handles still are closing, and looks at
 * itself, and says so again, when they have: it is kept for some more turns of the loop. */
static void on_grace(uv_idle_t *handle)
{
    struct consensus *c = handle->data;

    if (--c->grace_turns > 0)
        return;
    uv_idle_stop(handle);
    if (c->disk == &c->own_disk)
        raft_uv_close(&c->own_disk);
    sw_turn_fini(&c->backlog.turn);
    uv_close((uv_handle_t *)&c->kick, on_kick_closed);
}

static void close_rest(struct consensus *c)
{
    cons_out_flush(c);
    uv_idle_stop(&c->kick);
    c->grace_turns = GRACE_TURNS;
    uv_idle_start(&c->kick, on_grace);
}

static void on_raft_closed(struct raft *r)
{
    close_rest(r->data);
}

static void close_step(struct consensus *c)
{
    if (!c->out.stopped) {
        c->out.stopped = true;
        cons_prop_fail(c, SW_E_CANCELED, SW_E_CANCELED);
        cons_read_fail(c, SW_E_CANCELED);
        cons_member_fail(c, SW_E_CANCELED);
        cons_snap_cancel(c);
        if (c->o.transport.stop != NULL)
            c->o.transport.stop(c->o.transport.arg);
    }
    if (c->out.outstanding > 0 || c->raft_closing || (c->has_dir && cons_guard_is_cutting(c)))
        return;
    c->raft_closing = true;
    if (c->raft_ready)
        cons_compat_close(c, on_raft_closed);
    else
        close_rest(c);
}

void consensus_close(struct consensus *c, void (*closed)(void *arg), void *arg)
{
    c->closing = true;
    c->closed = closed;
    c->closed_arg = arg;
    cons_kick(c);
}

/* ---- the kick ------------------------------------------------------------------------------ */

static void tell_fatal(struct consensus *c)
{
    if (c->fatal_told)
        return;
    c->fatal_told = true;
    c->ready = c->leading = false;
    log_error("raft stopped member=%" PRIu64 " reason=%s", c->o.member, c->fatal.msg);
    cons_prop_fail(c, SW_E_CANCELED, SW_E_CANCELED);
    cons_read_fail(c, SW_E_CANCELED);
    cons_member_fail(c, SW_E_CANCELED);
    cons_snap_cancel(c);
    if (c->o.events.on_fatal != NULL)
        c->o.events.on_fatal(c->o.events.arg, &c->fatal);
}

static void finish_start(struct consensus *c);

static void on_kick(uv_idle_t *handle)
{
    struct consensus *c = handle->data;

    uv_idle_stop(handle);
    if (c->load.busy)
        return; /* the job kicks again */
    if (c->load.done != NULL && !c->closing) {
        finish_start(c);
        return;
    }
    cons_out_flush(c);
    if (c->failed && !c->closing)
        tell_fatal(c);
    if (c->closing) {
        close_step(c);
        return;
    }
    if (!cons_is_usable(c))
        return;
    cons_apply_resume(c);
    cons_guard_release(c);
    cons_react(c);
    if (cons_is_usable(c))
        cons_failure_campaign(c);
    if (cons_is_usable(c))
        cons_read_flush(c);
    /* A promotion first: whoever gets an answer may count on it. */
    if (cons_is_usable(c))
        cons_member_flush(c);
    if (cons_is_usable(c))
        cons_prop_flush(c);
    if (cons_is_usable(c))
        cons_member_transfer(c);
}

void cons_kick(struct consensus *c)
{
    if (c->kick_open && c->grace_turns == 0 && !uv_is_closing((uv_handle_t *)&c->kick))
        uv_idle_start(&c->kick, on_kick);
}

/* ---- open ---------------------------------------------------------------------------------- */

static int null_init(struct raft_uv_transport *t, raft_id id, const char *address)
{
    (void)t;
    (void)id;
    (void)address;
    return 0;
}

static int null_listen(struct raft_uv_transport *t, raft_uv_accept_cb cb)
{
    (void)t;
    (void)cb;
    return 0;
}

static int null_connect(struct raft_uv_transport *t, struct raft_uv_connect *req, raft_id id,
                        const char *address, raft_uv_connect_cb cb)
{
    (void)t;
    (void)req;
    (void)id;
    (void)address;
    (void)cb;
    return RAFT_NOCONNECTION;
}

static void null_close(struct raft_uv_transport *t, raft_uv_transport_close_cb cb)
{
    cb(t);
}

static int init_disk(struct consensus *c, struct sw_err *err)
{
    struct raft_uv_transport *t = &c->null_transport;
    int code;

    t->init = null_init;
    t->listen = null_listen;
    t->connect = null_connect;
    t->close = null_close;
    code = cons_compat_uv_init(c);
    if (code != 0)
        return cons_dir_explain(code, c->own_disk.errmsg, c->dir.path, err);
    raft_uv_set_auto_recovery(&c->own_disk, false);
    (void)raft_uv_set_snapshot_compression(&c->own_disk, false); /* sealed bytes do not shrink */
    c->disk = &c->own_disk;
    return 0;
}

static int init_raft(struct consensus *c, struct sw_err *err)
{
    int code;

    cons_heap_install();
    cons_io_init(c);
    cons_fsm_init(c);
    code = cons_compat_init(c);
    if (code != 0) {
        const char *why = c->disk->errmsg[0] != '\0' ? c->disk->errmsg : raft_errmsg(&c->raft);

        return cons_dir_explain(code, why, c->o.dir == NULL ? "raft" : c->o.dir, err);
    }
    c->raft.data = c;
    c->disk->data = &c->raft;
    c->raft_ready = true;
    raft_set_election_timeout(&c->raft, c->o.election_ms);
    raft_set_heartbeat_timeout(&c->raft, c->o.heartbeat_ms);
    raft_set_snapshot_threshold(&c->raft, c->o.snapshot_entries);
    raft_set_snapshot_trailing(&c->raft, c->o.trailing_entries);
    raft_set_pre_vote(&c->raft, true);
    return 0;
}

static int check_options(const struct consensus_options *o, bool has_disk, struct sw_err *err)
{
    if (o->loop == NULL || (o->dir == NULL && !has_disk) || o->member == 0 || o->address == NULL ||
        o->address[0] == '\0' || strlen(o->address) >= CONSENSUS_ADDRESS_MAX)
        return sw_err_set(err, SW_E_INVALID, "raft needs loop, directory, member id and address");
    if (o->heartbeat_ms == 0 || o->election_ms < 2 * o->heartbeat_ms)
        return sw_err_set(err, SW_E_INVALID, "raft election timeout below two heartbeats");
    if (o->inflight_entries == 0 || o->trailing_entries == 0 || o->snapshot_entries == 0 ||
        o->apply_bytes == 0)
        return sw_err_set(err, SW_E_INVALID, "raft limits must not be 0");
    if ((o->seal.seal == NULL) != (o->seal.open == NULL))
        return sw_err_set(err, SW_E_INVALID, "raft needs both seal functions or none");
    return 0;
}

static int copy_strings(struct consensus *c, struct sw_err *err)
{
    const char *dir = c->o.dir;
    const char *address = c->o.address;

    c->o.dir = dir == NULL ? NULL : sw_strdup(dir);
    c->o.address = sw_strdup(address);
    if (c->o.address == NULL || (dir != NULL && c->o.dir == NULL))
        return sw_err_set(err, -ENOMEM, "open raft");
    return 0;
}

static int prepare(struct consensus *c, const struct cons_disk *disk, struct sw_err *err)
{
    int r = copy_strings(c, err);

    if (r < 0)
        return r;
    r = uv_idle_init(c->o.loop, &c->kick);
    if (r < 0)
        return sw_err_set(err, r, "open raft");
    c->kick.data = c;
    c->kick_open = true;
    cons_apply_init(c);
    if (disk != NULL) {
        c->disk = disk->io;
        c->queue_job = disk->queue_job;
    } else {
        r = cons_dir_open(&c->dir, c->o.dir, c->o.member, err);
        if (r < 0)
            return r;
        c->has_dir = true;
        r = cons_dir_reserve(&c->dir, c->o.reserve_bytes, err);
        if (r < 0 && r != SW_E_EXHAUSTED)
            return r;
        c->disk_low = r < 0; /* start all the same: a snapshot may free space */
        r = init_disk(c, err);
        if (r < 0)
            return r;
    }
    return init_raft(c, err);
}

int cons_create(struct consensus **out, const struct consensus_options *o,
                const struct cons_disk *disk, struct sw_err *err)
{
    struct consensus *c;
    int r = check_options(o, disk != NULL, err);

    if (r < 0)
        return r;
    c = sw_calloc(1, sizeof(*c));
    *out = c;
    c->o = *o;
    cons_dir_init(&c->dir);
    cons_log_init(&c->log);
    cons_history_init(&c->history);
    cons_guard_init(c);
    cons_out_init(c);
    cons_prop_init(c);
    sw_list_init(&c->reads.waiting);
    sw_list_init(&c->snap.waiters);
    return prepare(c, disk, err);
}

void cons_give_up(struct consensus *c)
{
    if (c == NULL)
        return;
    c->failed = c->fatal_told = true;
    memset(&c->o.transport, 0, sizeof(c->o.transport)); /* may be gone when the loop runs */
    c->has_dir = false;
    cons_dir_close(&c->dir); /* another try may follow at once */
    if (c->kick_open)
        consensus_close(c, NULL, NULL); /* frees itself when the loop runs */
    else
        free_all(c);
}

static int start_raft(struct consensus *c, struct sw_err *err)
{
    int code;

    /* libraft would leak the loaded entries if the restore failed inside raft_start(). */
    if (c->snap.received != NULL && c->snap.result < 0) {
        *err = c->snap.err;
        return sw_err_wrap(err, "restore a raft snapshot");
    }
    code = cons_compat_start(c);
    cons_apply_settle(c);
    cons_snap_unload(c);
    if (c->failed) {
        *err = c->fatal;
        return err->code;
    }
    if (code != 0) {
        (void)cons_dir_explain(code, raft_errmsg(&c->raft), c->o.dir == NULL ? "" : c->o.dir, err);
        return err->code;
    }
    cons_apply_replay(c);
    c->progress.committed_ms = cons_now(c);
    c->started = true;
    c->members_changed = true;
    cons_kick(c);
    return 0;
}

static void finish_start(struct consensus *c)
{
    struct cons_load l = c->load;
    struct sw_err err;
    int r;

    c->load.done = NULL;
    r = start_raft(c, &err);
    if (r < 0)
        cons_give_up(c);
    l.done(l.done_arg, r < 0 ? &err : NULL);
}

int cons_open(struct consensus **out, const struct consensus_options *o,
              const struct cons_disk *disk, struct sw_err *err)
{
    struct consensus *c = NULL;

    if (cons_create(&c, o, disk, err) < 0 || start_raft(c, err) < 0) {
        cons_give_up(c);
        return err->code;
    }
    *out = c;
    return 0;
}

int cons_start(struct consensus **out, const struct consensus_options *o,
               const struct cons_disk *disk, void (*done)(void *arg, const struct sw_err *err),
               void *arg, struct sw_err *err)
{
    struct consensus *c = NULL;
    int r = cons_create(&c, o, disk, err);

    if (r == 0 && !cons_load_start(c))
        r = sw_err_set(err, -ENOMEM, "load the raft log");
    if (r < 0) {
        cons_give_up(c);
        return r;
    }
    c->load.done = done;
    c->load.done_arg = arg;
    *out = c;
    return 0;
}

int consensus_open(struct consensus **out, const struct consensus_options *o, struct sw_err *err)
{
    return cons_open(out, o, NULL, err);
}

int consensus_start(struct consensus **out, const struct consensus_options *o,
                    void (*done)(void *arg, const struct sw_err *err), void *arg,
                    struct sw_err *err)
{
    return cons_start(out, o, NULL, done, arg, err);
}
