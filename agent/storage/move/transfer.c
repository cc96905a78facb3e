/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/move/transfer.h"

#include <assert.h>
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/strs.h"
#include "common/io/work.h"
#include "common/rpc/rpc.h"
#include "common/rpc/window.h"
#include "proto/pb.h"

#define MESSAGE_BYTES (64u << 10)
#define WINDOW_BYTES  (4u << 20) /* 1 Gbit/s at a round trip of 30 ms; part of the protocol */
#define SOCKET_BYTES  (1 << 20)  /* lets the thread and the loop work at the same time */

/* What a job uses. The thread may outlive the transfer, so each holds a reference. */
struct work {
    atomic_int refs;
    enum transfer_job job;
    struct copy_control control;
    int socket;
    char *dir;
    struct sw_strs names;
    uint64_t move;
    Swarm__V1__CopyHello *records;
    struct copy_receiver *receiver;
};

struct transfer {
    void (*done)(void *arg, enum transfer_job job, const struct sw_err *err);
    void *arg;
    struct work *work;
    struct sw_work *job;
    struct sw_rpc_stream *stream; /* NULL once the transfer is interrupted */
    struct sw_err closed;         /* why the stream has ended; its code is 0 if that is unknown */
    int socket;
    uv_poll_t poll;
    bool stream_full;
    struct sw_buf unsent; /* from the stream; the socket had no room */
    uint8_t message[MESSAGE_BYTES];
};

/* ---- the thread ------------------------------------------------------------------------------ */

static void work_unref(void *data)
{
    struct work *w = data;

    if (w == NULL || atomic_fetch_sub(&w->refs, 1) > 1)
        return;
    copy_receiver_free(w->receiver);
    sw_close_ptr(&w->socket);
    sw_free(w->dir);
    sw_strs_fini(&w->names);
    pb_free(w->records);
    sw_free(w);
}

static struct work *work_new(const struct transfer_options *o)
{
    struct work *w = sw_calloc(1, sizeof(*w));

    atomic_init(&w->refs, 1);
    w->socket = -1;
    w->move = o->move;
    w->dir = sw_strdup(o->dir);
    w->records = o->records != NULL ? pb_clone(o->records) : NULL;
    for (size_t i = 0; i < o->n_names; i++)
        sw_strs_add(&w->names, o->names[i]);
    return w;
}

static int work_run(void *data, struct sw_err *err)
{
    struct work *w = data;
    const struct copy_options o = {
        w->socket, &w->control, w->dir, w->names.v, w->names.n, w->move
    };
    int r = 0;

    if (w->job == TRANSFER_SEND)
        return copy_send(&o, w->records->volumes, err);
    if (w->receiver == NULL)
        r = copy_receiver_new(&w->receiver, &o, err);
    if (r == 0)
        r = w->job == TRANSFER_FINISH ? copy_receiver_finish(w->receiver, err)
                                      : copy_receiver_catch_up(w->receiver, err);
    if (r < 0 || w->job == TRANSFER_FINISH) /* freeing a large index would stall the loop */
        copy_receiver_free(sw_steal(w->receiver));
    return r;
}

static void on_job_done(void *arg, void *data, const struct sw_err *err)
{
    struct transfer *t = arg;
    const struct sw_err closed = t->closed;

    t->job = NULL;
    if (err != NULL && err->code == SW_E_UNAVAILABLE && closed.code != 0)
        err = &closed;
    t->done(t->arg, ((const struct work *)data)->job, err);
}

int transfer_start(struct transfer *t, enum transfer_job job, struct sw_err *err)
{
    const struct sw_work_ops ops = { .work = work_run,
                                     .done = on_job_done,
                                     .free = work_unref,
                                     .data = t->work,
                                     .arg = t,
                                     .what = "copy a volume" };

    assert(t->job == NULL);
    t->work->job = job;
    atomic_fetch_add(&t->work->refs, 1);
    if (sw_work_start(&t->job, t->poll.loop, &ops, err) == 0)
        return 0;
    work_unref(t->work);
    return err->code;
}

/* ---- the relay ------------------------------------------------------------------------------- */

void transfer_interrupt(struct transfer *t)
{
    atomic_store(&t->work->control.cancel, true);
    (void)uv_poll_stop(&t->poll);
    (void)shutdown(t->socket, SHUT_RDWR);
    if (t->stream != NULL)
        sw_rpc_stream_cancel(sw_steal(t->stream));
}

static void on_poll(uv_poll_t *poll, int status, int events);

static void update_poll(struct transfer *t)
{
    const int events = (t->stream_full ? 0 : UV_READABLE) | (t->unsent.len > 0 ? UV_WRITABLE : 0);

    if (t->stream != NULL && uv_poll_start(&t->poll, events, on_poll) < 0)
        transfer_interrupt(t);
}

