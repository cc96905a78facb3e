/* SPDX-License-Identifier: Apache-2.0
 * disk.c - see disk.h. The contents are kept by the memdisk of the consensus tests; this file adds
 * durations and faults. */
#include "tests/sim/system/disk.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "tests/sim/system/wrap.h"
#include "tests/unit/manager/state/consensus/memdisk.h"

struct disk {
    struct memdisk mem;
    int64_t usual_ns, latency_ns;
    enum disk_space space;
    unsigned failures;
    bool crashed; /* requests complete without a callback */
    struct sim_event *next_step;
};

/* What raft_uv_init() creates. */
struct backend {
    struct raft_io *io;
    struct disk *disk;
    struct sim_event *next_tick;
    unsigned tick_ms;
    raft_io_tick_cb tick;
    raft_io_close_cb closed;
    unsigned pending;
};

struct request {
    struct backend *backend;
    void *original;
    union {
        struct raft_io_append append;
        struct raft_io_snapshot_put put;
        struct raft_io_snapshot_get get;
    };
    union {
        raft_io_append_cb append_cb;
        raft_io_snapshot_put_cb put_cb;
        raft_io_snapshot_get_cb get_cb;
#if CONS_LIBRAFT_0_15
        raft_io_async_work_cb work_cb;
#endif
    };
    unsigned entries;
};

struct disk *disk_new(int64_t latency_ns)
{
    struct disk *d = sim_alloc(sizeof(*d));

    memdisk_init(&d->mem, NULL);
    d->usual_ns = d->latency_ns = latency_ns;
    return d;
}

static void *duplicate(const void *bytes, size_t len)
{
    return len > 0 ? memcpy(raft_malloc(len), bytes, len) : NULL;
}

static void add_entry(struct memdisk *mem, struct mem_entry e)
{
    mem->entries = realloc(mem->entries, (mem->n + 1) * sizeof(e));
    if (mem->entries == NULL)
        abort();
    e.data = duplicate(e.data, e.len);
    mem->entries[mem->n++] = e;
}

struct disk *disk_clone(const struct disk *d)
{
    struct disk *clone = disk_new(d->usual_ns);
    struct memdisk *mem = &clone->mem;

    mem->term = d->mem.term;
    mem->vote = d->mem.vote;
    mem->start = d->mem.start;
    mem->snap = d->mem.snap;
    mem->snap.conf.base = duplicate(mem->snap.conf.base, mem->snap.conf.len);
    mem->snap.data.base = duplicate(mem->snap.data.base, mem->snap.data.len);
    for (size_t i = 0; i < d->mem.n; i++)
        add_entry(mem, d->mem.entries[i]);
    return clone;
}

void disk_recover(struct disk *d, uint64_t member, const char *address)
{
    struct raft_configuration conf;
    struct raft_buffer b;

    raft_configuration_init(&conf);
    if (raft_configuration_add(&conf, member, address, RAFT_VOTER) != 0 ||
        raft_configuration_encode(&conf, &b) != 0)
        abort();
    add_entry(&d->mem, (struct mem_entry){ d->mem.term, RAFT_CHANGE, b.base, b.len });
    raft_free(b.base);
    raft_configuration_close(&conf);
}

void disk_set_latency(struct disk *d, int64_t latency_ns)
{
    d->latency_ns = latency_ns != 0 ? latency_ns : d->usual_ns;
}

void disk_set_space(struct disk *d, enum disk_space space)
{
    d->space = space;
}

unsigned disk_take_failures(struct disk *d)
{
    unsigned n = d->failures;

    d->failures = 0;
    return n;
}

uint64_t disk_last_index(const struct disk *d)
{
    return SW_MAX(memdisk_last(&d->mem), d->mem.snap.index);
}

void disk_crash(struct disk *d)
{
    sim_cancel(&d->next_step);
    d->crashed = true;
    d->mem.fail = false;
    while (d->space != DISK_FULL && !sw_list_empty(&d->mem.ops) && sim_chance(40))
        (void)memdisk_step(&d->mem);
    sw_list_init(&d->mem.ops);
    d->crashed = false;
}

/* ---- asynchronous requests ------------------------------------------------------------------- */

static void on_step(void *arg);

static int start_step(struct disk *d)
{
    if (d->next_step == NULL && !sw_list_empty(&d->mem.ops))
        d->next_step =
            sim_post(sim.current, sim_spread(d->latency_ns / 2, 4 * d->latency_ns), on_step, d);
    return 0;
}

