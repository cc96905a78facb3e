/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/container/console.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/http/logs.h"
#include "common/http/websocket.h"

#define INPUT_HIGH (64u << 10) /* reading from the client pauses above this many queued bytes */

struct console {
    struct http_request *req;
    struct console_options o;
    const struct console_ops *ops;
    void *arg;
    bool full; /* the client must read pending output first */
    struct websocket_reader frames;
    uint8_t echo[125]; /* the payload of a ping, to be sent back in the pong */
    size_t n_echo;
};

static size_t send_frame(const struct console *c, enum websocket_kind kind, const void *p,
                         size_t len)
{
    uint8_t head[WEBSOCKET_HEAD_MAX];
    size_t waiting = http_stream_write(c->req, head, websocket_head(head, kind, len));

    return len > 0 ? http_stream_write(c->req, p, len) : waiting;
}

static void finish(const struct console *c)
{
    if (c->o.websocket)
        (void)send_frame(c, WEBSOCKET_CLOSE, NULL, 0);
    http_stream_end(c->req);
}

static void leave(struct console *c, bool gone)
{
    const struct console_ops *ops = c->ops;
    void *arg = c->arg;

    if (gone)
        http_abort(c->req);
    else
        finish(c);
    if (c->full)
        ops->pause(arg, false);
    sw_free(c);
    ops->left(arg);
}

static void on_gone(struct http_request *req, void *arg)
{
    (void)req;
    leave(arg, true);
}

static void on_output_sent(struct http_request *req, void *arg)
{
    struct console *c = arg;

    (void)req;
    if (!c->full)
        return;
    c->full = false;
    c->ops->pause(c->arg, false);
}

/* Passes input to the process. Return: false if the client detached; the console has then been
 * freed. */
static bool write_input(struct console *c, const void *data, size_t len)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf typed = SW_BUF_INIT;
    struct sw_err ignored;
    bool leaves;

    if (!c->o.in)
        return true;
    leaves = sw_detach_keys_filter(&c->o.keys, data, len, &typed);
    if (typed.len > 0)
        (void)c->ops->write(c->arg, typed.data, typed.len, &ignored);
    if (leaves)
        leave(c, false);
    else if (c->ops->queued(c->arg) > INPUT_HIGH)
        http_body_pause(c->req);
    return !leaves;
}

/* Return: as write_input(). */
static bool handle_piece(struct console *c, const struct websocket_piece *p)
{
    if (p->kind == WEBSOCKET_DATA)
        return p->len == 0 || write_input(c, p->data, p->len);
    if (p->kind == WEBSOCKET_CLOSE && p->ends) {
        leave(c, false);
        return false;
    }
    if (p->kind != WEBSOCKET_PING)
        return true;
    memcpy(c->echo + c->n_echo, p->data, p->len); /* a control frame has at most 125 bytes */
    c->n_echo += p->len;
    if (p->ends) {
        (void)send_frame(c, WEBSOCKET_PONG, c->echo, c->n_echo);
        c->n_echo = 0;
    }
    return true;
}

static void read_frames(struct console *c, const void *data, size_t len)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *copy = sw_memdup(data, len);
    struct websocket_piece piece;
    uint8_t *at = copy;
    int r = 1;

    while (r > 0) {
        r = websocket_read(&c->frames, &at, &len, &piece);
        if (r > 0 && !handle_piece(c, &piece))
            return;
    }
    if (r < 0)
        leave(c, true);
}

static void on_input(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct console *c = arg;

    (void)req;
    if (len > 0 && c->o.websocket)
        read_frames(c, data, len);
    else if (len > 0)
        (void)write_input(c, data, len);
    else if (c->o.in)
        c->ops->shutdown(c->arg);
}

/* Return: false after replying with an error. */
static bool websocket_handshake(struct http_request *req)
{
    char accept[WEBSOCKET_ACCEPT_MAX];

    if (!http_wants_upgrade(req) ||
        !websocket_accept(http_header(req, "Sec-WebSocket-Key"), accept)) {
        http_reply_error(req, 400, "the request is not a valid WebSocket handshake");
        return false;
    }
    http_set_header(req, "Upgrade", "websocket");
    http_set_header(req, "Sec-WebSocket-Accept", accept);
    return true;
}

struct console *console_new(struct http_request *req, const struct console_options *o,
                            const struct console_ops *ops, void *arg)
{
    struct console *c = sw_calloc(1, sizeof(*c));

    if (o->websocket && !websocket_handshake(req)) {
        sw_free(c);
        return NULL;
    }
    c->req = req;
    c->o = *o;
    c->ops = ops;
    c->arg = arg;
    http_hijack(req, o->websocket ? NULL
                     : o->raw || http_api_version(req) < 142 || !http_wants_upgrade(req)
                         ? "application/vnd.docker.raw-stream"
                         : "application/vnd.docker.multiplexed-stream");
    http_on_close(req, on_gone, c);
    http_on_drain(req, on_output_sent, c);
    http_on_body(req, on_input, c);
    return c;
}

void console_output(struct console *c, enum container_stdio which, const void *p, size_t len)
{
    bool err = which == CONTAINER_STDERR;
    size_t waiting;

    if (err ? !c->o.err : !c->o.out)
        return;
    waiting = c->o.websocket ? send_frame(c, WEBSOCKET_DATA, p, len)
                             : docker_log_write(c->req, err ? 2 : 1, c->o.raw, "", p, len);
    if (waiting > HTTP_STREAM_HIGH && !c->full) {
        c->full = true;
        c->ops->pause(c->arg, true);
    }
}

void console_drained(struct console *c)
{
    http_body_resume(c->req);
}

void console_end(struct console *c)
{
    if (c == NULL)
        return;
    finish(c);
    sw_free(c);
}

int console_parse_keys(struct sw_detach_keys *k, const char *text, struct sw_err *err)
{
    if (sw_detach_keys_parse(k, text, err) < 0)
        return sw_err_set(err, SW_E_INVALID, "Invalid detach keys (%s) provided", text);
    return 0;
}
