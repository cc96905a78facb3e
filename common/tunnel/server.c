/* SPDX-License-Identifier: Apache-2.0
 * server.c - the side of a tunnel that has the router. It is a transport of common/http/exchange.h.
 *
 * A struct server lives until the handler has finished its request, which may be long after the
 * stream has closed. */

#include "common/base/alloc.h"
#include "common/http/exchange.h"
#include "common/io/timer.h"
#include "common/tunnel/wire.h"
#include "proto/pb.h"

struct server {
    struct http_router *router;
    struct sw_rpc_stream *stream; /* NULL once it has closed or failed */
    struct http_request *req;     /* NULL until the TunnelRequest has arrived */
    struct sw_timer report_gone;  /* tells the handler of a failed send, outside its own call */
    bool input_open;              /* a body or the input of a hijacked connection may follow */
    bool full;
};

static void server_free(struct server *s)
{
    sw_timer_fini(&s->report_gone);
    sw_free(s);
}

static void on_report_gone(void *arg)
{
    http_exchange_gone(((struct server *)arg)->req);
}

/* @r: the result of a send. */
static void after_send(struct server *s, int r, const struct sw_err *err)
{
    if (r == SW_RPC_FULL)
        s->full = true;
    if (r >= 0)
        return;
    sw_rpc_stream_fail(sw_steal(s->stream), err);
    sw_timer_start(&s->report_gone, 0);
}

/* ---- from the handler ------------------------------------------------------------------------ */

static int send_response(struct server *s, const struct http_answer_head *head, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TunnelResponse *m = pb_new(&swarm__v1__tunnel_response__descriptor);
    /* A long body is streamed, so that the client's back pressure applies to it. */
    const bool whole = head->kind == HTTP_ANSWER_WHOLE && head->len <= TUNNEL_PIECE_MAX;
    int r;

    for (size_t i = 0; i < head->n_headers; i++)
        tunnel_add_header(&m->n_headers, &m->headers, head->headers[i].name,
                          head->headers[i].value);
    if (whole)
        pb_set_bytes(&m->body, head->body, head->len);
    m->status = (uint32_t)head->status;
    m->kind = whole                              ? SWARM__V1__TUNNEL_RESPONSE__KIND__WHOLE
              : head->kind == HTTP_ANSWER_HIJACK ? SWARM__V1__TUNNEL_RESPONSE__KIND__HIJACK
                                                 : SWARM__V1__TUNNEL_RESPONSE__KIND__STREAM;
    r = sw_rpc_stream_send_msg(s->stream, &m->base, err);
    return r < 0 || whole ? r : tunnel_send_data(s->stream, head->body, head->len, err);
}

static void op_start(void *transport, const struct http_answer_head *head)
{
    struct server *s = transport;
    struct sw_err err;

    if (head->kind == HTTP_ANSWER_HIJACK)
        s->input_open = true;
    if (s->stream != NULL)
        after_send(s, send_response(s, head, &err), &err);
    sw_free(head->body);
}

static size_t op_write(void *transport, const void *data, size_t len)
{
    struct server *s = transport;
    struct sw_err err;

    if (s->stream != NULL)
        after_send(s, tunnel_send_data(s->stream, data, len, &err), &err);
    return s->full ? HTTP_STREAM_HIGH + 1 : 0;
}

static void op_read(void *transport, bool on)
{
    const struct server *s = transport;

    if (s->stream != NULL && on)
        sw_rpc_stream_resume(s->stream);
    else if (s->stream != NULL)
        sw_rpc_stream_pause(s->stream);
}

static void op_end(void *transport, enum http_end how)
{
    struct server *s = transport;
    struct sw_err err;

    if (s->stream != NULL && how == HTTP_END_OK) {
        sw_rpc_stream_set_cb(s->stream, NULL, NULL);
        sw_rpc_stream_resume(s->stream); /* discards further input */
        sw_rpc_stream_end(s->stream);
    } else if (s->stream != NULL) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the response was cut off");
        sw_rpc_stream_fail(s->stream, &err);
    }
    server_free(s);
}

static const struct http_exchange_ops ops = { op_start, op_write, op_read, op_end };

struct sw_rpc_conn *tunnel_conn(const struct http_request *req)
{
    const struct server *s = http_exchange_transport(req, &ops);

    return s != NULL && s->stream != NULL ? sw_rpc_stream_conn(s->stream) : NULL;
}

/* ---- from the client ------------------------------------------------------------------------- */

/* On success, the handler may already have finished the request and so freed @s. */
static int begin(struct server *s, const uint8_t *bytes, size_t len, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TunnelRequest *m = NULL;
    struct http_header headers[TUNNEL_HEADERS_MAX];
    struct http_exchange_head head = { .headers = headers, .can_hijack = true };
    struct http_request *req = NULL;

    if (pb_unpack(&swarm__v1__tunnel_request__descriptor, bytes, len, &m, err) < 0)
        return err->code;
    if (m->n_headers > TUNNEL_HEADERS_MAX || m->body_length < -1)
        return sw_err_set(err, SW_E_PROTOCOL, "invalid request");
    for (size_t i = 0; i < m->n_headers; i++)
        headers[i] = (struct http_header){ m->headers[i]->name, m->headers[i]->value };
    head.method = m->method;
    head.target = m->target;
    head.n_headers = m->n_headers;
    head.body_len = m->body_length;
    s->input_open = m->body_length != 0;
    sw_rpc_stream_pause(s->stream); /* until the handler asks for input */
    if (sw_rpc_stream_send(s->stream, NULL, 0, err) < 0 ||
        http_exchange_new(&req, s->router, &head, &ops, s, err) < 0)
        return err->code;
    if (req != NULL)
        s->req = req;
    return 0;
}

static void on_message(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    struct server *s = arg;
    struct sw_err err;

    if (s->req == NULL) {
        if (begin(s, bytes, len, &err) < 0) {
            sw_rpc_stream_fail(stream, &err);
            server_free(s);
        }
    } else if (s->input_open && len > 0) {
        http_exchange_body(s->req, bytes, len);
    } else if (s->input_open) {
        s->input_open = false;
        http_exchange_body_end(s->req);
    }
}

static void on_writable(struct sw_rpc_stream *stream, void *arg)
{
    struct server *s = arg;

    (void)stream;
    s->full = false;
    if (s->req != NULL)
        http_exchange_drained(s->req);
}

static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    struct server *s = arg;

    (void)stream;
    (void)err;
    s->stream = NULL;
    if (s->req != NULL)
        http_exchange_gone(s->req);
    else
        server_free(s);
}

void tunnel_serve(struct sw_rpc_stream *stream, struct uv_loop_s *loop, struct http_router *router)
{
    static const struct sw_rpc_stream_cb cb = { on_message, NULL, on_writable, on_close };
    struct server *s = sw_calloc(1, sizeof(*s));

    sw_timer_init(&s->report_gone, loop, on_report_gone, s);
    s->router = router;
    s->stream = stream;
    sw_rpc_stream_set_cb(stream, &cb, s);
}
