/* SPDX-License-Identifier: Apache-2.0
 * wire.c - move bytes between a hijacked connection and common/grpc on a libuv loop. */
#include "cli/buildkit/wire.h"

#include <uv.h>

#include "cli/client/hijack.h"
#include "common/base/array.h"

struct wire {
    uv_poll_t poll;
    struct hijack *h;
    struct grpc *grpc;
    /* The data being sent. It is not appended to, and so never reallocated, because TLS requires
     * a retried write to pass the same bytes at the same address. */
    struct sw_buf sending;
    size_t sent;       /* bytes of @sending already sent */
    struct sw_buf out; /* data queued after @sending */
    struct wire_options o;
    bool upgraded, lost;
};

static void on_ready(uv_poll_t *handle, int status, int events);

static bool may_send(const struct wire *w)
{
    return w->upgraded || hijack_takes_early_data(w->h);
}

static void watch(struct wire *w, bool writable)
{
    if (!w->lost)
        (void)uv_poll_start(&w->poll, UV_READABLE | (writable && may_send(w) ? UV_WRITABLE : 0),
                            on_ready);
}

static size_t waiting(const struct wire *w)
{
    return w->sending.len - w->sent + w->out.len;
}

static bool flush(struct wire *w)
{
    ssize_t n = 0;

    while (waiting(w) > 0) {
        if (w->sent == w->sending.len) {
            const struct sw_buf spent = w->sending;

            w->sending = w->out;
            w->sent = 0;
            w->out = spent;
            sw_buf_clear(&w->out);
        }
        n = hijack_send(w->h, w->sending.data + w->sent, w->sending.len - w->sent);
        if (n <= 0)
            break;
        w->sent += (size_t)n;
    }
    if (n > 0)
        grpc_drained(w->grpc);
    return n >= 0;
}

/* Return: whether the stream has begun. */
static bool read_upgrade(struct wire *w)
{
    struct sw_err why;
    const int r = hijack_response(w->h, &why);

    if (r < 0 && w->o.refusal->code == 0)
        *w->o.refusal = why;
    if (r < 0)
        grpc_input(w->grpc, NULL, 0);
    w->upgraded = r == 0;
    return w->upgraded;
}

/* Reads until EAGAIN, because the TLS library may have buffered data that poll(2) does not see. */
static void on_ready(uv_poll_t *handle, int status, int events)
{
    struct wire *w = handle->data;
    SW_UNINITIALIZED char block[65536];
    ssize_t n;

    (void)events;
    if (!w->upgraded && !read_upgrade(w)) {
        /* After an error, the response has the reason. */
        watch(w, !w->lost && may_send(w) && flush(w) && waiting(w) > 0);
        return;
    }
    while (!w->lost && (n = hijack_receive(w->h, block, sizeof(block))) >= 0)
        grpc_input(w->grpc, block, (size_t)n);
    if (!w->lost && (status < 0 || !flush(w)))
        grpc_input(w->grpc, NULL, 0);
    watch(w, waiting(w) > 0);
}

static size_t on_write(void *arg, const void *p, size_t len)
{
    struct wire *w = arg;

    sw_buf_add(&w->out, p, len);
    watch(w, true);
    return sw_buf_failed(&w->out) ? SIZE_MAX : waiting(w);
}

static void on_call(void *arg, struct grpc_call *call)
{
    const struct wire *w = arg;

    w->o.on_call(w->o.arg, call);
}

static void on_lost(void *arg, const struct sw_err *err)
{
    struct wire *w = arg;

    (void)err; /* the open calls have already received the error */
    w->lost = true;
    (void)uv_poll_stop(&w->poll);
}

static void on_closed(uv_handle_t *handle)
{
    struct wire *w = handle->data;

    hijack_close(w->h);
    sw_buf_fini(&w->sending);
    sw_buf_fini(&w->out);
    sw_free(w);
}

void wire_close(struct wire *w)
{
    if (w == NULL)
        return;
    if (w->grpc != NULL && !w->lost)
        grpc_input(w->grpc, NULL, 0);
    grpc_free(w->grpc);
    uv_close((uv_handle_t *)&w->poll, on_closed);
}

int wire_open(struct wire **out, struct uv_loop_s *loop, struct client *c,
              const struct wire_options *o, struct sw_err *err)
{
    static const struct grpc_ops server = { on_write, on_call, on_lost };
    static const struct grpc_ops client = { on_write, NULL, on_lost };
    SW_CLEANUP(sw_free_ptr) char *headers = cli_printf("Upgrade: h2c\r\n%s", o->headers);
    struct wire *w = cli_alloc(sizeof(*w));
    bool serves = o->on_call != NULL;
    int r = hijack_request(&w->h, c, o->path, headers, NULL, err);

    if (r == 0 && uv_poll_init(loop, &w->poll, hijack_fd(w->h)) < 0)
        r = sw_err_set(err, SW_E_INTERNAL, "cannot watch the connection to the daemon");
    if (r < 0) {
        hijack_close(w->h);
        sw_free(w);
        return r;
    }
    w->poll.data = w;
    w->o = *o;
    if (grpc_new(&w->grpc, loop, serves, serves ? &server : &client, w, err) < 0) {
        wire_close(w);
        return err->code;
    }
    watch(w, waiting(w) > 0);
    *out = w;
    return 0;
}

struct grpc *wire_grpc(struct wire *w)
{
    return w->grpc;
}
