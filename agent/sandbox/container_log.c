/* SPDX-License-Identifier: Apache-2.0
 * container_log.c - reading a container's log: from the start or the last lines, and onwards.
 *
 * How it works. A worker thread reads one block of records at a time (log_read.h) and splits them
 * into lines; the loop hands them out. With follow, a reader at the end of the log waits for the
 * bundle to change (inotify), and ends when the file "exit" is there. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/log/log_read.h"
#include "agent/sandbox/core/wire.h"
#include "agent/sandbox/host.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/io/timer.h"
#include "common/io/work.h"

#define LOG_POLL_MS 1000 /* for a change that inotify misses, as when it has no watches left */

struct container_log {
    uv_fs_event_t watch;
    struct sw_timer poll; /* runs while the reader waits at the end of the log */
    struct uv_loop_s *loop;
    bool closed, watch_closed;
    bool working; /* the worker uses what follows */
    bool changed; /* while the worker was reading */
    struct container_log_options opts;
    void (*batch)(struct container_log *, int, const struct container_log_entry *, size_t, void *);
    void *data;

    /* the worker's */
    int dir;
    struct log_reader reader;
    uint64_t counted; /* lines from the end, while seeking for opts.tail */
    uint64_t skip;    /* lines */
    bool begun, finished;
    bool cut[3]; /* the stream's last record was partial */
    struct container_log_entry *entries;
    size_t entries_len, entries_cap;
    int status;
};

/* ---- on the worker ---- */

static void add_entry(struct container_log *l, const struct logfile_head *h, const uint8_t *p,
                      size_t len, bool partial)
{
    struct container_log_entry *e;

    sw_array_reserve(l->entries, l->entries_len, l->entries_cap);
    e = &l->entries[l->entries_len++];
    *e = (struct container_log_entry){ .stream =
                                           h->stream == 2 ? CONTAINER_STDERR : CONTAINER_STDOUT,
                                       .ns = h->ns,
                                       .p = p,
                                       .len = len,
                                       .partial = partial,
                                       .continued = l->cut[h->stream] };
    l->cut[h->stream] = partial;
}

/* Checks everything but until_ns. */
static bool is_wanted(const struct container_log_options *o, const struct logfile_head *h)
{
    return (h->stream == 2 ? o->err : o->out) && h->ns >= o->since_ns;
}

/* One record into its lines. */
static int split(void *arg, const struct logfile_head *h, const uint8_t *p)
{
    struct container_log *l = arg;
    size_t left = h->len;

    if (l->finished || !is_wanted(&l->opts, h))
        return 0;
    if (l->opts.until_ns != 0 && h->ns > l->opts.until_ns) {
        l->finished = true;
        return 0;
    }
    while (left > 0) {
        const uint8_t *nl = memchr(p, '\n', left);
        size_t n = nl != NULL ? (size_t)(nl - p) + 1 : left;
        bool partial = nl == NULL && (h->flags & LOGFILE_PARTIAL) != 0;

        if (l->skip == 0)
            add_entry(l, h, p, n, partial);
        else
            l->skip -= !partial;
        p += n;
        left -= n;
    }
    return 0;
}

/* Return: 1 once opts.tail lines have been counted. */
static int count_lines(void *arg, const struct logfile_head *h, const uint8_t *p)
{
    struct container_log *l = arg;

    if (!is_wanted(&l->opts, h) || (l->opts.until_ns != 0 && h->ns > l->opts.until_ns))
        return 0;
    for (uint32_t i = 0; i < h->len; i++)
        l->counted += p[i] == '\n';
    l->counted += p[h->len - 1] != '\n' && (h->flags & LOGFILE_PARTIAL) == 0;
    if (l->counted < (uint64_t)l->opts.tail)
        return 0;
    l->skip = l->counted - (uint64_t)l->opts.tail;
    return 1;
}

