/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/copy.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

#include "agent/image/unpackers.h"
#include "agent/sandbox/container.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/work.h"

#define VOLUME_PIPE_BYTES                                                                          \
    (1 << 20) /* so that neither process waits for the other after each block */

struct copy {
    uv_pipe_t tar; /* our end of the pipe */
    unsigned refs; /* the pipe and the job */
    bool tar_ended, tar_closed, thread_ended;
    struct copy_events events;
    bool finished; /* done() was called, or the copy was cancelled */
    struct unpackers *unpackers;

    /* These belong to the thread while it runs. */
    struct child child;
    char *name, *as, *volume;
    bool in;
    struct child_job job;
    int cancel_fd;
    struct sw_err err;
    int result;
    bool lacks_root;
};

struct writing {
    uv_write_t req;
    uint8_t data[];
};

/* ---- the thread ------------------------------------------------------------------------------ */

static int run(struct copy *c, struct child *child, struct sw_err *err)
{
    struct frame *f = sw_malloc(sizeof(*f));
    int r = child_start(child, &c->job, err);

    /* Close our copy of the child's end of the pipe, so that each side sees end-of-file. */
    sw_close_ptr(c->in ? &c->job.in : &c->job.out);
    while (r == 0) {
        r = child_read(child, c->cancel_fd, f, err);
        c->lacks_root |= r == 0 && f->type == FRAME_IMPLIED;
        if (r == 0 && f->type == FRAME_DONE)
            break;
    }
    sw_free(f);
    return r == 0 ? child_wait(child, c->cancel_fd, err) : r;
}

