/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/history_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/log/log.h"

struct history_file {
    uv_loop_t *loop;
    struct feed *feed; /* NULL once it is closed */
    struct sw_timer timer;
    int64_t *alive_ms;     /* mapped; NULL if that failed */
    uint64_t saved;        /* feed_edition() of the file */
    int64_t rest_until_ms; /* monotonic; no write begins earlier */
    struct sw_buf last;    /* from history_file_close(), until the write before it is done */
    bool failing;          /* the last write failed, which has been logged */
    bool busy;             /* the worker thread owns @job */
    struct job {
        struct visualizer_storage storage; /* without its directories */
        char path[512];
        char context[48]; /* associated data: the file of another manager does not decrypt */
        struct sw_buf text;
        uint64_t edition;
        struct sw_err err;
    } job;
};

/* ---- writing --------------------------------------------------------------------------------- */

static int write_file(const struct job *j, struct sw_err *err)
{
    const struct visualizer_storage *s = &j->storage;
    SW_CLEANUP(sw_free_ptr) uint8_t *sealed = sw_try_malloc(j->text.len + s->overhead);
    size_t len;

    if (sealed == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (s->seal(s->arg, (const uint8_t *)j->context, strlen(j->context), j->text.data, j->text.len,
                sealed, &len, err) < 0)
        return err->code;
    if (len > HISTORY_FILE_BYTES_MAX)
        return sw_err_set(err, -EFBIG, "it has %zu bytes, which is too large", len);
    return sw_file_write(j->path, sealed, len, 0600, err);
}

static void on_work(void *arg)
{
    struct job *j = &((struct history_file *)arg)->job;

    j->err.code = write_file(j, &j->err);
}

static void on_written(void *arg);

/* Takes the memory of @text. */
static void start_write(struct history_file *h, struct sw_buf *text)
{
    h->job.text = *text;
    sw_buf_init(text);
    h->busy = true;
    sw_work_queue(h->loop, SW_WORK_SHORT, on_work, on_written, h);
}

/* After history_file_close(): writes what is left, and then frees @h. */
static void finish(struct history_file *h)
{
    if (h->busy)
        return;
    if (h->last.len > 0)
        start_write(h, &h->last);
    else
        sw_free(h);
}

static void on_written(void *arg)
{
    struct history_file *h = arg;
    const bool failed = h->job.err.code != 0;

    if (failed && !h->failing)
        log_warn("visualizer history not saved: %s", h->job.err.msg);
    if (!failed)
        h->saved = h->job.edition;
    h->failing = failed;
    h->rest_until_ms =
        (int64_t)uv_now(h->loop) + (int64_t)h->job.text.len * 1000 / HISTORY_FILE_BYTES_PER_S;
    sw_buf_fini(&h->job.text);
    h->busy = false;
    if (h->feed == NULL)
        finish(h);
    else
        history_file_changed(h);
}

/* If the feed cannot be saved yet, its next change starts the timer again. */
static void on_timer(void *arg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct history_file *h = arg;

    h->job.edition = feed_edition(h->feed);
    if (feed_save(h->feed, &text) == 0)
        start_write(h, &text);
}

void history_file_changed(struct history_file *h)
{
    if (h == NULL || h->busy || sw_timer_is_running(&h->timer) || feed_edition(h->feed) == h->saved)
        return;
    sw_timer_start(&h->timer, (uint64_t)SW_MAX(h->rest_until_ms - (int64_t)uv_now(h->loop),
                                               (int64_t)HISTORY_FILE_DELAY_MS));
}

void history_file_beat(struct history_file *h)
{
    if (h != NULL && h->alive_ms != NULL && feed_edition(h->feed) == h->saved)
        *h->alive_ms = sw_now_ms();
}

/* It writes even an unchanged history, so that the time of the stop is known after a reboot. */
void history_file_close(struct history_file *h)
{
    if (h == NULL)
        return;
    if (feed_save(h->feed, &h->last) != 0)
        sw_buf_fini(&h->last);
    if (h->alive_ms != NULL)
        (void)munmap(h->alive_ms, sizeof(*h->alive_ms));
    sw_timer_fini(&h->timer);
    h->feed = NULL;
    finish(h);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* The space is allocated first, because a store into a full file system would raise SIGBUS. */
static int64_t *map_alive(const char *run_dir)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/visualizer-alive", run_dir);
    SW_CLEANUP(sw_close_ptr)
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    void *p = fd >= 0 && posix_fallocate(fd, 0, sizeof(int64_t)) == 0
                  ? mmap(NULL, sizeof(int64_t), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0)
                  : MAP_FAILED;

    return p != MAP_FAILED ? p : NULL;
}

/* Return: 0; SW_FILE_ABSENT; < 0. */
static int restore(struct history_file *h, struct sw_err *err)
{
    const struct visualizer_storage *s = &h->job.storage;
    SW_CLEANUP(sw_buf_fini) struct sw_buf sealed = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r = sw_file_read(h->job.path, HISTORY_FILE_BYTES_MAX, &sealed, err);
    uint8_t *plain;
    size_t len;

    if (r != 0)
        return r;
    if (sealed.len == 0)
        return sw_err_set(err, SW_E_CORRUPT, "the file is empty");
    plain = sw_buf_reserve(&text, sealed.len);
    if (plain == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (s->open(s->arg, (const uint8_t *)h->job.context, strlen(h->job.context), sealed.data,
                sealed.len, plain, &len, err) < 0)
        return sw_err_set(err, SW_E_CORRUPT, "the file is damaged or belongs to another manager");
    sw_buf_commit(&text, len);
    return feed_restore(h->feed, &text, h->alive_ms != NULL ? *h->alive_ms : 0, err);
}

struct history_file *history_file_open(struct uv_loop_s *loop, struct feed *feed,
                                       const struct visualizer_storage *storage)
{
    struct history_file *h = sw_calloc(1, sizeof(*h));
    struct sw_err cause;

    sw_timer_init(&h->timer, loop, on_timer, h);
    h->loop = loop;
    h->feed = feed;
    h->job.storage = *storage;
    h->job.storage.state_dir = h->job.storage.run_dir = NULL;
    (void)snprintf(h->job.path, sizeof(h->job.path), "%s/" HISTORY_FILE_NAME, storage->state_dir);
    (void)snprintf(h->job.context, sizeof(h->job.context), HISTORY_FILE_NAME " %" PRIu64,
                   storage->raft_id);
    h->alive_ms = map_alive(storage->run_dir);
    if (restore(h, &cause) < 0)
        log_warn("visualizer history discarded path=%s: %s", h->job.path, cause.msg);
    history_file_changed(h);
    return h;
}
