/* SPDX-License-Identifier: Apache-2.0
 * snapshot.c - see snapshot.h.
 *
 * How it works: libraft takes and restores a snapshot in one call each. We give it an empty buffer
 * and fill that when it asks for the write (io.c). For a received snapshot, we delay the end of the
 * write until a worker has decoded it, so that libraft's call only exchanges the state.
 *
 *   take:    begin -> (work* -> step)... -> seal* -> write -> release*     *: on a worker thread
 *   install: write -> open and load* -> swap -> unload the old state*
 *
 * A snapshot as libraft stores and sends it (little-endian):
 *   u64 magic | u64 index | u64 chain | u64 plain bytes | u64 parts | u64 removed |
 *   u64 ids[removed] |
 *   parts times { u32 length | sealed bytes of at most PART plain ones } | zeros up to 8
 * Every part's associated data binds it to index, its number and the number of parts.
 *
 * libraft keeps all entries after the last snapshot in memory, so the interval follows their
 * size:
 *
 * - A snapshot is taken when those entries are as large as the last snapshot, or 16 MiB if that
 *   is more. The cost of snapshots per written byte is therefore constant. What the entries have
 *   deleted counts too (consensus_note_deleted()), so the log shrinks with the state.
 * - It is also taken after the configured number of entries. That number is multiplied by the
 *   size of the last snapshot in units of 16 MiB, up to 32,768 entries.
 * - The configured number of earlier entries is kept for slow members, but at most about 4 MiB
 *   of them.
 * - While a large snapshot is being sent, the next one waits until the log has grown twice as
 *   large as usual.
 *
 * A member that returns is probed from the end of its own log. libraft would send it a snapshot
 * if it was down during the last election.
 *
 * libraft writes a snapshot with one system call, which limits it to less than 2 GiB. It reads
 * the whole file into memory for each member that needs it. */
#include "manager/state/consensus/snapshot.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/state/consensus/core.h"
#include "manager/state/consensus/entry.h"

#define SNAP_MAGIC         0x31304e5331534353ull
#define SNAP_HEADER        48u
#define PART               (64u * 1024)
#define DISCARD_BYTES      ((size_t)1 << 20) /* input is released in steps of this size */
#define MARK_BYTES         ((size_t)256 << 10)
#define RETRY_MS           1000u
#define RETRY_TOO_LARGE_MS 60000u

/* The configured number of entries between snapshots is multiplied by the size of the state in
 * units of 16 MiB. The result is limited, because libraft frees those entries in one turn. */
#define STATE_BYTES_PER_INTERVAL ((size_t)16 << 20)
#define SCALED_ENTRIES_MAX       ((size_t)32768)

static struct consensus *of_job(struct cons_job *job)
{
    return sw_container_of(job, struct consensus, snap.job);
}

static size_t overhead(const struct consensus *c)
{
    return c->o.seal.seal == NULL ? 0 : c->o.seal.overhead;
}

/* Releases what lies between *@from and @to once that is worth a system call. */
static void discard_consumed(const uint8_t **from, const uint8_t *to)
{
    if ((size_t)(to - *from) < DISCARD_BYTES)
        return;
    sw_heap_discard((void *)(uintptr_t)*from, (size_t)(to - *from));
    *from = to;
}

static void complete(struct consensus *c, int code)
{
    c->snap.done(c->snap.done_arg, code);
}

/* ---- when to take one ------------------------------------------------------------------------ */

/* The log may grow as large as the state, so the cost of snapshots per written byte is constant. */
static size_t log_bytes_max(const struct consensus *c)
{
    return SW_MAX(c->o.snapshot_bytes, c->snap.last_size);
}

static void set_threshold(struct consensus *c)
{
    size_t scaled = c->o.snapshot_entries * (c->snap.last_size / STATE_BYTES_PER_INTERVAL);
    size_t entries = SW_MIN(scaled, SCALED_ENTRIES_MAX);

    entries = SW_MAX(entries, (size_t)c->o.snapshot_entries);
    if (!sw_list_empty(&c->snap.waiters) || c->snap.applied_bytes >= log_bytes_max(c))
        entries = 1; /* libraft takes a snapshot after the next entry */
    raft_set_snapshot_threshold(&c->raft, (unsigned)entries);
}

