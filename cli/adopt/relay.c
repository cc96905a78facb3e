/* SPDX-License-Identifier: Apache-2.0
 * relay.c - a thread downloads the archive into a socket pair, and the caller uploads from it. */
#include "cli/adopt/relay.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/client/os.h"
#include "common/tar/tar.h"

enum { DOWN, UP };

struct flow {
    const struct relay *r;
    int ends[2];
    atomic_int result; /* result of the download; set before ends[DOWN] is shut down */
    /* Used only by the download thread until it is joined. */
    struct sw_err err;
    struct tar_reader tar;
    bool forwarding; /* the current entry is forwarded */
    size_t padding;
};

static const char zeros[2 * TAR_BLOCK];

static int forward(struct flow *f, const char *data, size_t n, struct sw_err *err)
{
    while (n > 0) {
        ssize_t sent = send(f->ends[DOWN], data, n, MSG_NOSIGNAL);

        if (sent < 0 && errno == EINTR)
            continue;
        if (sent < 0)
            return sw_err_set(err, SW_E_CANCELED, "the upload has ended");
        data += sent;
        n -= (size_t)sent;
    }
    return 0;
}

static int on_entry(void *arg, const struct tar_entry *e, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf head = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("/%s", e->path);
    struct flow *f = arg;
    size_t n = strlen(path);

    f->forwarding = json_object_getn(f->r->only, path, n - (path[n - 1] == '/')) != NULL;
    f->padding = tar_padding(e->size);
    if (f->forwarding)
        tar_put(&head, e);
    return forward(f, sw_buf_str(&head), head.len, err);
}

static int on_entry_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct flow *f = arg;

    return f->forwarding ? forward(f, data, n, err) : 0;
}

static int on_entry_end(void *arg, struct sw_err *err)
{
    return on_entry_data(arg, zeros, ((struct flow *)arg)->padding, err);
}

/* The stream is parsed even if nothing is filtered: when dockerd fails halfway, it still ends the
 * HTTP response normally, and only the missing tar trailer reveals the error. */
static int on_download(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct flow *f = arg;

    if (tar_push(&f->tar, data, n, err) < 0)
        return err->code;
    return f->r->only == NULL ? forward(f, data, n, err) : 0;
}

static void *download(void *arg)
{
    struct flow *f = arg;
    const struct client_stream s = {
        .method = "GET", .path = f->r->get, .upload_fd = -1, .on_data = on_download, .arg = f
    };
    int r = client_stream(f->r->from, &s, &f->err);

    if (r == 0 && !f->tar.ended)
        r = sw_err_set(&f->err, SW_E_PROTOCOL, "the archive is truncated");
    if (r == 0 && f->r->only != NULL)
        r = forward(f, zeros, sizeof(zeros), &f->err);
    f->result = r;
    (void)shutdown(f->ends[DOWN], SHUT_WR);
    return NULL;
}

static ssize_t on_upload(void *arg, char *out, size_t room)
{
    struct flow *f = arg;
    ssize_t n = read(f->ends[UP], out, room);

    if (n != 0 || f->result == 0)
        return n;
    errno = EIO;
    return -1;
}

static int on_answer(void *arg, const char *data, size_t n, struct sw_err *err)
{
    const struct flow *f = arg;

    (void)err;
    if (f->r->answer != NULL)
        sw_buf_add(f->r->answer, data, n);
    return 0;
}

int relay_run(const struct relay *r, struct sw_err *err)
{
    struct flow f = {
        .r = r,
        .tar = { .on_entry = on_entry, .on_data = on_entry_data, .on_end = on_entry_end, .arg = &f }
    };
    const struct client_stream s = { .method = r->method,
                                     .path = r->path,
                                     .upload_fd = -1,
                                     .on_upload = on_upload,
                                     .content_type = "application/x-tar",
                                     .on_data = on_answer,
                                     .arg = &f };
    pthread_t thread;
    int failed, result;

    if (os_socketpair(f.ends) < 0)
        return sw_err_errno(err, errno, "socketpair");
    failed = pthread_create(&thread, NULL, download, &f);
    result =
        failed == 0 ? client_stream(r->to, &s, err) : sw_err_errno(err, failed, "start a thread");
    (void)close(f.ends[UP]);
    if (failed == 0)
        (void)pthread_join(thread, NULL);
    (void)close(f.ends[DOWN]);
    tar_fini(&f.tar);
    if (f.result == 0 || f.result == SW_E_CANCELED)
        return result;
    if (f.result == SW_E_PROTOCOL && r->allow_truncated) {
        printf("This preliminary copy is incomplete: files changed while they were read.\n");
        return 0;
    }
    *err = f.err;
    return sw_err_wrap(err, "read from Docker");
}
