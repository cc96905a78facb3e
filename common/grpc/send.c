/* SPDX-License-Identifier: Apache-2.0
 * send.c - output to the peer: requests, messages and responses. libnghttp2 pulls the bytes of a
 * stream when its flow control windows allow. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/macro.h"
#include "common/grpc/priv.h"

static nghttp2_nv header(const char *key, const char *value, size_t len)
{
    /* libnghttp2 copies both strings, but its struct has non-const pointers. */
    return (nghttp2_nv){ (uint8_t *)(uintptr_t)key, (uint8_t *)(uintptr_t)value, strlen(key), len,
                         NGHTTP2_NV_FLAG_NONE };
}

static nghttp2_nv text_header(const char *key, const char *value)
{
    return header(key, value, strlen(value));
}

void send_reset(struct grpc_call *c, uint32_t code)
{
    if (!c->open || c->g->broken)
        return;
    (void)conn_check(c->g, nghttp2_submit_rst_stream(c->g->http2, NGHTTP2_FLAG_NONE, c->id, code));
    conn_ask(c->g);
}

/* ---- messages -------------------------------------------------------------------------------- */

/* Fills in the trailers of a response. Return: their number. */
static size_t trailers(const struct grpc_call *c, char status[static 12], nghttp2_nv nv[static 3])
{
    size_t n = 0;

    snprintf(status, 12, "%d", c->answer);
    nv[n++] = text_header("grpc-status", status);
    if (c->answer_text != NULL && c->answer_text[0] != '\0')
        nv[n++] = text_header("grpc-message", c->answer_text);
    if (c->details != NULL)
        nv[n++] = text_header("grpc-status-details-bin", c->details);
    return n;
}

static int end_of_messages(struct grpc_call *c, uint32_t *flags)
{
    nghttp2_nv nv[3];
    char status[12];

    *flags |= NGHTTP2_DATA_FLAG_EOF;
    c->out_sent = true;
    if (!c->g->server)
        return 0;
    *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return nghttp2_submit_trailer(c->g->http2, c->id, nv, trailers(c, status, nv));
}

ssize_t send_read(nghttp2_session *http2, int32_t id, uint8_t *buf, size_t len, uint32_t *flags,
                  nghttp2_data_source *source, void *arg)
{
    struct grpc *g = arg;
    struct grpc_call *c = g->broken ? NULL : nghttp2_session_get_stream_user_data(http2, id);
    size_t n;

    (void)source;
    if (c == NULL)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    n = SW_MIN(len, c->out.len - c->out_pos);
    if (n > 0)
        memcpy(buf, c->out.data + c->out_pos, n);
    c->out_pos += n;
    if (c->out_pos == c->out.len) {
        c->out_pos = 0;
        sw_buf_clear(&c->out);
        if (c->out.cap > GRPC_KEEP)
            sw_buf_fini(&c->out);
        if (c->high)
            call_ready(c);
        if (c->out_end)
            return end_of_messages(c, flags) == 0 ? (ssize_t)n : NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    if (n == 0)
        c->deferred = true;
    return n == 0 ? NGHTTP2_ERR_DEFERRED : (ssize_t)n;
}

static void resume(struct grpc_call *c)
{
    if (c->deferred) {
        c->deferred = false;
        (void)conn_check(c->g, nghttp2_session_resume_data(c->g->http2, c->id));
    }
    conn_ask(c->g);
}

/* Server: submits the response headers before the first message. */
static void begin(struct grpc_call *c)
{
    const nghttp2_nv nv[] = { text_header(":status", "200"),
                              text_header("content-type", "application/grpc") };
    const nghttp2_data_provider provider = { .read_callback = send_read };

    if (c->begun || !c->g->server)
        return;
    c->begun = true;
    (void)conn_check(c->g,
                     nghttp2_submit_response(c->g->http2, c->id, nv, SW_ARRAY_LEN(nv), &provider));
}

size_t grpc_send(struct grpc_call *c, const void *p, size_t len)
{
    const uint8_t head[GRPC_FRAME] = { 0, (uint8_t)(len >> 24), (uint8_t)(len >> 16),
                                       (uint8_t)(len >> 8), (uint8_t)len };
    size_t waiting;

    assert(len <= UINT32_MAX);
    if (!c->open || c->ended || c->out_end || c->g->broken)
        return 0;
    if (c->out_pos > c->out.len / 2) {
        sw_buf_consume(&c->out, c->out_pos);
        c->out_pos = 0;
    }
    sw_buf_add(&c->out, head, sizeof(head));
    sw_buf_add(&c->out, p, len);
    if (sw_buf_failed(&c->out)) {
        conn_break(c->g, -ENOMEM, "out of memory");
        return 0;
    }
    waiting = c->out.len - c->out_pos;
    if (waiting > GRPC_HIGH)
        c->high = true;
    begin(c);
    resume(c);
    return waiting;
}

void grpc_send_end(struct grpc_call *c)
{
    assert(!c->g->server);
    if (!c->open || c->out_end || c->g->broken)
        return;
    c->out_end = true;
    resume(c);
}

/* ---- ending a response ----------------------------------------------------------------------- */

void send_status(struct grpc_call *c, int status, const char *text, const void *details, size_t n)
{
    if (!c->open || c->out_end || c->g->broken)
        return;
    c->answer = status;
    c->answer_text = meta_escape(text != NULL ? text : "");
    c->details = details != NULL ? sw_base64_encode(details, n) : NULL;
    c->out_end = true;
    if (c->begun) {
        resume(c);
    } else {
        nghttp2_nv nv[5] = { text_header(":status", "200"),
                             text_header("content-type", "application/grpc") };
        char number[12];
        size_t n_nv = 2 + trailers(c, number, nv + 2);

        c->begun = true;
        (void)conn_check(c->g, nghttp2_submit_response(c->g->http2, c->id, nv, n_nv, NULL));
        conn_ask(c->g);
    }
}

/* ---- outgoing calls -------------------------------------------------------------------------- */

static bool can_be_sent(const struct grpc_meta *m)
{
    const unsigned char *p = m->value;

    for (size_t i = 0; i < m->len; i++)
        if ((p[i] < ' ' && p[i] != '\t') || p[i] == 127)
            return false;
    return true;
}

static int check(const char *path, const struct grpc_meta *meta, size_t n, struct sw_err *err)
{
    size_t size = strlen(path) + 256;

    for (size_t i = 0; i < n; i++) {
        bool binary = meta_is_binary(meta[i].key);

        if (!binary && !can_be_sent(&meta[i]))
            return sw_err_set(err, SW_E_INVALID, "%s: control character in '%.*s'", meta[i].key,
                              (int)SW_MIN(meta[i].len, (size_t)200), (const char *)meta[i].value);
        size += strlen(meta[i].key) + meta[i].len * (binary ? 4 : 3) / 3 + 32;
        if (size > GRPC_META_MAX)
            return sw_err_set(err, SW_E_INVALID, "%s: more than %zu bytes of names and patterns",
                              path, GRPC_META_MAX);
    }
    return 0;
}

/* Converts @meta to headers. @base64 receives the encoded binary values, which the caller frees. */
static void fill(nghttp2_nv *nv, char **base64, const struct grpc_meta *meta, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!meta_is_binary(meta[i].key)) {
            nv[i] = header(meta[i].key, meta[i].value, meta[i].len);
            continue;
        }
        base64[i] = sw_base64_encode(meta[i].value, meta[i].len);
        nv[i] = text_header(meta[i].key, base64[i]);
    }
}