static void thread_main(void *arg)
{
    struct copy *c = arg;

    c->result = run(c, &c->child, &c->err);
    if (c->result < 0) {
        child_close(&c->child);
        c->child = (struct child)CHILD_INIT;
    }
    /* This may unmount a container's root, which syncs a file system, so the loop must not do it. */
    sw_close_ptr(&c->job.in);
    sw_close_ptr(&c->job.out);
    sw_close_ptr(&c->job.root);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void copy_free(struct copy *c)
{
    /* They are still open only if the thread was never started. */
    container_root_close((const int[]){ c->job.in, c->job.out, c->job.root }, 3);
    sw_close_ptr(&c->cancel_fd);
    sw_free(c->name);
    sw_free(c->as);
    sw_free(c->volume);
    sw_free(c);
}

static void copy_unref(struct copy *c)
{
    if (--c->refs == 0)
        copy_free(c);
}

static void on_closed(uv_handle_t *h)
{
    copy_unref(h->data);
}

static void close_tar(struct copy *c)
{
    if (c->tar_closed)
        return;
    c->tar_closed = true;
    uv_close((uv_handle_t *)&c->tar, on_closed);
}

/* Reports the result once the child has exited and the whole archive has been read. */
static void finish_if_done(struct copy *c)
{
    if (!c->thread_ended || c->finished || (c->result == 0 && !c->tar_ended))
        return;
    c->finished = true;
    close_tar(c);
    if (c->lacks_root && c->events.lacks_root != NULL)
        c->events.lacks_root(c->events.arg);
    c->events.done(c->events.arg, c->result < 0 ? &c->err : NULL);
}

static void on_thread_end(void *arg)
{
    struct copy *c = arg;

    c->thread_ended = true;
    unpackers_back(c->unpackers, &c->child);
    finish_if_done(c);
    copy_unref(c);
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    static char block[65536]; /* one loop thread; consumed before the next read */

    (void)h;
    (void)suggested;
    *buf = uv_buf_init(block, sizeof(block));
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct copy *c = s->data;

    if (n == 0 || c->finished)
        return;
    if (n > 0) {
        c->events.data(c->events.arg, buf->base, (size_t)n);
        return;
    }
    (void)uv_read_stop(s);
    c->tar_ended = true;
    finish_if_done(c);
}

static void on_written(uv_write_t *req, int status)
{
    struct copy *c = req->data;

    (void)status; /* if the child exited early, its result says why */
    sw_free(sw_container_of(req, struct writing, req));
    if (!c->finished && uv_stream_get_write_queue_size((uv_stream_t *)&c->tar) == 0)
        c->events.drained(c->events.arg);
}

size_t copy_write(struct copy *c, const void *p, size_t len)
{
    uv_buf_t buf = uv_buf_init((char *)(uintptr_t)p, (unsigned)len);
    /* Only what the pipe does not take at once is copied. An error is left for uv_write() to find. */
    const int written = c->tar_closed ? 0 : uv_try_write((uv_stream_t *)&c->tar, &buf, 1);
    struct writing *w;

    if (written > 0) {
        p = (const char *)p + written;
        len -= (size_t)written;
    }
    if (len == 0)
        return uv_stream_get_write_queue_size((uv_stream_t *)&c->tar);
    w = c->tar_closed ? NULL : sw_try_malloc(sizeof(*w) + len);
    if (w == NULL) {
        close_tar(c); /* the reader reports a premature end */
        return 0;
    }
    memcpy(w->data, p, len);
    w->req.data = c;
    buf = uv_buf_init((char *)w->data, (unsigned)len);
    if (uv_write(&w->req, (uv_stream_t *)&c->tar, &buf, 1, on_written) < 0) {
        sw_free(w);
        return 0;
    }
    return uv_stream_get_write_queue_size((uv_stream_t *)&c->tar);
}

static void on_shutdown(uv_shutdown_t *req, int status)
{
    struct copy *c = req->data;

    (void)status;
    sw_free(req);
    close_tar(c);
}

void copy_write_end(struct copy *c)
{
    uv_shutdown_t *req = c->tar_closed ? NULL : sw_malloc(sizeof(*req));

    if (req != NULL) {
        req->data = c;
        /* after the queued writes */
        if (uv_shutdown(req, (uv_stream_t *)&c->tar, on_shutdown) == 0)
            return;
        sw_free(req);
    }
    close_tar(c);
}

void copy_pause(struct copy *c, bool pause)
{
    if (c->tar_ended || c->tar_closed)
        return;
    if (pause)
        (void)uv_read_stop((uv_stream_t *)&c->tar);
    else
        (void)uv_read_start((uv_stream_t *)&c->tar, on_alloc, on_read);
}

void copy_cancel(struct copy *c)
{
    uint64_t one = 1;

    c->finished = true;
    close_tar(c);
    if (!c->thread_ended && write(c->cancel_fd, &one, sizeof(one)) < 0)
        return; /* the child then exits because its pipe is closed */
}

/* ---- start ----------------------------------------------------------------------------------- */

/* The job gets the path, so that it can mount the directory with "nodev". Its input must not be a
 * descriptor of that directory, which would lead out of the mount. */
static int prepare_volume(struct copy *c, const char *path, struct sw_err *err)
{
    c->job.job = c->in ? UNPACK_VOLUME_IN : UNPACK_VOLUME_OUT;
    if (c->in && c->job.out >= 0)
        c->job.job = UNPACK_VOLUME_LIST;
    c->job.dir = c->volume = sw_strdup(path);
    if (!c->in && (c->job.in = open("/dev/null", O_RDONLY | O_CLOEXEC)) < 0)
        return sw_err_errno(err, errno, "open /dev/null");
    return 0;
}

static int prepare(struct copy *c, const struct copy_options *o, int *ours, struct sw_err *err)
{
    int ends[2];

    c->name = sw_strdup(o->name != NULL ? o->name : "");
    c->as = sw_strdup(o->as != NULL ? o->as : "");
    c->job.name = c->name;
    c->job.as = c->as;
    if (o->volume != NULL && prepare_volume(c, o->volume, err) < 0)
        return err->code;
    c->cancel_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (c->cancel_fd < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "copy files");
    if (o->volume != NULL)
        (void)fcntl(ends[0], F_SETPIPE_SZ, VOLUME_PIPE_BYTES);
    *ours = ends[o->in];
    if (o->in)
        c->job.in = ends[0];
    else
        c->job.out = ends[1];
    return 0;
}

static int watch(struct copy *c, const struct copy_options *o, int ours, struct sw_err *err)
{
    int r;

    (void)uv_pipe_init(o->loop, &c->tar, 0);
    c->tar.data = c;
    c->refs = 1;
    r = uv_pipe_open(&c->tar, ours);
    if (r < 0)
        (void)close(ours);
    if (r == 0)
        r = unpackers_take(o->unpackers, &c->child, err);
    if (r == 0) {
        c->refs++;
        sw_work_queue(o->loop, SW_WORK_MAY_HANG, thread_main, on_thread_end, c);
        return 0;
    }
    c->finished = true;
    close_tar(c); /* on_closed() frees @c */
    return sw_err_set(err, r, "copy files: %s", uv_strerror(r));
}

int copy_start(struct copy **out, const struct copy_options *o, const struct copy_events *events,
               struct sw_err *err)
{
    struct copy *c = sw_calloc(1, sizeof(*c));
    int ours = -1;
    int r;

    c->events = *events;
    c->unpackers = o->unpackers;
    c->cancel_fd = -1;
    c->in = o->in;
    c->tar_ended = o->in; /* there is no archive to read */
    c->job = (struct child_job){
        .job = o->in ? UNPACK_COPY_IN : UNPACK_COPY_OUT,
        .in = o->in ? -1 : o->dir,
        .out = o->in ? o->dir : -1,
        .root = o->root,
        .limits = { .archive_bytes = INT64_MAX, .entries = INT64_MAX },
        .flags = o->flags,
        .uid = o->uid,
        .gid = o->gid,
        .mode = o->mode,
        .ids = o->ids,
    };
    r = prepare(c, o, &ours, err);
    if (r < 0) {
        copy_free(c);
        return r;
    }
    r = watch(c, o, ours, err);
    if (r < 0)
        return r;
    if (!o->in)
        copy_pause(c, false);
    *out = c;
    return 0;
}