static int seek(struct container_log *l)
{
    if (l->opts.tail < 0)
        return log_reader_seek(&l->reader, l->opts.since_ns);
    return log_reader_seek_back(&l->reader, l->opts.tail > 0 ? count_lines : NULL, l);
}

static int read_more(struct container_log *l)
{
    /* the state of "exit" before the read: what is written before it is then seen */
    bool ended = faccessat(l->dir, WIRE_EXIT, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
    int r = l->begun ? 0 : seek(l);

    l->begun = r == 0;
    while (r == 0 && l->entries_len == 0 && !l->finished)
        r = log_reader_next(&l->reader, split, l);
    if (r < 0 && r != -ENOENT)
        return r;
    if (l->entries_len == 0 && (ended || !l->opts.follow))
        l->finished = true;
    return 0;
}

static void log_work(void *arg)
{
    struct container_log *l = arg;

    l->entries_len = 0;
    l->status = l->finished ? 0 : read_more(l);
}

/* ---- on the loop ---- */

/* The worker and the handle's close callback may end in either order. */
static void destroy_if_unused(struct container_log *l)
{
    if (l->working || !l->watch_closed)
        return;
    log_reader_fini(&l->reader);
    (void)close(l->dir);
    sw_free(l->entries);
    sw_free(l);
}

static void on_closed(uv_handle_t *h)
{
    struct container_log *l = h->data;

    l->watch_closed = true;
    destroy_if_unused(l);
}

static void log_after(void *arg);

static void log_read(void *arg)
{
    struct container_log *l = arg;

    assert(!l->working && !l->closed);
    sw_timer_stop(&l->poll);
    l->changed = false;
    l->working = true;
    /* The first read may search the whole log for its starting point. */
    sw_work_queue(l->loop, l->begun ? SW_WORK_SHORT : SW_WORK_MAY_HANG, log_work, log_after, l);
}

static void on_change(uv_fs_event_t *h, const char *name, int events, int status)
{
    struct container_log *l = h->data;

    (void)events;
    (void)status;
    if (name != NULL && strstr(name, "log") == NULL && strcmp(name, WIRE_EXIT) != 0)
        return;
    l->changed = true;
    if (sw_timer_is_running(&l->poll))
        log_read(l);
}

static void log_after(void *arg)
{
    struct container_log *l = arg;

    l->working = false;
    if (l->closed)
        destroy_if_unused(l);
    else if (l->status != 0 || l->entries_len > 0 || l->finished)
        l->batch(l, l->status, l->entries, l->status < 0 ? 0 : l->entries_len, l->data);
    else if (l->changed)
        log_read(l);
    else
        sw_timer_start(&l->poll, LOG_POLL_MS);
}

int container_log_open(struct container_log **out, struct container_host *host, const char *bundle,
                       const struct container_log_options *opts, struct sw_err *err)
{
    const int dir = open(bundle, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct container_log *l;

    if (dir < 0)
        return sw_err_errno(err, errno, "open log of '%s'", bundle);
    l = sw_malloc(sizeof(*l));
    *l = (struct container_log){ .loop = host->loop, .opts = *opts, .dir = dir };
    log_reader_init(&l->reader, l->dir, bundle);
    (void)uv_fs_event_init(l->loop, &l->watch);
    l->watch.data = l;
    sw_timer_init(&l->poll, l->loop, log_read, l);
    if (opts->follow)
        (void)uv_fs_event_start(&l->watch, on_change, bundle, 0);
    *out = l;
    return 0;
}

void container_log_next(struct container_log *l,
                        void (*batch)(struct container_log *log, int status,
                                      const struct container_log_entry *entries, size_t n,
                                      void *data),
                        void *data)
{
    l->batch = batch;
    l->data = data;
    log_read(l);
}

void container_log_close(struct container_log *l)
{
    if (l == NULL)
        return;
    l->closed = true;
    uv_close((uv_handle_t *)&l->watch, on_closed);
    sw_timer_fini(&l->poll);
}
