/* SPDX-License-Identifier: Apache-2.0
 * ssh.c - each connection to the socket becomes a ForwardAgent call that carries its bytes.
 *
 * A struct link is freed when its handle has closed. Its call has ended by then. */
#include "agent/build/buildkit/ssh.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/session.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/grpc/field.h"
#include "common/grpc/grpc.h"
#include "common/io/file.h"
#include "common/io/unixsock.h"

#define LINKS_MAX  64
#define QUEUE_HIGH ((size_t)256 << 10)

struct ssh {
    uv_pipe_t listener;
    bool listens;
    struct files_kept *kept;
    struct session *session;
    struct ask *ask;
    ask_done *done;
    void *arg;
    char *id, *dir, *path;
    struct sw_list links;
    unsigned n_links;
};

struct link {
    struct sw_list all;
    struct ssh *ssh; /* NULL after ssh_end() */
    uv_pipe_t pipe;
    struct grpc_call *call; /* NULL once the call has ended */
    bool closing;
};

/* ---- one connection -------------------------------------------------------------------------- */

static void on_closed(uv_handle_t *h)
{
    sw_free(h->data);
}

static void link_close(struct link *l)
{
    if (l->closing)
        return;
    l->closing = true;
    if (l->call != NULL)
        grpc_cancel(l->call);
    l->call = NULL;
    if (l->ssh != NULL)
        l->ssh->n_links--;
    sw_list_del(&l->all);
    uv_close((uv_handle_t *)&l->pipe, on_closed);
}

struct writing {
    uv_write_t req;
    uint8_t data[];
};

static void on_written(uv_write_t *req, int status)
{
    struct link *l = req->data;
    const size_t left = uv_stream_get_write_queue_size((uv_stream_t *)&l->pipe);

    sw_free(sw_container_of(req, struct writing, req));
    if (l->closing)
        return;
    if (status < 0 || (l->call == NULL && left == 0))
        link_close(l);
    else if (l->call != NULL && left == 0)
        grpc_pause(l->call, false);
}

static void on_message(void *arg, const void *p, size_t len)
{
    struct link *l = arg;
    struct field f = { 0 };
    struct writing *w;
    uv_buf_t buf;

    if (field_find(p, len, 1, &f) <= 0 || f.p == NULL || f.len == 0)
        return;
    w = sw_try_malloc(sizeof(*w) + f.len);
    if (w == NULL) {
        link_close(l);
        return;
    }
    memcpy(w->data, f.p, f.len);
    w->req.data = l;
    buf = uv_buf_init((char *)w->data, (unsigned)f.len);
    if (uv_write(&w->req, (uv_stream_t *)&l->pipe, &buf, 1, on_written) < 0) {
        sw_free(w);
        link_close(l);
    } else if (uv_stream_get_write_queue_size((uv_stream_t *)&l->pipe) > QUEUE_HIGH) {
        grpc_pause(l->call, true);
    }
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    static char block[32768]; /* one loop thread; consumed before the next read */

    (void)h;
    (void)suggested;
    *buf = uv_buf_init(block, sizeof(block));
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct link *l = s->data;

    if (n == 0 || l->call == NULL)
        return;
    if (n < 0) {
        (void)uv_read_stop(s);
        grpc_send_end(l->call);
        return;
    }
    field_put(&b, 1, buf->base, (size_t)n);
    if (sw_buf_failed(&b))
        link_close(l);
    else if (grpc_send(l->call, b.data, b.len) > GRPC_HIGH)
        (void)uv_read_stop(s);
}

static void on_drained(void *arg)
{
    (void)uv_read_start((uv_stream_t *)&((struct link *)arg)->pipe, on_alloc, on_read);
}

static void on_end(void *arg, int status, const char *text)
{
    struct link *l = arg;

    (void)status;
    (void)text;
    l->call = NULL;
    (void)uv_read_stop((uv_stream_t *)&l->pipe);
    if (uv_stream_get_write_queue_size((uv_stream_t *)&l->pipe) == 0)
        link_close(l);
}

