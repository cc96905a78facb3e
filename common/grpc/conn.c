/* SPDX-License-Identifier: Apache-2.0
 * conn.c - a gRPC connection: the libnghttp2 session, and the delivery of its events. See
 * priv.h. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/grpc/priv.h"
#include "common/log/log.h"

#define BLOCK  65536 /* frames are batched into writes of up to this many bytes */
#define ROUNDS 16    /* rounds of delivering and sending before yielding to the event loop */

/* ---- ending the connection ------------------------------------------------------------------- */

void conn_ask(struct grpc *g)
{
    if (!g->settling && !g->freed)
        sw_turn_ask(&g->turn);
}

void conn_break(struct grpc *g, int code, const char *text)
{
    if (g->broken)
        return;
    g->broken = true;
    (void)sw_err_set(&g->why, code, "%s", text);
    sw_list_each_safe(l, &g->calls)
    {
        struct grpc_call *c = sw_list_entry(l, struct grpc_call, link);

        c->open = false;
        c->fresh = false;
        c->lost = true;
        /* A call with undelivered messages loses them, so it must not report the peer's status. */
        c->ended = c->ended && c->in.len == c->in_pos;
        call_over(c, g->server ? GRPC_CANCELLED : GRPC_UNAVAILABLE, text);
        if (c->user)
            call_ready(c); /* including a paused call that had already ended */
        call_release(c);
    }
    conn_ask(g);
}

bool conn_check(struct grpc *g, int r)
{
    if (!nghttp2_is_fatal(r))
        return true;
    conn_break(g, r == NGHTTP2_ERR_NOMEM ? -ENOMEM : SW_E_PROTOCOL, nghttp2_strerror(r));
    return false;
}

static void destroy(struct grpc *g)
{
    sw_list_each_safe(l, &g->calls) call_free(sw_list_entry(l, struct grpc_call, link));
    nghttp2_session_del(g->http2);
    sw_turn_fini(&g->turn);
    sw_free(g);
}

/* ---- sending --------------------------------------------------------------------------------- */

static void put_out(struct grpc *g, const uint8_t *p, size_t len)
{
    size_t waiting = g->broken ? 0 : g->ops->write(g->arg, p, len);

    if (waiting == SIZE_MAX)
        conn_break(g, SW_E_UNAVAILABLE, "cannot write to the peer");
    else if (waiting > GRPC_WRITE_HIGH)
        g->congested = true;
}

static void flush(struct grpc *g)
{
    SW_UNINITIALIZED uint8_t block[BLOCK];
    size_t len = 0;

    while (!g->broken && !g->congested) {
        const uint8_t *p = NULL;
        ssize_t n = nghttp2_session_mem_send(g->http2, &p);

        if (n < 0)
            (void)conn_check(g, (int)n);
        if (n <= 0)
            break;
        if ((size_t)n > sizeof(block) - len) {
            put_out(g, block, len);
            len = 0;
        }
        if ((size_t)n > sizeof(block)) {
            put_out(g, p, (size_t)n);
        } else {
            memcpy(block + len, p, (size_t)n);
            len += (size_t)n;
        }
    }
    if (len > 0)
        put_out(g, block, len);
    if (!g->broken && nghttp2_session_want_read(g->http2) == 0 &&
        nghttp2_session_want_write(g->http2) == 0) {
        const struct sw_err said = g->why; /* set by on_error() */

        conn_break(g, SW_E_PROTOCOL,
                   said.msg[0] != '\0' ? said.msg : "the peer closed the session");
    }
}

/* ---- delivering events ----------------------------------------------------------------------- */

static void deliver_events(struct grpc *g)
{
    struct sw_list *l;

    while (!g->freed && (l = sw_list_pop_front(&g->ready)) != NULL)
        call_tell(sw_list_entry(l, struct grpc_call, ready));
}

/* Delivers pending events and sends pending output. Every entry point ends here. May free @g. */
static void conn_settle(struct grpc *g)
{
    assert(!g->settling);
    g->settling = true;
    for (int i = 0; i < ROUNDS && !g->freed && (i == 0 || !sw_list_empty(&g->ready)); i++) {
        deliver_events(g);
        if (!g->freed && !g->broken)
            flush(g);
    }
    if (!g->freed && g->broken && !g->closed && sw_list_empty(&g->ready)) {
        g->closed = true;
        g->ops->closed(g->arg, &g->why);
    }
    g->settling = false;
    if (g->freed)
        destroy(g);
    else if (!sw_list_empty(&g->ready) || (g->broken && !g->closed))
        conn_ask(g);
}

static void on_turn(void *arg)
{
    conn_settle(arg);
}

/* ---- libnghttp2's callbacks ------------------------------------------------------------------ */

