/* SPDX-License-Identifier: Apache-2.0
 * priv.h - the state of a connection and its calls (private to common/grpc).
 *
 * How it works. The libnghttp2 callbacks only record what arrived and put the call on the "ready"
 * list. conn_settle() then delivers the events, outside libnghttp2, and sends pending output. It
 * runs at the end of each entry point: input, drained, or a loop iteration. The other public
 * functions only change state and schedule such an iteration, so no event is ever delivered from
 * inside them.
 *
 * A call has three holders: its user (from call() or grpc_call_new() until the end), libnghttp2
 * (until the stream closes) and conn_settle(). The last one to release it frees it. */
#ifndef SWARM_COMMON_GRPC_PRIV_H
#define SWARM_COMMON_GRPC_PRIV_H

#include <stdint.h>

#include <nghttp2/nghttp2.h>

#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/grpc/grpc.h"
#include "common/io/turn.h"

#define GRPC_CALLS_MAX 250                /* concurrent calls that the peer may make */
#define GRPC_WINDOW    (1 << 20)          /* receive window of one call, in bytes */
#define GRPC_WINDOWS   (8 << 20)          /* receive window of the connection */
#define GRPC_HELD_MAX  ((size_t)64 << 20) /* undelivered input of all calls together */
#define GRPC_KEEP      ((size_t)64 << 10) /* an empty buffer larger than this is freed */
#define GRPC_FRAME     5                  /* size of a message's length prefix */

struct grpc {
    nghttp2_session *http2;
    const struct grpc_ops *ops;
    void *arg;
    bool server;
    struct sw_turn turn;
    struct sw_list calls;
    struct sw_list ready; /* calls that have events to deliver */
    size_t held;
    bool settling;  /* conn_settle() is on the stack */
    bool congested; /* write() has queued too much: wait for grpc_drained() */
    bool broken;    /* nothing more is read or sent; @why has the reason */
    bool closed;    /* closed() was called */
    bool freed;     /* grpc_free() was called from an event */
    struct sw_err why;
};

struct grpc_call {
    struct grpc *g;
    struct sw_list link;  /* in grpc.calls */
    struct sw_list ready; /* in grpc.ready */
    int32_t id;           /* HTTP/2 stream id */
    bool open;            /* held by libnghttp2 */
    bool user;            /* held by the user */
    bool busy;            /* held by conn_settle() */
    bool fresh;           /* server: call() has not been delivered yet */
    const struct grpc_events *events;
    void *arg;

    struct sw_buf meta; /* the peer's metadata, see meta.c */
    struct sw_buf in;   /* length-prefixed messages; the last may be incomplete */
    size_t in_pos;      /* input before this offset has been delivered */
    size_t owed;        /* received bytes not yet returned to the flow control window */
    bool paused;
    bool half; /* the peer has half-closed the stream */
    bool half_told;

    struct sw_buf out;
    size_t out_pos;
    bool out_end;  /* no more messages will be added to @out */
    bool out_sent; /* all output and the end of the stream were sent */
    bool begun;    /* server: the response headers were submitted */
    bool deferred; /* libnghttp2 is waiting for more output */
    bool high;     /* deliver drained() when @out is empty */

    bool ended; /* end() is pending, with @status and @text */
    bool lost;  /* deliver end() at once and drop other pending events */
    int status;
    char *text;

    int answer; /* server: the status for the client; text and details are encoded */
    char *answer_text;
    char *details;
};

/* ---- conn.c ---- */

/** conn_ask() - schedule conn_settle(), because there are events to deliver or output to send. */
void conn_ask(struct grpc *g);
/** conn_break() - end the connection and all its calls. Only the first reason is kept. */
void conn_break(struct grpc *g, int code, const char *text);
/** conn_check() - check the result @r of a libnghttp2 function. Return: false if the error was
 * fatal; the connection has then been ended. */
bool conn_check(struct grpc *g, int r);

/* ---- call.c ---- */

struct grpc_call *call_new(struct grpc *g);
void call_free(struct grpc_call *c);
/** call_release() - free @c if none of its three holders is left. */
void call_release(struct grpc_call *c);
/** call_ready() - mark @c as having events to deliver. */
void call_ready(struct grpc_call *c);
/** call_over() - end the call with @status and a copy of @text, unless it has ended already. */
void call_over(struct grpc_call *c, int status, const char *text);
/** call_data() - buffer message bytes from the peer. */
void call_data(struct grpc_call *c, const uint8_t *p, size_t len);
/** call_answered() - client: the response is complete; take its status from the metadata. */
void call_answered(struct grpc_call *c);
/** call_tell() - deliver all pending events of @c. This may free @c or set @c->g->freed. */
void call_tell(struct grpc_call *c);

/* ---- send.c ---- */

/** send_read() - the nghttp2_data_source_read_callback that supplies a stream's output. */
[[nodiscard]] ssize_t send_read(nghttp2_session *http2, int32_t id, uint8_t *buf, size_t len,
                                uint32_t *flags, nghttp2_data_source *source, void *arg);
/** send_status() - server: complete the response like grpc_end(), without releasing @c. */
void send_status(struct grpc_call *c, int status, const char *text, const void *details, size_t n);
/** send_reset() - abort the call with RST_STREAM. */
void send_reset(struct grpc_call *c, uint32_t code);

/* ---- meta.c (pure) ---- */

/** meta_add() - store a copy of a header, decoding the values of "-bin" keys. Allocation errors are
 * recorded in @b. */
void meta_add(struct sw_buf *b, const uint8_t *key, size_t key_len, const uint8_t *value,
              size_t len);
/** meta_get() - the @nth value of @key, or NULL. It is NUL-terminated and borrowed from @b. */
const char *meta_get(const struct sw_buf *b, const char *key, size_t nth, size_t *len);
/** meta_is_binary() - does the key end in "-bin"? */
bool meta_is_binary(const char *key);
/** meta_escape() - percent-encode @text for grpc-message. Return: a string to release with
 * sw_free(). */
char *meta_escape(const char *text);
/** meta_unescape() - the inverse of meta_escape(), with the same result. Invalid escapes are kept
 * unchanged. */
char *meta_unescape(const char *text);

#endif
