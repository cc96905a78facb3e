/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/fetch_url.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/image/disk.h"
#include "agent/image/registry/helper_setup.h"
#include "agent/image/registry/query.h"
#include "agent/image/unpack/room.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/crypto/secret.h"

#define SPACE_CHECK_BYTES ((size_t)4 << 20)

struct file {
    int fd;
    struct sw_sha256 sum;
    size_t unchecked; /* bytes since the last check of free space */
};

static int on_data(void *arg, const void *data, size_t n, struct sw_err *err)
{
    struct file *f = arg;
    int r;

    f->unchecked += n;
    if (f->unchecked > SPACE_CHECK_BYTES) {
        f->unchecked = 0;
        if (!room_is_left(f->fd))
            return sw_err_set(err, -ENOSPC, ROOM_NONE);
    }
    sw_sha256_add(&f->sum, data, n);
    r = sw_write_all(f->fd, data, n);
    return r < 0 ? sw_err_errno(err, -r, "write a file") : 0;
}

static int fetch_url_file(const struct registry_query *a, struct run *run, json_t **answer,
                          struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" FETCH_URL_FILE, a->dir);
    SW_CLEANUP(sw_close_ptr)
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    struct file f = { .fd = fd };
    struct timespec times[2] = { { 0 } }; /* the epoch, unless the server sends a time */
    const struct helper_request o = {
        .request = json_incref(a->request), .file = -1, .take = on_data, .arg = &f
    };
    char digest[IMAGE_DIGEST_LEN + 1];
    int r;

    if (fd < 0) {
        json_decref(o.request);
        return sw_err_errno(err, errno, "write a file");
    }
    sw_sha256_init(&f.sum);
    r = helper_client_call(run, &o, answer, err);
    if (r < 0)
        return r;
    disk_digest_end(&f.sum, digest);
    (void)json_object_set_new(*answer, "digest", json_string(digest));
    times[0].tv_sec = times[1].tv_sec = json_integer_value(json_object_get(*answer, "modified"));
    return futimens(fd, times) < 0 ? sw_err_errno(err, errno, "set the time of a downloaded file")
                                   : 0;
}

int registry_fetch_url(struct registry_query **out, const struct registry_settings *s,
                       struct uv_loop_s *loop, const struct registry_fetch_url *what,
                       registry_answer *done, void *arg, struct sw_err *err)
{
    json_t *setup = json_pack("{s:s,s:I,s:b,s:s,s:s*}", "config", s->config_dir, "timeout_ms",
                              (json_int_t)s->timeout_ms, "no_metadata", s->no_metadata, "web",
                              what->address, "clone", what->ref != NULL ? what->dir : NULL);
    const struct registry_query q = {
        .run = what->ref != NULL ? NULL : fetch_url_file,
        .setup = setup,
        .request = json_pack("{s:s, s:s, s:s*}", "do", what->ref != NULL ? "clone" : "get", "what",
                             what->address, "repo", what->ref),
        .dir = sw_strdup(what->dir),
        .deadline_ms = FETCH_URL_MS,
        .done = done,
        .arg = arg
    };

    return registry_query_start(out, s, loop, &q, err);
}

/* ---- streaming ------------------------------------------------------------------------------- */

static int on_streamed(void *arg, const void *data, size_t n, struct sw_err *err)
{
    const struct registry_query *a = arg;
    const char *at = data;

    while (n > 0) {
        struct pollfd fds[] = { { a->out_fd, POLLOUT, 0 }, { a->cancel_fd, POLLIN, 0 } };
        ssize_t written = poll(fds, 2, -1) < 0 ? -1 : write(a->out_fd, at, n);

        if (fds[1].revents != 0)
            return sw_err_set(err, SW_E_CANCELED, "canceled");
        if (written < 0 && errno != EINTR && errno != EAGAIN)
            return sw_err_errno(err, errno, "pass on a download");
        if (written > 0) {
            at += written;
            n -= (size_t)written;
        }
    }
    return 0;
}

static int stream_url(const struct registry_query *a, struct run *run, json_t **answer,
                      struct sw_err *err)
{
    const struct helper_request o = { .request = json_incref(a->request),
                                      .file = -1,
                                      .take = on_streamed,
                                      .arg = (void *)(uintptr_t)a };

    return helper_client_call(run, &o, answer, err);
}

int registry_stream_url(struct registry_query **out, const struct registry_settings *s,
                        struct uv_loop_s *loop, const char *address, int pipe_fd,
                        registry_answer *done, void *arg, struct sw_err *err)
{
    json_t *setup = json_pack("{s:s,s:I,s:s}", "config", s->config_dir, "timeout_ms",
                              (json_int_t)s->timeout_ms, "web", address);
    const struct registry_query q = { .run = stream_url,
                                      .setup = setup,
                                      .request =
                                          json_pack("{s:s, s:s}", "do", "get", "what", address),
                                      .out_fd = pipe_fd,
                                      .deadline_ms = FETCH_URL_MS,
                                      .done = done,
                                      .arg = arg };

    return registry_query_start(out, s, loop, &q, err);
}