static void on_step(void *arg)
{
    struct disk *d = arg;

    d->next_step = NULL;
    process_may_crash();
    d->mem.fail = d->space == DISK_FULL;
    (void)memdisk_step(&d->mem);
    (void)start_step(d);
}

static struct request *request_new(struct raft_io *io, void *original)
{
    struct request *r = sim_alloc(sizeof(*r));

    r->backend = io->impl;
    r->original = original;
    r->backend->pending++;
    return r;
}

static void request_free(struct request *r)
{
    r->backend->pending--;
    free(r);
}

static int no_space(struct backend *b)
{
    b->disk->failures++;
    (void)snprintf(b->io->errmsg, sizeof(b->io->errmsg), "write: No space left on device");
    return RAFT_IOERR;
}

static void on_appended(struct raft_io_append *req, int status)
{
    struct request *r = req->data;
    struct disk *d = r->backend->disk;

    if (!d->crashed) {
        process_may_crash();
        r->append_cb(r->original, status != 0 ? no_space(r->backend) : 0);
    } else if (sim_chance(30)) { /* only a part of it was written, and nothing after it */
        d->mem.n -= sim_below(r->entries);
        sw_list_init(&d->mem.ops);
    }
    request_free(r);
}

static int io_append(struct raft_io *io, struct raft_io_append *req,
                     const struct raft_entry entries[], unsigned n, raft_io_append_cb cb)
{
    struct request *r = request_new(io, req);
    struct disk *d = r->backend->disk;

    r->append.data = r;
    r->append_cb = cb;
    r->entries = n;
    (void)d->mem.io.append(&d->mem.io, &r->append, entries, n, on_appended);
    return start_step(d);
}

static int io_truncate(struct raft_io *io, raft_index index)
{
    struct disk *d = ((struct backend *)io->impl)->disk;

    (void)d->mem.io.truncate(&d->mem.io, index);
    return start_step(d);
}

static void on_put(struct raft_io_snapshot_put *req, int status)
{
    struct request *r = req->data;

    if (!r->backend->disk->crashed) {
        process_may_crash();
        r->put_cb(r->original, status);
    }
    request_free(r);
}

static void fail_put(void *arg)
{
    struct request *r = arg;

    on_put(&r->put, no_space(r->backend));
}

static int io_snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    struct request *r = request_new(io, req);
    struct disk *d = r->backend->disk;

    r->put.data = r;
    r->put_cb = cb;
    if (d->space == DISK_FULL)
        (void)sim_post(sim.current, d->latency_ns, fail_put, r);
    else
        (void)d->mem.io.snapshot_put(&d->mem.io, trailing, &r->put, snapshot, on_put);
    return start_step(d);
}

static void on_got(struct raft_io_snapshot_get *req, struct raft_snapshot *snapshot, int status)
{
    struct request *r = req->data;

    if (!r->backend->disk->crashed)
        r->get_cb(r->original, snapshot, status);
    request_free(r);
}

static int io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req,
                           raft_io_snapshot_get_cb cb)
{
    struct request *r = request_new(io, req);
    struct disk *d = r->backend->disk;

    r->get.data = r;
    r->get_cb = cb;
    (void)d->mem.io.snapshot_get(&d->mem.io, &r->get, on_got);
    return start_step(d);
}

#if CONS_LIBRAFT_0_15 /* with 0.22, jobs use sw_work_queue() */
static void on_work(void *arg)
{
    struct request *r = arg;
    struct raft_io_async_work *work = r->original;

    r->work_cb(work, work->work(work));
    request_free(r);
}

static int io_async_work(struct raft_io *io, struct raft_io_async_work *req,
                         raft_io_async_work_cb cb)
{
    struct request *r = request_new(io, req);

    r->work_cb = cb;
    (void)sim_post(sim.current, sim_spread(SIM_US(100), SIM_MS(200)), on_work, r);
    return 0;
}
#endif

/* ---- synchronous calls ----------------------------------------------------------------------- */

static int store_term_and_vote(struct backend *b, raft_term term, raft_id vote)
{
    if (b->disk->space == DISK_FULL)
        return no_space(b);
    process_may_crash();
    b->disk->mem.term = term;
    b->disk->mem.vote = vote;
    process_may_crash();
    return 0;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    return store_term_and_vote(io->impl, term, 0);
}

static int io_set_vote(struct raft_io *io, raft_id vote)
{
    struct backend *b = io->impl;

    return store_term_and_vote(b, b->disk->mem.term, vote);
}

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    (void)io;
    (void)id;
    (void)address;
    return 0;
}

