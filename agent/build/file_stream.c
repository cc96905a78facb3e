/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/file_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/container/copy.h"
#include "common/base/alloc.h"

struct file_stream {
    uv_fs_t req;
    uv_loop_t *loop;
    struct copy_events events;
    int fd;
    bool reading, canceled;
    char block[256 << 10];
};

static void file_stream_free(struct file_stream *p)
{
    (void)close(p->fd);
    sw_free(p);
}

static void on_read(uv_fs_t *req)
{
    struct file_stream *p = req->data;
    ssize_t n = req->result;
    struct copy_events ev = p->events;
    struct sw_err err;

    uv_fs_req_cleanup(req);
    p->reading = false;
    if (p->canceled) {
        file_stream_free(p);
    } else if (n > 0) {
        ev.data(ev.arg, p->block, (size_t)n);
    } else {
        if (n < 0)
            (void)sw_err_set(&err, (int)n, "read an archive: %s", uv_strerror((int)n));
        file_stream_free(p);
        ev.done(ev.arg, n < 0 ? &err : NULL);
    }
}

void file_stream_resume(struct file_stream *p)
{
    uv_buf_t buf = uv_buf_init(p->block, sizeof(p->block));

    if (p->reading)
        return;
    p->reading = true;
    (void)uv_fs_read(p->loop, &p->req, p->fd, &buf, 1, -1, on_read);
}

int file_stream_start(struct file_stream **out, uv_loop_t *loop, int dir, const char *name,
                      const struct copy_events *events, struct sw_err *err)
{
    struct file_stream *p = sw_malloc(sizeof(*p));

    *p = (struct file_stream){ .loop = loop, .events = *events };
    p->req.data = p;
    p->fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (p->fd < 0) {
        sw_free(p);
        return sw_err_errno(err, errno, "read an archive");
    }
    *out = p;
    file_stream_resume(p);
    return 0;
}

void file_stream_cancel(struct file_stream *p)
{
    p->canceled = true;
    if (!p->reading)
        file_stream_free(p);
}
