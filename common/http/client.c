/* SPDX-License-Identifier: Apache-2.0
 * client.c - one call over a Unix socket or TCP.
 *
 *   CONNECTING --connected--> OPEN --answer complete, error, deadline, cancel--> CLOSED
 *
 * What is written while connecting waits in a corked buffer: a daemon that does not listen yet gets
 * all of it.
 *
 * A daemon may end while it has a request. The next one gets it when the first cannot have acted on
 * it: a Unix socket is reset when its reader left something unread, and a request is served when
 * all of it was read. One that only asks does no harm a second time. Any other may have been
 * carried out: that is an error. */
#include "common/http/client.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/http/parse.h"

#define AGAIN_MS 20 /* between attempts to reach a daemon that is starting */

#define SENT_MAX ((size_t)1 << 20) /* a longer request is not kept for another daemon */

enum call_state { CALL_CONNECTING, CALL_OPEN, CALL_CLOSED };

struct http_call {
    enum call_state state;
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_pipe_t pipe;
        uv_tcp_t tcp;
    } socket;
    struct sockaddr_storage tcp; /* AF_UNSPEC: the Unix socket at @path */
    uv_timer_t timer; /* CONNECTING: the next attempt; OPEN: the deadline of the answer */
    uv_connect_t connect;
    unsigned open_handles;
    const struct http_call_ops *ops;
    void *arg;
    struct http_parser parser;
    struct sw_buf corked; /* written before the connection stood */
    struct sw_buf sent;   /* as long as it may be needed again */
    bool asks;            /* GET or HEAD */
    bool taken;           /* something of the request reached the daemon */
    bool final;           /* no other daemon gets it */
    char *path;
    struct http_daemon to; /* its path is @path */
    uint64_t patience_ms;  /* loop time until which it may begin to listen */
    uint64_t head_timeout_ms;
    bool chunked;
    bool write_ended;
    bool hijacked;
    bool read_on;
    bool done; /* on_end was called, or the call was canceled */
};

struct call_write {
    uv_write_t req;
    struct http_call *call;
    uint8_t data[];
};

static void on_closed(uv_handle_t *h)
{
    struct http_call *c = h->data;

    if (--c->open_handles > 0)
        return;
    http_parser_fini(&c->parser);
    sw_buf_fini(&c->corked);
    sw_buf_fini(&c->sent);
    sw_free(c->path);
    sw_free(c);
}

/* Every ending comes through here. */
static void call_close(struct http_call *c, const struct sw_err *err)
{
    bool report = !c->done;

    if (c->state == CALL_CLOSED)
        return;
    c->state = CALL_CLOSED;
    c->done = true;
    if (!uv_is_closing(&c->socket.handle))
        uv_close(&c->socket.handle, on_closed); /* else on_fresh() hears of it */
    uv_close((uv_handle_t *)&c->timer, on_closed);
    if (report)
        c->ops->on_end(c, err, c->arg);
}

static void call_fail(struct http_call *c, int code, const char *what)
{
    struct sw_err err = { 0 };

    if (code == SW_E_DEADLINE)
        sw_err_set(&err, code, "'%s' did not answer in time", c->path);
    else if (code == UV_ENOENT || code == UV_ECONNREFUSED)
        sw_err_set(&err, SW_E_UNAVAILABLE,
                   "the daemon that serves this request is not running: nobody listens on '%s'",
                   c->path);
    else
        sw_err_set(&err, code, "%s '%s': %s", what, c->path, uv_strerror(code));
    call_close(c, &err);
}

/* ---- the answer ------------------------------------------------------------------------------ */

static void parser_head(const struct http_call_head *head, void *arg)
{
    struct http_call *c = arg;

    uv_timer_stop(&c->timer);
    c->hijacked = head->hijacked;
    c->ops->on_head(c, head, c->arg);
}

static void parser_body(const void *data, size_t len, void *arg)
{
    struct http_call *c = arg;

    c->ops->on_body(c, data, len, c->arg);
}

static void parser_end(void *arg)
{
    call_close(arg, NULL);
}

static void on_timer(uv_timer_t *t);

static void make_final(struct http_call *c)
{
    c->final = true;
    sw_buf_fini(&c->sent);
}

/* The daemon ended before it said a word. Return: true: the next one gets the request. */
static bool ask_next(struct http_call *c, int status)
{
    if (c->final || (c->taken && !c->asks && status != UV_ECONNRESET) || sw_buf_failed(&c->sent))
        return false;
    c->state = CALL_CONNECTING;
    c->patience_ms = uv_now(c->timer.loop) + HTTP_COMING_MS;
    c->corked = c->sent;
    sw_buf_init(&c->sent);
    c->final = true; /* once: it may be what ended the first */
    uv_read_stop(&c->socket.stream);
    uv_timer_start(&c->timer, on_timer, AGAIN_MS, 0);
    return true;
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
    struct http_call *c = s->data;
    struct sw_err err = { 0 };
    int r = 0;

    if (n == 0 || c->state == CALL_CLOSED)
        return;
    if (n < 0 && ask_next(c, (int)n))
        return;
    make_final(c);
    if (n > 0)
        r = http_parser_feed(&c->parser, buf->base, (size_t)n, &err);
    else if (n == UV_EOF)
        r = http_parser_eof(&c->parser, &err);
    else
        call_fail(c, (int)n, "read from");
    if (r < 0)
        call_close(c, &err);
}

