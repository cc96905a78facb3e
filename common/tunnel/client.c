/* SPDX-License-Identifier: Apache-2.0
 * client.c - the side of a tunnel that has the HTTP client.
 *
 *   NOT_ACCEPTED --empty message--> NO_RESPONSE --TunnelResponse--> RESPONDING --end of stream-->
 *
 * A whole response ends the tunnel in NO_RESPONSE. An error or the departure of the HTTP client
 * ends it in any state. */
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/tunnel/wire.h"
#include "proto/pb.h"

struct client {
    struct tunnel_options o; /* only failed() and its argument stay valid */
    enum tunnel_progress progress;
    struct http_request *req;
    struct sw_rpc_stream *stream; /* NULL once it has closed */
    struct sw_timer accept_deadline;
    bool whole_body; /* the request's body had been read when the tunnel was opened */
};

/* Every ending comes through here. Return: the request, which the caller must finish. */
static struct http_request *client_free(struct client *c)
{
    struct http_request *req = c->req;

    http_on_close(req, NULL, NULL);
    http_on_drain(req, NULL, NULL);
    if (c->stream != NULL)
        sw_rpc_stream_cancel(c->stream);
    sw_timer_fini(&c->accept_deadline);
    sw_free(c);
    return req;
}

static void fail(struct client *c, const struct sw_err *err)
{
    const struct tunnel_options o = c->o;
    const enum tunnel_progress progress = c->progress;

    o.failed(o.arg, client_free(c), progress, err);
}

/* ---- from the HTTP client -------------------------------------------------------------------- */

static void on_input(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct client *c = arg;
    struct sw_err err;
    int r = len > 0 ? tunnel_send_data(c->stream, data, len, &err)
                    : sw_rpc_stream_send(c->stream, NULL, 0, &err);

    if (r < 0)
        fail(c, &err);
    else if (r == SW_RPC_FULL && len > 0)
        http_body_pause(req);
}

static void on_writable(struct sw_rpc_stream *stream, void *arg)
{
    (void)stream;
    http_body_resume(((struct client *)arg)->req);
}

static void on_drain(struct http_request *req, void *arg)
{
    (void)req;
    sw_rpc_stream_resume(((struct client *)arg)->stream);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    (void)req;
    http_abort(client_free(arg));
}

/* ---- from the server ------------------------------------------------------------------------- */

static void on_accepted(struct client *c)
{
    size_t len;
    const char *body = http_body(c->req, &len);
    struct sw_err err;

    sw_timer_stop(&c->accept_deadline);
    c->progress = TUNNEL_NO_RESPONSE;
    if (!c->whole_body)
        http_on_body(c->req, on_input, c);
    else if (len > 0 && (tunnel_send_data(c->stream, body, len, &err) < 0 ||
                         sw_rpc_stream_send(c->stream, NULL, 0, &err) < 0))
        fail(c, &err);
}

/* A client that follows a redirect would send a request of the server's choice with its own
 * authority. */
static bool is_allowed_status(uint32_t status)
{
    return (status >= 200 && status <= 299) || status == 304 || (status >= 400 && status <= 599);
}

static int check_response(const struct client *c, const Swarm__V1__TunnelResponse *r,
                          struct sw_err *err)
{
    bool valid;

    if (r->kind == SWARM__V1__TUNNEL_RESPONSE__KIND__HIJACK)
        valid = c->whole_body; /* as http_hijack() requires */
    else
        valid =
            is_allowed_status(r->status) && (r->kind == SWARM__V1__TUNNEL_RESPONSE__KIND__WHOLE ||
                                             r->kind == SWARM__V1__TUNNEL_RESPONSE__KIND__STREAM);
    if (!valid || r->n_headers > TUNNEL_HEADERS_MAX)
        return sw_err_set(err, SW_E_PROTOCOL, "invalid response");
    return 0;
}

/* Return: the content type, borrowed from @r; NULL if there is none. */
static const char *copy_headers(struct http_request *req, const Swarm__V1__TunnelResponse *r)
{
    static const char *const framing[] = { "Connection", "Content-Length", "Transfer-Encoding",
                                           "Upgrade" };
    const char *type = NULL;

    for (size_t i = 0; i < r->n_headers; i++) {
        const Swarm__V1__TunnelHeader *h = r->headers[i];
        size_t k = 0;

        while (k < SW_ARRAY_LEN(framing) && strcasecmp(h->name, framing[k]) != 0)
            k++;
        if (strcasecmp(h->name, "Content-Type") == 0)
            type = h->value;
        else if (k == SW_ARRAY_LEN(framing))
            http_set_header(req, h->name, h->value);
    }
    return type;
}

