/* SPDX-License-Identifier: Apache-2.0
 * syncer.c - one batch is being synced while the next one collects paths. */
#include "common/io/syncer.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/strs.h"
#include "common/base/time.h"
#include "common/io/work.h"
#include "common/log/log.h"

struct waiter {
    struct sw_list link;
    uint64_t batch; /* the number of the batch that it waits for */
    int64_t since_ns;
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};

struct sw_syncer {
    uv_loop_t *loop;
    struct sw_strs next;
    uint64_t started; /* the number of batches so far */
    struct sw_list waiters;
    int64_t failed_ns; /* when @failure was reported; 0: never */
    struct sw_err failure;

    /* While @busy, the thread has the following. */
    bool busy;
    struct sw_strs current;
    struct sw_err result;
};

/* ---- on a worker thread ---------------------------------------------------------------------- */

static void sync_path(const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat st;
    int r;

    if (fd < 0 && errno == ENOENT)
        return;
    if (fd < 0 || fstat(fd, &st) < 0)
        r = -1;
    else
        r = S_ISDIR(st.st_mode) ? fsync(fd) : fdatasync(fd);
    if (r < 0)
        (void)sw_err_errno(err, errno, "sync '%s'", path);
}

static void sync_batch(void *arg)
{
    struct sw_syncer *s = arg;

    for (size_t i = 0; i < s->current.n; i++)
        sync_path(s->current.v[i], &s->result);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void on_synced(void *arg);

static bool has_next(const struct sw_syncer *s)
{
    return s->next.n > 0;
}

static void start_next(struct sw_syncer *s)
{
    if (s->busy || !has_next(s))
        return;
    s->current = s->next;
    s->next = (struct sw_strs){ 0 };
    s->result.code = 0;
    s->busy = true;
    s->started++;
    sw_work_queue(s->loop, SW_WORK_SHORT, sync_batch, on_synced, s);
}

static bool has_failed_since(const struct sw_syncer *s, int64_t since_ns)
{
    return s->failed_ns != 0 && s->failed_ns >= since_ns;
}

static void on_synced(void *arg)
{
    struct sw_syncer *s = arg;
    const uint64_t finished = s->started;

    if (s->result.code != 0) {
        log_error("cannot sync to disk: %s", s->result.msg);
        s->failure = s->result;
        s->failed_ns = sw_mono_ns();
    }
    sw_strs_fini(&s->current);
    s->busy = false;
    start_next(s);
    while (!sw_list_empty(&s->waiters)) {
        struct waiter *w = sw_list_entry(s->waiters.next, struct waiter, link);

        if (w->batch > finished)
            break;
        (void)sw_list_pop_front(&s->waiters);
        w->done(w->arg, has_failed_since(s, w->since_ns) ? &s->failure : NULL);
        sw_free(w);
    }
}

struct sw_syncer *sw_syncer_new(struct uv_loop_s *loop)
{
    struct sw_syncer *s = sw_calloc(1, sizeof(*s));

    s->loop = loop;
    sw_list_init(&s->waiters);
    return s;
}

void sw_syncer_free(struct sw_syncer *s)
{
    if (s == NULL)
        return;
    assert(!s->busy);
    sw_free(s);
}

void sw_syncer_add(struct sw_syncer *s, const char *path)
{
    if (s == NULL)
        return;
    if (!sw_strs_has(&s->next, path))
        sw_strs_add(&s->next, path);
    start_next(s);
}

int sw_syncer_wait(struct sw_syncer *s, int64_t since_ns,
                   void (*done)(void *arg, const struct sw_err *err), void *arg, struct sw_err *err)
{
    struct waiter *w;

    if (!s->busy && has_failed_since(s, since_ns)) {
        *err = s->failure;
        return err->code;
    }
    if (!s->busy)
        return SW_SYNCER_CLEAN;
    w = sw_malloc(sizeof(*w));
    *w = (struct waiter){
        .batch = s->started + (has_next(s) ? 1 : 0), .since_ns = since_ns, .done = done, .arg = arg
    };
    sw_list_push_back(&s->waiters, &w->link);
    return 0;
}