static void apply_read(struct http_call *c)
{
    if (c->state != CALL_OPEN)
        return;
    if (c->read_on)
        uv_read_start(&c->socket.stream, on_alloc, on_read);
    else
        uv_read_stop(&c->socket.stream);
}

void http_call_read(struct http_call *c, bool on)
{
    c->read_on = on;
    apply_read(c);
}

/* ---- the request ----------------------------------------------------------------------------- */

static void on_written(uv_write_t *req, int status)
{
    struct http_call *c = req->data;

    sw_free(sw_container_of(req, struct call_write, req));
    if (c->state != CALL_OPEN)
        return;
    if (status == 0)
        c->taken = true;
    /* A peer that answered early closes its reading side: its answer is still to be read. If there
     * is none, the next daemon needs what follows. */
    if (status < 0)
        c->write_ended = c->final;
    else if (uv_stream_get_write_queue_size(&c->socket.stream) == 0 && c->ops->on_drain != NULL)
        c->ops->on_drain(c, c->arg);
}

/* The @n @parts are sent with one write, because each one wakes the peer. */
static void send_parts(struct http_call *c, const uv_buf_t *parts, size_t n)
{
    struct call_write *w;
    uv_buf_t buf;
    size_t len = 0;

    for (size_t i = 0; i < n; i++)
        len += parts[i].len;
    if (c->state == CALL_CONNECTING) {
        for (size_t i = 0; i < n; i++)
            sw_buf_add(&c->corked, parts[i].base, parts[i].len);
        return;
    }
    if (c->sent.len + len > SENT_MAX)
        make_final(c);
    w = sw_try_malloc(sizeof(*w) + len);
    if (w == NULL) {
        call_fail(c, UV_ENOMEM, "write to");
        return;
    }
    for (size_t i = 0, at = 0; i < n; at += parts[i++].len)
        memcpy(w->data + at, parts[i].base, parts[i].len);
    if (!c->final)
        sw_buf_add(&c->sent, w->data, len);
    w->req.data = c;
    buf = uv_buf_init((char *)w->data, (unsigned)len);
    if (uv_write(&w->req, &c->socket.stream, &buf, 1, on_written) < 0) {
        sw_free(w);
        c->write_ended = c->final;
    }
}

static uv_buf_t part_of(const void *data, size_t len)
{
    return (uv_buf_t){ .base = (char *)(uintptr_t)data, .len = len };
}

static void send_bytes(struct http_call *c, const void *data, size_t len)
{
    const uv_buf_t part = part_of(data, len);

    send_parts(c, &part, 1);
}

size_t http_call_write(struct http_call *c, const void *data, size_t len)
{
    if (c->state == CALL_CLOSED || c->write_ended || len == 0)
        return 0;
    if (c->chunked && !c->hijacked) {
        char line[24];
        int n = snprintf(line, sizeof(line), "%zx\r\n", len);
        const uv_buf_t chunk[] = { part_of(line, (size_t)n), part_of(data, len),
                                   part_of("\r\n", 2) };

        send_parts(c, chunk, SW_ARRAY_LEN(chunk));
    } else {
        send_bytes(c, data, len);
    }
    return c->corked.len + uv_stream_get_write_queue_size(&c->socket.stream);
}

static void on_shutdown(uv_shutdown_t *req, int status)
{
    (void)status;
    sw_free(req);
}

void http_call_write_end(struct http_call *c)
{
    uv_shutdown_t *req;

    if (c->state == CALL_CLOSED || c->write_ended)
        return;
    if (!c->hijacked) {
        if (c->chunked)
            send_bytes(c, "0\r\n\r\n", 5);
        c->chunked = false; /* a later upgrade sends raw bytes */
        return;
    }
    c->write_ended = true;
    req = sw_malloc(sizeof(*req));
    if (uv_shutdown(req, &c->socket.stream, on_shutdown) < 0)
        sw_free(req);
}

static bool is_ours(const char *name)
{
    static const char *const ours[] = {
        "Host",       "Connection", "Content-Length", "Upgrade", "Transfer-Encoding", "Expect",
        "Keep-Alive", "TE",         "Trailer"
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(ours); i++)
        if (strcasecmp(ours[i], name) == 0)
            return true;
    return strpbrk(name, "\r\n: ") != NULL;
}

