/* SPDX-License-Identifier: Apache-2.0
 * call.c - the life cycle of a gRPC call: which events its user receives, in which order, and when
 * it ends. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/grpc/priv.h"

struct grpc_call *call_new(struct grpc *g)
{
    struct grpc_call *c = sw_calloc(1, sizeof(*c));

    c->g = g;
    sw_list_push_back(&g->calls, &c->link);
    sw_list_init(&c->ready);
    return c;
}

void call_free(struct grpc_call *c)
{
    sw_list_del(&c->link);
    sw_list_del(&c->ready);
    c->g->held -= c->in.len - c->in_pos;
    sw_buf_fini(&c->meta);
    sw_buf_fini(&c->in);
    sw_buf_fini(&c->out);
    sw_free(c->text);
    sw_free(c->answer_text);
    sw_free(c->details);
    sw_free(c);
}

void call_release(struct grpc_call *c)
{
    if (!c->open && !c->user && !c->busy)
        call_free(c);
}

void call_ready(struct grpc_call *c)
{
    if (sw_list_empty(&c->ready))
        sw_list_push_back(&c->g->ready, &c->ready);
    conn_ask(c->g);
}

void call_over(struct grpc_call *c, int status, const char *text)
{
    if (c->ended)
        return;
    c->ended = true;
    c->status = status;
    sw_free(c->text);
    c->text = sw_strdup(text);
    if (c->user)
        call_ready(c);
}

/* ---- input ----------------------------------------------------------------------------------- */

static void drop_input(struct grpc_call *c, size_t len)
{
    c->g->held -= len;
    c->in_pos += len;
}

/* Compacts the input buffer only when half of it is consumed. A user may pause after each of many
 * buffered messages, and moving the rest each time would take quadratic time. */
static void compact_input(struct grpc_call *c)
{
    if (c->in_pos == 0 || c->in_pos < c->in.len / 2)
        return;
    sw_buf_consume(&c->in, c->in_pos);
    c->in_pos = 0;
    if (c->in.len == 0 && c->in.cap > GRPC_KEEP)
        sw_buf_fini(&c->in);
}

/* Ends the call because the peer violated the protocol or a limit. Both the peer and the user are
 * notified. */
static void refuse(struct grpc_call *c, int status, const char *text)
{
    bool busy = c->busy;

    c->busy = true; /* keep @c alive: sending may break the connection */
    if (c->g->server)
        send_status(c, status, text, NULL, 0);
    else
        send_reset(c, NGHTTP2_CANCEL);
    c->busy = busy;
    c->fresh = false;
    c->lost = true;
    c->ended = false; /* override any status that the peer has sent */
    call_over(c, status, text);
}

void call_data(struct grpc_call *c, const uint8_t *p, size_t len)
{
    c->owed += len;
    if (c->ended || (!c->user && !c->fresh))
        return;
    sw_buf_add(&c->in, p, len);
    if (sw_buf_failed(&c->in)) {
        conn_break(c->g, -ENOMEM, "out of memory");
        return;
    }
    c->g->held += len;
    if (c->g->held > GRPC_HELD_MAX)
        refuse(c, GRPC_RESOURCE_EXHAUSTED, "too many messages are queued");
    call_ready(c);
}

void call_answered(struct grpc_call *c)
{
    const char *status = meta_get(&c->meta, "grpc-status", 0, NULL);
    const char *text = meta_get(&c->meta, "grpc-message", 0, NULL);
    const char *http = meta_get(&c->meta, ":status", 0, NULL);
    SW_CLEANUP(sw_free_ptr) char *unescaped = meta_unescape(text != NULL ? text : "");
    uint64_t n;

    if (sw_uint_parse(status, 99, &n) == 0)
        call_over(c, (int)n, unescaped);
    else if (http != NULL && strcmp(http, "200") != 0)
        call_over(c, strcmp(http, "404") == 0 ? GRPC_UNIMPLEMENTED : GRPC_UNKNOWN,
                  "the call was refused with an HTTP error status");
    else
        call_over(c, GRPC_UNKNOWN, "the response has no gRPC status");
    if (!c->out_sent)
        send_reset(c, NGHTTP2_CANCEL);
}

/* ---- events for the user --------------------------------------------------------------------- */

/* Server: validates the headers of a new call and passes it to ops->call(). */
static void accept_call(struct grpc_call *c)
{
    const char *method = meta_get(&c->meta, ":method", 0, NULL);
    const char *type = meta_get(&c->meta, "content-type", 0, NULL);

    c->fresh = false;
    c->user = true;
    if (method == NULL || strcmp(method, "POST") != 0 || type == NULL ||
        strncmp(type, "application/grpc", 16) != 0 || *grpc_path(c) != '/')
        grpc_end(c, GRPC_INTERNAL, "not a gRPC request", NULL, 0);
    else
        c->g->ops->call(c->g->arg, c);
    if (c->user && c->events == NULL)
        grpc_end(c, GRPC_UNIMPLEMENTED, "unknown method", NULL, 0);
}