static int32_t submit(struct grpc_call *c, const char *path, const struct grpc_meta *meta, size_t n)
{
    const nghttp2_nv own[] = {
        text_header(":method", "POST"),
        text_header(":scheme", "http"),
        text_header(":path", path),
        text_header(":authority", "localhost"),
        text_header("content-type", "application/grpc"),
        text_header("te", "trailers"),
    };
    const nghttp2_data_provider provider = { .read_callback = send_read };
    SW_CLEANUP(sw_free_ptr) nghttp2_nv *nv = sw_malloc((SW_ARRAY_LEN(own) + n) * sizeof(*nv));
    char **base64 = sw_calloc(n + 1, sizeof(*base64));
    int32_t id;

    fill(nv + SW_ARRAY_LEN(own), base64, meta, n);
    memcpy(nv, own, sizeof(own));
    id = nghttp2_submit_request(c->g->http2, NULL, nv, SW_ARRAY_LEN(own) + n, &provider, c);
    for (size_t i = 0; i < n; i++)
        sw_free(base64[i]);
    sw_free(base64);
    return id;
}

int grpc_call_new(struct grpc_call **out, struct grpc *g, const char *path,
                  const struct grpc_meta *meta, size_t n_meta, const struct grpc_events *events,
                  void *arg, struct sw_err *err)
{
    struct grpc_call *c;
    int32_t id;
    int r;

    assert(!g->server);
    if (g->broken || nghttp2_session_check_request_allowed(g->http2) == 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "%s: the client is gone", path);
    r = check(path, meta, n_meta, err);
    if (r < 0)
        return r;
    c = call_new(g);
    id = submit(c, path, meta, n_meta);
    if (id < 0) {
        call_free(c);
        return sw_err_set(err, id == NGHTTP2_ERR_NOMEM ? -ENOMEM : SW_E_UNAVAILABLE, "call %s: %s",
                          path, nghttp2_strerror(id));
    }
    c->id = id;
    c->open = true;
    c->user = true;
    c->events = events;
    c->arg = arg;
    conn_ask(g);
    *out = c;
    return 0;
}