static void write_head(struct http_call *c, const struct http_call_options *opt)
{
    struct sw_buf *b = &c->corked;

    sw_buf_printf(b, "%s %s HTTP/1.1\r\nHost: localhost\r\n", opt->method, opt->target);
    sw_buf_puts(b,
                opt->upgrade ? "Connection: Upgrade\r\nUpgrade: tcp\r\n" : "Connection: close\r\n");
    if (opt->body_len < 0)
        sw_buf_puts(b, "Transfer-Encoding: chunked\r\n");
    else if (opt->body_len > 0 || strcmp(opt->method, "POST") == 0 ||
             strcmp(opt->method, "PUT") == 0)
        sw_buf_printf(b, "Content-Length: %lld\r\n", (long long)opt->body_len);
    for (size_t i = 0; i < opt->n_headers; i++) {
        if (!is_ours(opt->headers[i].name) && strpbrk(opt->headers[i].value, "\r\n") == NULL)
            sw_buf_printf(b, "%s: %s\r\n", opt->headers[i].name, opt->headers[i].value);
    }
    sw_buf_puts(b, "\r\n");
}

/* Nobody took the connection. Return: true: another attempt follows. */
static bool wait_for_it(struct http_call *c, int status, struct sw_err *err)
{
    bool absent = status == UV_ENOENT || status == UV_ECONNREFUSED;

    /* UV_EAGAIN: it has not accepted those yet that came before. */
    if ((!absent && status != UV_EAGAIN) || uv_now(c->timer.loop) >= c->patience_ms)
        return false;
    if (absent && (c->to.is_coming == NULL || !c->to.is_coming(c->to.arg, err)))
        return false;
    uv_timer_start(&c->timer, on_timer, AGAIN_MS, 0);
    return true;
}

static void on_connect(uv_connect_t *req, int status)
{
    struct http_call *c = req->data;
    struct sw_buf corked = c->corked;
    struct sw_err err = { 0 };

    if (c->state != CALL_CONNECTING || (status < 0 && wait_for_it(c, status, &err)))
        return;
    if (err.code != 0) {
        call_close(c, &err);
        return;
    }
    if (status < 0 || sw_buf_failed(&corked)) {
        call_fail(c, status < 0 ? status : UV_ENOMEM, "connect to");
        return;
    }
    c->state = CALL_OPEN;
    sw_buf_init(&c->corked);
    send_bytes(c, corked.data, corked.len);
    sw_buf_fini(&corked);
    apply_read(c);
    if (c->head_timeout_ms > 0 && c->state == CALL_OPEN)
        uv_timer_start(&c->timer, on_timer, c->head_timeout_ms, 0);
}

static void on_unreachable(uv_timer_t *t)
{
    struct http_call *c = t->data;

    on_connect(&c->connect, UV_ECONNREFUSED);
}

static void connect_socket(struct http_call *c)
{
    if (c->tcp.ss_family == AF_UNSPEC) {
        uv_pipe_init(c->timer.loop, &c->socket.pipe, 0);
        uv_pipe_connect(&c->connect, &c->socket.pipe, c->path, on_connect);
    } else {
        uv_tcp_init(c->timer.loop, &c->socket.tcp);
        if (uv_tcp_connect(&c->connect, &c->socket.tcp, (const struct sockaddr *)&c->tcp,
                           on_connect) < 0)
            uv_timer_start(&c->timer, on_unreachable, 0, 0);
    }
    c->socket.handle.data = c;
}

static void on_fresh(uv_handle_t *h)
{
    struct http_call *c = h->data;

    if (c->state == CALL_CLOSED)
        on_closed(h);
    else
        connect_socket(c);
}

static void on_timer(uv_timer_t *t)
{
    struct http_call *c = t->data;

    if (c->state == CALL_CONNECTING)
        uv_close(&c->socket.handle, on_fresh); /* libuv connects a pipe once */
    else
        call_fail(c, SW_E_DEADLINE, NULL);
}

int http_call_start(struct http_call **out, struct uv_loop_s *loop,
                    const struct http_call_options *opt, const struct http_call_ops *ops, void *arg,
                    struct sw_err *err)
{
    struct http_call *c;

    if (strpbrk(opt->target, "\r\n ") != NULL || strpbrk(opt->method, "\r\n ") != NULL)
        return sw_err_set(err, SW_E_INVALID, "invalid request target");
    c = sw_calloc(1, sizeof(*c));
    c->path = sw_strdup(opt->to.socket_path);
    if (opt->tcp != NULL)
        c->tcp = *opt->tcp;
    c->to = opt->to;
    c->to.socket_path = c->path;
    c->head_timeout_ms = opt->head_timeout_ms;
    c->ops = ops;
    c->arg = arg;
    c->read_on = true;
    c->chunked = opt->body_len < 0;
    http_parser_init(&c->parser);
    c->parser.is_head = strcmp(opt->method, "HEAD") == 0;
    c->parser.on_head = parser_head;
    c->parser.on_body = parser_body;
    c->parser.on_end = parser_end;
    c->parser.stop = &c->done;
    c->parser.arg = c;
    write_head(c, opt);
    c->asks = c->parser.is_head || strcmp(opt->method, "GET") == 0;
    c->final = opt->to.is_coming == NULL;
    uv_timer_init(loop, &c->timer);
    c->timer.data = c;
    c->connect.data = c;
    c->open_handles = 2;
    c->patience_ms = uv_now(loop) + HTTP_COMING_MS;
    connect_socket(c);
    *out = c;
    return 0;
}

void http_call_cancel(struct http_call *c)
{
    if (c == NULL)
        return;
    c->done = true;
    call_close(c, NULL);
}