static void set_trailing(struct consensus *c)
{
    uint64_t oldest = c->snap.marks[CONS_SNAP_MARKS - 1];
    uint64_t n = c->o.trailing_entries;

    if (oldest != 0)
        n = SW_MIN(n, c->raft.last_applied - oldest + 1);
    raft_set_snapshot_trailing(&c->raft, (unsigned)n);
}

void consensus_set_snapshots(struct consensus *c, unsigned entries, unsigned trailing)
{
    if (!c->raft_ready || entries == 0 || trailing == 0)
        return;
    c->o.snapshot_entries = entries;
    c->o.trailing_entries = trailing;
    set_threshold(c);
}

void consensus_note_deleted(struct consensus *c, size_t bytes)
{
    c->snap.applied_bytes += bytes;
}

bool consensus_is_taking_snapshot(const struct consensus *c)
{
    return c->guard.taking;
}

void cons_snap_applied(struct consensus *c, uint64_t index, size_t bytes)
{
    struct cons_snapshots *s = &c->snap;

    s->applied_bytes += bytes;
    for (s->bytes_since_mark += bytes; s->bytes_since_mark >= MARK_BYTES;
         s->bytes_since_mark -= MARK_BYTES) {
        memmove(s->marks + 1, s->marks, sizeof(s->marks) - sizeof(*s->marks));
        s->marks[0] = index;
    }
    set_threshold(c);
}

/* A member that is receiving a large snapshot needs the entries after it. If a newer snapshot
 * replaced them, the transfer would start again. */
static bool waits_for_transfer(const struct consensus *c)
{
    return c->snap.sending > 0 && c->snap.last_size >= CONS_SNAP_LARGE &&
           sw_list_empty(&c->snap.waiters) && c->snap.applied_bytes < 2 * log_bytes_max(c);
}

/* G6: libraft would store the configuration of an uncommitted change with the snapshot. */
static bool may_snapshot(struct consensus *c)
{
    const struct cons_conf *last = cons_history_last(&c->history);

    if (c->failed || c->closing || c->backlog.postponed || cons_now(c) < c->snap.retry_ms ||
        cons_guard_is_cutting(c) || waits_for_transfer(c))
        return false;
    if (cons_guard_on(c, 6) && last != NULL && last->index > c->raft.last_applied) {
        cons_guard_hit(c, 6);
        return false;
    }
    return true;
}

int consensus_snapshot_now(struct consensus *c, consensus_done_cb *done, void *arg,
                           struct sw_err *err)
{
    struct cons_waiter *w;

    if (!cons_is_usable(c))
        return sw_err_set(err, SW_E_UNAVAILABLE, "raft is stopped");
    if (c->raft.last_applied == 0)
        return sw_err_set(err, SW_E_PRECONDITION, "nothing to snapshot yet");
    w = sw_try_calloc(1, sizeof(*w));
    if (w == NULL)
        return sw_err_set(err, -ENOMEM, "ask for a raft snapshot");
    w->done = done;
    w->arg = arg;
    sw_list_push_back(&c->snap.waiters, &w->link);
    c->snap.want_another = true; /* one that has begun may be encrypted with an earlier key */
    set_threshold(c);
    c->snap.want_barrier = true; /* libraft checks the threshold only after it applies an entry */
    cons_kick(c);
    return 0;
}

void cons_snap_stored(struct consensus *c, uint64_t index)
{
    struct sw_list *l;

    log_info("raft snapshot stored index=%" PRIu64 " member=%" PRIu64, index, c->o.member);
    c->snap.last_index = index;
    c->snap.applied_bytes -= c->snap.covered_bytes;
    c->snap.covered_bytes = 0;
    if (c->snap.want_another) {
        c->snap.want_barrier = true;
        cons_kick(c);
    }
    while (!c->snap.want_another && (l = sw_list_pop_front(&c->snap.waiters)) != NULL) {
        struct cons_waiter *w = sw_list_entry(l, struct cons_waiter, link);

        w->done(w->arg, 0, index, 0);
        sw_free(w);
    }
    set_threshold(c);
}

