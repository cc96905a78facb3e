/* SPDX-License-Identifier: Apache-2.0
 * offer_ssh.c - SSH agent forwarding: relay one connection from a build step to the user's
 * agent. */
#include <string.h>

#include <uv.h>

#include "cli/buildkit/offer.h"
#include "common/grpc/field.h"

struct forward {
    uv_pipe_t pipe;
    uv_connect_t connect;
    uv_shutdown_t shutdown;
    struct grpc_call *call; /* NULL once the call has ended and the pipe is closing */
    char block[OFFER_PIECE];
};

struct piece {
    uv_write_t req;
    char bytes[];
};

static void on_closed(uv_handle_t *handle)
{
    sw_free(handle->data);
}

static void on_aborted(void *arg, int status, const char *text)
{
    struct forward *f = arg;

    (void)status;
    (void)text;
    f->call = NULL;
    uv_close((uv_handle_t *)&f->pipe, on_closed);
}

static void finish(struct forward *f, int error)
{
    if (f->call == NULL)
        return;
    grpc_end(f->call, error == UV_EOF ? GRPC_OK : GRPC_UNAVAILABLE, uv_strerror(error), NULL, 0);
    on_aborted(f, GRPC_OK, "");
}

static void on_alloc(uv_handle_t *handle, size_t wanted, uv_buf_t *buf)
{
    struct forward *f = handle->data;

    (void)wanted;
    *buf = uv_buf_init(f->block, sizeof(f->block));
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct forward *f = stream->data;

    if (n > 0)
        (void)offer_bytes(f->call, buf->base, (size_t)n);
    else if (n < 0)
        finish(f, (int)n);
}

/* Resumes the call. For flow control it is paused while connecting and while a write to the agent
 * is pending. */
static void resume(struct forward *f, int status)
{
    if (status < 0)
        finish(f, status);
    else if (f->call != NULL)
        grpc_pause(f->call, false);
}

static void on_written(uv_write_t *req, int status)
{
    resume(req->data, status);
    sw_free(req);
}

static void on_message(void *arg, const void *p, size_t len)
{
    struct forward *f = arg;
    struct piece *piece;
    struct field data;
    uv_buf_t buf;
    int r;

    if (field_find(p, len, 1, &data) <= 0 || data.p == NULL)
        return;
    piece = cli_alloc(sizeof(*piece) + data.len);
    piece->req.data = f;
    buf = uv_buf_init(memcpy(piece->bytes, data.p, data.len), (unsigned)data.len);
    grpc_pause(f->call, true);
    r = uv_write(&piece->req, (uv_stream_t *)&f->pipe, &buf, 1, on_written);
    if (r < 0)
        on_written(&piece->req, r);
}

static void on_half_close(void *arg)
{
    struct forward *f = arg;

    if (uv_shutdown(&f->shutdown, (uv_stream_t *)&f->pipe, NULL) < 0)
        finish(f, UV_EOF);
}

static void on_connect(uv_connect_t *req, int status)
{
    resume(req->handle->data, status < 0 ? status : uv_read_start(req->handle, on_alloc, on_read));
}

void offer_ssh(struct offer *o, struct grpc_call *call)
{
    static const struct grpc_events events = { on_message, on_half_close, NULL, on_aborted };
    const char *id = grpc_meta(call, "buildkit.ssh.id", 0, NULL);
    const json_t *path =
        json_object_get(o->request->agents, id != NULL && *id != '\0' ? id : "default");
    struct forward *f;

    if (path == NULL) {
        grpc_end(call, GRPC_NOT_FOUND, "no such SSH agent", NULL, 0);
        return;
    }
    f = cli_alloc(sizeof(*f));
    f->call = call;
    (void)uv_pipe_init(o->loop, &f->pipe, 0);
    f->pipe.data = f;
    grpc_serve(call, &events, f);
    grpc_pause(call, true);
    uv_pipe_connect(&f->connect, &f->pipe, js_text(path), on_connect);
}