static int io_load(struct raft_io *io, raft_term *term, raft_id *vote,
                   struct raft_snapshot **snapshot, raft_index *start, struct raft_entry *entries[],
                   size_t *n)
{
    struct memdisk *mem = &((struct backend *)io->impl)->disk->mem;

    return mem->io.load(&mem->io, term, vote, snapshot, start, entries, n);
}

static int io_bootstrap(struct raft_io *io, const struct raft_configuration *conf)
{
    memdisk_init(&((struct backend *)io->impl)->disk->mem, conf);
    return 0;
}

static void on_tick(void *arg)
{
    struct backend *b = arg;

    b->next_tick = sim_post(sim.current, SIM_MS(b->tick_ms), on_tick, b);
    b->tick(b->io);
}

static int io_start(struct raft_io *io, unsigned ms, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    struct backend *b = io->impl;

    (void)recv;
    b->tick_ms = ms;
    b->tick = tick;
    b->next_tick = sim_post(sim.current, SIM_MS(ms), on_tick, b);
    return 0;
}

static void on_close(void *arg)
{
    struct backend *b = arg;

    if (b->pending > 0)
        (void)sim_post(sim.current, SIM_MS(1), on_close, b);
    else
        b->closed(b->io);
}

static void io_close(struct raft_io *io, raft_io_close_cb cb)
{
    struct backend *b = io->impl;

    sim_cancel(&b->next_tick);
    b->closed = cb;
    (void)sim_post(sim.current, 0, on_close, b);
}

static raft_time io_time(struct raft_io *io)
{
    (void)io;
    return uv_now(NULL); /* of the current process, if there is one */
}

static int io_random(struct raft_io *io, int min, int max)
{
    (void)io;
    return (int)sim_between(min, max - 1);
}

/* ---- the replaced functions of libraft and the C library ------------------------------------- */

int raft_uv_init(struct raft_io *io, struct uv_loop_s *loop, const char *dir,
                 struct raft_uv_transport *transport)
{
    struct backend *b = sim_alloc(sizeof(*b));

    (void)loop;
    (void)dir;
    (void)transport;
    b->io = io;
    b->disk = sim.current->host->disk;
    *io = (struct raft_io){ .version = 2,
                            .data = io->data,
                            .impl = b,
                            .init = io_init,
                            .close = io_close,
                            .load = io_load,
                            .start = io_start,
                            .bootstrap = io_bootstrap,
                            .set_term = io_set_term,
                            .set_vote = io_set_vote,
                            .append = io_append,
                            .truncate = io_truncate,
                            .snapshot_put = io_snapshot_put,
                            .snapshot_get = io_snapshot_get,
                            .time = io_time,
                            .random = io_random };
#if CONS_LIBRAFT_0_15
    io->async_work = io_async_work;
#endif
    return 0;
}

void raft_uv_close(struct raft_io *io)
{
    free(io->impl);
}

void raft_uv_set_auto_recovery(struct raft_io *io, bool on)
{
    (void)io;
    (void)on;
}

#if !CONS_LIBRAFT_0_15
void raft_uv_set_tracer(struct raft_io *io, struct raft_tracer *tracer)
{
    (void)io;
    (void)tracer;
}

void raft_uv_set_disk_retry(struct raft_io *io, unsigned ms)
{
    (void)io;
    (void)ms;
}
#endif

int raft_uv_set_snapshot_compression(struct raft_io *io, bool on)
{
    (void)io;
    (void)on;
    return 0;
}

/* A killed process keeps its descriptors, so real locks would keep out its successor. */
int __wrap_flock(int fd, int operation)
{
    (void)fd;
    (void)operation;
    return 0;
}

int __wrap_fsync(int fd)
{
    (void)fd;
    process_may_crash();
    return 0;
}

int __wrap_fdatasync(int fd)
{
    return __wrap_fsync(fd);
}

int __wrap_posix_fallocate(int fd, off_t offset, off_t len)
{
    (void)fd;
    (void)offset;
    (void)len;
    return sim.current->host->disk->space == DISK_PLENTY ? 0 : ENOSPC;
}

int __wrap_statvfs(const char *path, struct statvfs *out)
{
    static const fsblkcnt_t blocks[] = {
        [DISK_PLENTY] = 1u << 24, [DISK_LOW] = 256, [DISK_FULL] = 0
    };

    (void)path;
    *out = (struct statvfs){ .f_frsize = 4096, .f_bavail = blocks[sim.current->host->disk->space] };
    return 0;
}