/* Return: how many bytes the socket took. */
static size_t pass_to_thread(struct transfer *t, const uint8_t *bytes, size_t len)
{
    ssize_t n = send(t->socket, bytes, len, MSG_NOSIGNAL | MSG_DONTWAIT);

    if (n < 0 && errno != EAGAIN && errno != EINTR)
        transfer_interrupt(t);
    return n > 0 ? (size_t)n : 0;
}

/* SW_RPC_FULL bounds the work for one iteration of the loop. */
static void pass_to_stream(struct transfer *t)
{
    struct sw_err err;

    while (t->stream != NULL && !t->stream_full) {
        ssize_t n = recv(t->socket, t->message, sizeof(t->message), MSG_DONTWAIT);
        int r;

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        r = n > 0 ? sw_rpc_stream_send(t->stream, t->message, (size_t)n, &err) : -EPIPE;
        t->stream_full = r == SW_RPC_FULL;
        if (r < 0)
            transfer_interrupt(t);
    }
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct transfer *t = poll->data;

    if (status < 0)
        transfer_interrupt(t);
    if (t->stream != NULL && (events & UV_WRITABLE) != 0 && t->unsent.len > 0) {
        sw_buf_consume(&t->unsent, pass_to_thread(t, t->unsent.data, t->unsent.len));
        if (t->stream != NULL && t->unsent.len == 0)
            sw_rpc_stream_resume(t->stream);
    }
    if ((events & UV_READABLE) != 0)
        pass_to_stream(t);
    update_poll(t);
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct transfer *t = arg;
    size_t taken = t->unsent.len == 0 ? pass_to_thread(t, bytes, len) : 0;

    if (taken == len || t->stream == NULL)
        return;
    sw_buf_add(&t->unsent, bytes + taken, len - taken);
    sw_rpc_stream_pause(s);
    if (sw_buf_failed(&t->unsent))
        transfer_interrupt(t);
    update_poll(t);
}

static void on_writable(struct sw_rpc_stream *s, void *arg)
{
    struct transfer *t = arg;

    (void)s;
    t->stream_full = false;
    pass_to_stream(t);
    update_poll(t);
}

static void on_end(struct sw_rpc_stream *s, void *arg)
{
    (void)s;
    transfer_interrupt(arg);
}

/* Whatever the other node says, the copy is tried again. A node reports its own errors to the
 * leader. */
static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct transfer *t = arg;

    (void)s;
    t->stream = NULL;
    if (err != NULL)
        (void)sw_err_set(&t->closed, SW_E_UNAVAILABLE, "%s", err->msg);
    transfer_interrupt(t);
}

/* ---- life cycle ------------------------------------------------------------------------------ */

static void release(struct transfer *t)
{
    work_unref(t->work);
    sw_close_ptr(&t->socket);
    sw_buf_fini(&t->unsent);
    sw_free(t);
}

static int open_sockets(struct transfer *t, uv_loop_t *loop, struct sw_err *err)
{
    const int bytes = SOCKET_BYTES;
    int pair[2];
    int r;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return sw_err_errno(err, errno, "create a socket pair");
    t->socket = pair[0];
    t->work->socket = pair[1];
    for (size_t i = 0; i < 2; i++)
        (void)setsockopt(pair[i], SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes));
    r = uv_poll_init(loop, &t->poll, t->socket);
    return r < 0 ? sw_err_set(err, r, "watch a socket: %s", uv_strerror(r)) : 0;
}

int transfer_new(struct transfer **out, struct sw_rpc_stream *stream,
                 const struct transfer_options *o, struct sw_err *err)
{
    static const struct sw_rpc_stream_cb cb = { on_message, on_end, on_writable, on_close };
    struct transfer *t = sw_calloc(1, sizeof(*t));
    int r;

    t->socket = -1;
    t->work = work_new(o);
    r = open_sockets(t, o->loop, err);
    if (r < 0) {
        release(t);
        return r;
    }
    t->done = o->done;
    t->arg = o->arg;
    t->poll.data = t;
    t->stream = stream;
    sw_rpc_stream_widen(stream, WINDOW_BYTES);
    sw_rpc_stream_set_cb(stream, &cb, t);
    update_poll(t);
    *out = t;
    return 0;
}

static void on_poll_closed(uv_handle_t *handle)
{
    release(handle->data);
}

void transfer_free(struct transfer *t)
{
    if (t == NULL)
        return;
    transfer_interrupt(t);
    sw_work_abandon(t->job);
    uv_close((uv_handle_t *)&t->poll, on_poll_closed);
}

const Swarm__V1__CopyHello *transfer_records(const struct transfer *t)
{
    return t->work->records;
}

bool transfer_is_running(const struct transfer *t)
{
    return t->job != NULL;
}

bool transfer_is_connected(const struct transfer *t)
{
    return t->stream != NULL;
}

struct copy_control *transfer_control(struct transfer *t)
{
    return &t->work->control;
}