void cons_snap_cancel(struct consensus *c)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&c->snap.waiters)) != NULL) {
        struct cons_waiter *w = sw_list_entry(l, struct cons_waiter, link);

        w->done(w->arg, SW_E_CANCELED, 0, 0);
        sw_free(w);
    }
    if (c->snap.waits_for_disk) {
        c->snap.waits_for_disk = false;
        complete(c, RAFT_CANCELED);
    }
}

/* ---- take a snapshot ------------------------------------------------------------------------- */

static size_t plain_size(const struct consensus_snapshot *s)
{
    size_t n = 0;

    for (size_t i = 0; i < s->n_pieces; i++)
        n += s->pieces[i].len;
    return n;
}

static size_t count_parts(const struct consensus_snapshot *s)
{
    size_t n = 0;

    for (size_t i = 0; i < s->n_pieces; i++)
        n += (s->pieces[i].len + PART - 1) / PART;
    return n;
}

static void release_user(struct consensus *c)
{
    if (!c->snap.user_held)
        return;
    c->snap.user_held = false;
    if (c->snap.user.release != NULL)
        c->snap.user.release(&c->snap.user);
}

/* Runs on the loop, because the chain and the removed members change while the worker runs. */
static int write_header(struct consensus *c)
{
    const struct cons_history *h = &c->history;
    uint8_t *p;

    c->snap.header_len = SNAP_HEADER + 8 * h->n_removed;
    p = c->snap.header = sw_try_malloc(c->snap.header_len);
    if (p == NULL)
        return -ENOMEM;
    cons_put_u64(p, SNAP_MAGIC);
    cons_put_u64(p + 8, c->snap.index);
    cons_put_u64(p + 16, c->log.applied_chain);
    cons_put_u64(p + 40, h->n_removed);
    for (size_t i = 0; i < h->n_removed; i++)
        cons_put_u64(p + SNAP_HEADER + 8 * i, h->removed[i]);
    return 0;
}

static int seal_parts(struct consensus *c, uint8_t *out, size_t *len, struct sw_err *err)
{
    uint64_t ad[3] = { CONS_AD_SNAPSHOT, c->snap.index, 0 };
    uint64_t parts = count_parts(&c->snap.user);
    uint64_t part = 0;
    uint8_t *p = out;

    for (size_t i = 0; i < c->snap.user.n_pieces; i++) {
        const uint8_t *base = c->snap.user.pieces[i].base;
        const uint8_t *kept = base;
        size_t left = c->snap.user.pieces[i].len;

        while (left > 0) {
            size_t n = SW_MIN(left, (size_t)PART);
            size_t sealed = 0;
            int r;

            ad[2] = part++ << 32 | parts;
            r = cons_seal(c, ad, base, n, p + 4, &sealed, err);
            if (r < 0)
                return r;
            cons_put_u32(p, (uint32_t)sealed);
            p += 4 + sealed;
            base += n;
            left -= n;
            if (c->snap.user.disposable)
                discard_consumed(&kept, base);
        }
    }
    *len = (size_t)(p - out);
    return 0;
}

/* Writes c->snap.buf. Any thread. */
static int seal(struct consensus *c, struct sw_err *err)
{
    size_t plain = plain_size(&c->snap.user);
    size_t parts = count_parts(&c->snap.user);
    size_t len = 0;
    uint8_t *p;

    if (plain > CONSENSUS_SNAPSHOT_MAX)
        return sw_err_set(err, -EFBIG, "the state of %zu MiB exceeds the limit of %llu MiB",
                          plain >> 20, CONSENSUS_SNAPSHOT_MAX >> 20);
    p = c->snap.buf.base = raft_malloc(c->snap.header_len + plain + parts * (4 + overhead(c)) + 8);
    if (p == NULL)
        return sw_err_set(err, -ENOMEM, "seal a raft snapshot of %zu bytes", plain);
    memcpy(p, c->snap.header, c->snap.header_len);
    cons_put_u64(p + 24, plain);
    cons_put_u64(p + 32, parts);
    if (seal_parts(c, p + c->snap.header_len, &len, err) < 0)
        return err->code;
    len += c->snap.header_len;
    while (len % 8 != 0)
        p[len++] = 0;
    c->snap.buf.len = len;
    return 0;
}

static int step(struct consensus *c, struct sw_err *err)
{
    int r = c->snap.user.step != NULL ? c->snap.user.step(&c->snap.user, err) : 0;

    c->snap.user_complete = r == 0;
    return r < 0 ? r : 0;
}