static void on_response(struct client *c, const uint8_t *bytes, size_t len)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TunnelResponse *r = NULL;
    struct sw_err err;
    const char *type;

    if (pb_unpack(&swarm__v1__tunnel_response__descriptor, bytes, len, &r, &err) < 0 ||
        check_response(c, r, &err) < 0) {
        fail(c, &err);
        return;
    }
    type = copy_headers(c->req, r);
    if (r->kind == SWARM__V1__TUNNEL_RESPONSE__KIND__WHOLE) {
        http_reply(client_free(c), (int)r->status, type, r->body.data, r->body.len);
        return;
    }
    c->progress = TUNNEL_RESPONDING;
    http_on_drain(c->req, on_drain, c);
    if (r->kind == SWARM__V1__TUNNEL_RESPONSE__KIND__STREAM) {
        http_stream_start(c->req, (int)r->status, type);
        return;
    }
    http_hijack(c->req, type);
    http_on_body(c->req, on_input, c);
}

static void on_message(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    struct client *c = arg;

    switch (c->progress) {
    case TUNNEL_NOT_ACCEPTED:
        on_accepted(c);
        break;
    case TUNNEL_NO_RESPONSE:
        on_response(c, bytes, len);
        break;
    case TUNNEL_RESPONDING:
        if (http_stream_write(c->req, bytes, len) > HTTP_STREAM_HIGH)
            sw_rpc_stream_pause(stream);
        break;
    }
}

static void on_end(struct sw_rpc_stream *stream, void *arg)
{
    struct client *c = arg;
    struct sw_err err;

    (void)stream;
    if (c->progress == TUNNEL_RESPONDING) {
        http_stream_end(client_free(c));
        return;
    }
    (void)sw_err_set(&err, SW_E_PROTOCOL, "the stream ended without a response");
    fail(c, &err);
}

/* The client never ends its half of the stream, so there is always an error. */
static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    struct client *c = arg;

    (void)stream;
    c->stream = NULL;
    fail(c, err);
}

static void on_accept_deadline(void *arg)
{
    struct client *c = arg;
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_DEADLINE, "no response within %u s",
                     (unsigned)(c->o.accept_ms / 1000));
    fail(c, &err);
}

/* ---- opening --------------------------------------------------------------------------------- */

static int send_request(struct client *c, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TunnelRequest *m = pb_new(&swarm__v1__tunnel_request__descriptor);
    size_t len;

    pb_set_string(&m->method, http_method(c->req));
    pb_set_string(&m->target, http_target(c->req));
    for (const char *const *name = c->o.headers; *name != NULL; name++) {
        const char *value = http_header(c->req, *name);

        if (value != NULL)
            tunnel_add_header(&m->n_headers, &m->headers, *name, value);
    }
    (void)http_body(c->req, &len);
    m->body_length = c->whole_body ? (int64_t)len : http_body_length(c->req);
    return sw_rpc_stream_send_msg(c->stream, &m->base, err);
}

void tunnel_request(struct http_request *req, const struct tunnel_options *o)
{
    static const struct sw_rpc_stream_cb cb = { on_message, on_end, on_writable, on_close };
    struct client *c = sw_calloc(1, sizeof(*c));
    /* A large copy must not delay the heartbeats and assignments on the same connection. */
    const struct sw_rpc_open open = {
        .method = o->method, .priority = SW_RPC_BULK, .cb = &cb, .arg = c
    };
    struct sw_err err;

    *c = (struct client){ .o = *o, .req = req, .whole_body = http_has_whole_body(req) };
    sw_timer_init(&c->accept_deadline, o->loop, on_accept_deadline, c);
    if (sw_rpc_stream_open(&c->stream, o->conn, &open, &err) < 0 || send_request(c, &err) < 0) {
        fail(c, &err);
        return;
    }
    sw_timer_start(&c->accept_deadline, o->accept_ms);
    http_on_close(req, on_client_gone, c);
}
