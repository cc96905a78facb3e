/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes a gRPC server or client connection with HTTP/2 frames from its peer.
 *
 * The first byte selects the role, and the second how many bytes arrive at a time. Each frame is
 * then given as type, flags, stream, length and payload. Types above 9 stand for complete gRPC
 * messages and for the headers that begin or end a call. */
// uses: swarm_grpc
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/grpc/grpc.h"

struct side {
    struct grpc *g;
    struct grpc_call *calls[8];
    size_t unread; /* bytes that the peer has not read */
    unsigned closed;
};

static size_t on_write(void *arg, const void *p, size_t len)
{
    struct side *s = arg;

    (void)p;
    s->unread += len;
    return s->unread;
}

static void on_closed(void *arg, const struct sw_err *err)
{
    (void)err;
    if (((struct side *)arg)->closed++ > 0)
        abort();
}

static void forget(struct grpc_call **at, bool server)
{
    struct grpc_call *c = *at;

    *at = NULL;
    if (server)
        grpc_end(c, GRPC_NOT_FOUND, "\xc3\xa4%", "x", 1);
    else
        grpc_cancel(c);
}

/* @at points into side.calls. Server and client differ only in how they end the call. */
static void on_message(struct grpc_call **at, const uint8_t *p, size_t len, bool server)
{
    switch (len > 0 ? p[0] % 8 : 0) {
    case 1:
        grpc_pause(*at, true);
        break;
    case 2:
        forget(at, server);
        break;
    case 3:
        grpc_cancel(*at);
        *at = NULL;
        break;
    default:
        (void)grpc_send(*at, p, len);
        break;
    }
}

static void on_question(void *arg, const void *p, size_t len)
{
    on_message(arg, p, len, true);
}

static void on_answer(void *arg, const void *p, size_t len)
{
    on_message(arg, p, len, false);
}

static void on_half(void *arg)
{
    forget(arg, true);
}

static void on_drained(void *arg)
{
    (void)grpc_send(*(struct grpc_call **)arg, "x", 1);
}

static void on_end(void *arg, int status, const char *text)
{
    struct grpc_call **at = arg;

    if (*at == NULL || status < 0 || text == NULL)
        abort();
    *at = NULL;
}

static const struct grpc_events served = { on_question, on_half, on_drained, on_end };
static const struct grpc_events called = { on_answer, NULL, on_drained, on_end };

static void on_call(void *arg, struct grpc_call *c)
{
    struct side *s = arg;

    (void)grpc_meta(c, "grpc-encoding", 1, NULL);
    for (size_t i = 0; i < SW_ARRAY_LEN(s->calls); i++) {
        if (s->calls[i] != NULL)
            continue;
        s->calls[i] = c;
        grpc_serve(c, &served, &s->calls[i]);
        return;
    }
    if (grpc_path(c)[1] == 'x')
        grpc_end(c, GRPC_UNAVAILABLE, NULL, NULL, 0);
}

static void add_frame(struct sw_buf *out, uint8_t type, uint8_t flags, uint8_t id, const void *p,
                      size_t len)
{
    const uint8_t head[9] = {
        (uint8_t)(len >> 16), (uint8_t)(len >> 8), (uint8_t)len, type, flags, 0, 0, 0, id
    };

    sw_buf_add(out, head, sizeof(head));
    sw_buf_add(out, p, len);
}

static void add_message(struct sw_buf *out, uint8_t flags, uint8_t id, const void *p, size_t len)
{
    uint8_t message[5 + 255] = { 0, 0, 0, 0, (uint8_t)len };

    memcpy(message + 5, p, len);
    add_frame(out, 0, flags & 1, id, message, 5 + len);
}

static void add_frames(struct sw_buf *out, const uint8_t *data, size_t size)
{
    /* ":method: POST", ":path: /x", "content-type: application/grpc" */
    static const uint8_t question[] = "\x83\x04\x02/x\x0f\x10\x10"
                                      "application/grpc";
    /* ":status: 200", "grpc-status: 5", "grpc-message: %41%" */
    static const uint8_t answer[] = "\x88\x00\x0bgrpc-status\x01"
                                    "5\x00\x0cgrpc-message\x04%41%";

    while (size >= 4) {
        size_t len = SW_MIN((size_t)data[3], size - 4);

        if (data[0] <= 9)
            add_frame(out, data[0], data[1], data[2], data + 4, len);
        else if (data[0] % 3 == 0)
            add_message(out, data[1], data[2], data + 4, len);
        else if (data[0] % 3 == 1)
            add_frame(out, 1, data[1] | 4, data[2], question, sizeof(question) - 1);
        else
            add_frame(out, 1, data[1] | 4, data[2], answer, sizeof(answer) - 1);
        data += 4 + len;
        size -= 4 + len;
    }
}

static void feed(struct side *s, const struct sw_buf *b, size_t step, uv_loop_t *loop)
{
    for (size_t pos = 0; pos < b->len; pos += step) {
        grpc_input(s->g, b->data + pos, SW_MIN(step, b->len - pos));
        (void)uv_run(loop, UV_RUN_NOWAIT);
        s->unread = 0;
        grpc_drained(s->g);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct grpc_ops server = { on_write, on_call, on_closed };
    static const struct grpc_ops client = { on_write, NULL, on_closed };
    const struct grpc_meta meta[] = { { "a-bin", "\1\2", 2 }, { "b", "c", 1 } };
    struct side s = { .g = NULL };
    struct sw_buf in = SW_BUF_INIT;
    struct sw_err err;
    uv_loop_t loop;
    bool serves;

    if (size < 2 || uv_loop_init(&loop) < 0)
        return 0;
    serves = data[0] % 2 == 0;
    if (grpc_new(&s.g, &loop, serves, serves ? &server : &client, &s, &err) < 0)
        abort();
    for (size_t i = 0; !serves && i < 3; i++)
        if (grpc_call_new(&s.calls[i], s.g, "/a/b", meta, 2, &called, &s.calls[i], &err) < 0)
            abort();
    if (serves)
        sw_buf_puts(&in, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    if (data[0] < 250) /* otherwise the input is sent as raw bytes */
        add_frame(&in, 4, 0, 0, NULL, 0);
    if (data[0] < 250)
        add_frames(&in, data + 2, size - 2);
    else
        sw_buf_add(&in, data + 2, size - 2);
    feed(&s, &in, 1 + (size_t)data[1] * 4, &loop);
    if (data[1] % 2 == 0) /* the peer disconnects; otherwise we close first */
        grpc_input(s.g, NULL, 0);
    if (data[1] % 2 == 0 && s.closed != 1)
        abort();
    grpc_free(s.g);
    sw_buf_fini(&in);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    if (uv_loop_close(&loop) != 0)
        abort();
    return 0;
}