static int work(struct consensus *c, struct sw_err *err)
{
    return c->snap.user_complete ? seal(c, err) : c->snap.user.work(&c->snap.user, err);
}

static int begin(struct consensus *c, uint64_t index, struct sw_err *err)
{
    memset(&c->snap.user, 0, sizeof(c->snap.user));
    if (c->o.fsm.snapshot(c->o.fsm.arg, &c->snap.user, err) < 0)
        return err->code;
    c->snap.user_held = true;
    c->snap.index = index;
    if (write_header(c) < 0)
        return sw_err_set(err, -ENOMEM, "take a raft snapshot");
    return step(c, err);
}

static void release(struct consensus *c)
{
    release_user(c);
    raft_free(c->snap.buf.base);
    sw_free(c->snap.header);
    c->snap.header = NULL;
    memset(&c->snap.buf, 0, sizeof(c->snap.buf));
}

static void retry_later(struct consensus *c, const struct sw_err *err)
{
    if (err->code == -EFBIG)
        log_error("the raft log cannot be compacted and keeps growing: %s", err->msg);
    else
        log_warn("no raft snapshot now reason=%s", err->msg);
    c->snap.retry_ms = cons_now(c) + (err->code == -EFBIG ? RETRY_TOO_LARGE_MS : RETRY_MS);
    c->snap.want_another = !sw_list_empty(&c->snap.waiters);
}

/* Every failure is reported as RAFT_BUSY, because any other error stops libraft. */
static int fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *n_bufs)
{
    struct consensus *c = fsm->data;
    struct sw_err err;

    if (!may_snapshot(c))
        return RAFT_BUSY;
    if (begin(c, c->raft.last_applied, &err) < 0) {
        release(c);
        retry_later(c, &err);
        return RAFT_BUSY;
    }
    set_trailing(c);
    c->snap.covered_bytes = c->snap.applied_bytes;
    c->snap.want_another = false;
    c->guard.taking = true;
    *bufs = &c->snap.buf;
    *n_bufs = 1;
    return 0;
}

static void write_when_possible(struct consensus *c)
{
    if (!c->snap.waits_for_disk || cons_guard_is_cutting(c))
        return;
    c->snap.waits_for_disk = false;
    c->guard.storing = true;
    complete(c, 0);
}

void cons_snap_tick(struct consensus *c)
{
    /* A requested snapshot that failed or had to wait needs another entry to start. */
    if (c->snap.want_another && !c->guard.taking && c->ready && cons_now(c) >= c->snap.retry_ms &&
        c->raft.last_applied == raft_last_index(&c->raft)) {
        c->snap.want_barrier = true;
        cons_kick(c);
    }
    write_when_possible(c);
}

static void build_work(struct cons_job *job)
{
    struct consensus *c = of_job(job);

    c->snap.result = work(c, &c->snap.err);
}

static void build_done(struct cons_job *job)
{
    struct consensus *c = of_job(job);

    if (!job->ran || c->failed || c->closing) {
        complete(c, RAFT_CANCELED);
    } else if (c->snap.result == 0 && c->snap.user_complete) {
        release_user(c);
        c->snap.waits_for_disk = true;
        write_when_possible(c);
    } else if (c->snap.result < 0 || step(c, &c->snap.err) < 0) {
        retry_later(c, &c->snap.err);
        complete(c, RAFT_CANCELED);
    } else if (!cons_job_start(c, job, build_work, build_done)) {
        complete(c, RAFT_CANCELED);
    }
}

int cons_snap_build(struct consensus *c, cons_snap_cb *done, void *arg)
{
    c->snap.done = done;
    c->snap.done_arg = arg;
    return cons_job_start(c, &c->snap.job, build_work, build_done) ? 0 : RAFT_NOMEM;
}

static int fsm_snapshot_finalize(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *n_bufs)
{
    struct consensus *c = fsm->data;

    if (c->snap.buf.len > 0)
        c->snap.last_size = c->snap.buf.len;
    release(c);
    c->guard.taking = c->guard.storing = false;
    *bufs = NULL;
    *n_bufs = 0;
    cons_kick(c); /* a received snapshot may have waited */
    return 0;
}