static int forward(struct link *l)
{
    static const struct grpc_events events = { on_message, NULL, on_drained, on_end };
    const struct grpc_meta id = { "buildkit.ssh.id", l->ssh->id, strlen(l->ssh->id) };
    struct grpc *g = session_grpc(l->ssh->session);
    struct sw_err err;

    return g != NULL ? grpc_call_new(&l->call, g, "/moby.sshforward.v1.SSH/ForwardAgent", &id, 1,
                                     &events, l, &err)
                     : -ENOTCONN;
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct ssh *s = listener->data;
    struct link *l = status == 0 ? sw_calloc(1, sizeof(*l)) : NULL;

    if (l == NULL)
        return;
    l->ssh = s;
    l->pipe.data = l;
    (void)uv_pipe_init(files_kept_loop(s->kept), &l->pipe, 0);
    sw_list_push_back(&s->links, &l->all);
    s->n_links++;
    if (uv_accept(listener, (uv_stream_t *)&l->pipe) < 0 || s->n_links > LINKS_MAX ||
        forward(l) < 0 || uv_read_start((uv_stream_t *)&l->pipe, on_alloc, on_read) < 0)
        link_close(l);
}

/* ---- the socket ------------------------------------------------------------------------------ */

static void ssh_free(struct ssh *s)
{
    sw_free(s->path);
    sw_free(s->id);
    sw_free(s);
}

static void on_listener_closed(uv_handle_t *h)
{
    ssh_free(h->data);
}

void ssh_end(struct ssh *s)
{
    if (s == NULL)
        return;
    ask_end(s->ask);
    sw_list_each_safe(l, &s->links)
    {
        struct link *link = sw_list_entry(l, struct link, all);

        link_close(link);
        link->ssh = NULL;
    }
    files_kept_remove_tmpdir(s->kept, sw_steal(s->dir));
    if (s->listens)
        uv_close((uv_handle_t *)&s->listener, on_listener_closed);
    else
        ssh_free(s);
}

/* Binds through /proc/self/fd, because a socket path is limited to 107 bytes. */
static int make_socket(const struct ssh *s, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    char path[64];
    int fd = -1;

    if (sw_dir_make(s->dir, 0711, err) < 0)
        return err->code;
    dir = open(s->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return sw_err_errno(err, errno, "open %s", s->dir);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d/agent", dir);
    return sw_unix_listen(path, 0600, &fd, err) < 0 ? err->code : fd;
}

static int listen_there(struct ssh *s, struct sw_err *err)
{
    int fd = make_socket(s, err);
    int r;

    if (fd < 0)
        return fd;
    (void)uv_pipe_init(files_kept_loop(s->kept), &s->listener, 0);
    s->listener.data = s;
    s->listens = true; /* from here on the handle needs uv_close() */
    r = uv_pipe_open(&s->listener, fd);
    if (r < 0)
        (void)close(fd);
    if (r == 0)
        r = uv_listen((uv_stream_t *)&s->listener, LINKS_MAX, on_connection);
    return r < 0 ? sw_err_set(err, r, "listen on the SSH agent socket: %s", uv_strerror(r)) : 0;
}

static void on_checked(void *arg, const void *p, size_t len, const struct sw_err *err)
{
    struct ssh *s = arg;
    struct sw_err failed;

    (void)len;
    s->ask = NULL;
    if (p == NULL)
        s->done(s->arg, NULL, 0, err);
    else if (listen_there(s, &failed) < 0)
        s->done(s->arg, NULL, 0, &failed);
    else
        s->done(s->arg, s->path, strlen(s->path), NULL);
}

int ssh_start(struct ssh **out, struct files_kept *kept, struct session *session, const char *id,
              ask_done *done, void *arg, struct sw_err *err)
{
    struct ssh *s = sw_calloc(1, sizeof(*s));
    int r;

    sw_list_init(&s->links);
    s->kept = kept;
    s->session = session;
    s->done = done;
    s->arg = arg;
    s->id = sw_strdup(id);
    s->dir = files_kept_tmpdir(kept, "ssh");
    s->path = sw_asprintf("%s/agent", s->dir);
    r = ask_agent(&s->ask, session, id, on_checked, s, err);
    if (r < 0) {
        ssh_end(s);
        return r;
    }
    *out = s;
    return 0;
}