/* Return: the size of the next message including its prefix; 0 if it is incomplete or was
 * refused. */
static size_t next_message(struct grpc_call *c)
{
    size_t left = c->in.len - c->in_pos;
    const uint8_t *p;
    size_t len;

    if (left < GRPC_FRAME)
        return 0;
    p = c->in.data + c->in_pos;
    len = (size_t)p[1] << 24 | (size_t)p[2] << 16 | (size_t)p[3] << 8 | p[4];
    if (p[0] != 0)
        refuse(c, GRPC_UNIMPLEMENTED, "compressed messages are not supported");
    else if (len > GRPC_MESSAGE_MAX)
        refuse(c, GRPC_RESOURCE_EXHAUSTED, "a message is larger than 16 MiB");
    else if (left >= GRPC_FRAME + len)
        return GRPC_FRAME + len;
    return 0;
}

static void deliver_messages(struct grpc_call *c)
{
    while (c->user && !c->paused && !c->lost) {
        size_t len = next_message(c);
        const uint8_t *p;

        if (len == 0)
            break;
        p = c->in.data + c->in_pos;
        drop_input(c, len);
        c->events->message(c->arg, p + GRPC_FRAME, len - GRPC_FRAME);
    }
}

/* Handles the end of the peer's stream, after all complete messages have been delivered. */
static void deliver_half_close(struct grpc_call *c)
{
    c->half_told = true;
    if (c->in.len > c->in_pos) {
        if (c->g->server || c->status == GRPC_OK)
            refuse(c, GRPC_INTERNAL, "the last message is truncated");
    } else if (c->events->half != NULL && c->g->server) {
        c->events->half(c->arg);
    }
}

static void deliver_end(struct grpc_call *c)
{
    const struct grpc_events *events = c->events;

    c->user = false;
    events->end(c->arg, c->status, c->text != NULL ? c->text : "");
}

/* Reopens the stream's flow control window by the bytes that were delivered. Unless the call is
 * paused, this includes the bytes of an incomplete message, which may be larger than the window. */
static void update_window(struct grpc_call *c)
{
    size_t kept = c->paused ? c->in.len - c->in_pos : 0;

    if (c->owed <= kept || !c->open || c->g->broken)
        return;
    (void)conn_check(c->g, nghttp2_session_consume_stream(c->g->http2, c->id, c->owed - kept));
    c->owed = kept;
}

void call_tell(struct grpc_call *c)
{
    struct grpc *g = c->g;

    c->busy = true;
    if (c->fresh)
        accept_call(c);
    deliver_messages(c);
    if (c->user && !c->lost && !c->paused && c->half && !c->half_told)
        deliver_half_close(c);
    if (c->user && !c->lost && c->high && c->out.len == 0) {
        c->high = false;
        if (c->events->drained != NULL)
            c->events->drained(c->arg);
    }
    if (c->user && c->ended && (c->lost || (!c->paused && c->half_told)))
        deliver_end(c);
    if (!g->freed) {
        if (!c->user)
            drop_input(c, c->in.len - c->in_pos);
        compact_input(c);
        update_window(c);
        c->busy = false;
        call_release(c);
    }
}

/* ---- functions that the user calls ----------------------------------------------------------- */

void grpc_serve(struct grpc_call *c, const struct grpc_events *events, void *arg)
{
    assert(c->g->server && c->user);
    c->events = events;
    c->arg = arg;
}

const char *grpc_path(const struct grpc_call *c)
{
    const char *path = meta_get(&c->meta, ":path", 0, NULL);

    return path != NULL ? path : "";
}

const char *grpc_meta(const struct grpc_call *c, const char *key, size_t nth, size_t *len)
{
    return meta_get(&c->meta, key, nth, len);
}

int grpc_failure(int status, const char *text, const char *otherwise, struct sw_err *err)
{
    return sw_err_set(err, status == GRPC_UNAVAILABLE ? SW_E_UNAVAILABLE : SW_E_INVALID, "%s",
                      *text != '\0' ? text : otherwise);
}

void grpc_pause(struct grpc_call *c, bool pause)
{
    c->paused = pause;
    if (!pause)
        call_ready(c);
}

void grpc_end(struct grpc_call *c, int status, const char *text, const void *details,
              size_t n_details)
{
    assert(c->g->server && c->user);
    send_status(c, status, text, details, n_details);
    c->user = false;
    call_release(c);
}

void grpc_cancel(struct grpc_call *c)
{
    assert(c->user);
    send_reset(c, NGHTTP2_CANCEL);
    c->user = false;
    call_release(c);
}