int cons_snap_seal_now(struct consensus *c, uint64_t index, struct raft_buffer *out,
                       struct sw_err *err)
{
    int r = begin(c, index, err);

    while (r == 0 && (r = work(c, err)) == 0 && !c->snap.user_complete)
        r = step(c, err);
    if (r == 0) {
        *out = c->snap.buf;
        c->snap.buf.base = NULL;
    }
    release(c);
    return r;
}

/* ---- restore --------------------------------------------------------------------------------- */

struct snap_head {
    uint64_t index, chain, plain, parts, removed;
};

static int read_head(const uint8_t *p, size_t len, struct snap_head *h, struct sw_err *err)
{
    if (len < SNAP_HEADER || cons_get_u64(p) != SNAP_MAGIC)
        return sw_err_set(err, SW_E_CORRUPT, "raft snapshot without our header");
    h->index = cons_get_u64(p + 8);
    h->chain = cons_get_u64(p + 16);
    h->plain = cons_get_u64(p + 24);
    h->parts = cons_get_u64(p + 32);
    h->removed = cons_get_u64(p + 40);
    if (h->removed > CONS_REMOVED_MAX || len - SNAP_HEADER < 8 * h->removed || h->plain > len ||
        h->parts > len)
        return sw_err_set(err, SW_E_CORRUPT, "raft snapshot header out of range");
    return 0;
}

static int open_parts(struct consensus *c, const struct snap_head *h, const uint8_t *p,
                      const uint8_t *end, uint8_t *out, struct sw_err *err)
{
    uint64_t ad[3] = { CONS_AD_SNAPSHOT, h->index, 0 };
    const uint8_t *kept = p;
    uint64_t have = 0;

    for (uint64_t part = 0; part < h->parts; part++) {
        size_t len;
        size_t plain = 0;
        int r;

        if (end - p < 4)
            return sw_err_set(err, SW_E_CORRUPT, "raft snapshot cut short");
        len = cons_get_u32(p);
        p += 4;
        if (len > (size_t)(end - p) || len > PART + 4096)
            return sw_err_set(err, SW_E_CORRUPT, "raft snapshot cut short");
        if (h->plain - have + overhead(c) + 64 < len)
            return sw_err_set(err, SW_E_CORRUPT, "raft snapshot longer than it says");
        ad[2] = part << 32 | h->parts;
        r = cons_unseal(c, ad, p, len, out + have, &plain, err);
        if (r < 0)
            return sw_err_wrap(err, "raft snapshot %" PRIu64, h->index);
        p += len;
        have += plain;
        discard_consumed(&kept, p);
        if (have > h->plain)
            return sw_err_set(err, SW_E_CORRUPT, "raft snapshot longer than it says");
    }
    if (have != h->plain)
        return sw_err_set(err, SW_E_CORRUPT, "raft snapshot shorter than it says");
    return 0;
}

/* Decrypts @buf, of which only the header stays valid. Any thread.
 * @plain: returned also on failure, release with sw_free() */
static int open_snapshot(struct consensus *c, const struct raft_buffer *buf, struct snap_head *h,
                         uint8_t **plain, struct sw_err *err)
{
    const uint8_t *p = buf->base;
    int r = read_head(p, buf->len, h, err);

    if (r < 0)
        return r;
    /* The seal's open() may write as many bytes as its input has, so add room at the end. */
    *plain = sw_try_malloc((size_t)h->plain + overhead(c) + 64);
    if (*plain == NULL)
        return sw_err_set(err, -ENOMEM, "open raft snapshot of %" PRIu64 " bytes", h->plain);
    return open_parts(c, h, p + SNAP_HEADER + 8 * h->removed, p + buf->len, *plain, err);
}

void cons_snap_load(struct consensus *c, const struct raft_buffer *buf)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *plain = NULL;
    struct cons_snapshots *s = &c->snap;
    struct snap_head h = { 0 };

    s->received = buf;
    s->result = open_snapshot(c, buf, &h, &plain, &s->err);
    if (s->result < 0)
        return;
    s->result = c->o.fsm.load(plain, (size_t)h.plain, &s->loaded, &s->err);
    sw_heap_discard(plain, (size_t)h.plain);
}

static void load_work(struct cons_job *job)
{
    struct consensus *c = of_job(job);

    cons_snap_load(c, c->snap.received);
}

