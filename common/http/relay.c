/* SPDX-License-Identifier: Apache-2.0
 * relay.c - pass on another daemon's answer of any length, with its beginning edited. */
#include <errno.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/http/proxy.h"

#define HEAD_TIMEOUT_MS 10000
#define COLLECT_MAX     ((size_t)16 << 20)

struct relay {
    struct http_request *req;
    struct http_call *call;
    const struct http_relay_ops *ops;
    void *arg;
    int status;
    struct sw_buf body; /* until streaming begins */
    bool streaming;
};

static void relay_free(struct relay *r)
{
    r->ops->release(r->arg);
    sw_buf_fini(&r->body);
    sw_free(r);
}

static void on_end(struct http_call *c, const struct sw_err *err, void *arg)
{
    struct relay *r = arg;

    (void)c;
    http_on_close(r->req, NULL, NULL);
    if (r->streaming && err != NULL)
        http_abort(r->req);
    else if (r->streaming)
        http_stream_end(r->req);
    else if (err != NULL)
        r->ops->done(0, "", 0, err, r->arg);
    else
        r->ops->done(r->status, sw_buf_str(&r->body), r->body.len, NULL, r->arg);
    relay_free(r);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct relay *r = arg;

    http_call_cancel(r->call);
    http_abort(req);
    relay_free(r);
}

static void on_drain(struct http_request *req, void *arg)
{
    (void)req;
    http_call_read(((struct relay *)arg)->call, true);
}

static void on_head(struct http_call *c, const struct http_call_head *head, void *arg)
{
    struct relay *r = arg;

    (void)c;
    r->status = head->status;
    for (size_t i = 0; i < head->n_headers; i++) {
        if (strcasecmp(head->headers[i].name, "Warning") == 0)
            http_set_header(r->req, "Warning", head->headers[i].value);
    }
}

static void pass_on(struct relay *r, const void *data, size_t len)
{
    if (http_stream_write(r->req, data, len) > HTTP_STREAM_HIGH)
        http_call_read(r->call, false);
}

static int collect(struct relay *r, const void *data, size_t len, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf edited = SW_BUF_INIT;

    sw_buf_add(&r->body, data, len);
    if (sw_buf_failed(&r->body))
        return sw_err_set(err, -ENOMEM, "relay an answer");
    if (r->body.len > COLLECT_MAX)
        return sw_err_set(err, SW_E_PROTOCOL, "answer larger than %zu bytes", COLLECT_MAX);
    if (r->status != 200 || r->body.len <= HTTP_RELAY_WHOLE ||
        !r->ops->begin(sw_buf_str(&r->body), r->body.len, &edited, r->arg))
        return 0;
    if (sw_buf_failed(&edited))
        return sw_err_set(err, -ENOMEM, "relay an answer");
    sw_buf_fini(&r->body);
    sw_buf_init(&r->body);
    r->streaming = true;
    http_stream_start(r->req, 200, "application/json");
    http_on_drain(r->req, on_drain, r);
    pass_on(r, edited.data, edited.len);
    return 0;
}

static void on_body(struct http_call *c, const void *data, size_t len, void *arg)
{
    struct relay *r = arg;
    struct sw_err err;

    if (r->streaming) {
        pass_on(r, data, len);
    } else if (collect(r, data, len, &err) < 0) {
        http_call_cancel(c);
        on_end(c, &err, r);
    }
}

int http_relay(struct http_request *req, struct uv_loop_s *loop, const struct http_daemon *to,
               const struct http_relay_ops *ops, void *arg, struct sw_err *err)
{
    static const struct http_call_ops call_ops = { on_head, on_body, NULL, on_end };
    const struct http_call_options opt = {
        .to = *to, .method = "GET", .target = http_target(req), .head_timeout_ms = HEAD_TIMEOUT_MS
    };
    struct relay *r = sw_calloc(1, sizeof(*r));

    *r = (struct relay){ .req = req, .ops = ops, .arg = arg };
    if (http_call_start(&r->call, loop, &opt, &call_ops, r, err) < 0) {
        sw_free(r);
        return err->code;
    }
    http_set_stall_timeout(req, HTTP_STALL_S);
    http_on_close(req, on_client_gone, r);
    return 0;
}