/* After conn_break() the calls may have been freed, so none is returned. */
static struct grpc_call *call_of(const struct grpc *g, int32_t id)
{
    return g->broken ? NULL : nghttp2_session_get_stream_user_data(g->http2, id);
}

static int no_memory(struct grpc *g)
{
    conn_break(g, -ENOMEM, "out of memory");
    return NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_begin_headers(nghttp2_session *http2, const nghttp2_frame *frame, void *arg)
{
    struct grpc *g = arg;
    struct grpc_call *c;

    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    c = call_new(g);
    c->id = frame->hd.stream_id;
    c->open = true;
    c->fresh = true;
    nghttp2_session_set_stream_user_data(http2, c->id, c);
    return 0;
}

static int on_header(nghttp2_session *http2, const nghttp2_frame *frame, const uint8_t *key,
                     size_t key_len, const uint8_t *value, size_t len, uint8_t flags, void *arg)
{
    struct grpc_call *c = call_of(arg, frame->hd.stream_id);

    (void)http2;
    (void)flags;
    if (c == NULL || frame->hd.type != NGHTTP2_HEADERS)
        return 0;
    if (c->g->server && frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0; /* gRPC clients send no trailers */
    if (c->meta.len + key_len + len > GRPC_META_MAX) {
        c->fresh = false; /* a call that already has a user gets only end() */
        c->lost = true;
        call_over(c, GRPC_RESOURCE_EXHAUSTED, "too much metadata");
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    meta_add(&c->meta, key, key_len, value, len);
    return sw_buf_failed(&c->meta) ? no_memory(c->g) : 0;
}

static int on_frame(nghttp2_session *http2, const nghttp2_frame *frame, void *arg)
{
    struct grpc *g = arg;
    struct grpc_call *c;

    (void)http2;
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)
        return 0;
    c = call_of(g, frame->hd.stream_id);
    if (c == NULL)
        return 0;
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
        c->half = true;
        if (!g->server)
            call_answered(c);
    }
    if (g->broken)
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    call_ready(c);
    return 0;
}

static int on_data(nghttp2_session *http2, uint8_t flags, int32_t id, const uint8_t *p, size_t len,
                   void *arg)
{
    struct grpc *g = arg;
    struct grpc_call *c = call_of(g, id);

    (void)flags;
    /* Reopen the connection window at once, so that a paused call does not block the others. */
    if (nghttp2_is_fatal(nghttp2_session_consume_connection(http2, len)))
        return no_memory(g);
    if (c != NULL)
        call_data(c, p, len);
    return g->broken ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

static int on_stream_close(nghttp2_session *http2, int32_t id, uint32_t code, void *arg)
{
    static const struct {
        uint32_t code;
        int status;
    } known[] = {
        { NGHTTP2_REFUSED_STREAM, GRPC_UNAVAILABLE },
        { NGHTTP2_CANCEL, GRPC_CANCELLED },
        { NGHTTP2_ENHANCE_YOUR_CALM, GRPC_RESOURCE_EXHAUSTED },
    };
    struct grpc_call *c = call_of(arg, id);
    int status = GRPC_INTERNAL;

    if (c == NULL)
        return 0;
    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++)
        if (known[i].code == code)
            status = known[i].status;
    nghttp2_session_set_stream_user_data(http2, id, NULL);
    c->open = false;
    if (!c->ended)
        c->lost = true;
    call_over(c, c->g->server ? GRPC_CANCELLED : status, "the peer aborted the call");
    call_release(c);
    return 0;
}

/* Once a server has sent its complete response, it resets the stream rather than wait for the rest
 * of the request. */
static int on_sent(nghttp2_session *http2, const nghttp2_frame *frame, void *arg)
{
    struct grpc *g = arg;
    struct grpc_call *c;

    if (!g->server || frame->hd.type != NGHTTP2_HEADERS ||
        (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
        return 0;
    c = call_of(g, frame->hd.stream_id);
    if (c != NULL && !c->half)
        return nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, c->id, NGHTTP2_NO_ERROR);
    return 0;
}

/* If request headers cannot be sent, libnghttp2 closes the stream itself. For a response we must
 * reset it. */
static int on_not_sent(nghttp2_session *http2, const nghttp2_frame *frame, int code, void *arg)
{
    struct grpc *g = arg;

    if (frame->hd.type != NGHTTP2_HEADERS)
        return 0;
    log_debug("grpc headers not sent stream=%d reason=%s", frame->hd.stream_id,
              nghttp2_strerror(code));
    if (!g->server)
        return 0;
    return nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                     NGHTTP2_INTERNAL_ERROR);
}

static int on_error(nghttp2_session *http2, int code, const char *msg, size_t len, void *arg)
{
    struct grpc *g = arg;

    (void)http2;
    (void)code;
    if (!g->broken)
        (void)sw_err_set(&g->why, SW_E_PROTOCOL, "%.*s", (int)len, msg);
    return 0;
}

/* ---- creation and destruction ---------------------------------------------------------------- */

static void *mem_malloc(size_t n, void *arg)
{
    (void)arg;
    return sw_try_malloc(n);
}

static void mem_free(void *p, void *arg)
{
    (void)arg;
    sw_free(p);
}

static void *mem_calloc(size_t n, size_t size, void *arg)
{
    (void)arg;
    return sw_try_calloc(n, size);
}

static void *mem_realloc(void *p, size_t n, void *arg)
{
    (void)arg;
    return sw_try_realloc(p, n);
}

static int new_session(struct grpc *g, const nghttp2_session_callbacks *cb,
                       const nghttp2_option *opt)
{
    static nghttp2_mem mem = { NULL, mem_malloc, mem_free, mem_calloc, mem_realloc };

    return g->server ? nghttp2_session_server_new3(&g->http2, cb, g, opt, &mem)
                     : nghttp2_session_client_new3(&g->http2, cb, g, opt, &mem);
}

static int start(struct grpc *g)
{
    const nghttp2_settings_entry settings[] = {
        { NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, GRPC_CALLS_MAX },
        { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, GRPC_WINDOW },
        { NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, GRPC_META_MAX },
        { NGHTTP2_SETTINGS_ENABLE_PUSH, 0 }, /* clients only; must stay last */
    };
    nghttp2_session_callbacks *cb = NULL;
    nghttp2_option *opt = NULL;
    int r = NGHTTP2_ERR_NOMEM;

    if (nghttp2_session_callbacks_new(&cb) == 0 && nghttp2_option_new(&opt) == 0) {
        nghttp2_session_callbacks_set_on_begin_headers_callback(cb, on_begin_headers);
        nghttp2_session_callbacks_set_on_header_callback(cb, on_header);
        nghttp2_session_callbacks_set_on_frame_recv_callback(cb, on_frame);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(cb, on_data);
        nghttp2_session_callbacks_set_on_stream_close_callback(cb, on_stream_close);
        nghttp2_session_callbacks_set_on_frame_send_callback(cb, on_sent);
        nghttp2_session_callbacks_set_on_frame_not_send_callback(cb, on_not_sent);
        nghttp2_session_callbacks_set_error_callback2(cb, on_error);
        nghttp2_option_set_no_auto_window_update(opt, 1);
        nghttp2_option_set_no_closed_streams(opt, 1);
        nghttp2_option_set_no_http_messaging(opt, 1); /* call.c checks the headers that matter */
        nghttp2_option_set_max_send_header_block_length(opt, 2 * GRPC_META_MAX);
        r = new_session(g, cb, opt);
    }
    nghttp2_option_del(opt);
    nghttp2_session_callbacks_del(cb);
    if (r == 0)
        r = nghttp2_submit_settings(g->http2, NGHTTP2_FLAG_NONE, settings,
                                    SW_ARRAY_LEN(settings) - (g->server ? 1 : 0));
    if (r == 0)
        r = nghttp2_session_set_local_window_size(g->http2, NGHTTP2_FLAG_NONE, 0, GRPC_WINDOWS);
    return r;
}

int grpc_new(struct grpc **out, struct uv_loop_s *loop, bool server, const struct grpc_ops *ops,
             void *arg, struct sw_err *err)
{
    struct grpc *g = sw_calloc(1, sizeof(*g));

    g->ops = ops;
    g->arg = arg;
    g->server = server;
    sw_list_init(&g->calls);
    sw_list_init(&g->ready);
    sw_turn_init(&g->turn, loop, on_turn, g);
    if (start(g) != 0) {
        destroy(g);
        return sw_err_set(err, -ENOMEM, "start gRPC");
    }
    conn_ask(g);
    *out = g;
    return 0;
}

void grpc_input(struct grpc *g, const void *p, size_t len)
{
    ssize_t n;

    if (g->broken)
        return;
    if (len == 0) {
        conn_break(g, SW_E_UNAVAILABLE, "the peer is gone");
    } else {
        n = nghttp2_session_mem_recv(g->http2, p, len);
        if (n < 0)
            (void)conn_check(g, (int)n);
    }
    conn_settle(g);
}

void grpc_drained(struct grpc *g)
{
    g->congested = false;
    if (!g->settling && !g->broken)
        conn_settle(g);
}

void grpc_free(struct grpc *g)
{
    if (g == NULL)
        return;
    if (!g->broken) {
        (void)nghttp2_session_terminate_session(g->http2, NGHTTP2_NO_ERROR);
        flush(g);
    }
    g->freed = true;
    sw_list_each(l, &g->calls) sw_list_entry(l, struct grpc_call, link)->user = false;
    if (!g->settling)
        destroy(g);
}