struct unload {
    struct cons_job job;
    void (*unload)(void *state);
    void *state;
};

static void unload_work(struct cons_job *job)
{
    struct unload *u = sw_container_of(job, struct unload, job);

    u->unload(u->state);
}

static void unload_done(struct cons_job *job)
{
    if (!job->ran)
        unload_work(job);
    sw_free(sw_container_of(job, struct unload, job));
}

static void unload(struct consensus *c, void *state)
{
    struct unload *u = sw_try_malloc(sizeof(*u));

    if (u != NULL) {
        *u = (struct unload){ .unload = c->o.fsm.unload, .state = state };
        if (cons_job_start(c, &u->job, unload_work, unload_done))
            return;
    }
    sw_free(u);
    c->o.fsm.unload(state);
}

void cons_snap_unload(struct consensus *c)
{
    c->snap.received = NULL;
    if (c->snap.loaded != NULL)
        unload(c, sw_steal(c->snap.loaded));
}

static void load_done(struct cons_job *job)
{
    struct consensus *c = of_job(job);

    if (!job->ran)
        c->snap.received = NULL;
    complete(c, 0); /* calls fsm_restore(), unless libraft is closing */
    cons_snap_unload(c);
}

static int replace_state(struct consensus *c, const struct raft_buffer *buf, struct snap_head *h,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *plain = NULL;

    if (c->snap.received == NULL) {
        if (open_snapshot(c, buf, h, &plain, err) < 0)
            return err->code;
        return c->o.fsm.restore(c->o.fsm.arg, h->index, plain, (size_t)h->plain, err);
    }
    if (c->snap.result < 0) {
        *err = c->snap.err;
        return err->code;
    }
    if (read_head(buf->base, buf->len, h, err) < 0)
        return err->code;
    c->o.fsm.swap(c->o.fsm.arg, h->index, c->snap.loaded);
    return 0;
}

static int restore(struct consensus *c, const struct raft_buffer *buf, struct sw_err *err)
{
    const uint8_t *p = buf->base;
    struct snap_head h = { 0 };

    if (replace_state(c, buf, &h, err) < 0)
        return sw_err_wrap(err, "restore a raft snapshot");
    for (uint64_t i = 0; i < h.removed; i++) {
        if (cons_history_add_removed(&c->history, cons_get_u64(p + SNAP_HEADER + 8 * i)) < 0)
            return sw_err_set(err, -ENOMEM, "restore raft snapshot");
    }
    cons_log_restored(&c->log, h.index, h.chain);
    c->snap.last_size = buf->len;
    c->snap.last_index = h.index;
    c->snap.applied_bytes = c->snap.covered_bytes = 0;
    return 0;
}

static int fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
    struct consensus *c = fsm->data;
    struct sw_err err;

    if (restore(c, buf, &err) < 0) {
        cons_fatal(c, err.code, "%s", err.msg);
        return RAFT_CORRUPT; /* the buffer remains the caller's */
    }
    raft_free(buf->base);
    return 0;
}

/* ---- after the write ------------------------------------------------------------------------- */

static void discard_work(struct cons_job *job)
{
    const struct raft_buffer *buf = &of_job(job)->snap.buf;

    sw_heap_discard(buf->base, buf->len);
}

static void discard_done(struct cons_job *job)
{
    complete(of_job(job), 0);
}

void cons_snap_written(struct consensus *c, const struct raft_buffer *received, cons_snap_cb *done,
                       void *arg)
{
    struct cons_snapshots *s = &c->snap;
    bool started = false;

    s->done = done;
    s->done_arg = arg;
    s->received = received;
    if (received != NULL && c->o.fsm.load != NULL)
        started = cons_job_start(c, &s->job, load_work, load_done);
    else if (received == NULL && s->buf.len >= CONS_SNAP_LARGE)
        started = cons_job_start(c, &s->job, discard_work, discard_done);
    if (!started) {
        s->received = NULL;
        complete(c, 0);
    }
}

void cons_snap_init(struct consensus *c)
{
    c->fsm.version = 2;
    c->fsm.snapshot = fsm_snapshot;
    c->fsm.snapshot_finalize = fsm_snapshot_finalize;
    c->fsm.restore = fsm_restore;
}
