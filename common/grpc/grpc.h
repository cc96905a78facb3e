/* SPDX-License-Identifier: Apache-2.0
 * grpc.h - gRPC client and server over HTTP/2, on any byte stream.
 *
 * This module does no I/O. The owner of the stream (a hijacked HTTP request, or the messages of
 * another call) feeds it the input and writes its output. Everything runs on the loop thread.
 * Events are delivered from grpc_input(), grpc_drained() or the loop, never from inside any other
 * function of this header. An event handler may end its call or free the connection.
 *
 * Source: grpc/doc/PROTOCOL-HTTP2.md; RFC 9113 through libnghttp2, which only this folder
 * includes. */
#ifndef SWARM_COMMON_GRPC_GRPC_H
#define SWARM_COMMON_GRPC_GRPC_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

struct grpc;      /* one connection; opaque */
struct grpc_call; /* one call on it; opaque */
struct uv_loop_s;

#define GRPC_MESSAGE_MAX ((size_t)16 << 20) /* a larger incoming message ends its call */
#define GRPC_META_MAX    ((size_t)1 << 20)  /* limit on all metadata of one call */
/* Output stops while more than this many bytes are queued. */
#define GRPC_WRITE_HIGH ((size_t)256 << 10)

enum grpc_status {
    GRPC_OK = 0,
    GRPC_CANCELLED = 1,
    GRPC_UNKNOWN = 2,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_NOT_FOUND = 5,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_INTERNAL = 13,
    GRPC_UNAVAILABLE = 14
};

struct grpc_meta {   /* one metadata entry, sent as a header */
    const char *key; /* lower case; if it ends in "-bin", @value travels as base64 */
    const void *value;
    size_t len;
};

struct grpc_ops {
    /** write() - queue a copy of these bytes for the peer. It must not call into this connection.
     * Return: the number of queued bytes; above GRPC_WRITE_HIGH, output pauses until
     * grpc_drained(). SIZE_MAX means that the write failed, which ends the connection. */
    size_t (*write)(void *arg, const void *p, size_t len);
    /** call() - server: a new call has arrived. Call grpc_serve() or grpc_end() before returning.
     * NULL in a client. */
    void (*call)(void *arg, struct grpc_call *c);
    /** closed() - the peer disconnected or violated the protocol. This is the last event and comes
     * once, after all calls have ended. Call grpc_free() in it or afterwards. */
    void (*closed)(void *arg, const struct sw_err *err);
};

/**
 * grpc_new() - create a connection
 * @out:    returned; release with grpc_free()
 * @loop:   borrowed
 * @server: true if the peer makes the calls, false if we do
 * @ops:    borrowed, must outlive the connection
 *
 * Return: 0; -ENOMEM.
 */
[[nodiscard]] int grpc_new(struct grpc **out, struct uv_loop_s *loop, bool server,
                           const struct grpc_ops *ops, void *arg, struct sw_err *err);
/** grpc_input() - process bytes from the peer; @len 0 means end of file. Must not be called from an
 * event of this connection. */
void grpc_input(struct grpc *g, const void *p, size_t len);
/** grpc_drained() - report that everything queued by write() has been sent. */
void grpc_drained(struct grpc *g);
/** grpc_free() - send GOAWAY through write(), then free the connection and its calls. No event
 * follows. @g may be NULL. */
void grpc_free(struct grpc *g);

struct grpc_events {
    void (*message)(void *arg, const void *p, size_t len); /* one complete message, borrowed */
    void (*half)(void *arg);    /* server: the client has sent all its messages. May be NULL */
    void (*drained)(void *arg); /* grpc_send() may be called again. May be NULL */
    /** end() - the last event of a call, delivered once; the call is freed afterwards. A client
     * gets the status and message of the response ("" if there is no message). On a server it
     * means that the client cancelled (GRPC_CANCELLED), or violated the protocol and has been
     * notified. Not delivered after grpc_end() or grpc_cancel(). */
    void (*end)(void *arg, int status, const char *text);
};

/** grpc_failure() - convert the arguments of end() to an error. @otherwise is the message if the
 * peer sent none. */
[[nodiscard]] int grpc_failure(int status, const char *text, const char *otherwise,
                               struct sw_err *err);

/**
 * grpc_call_new() - client: start a call
 * @path: "/package.Service/Method"
 * @meta: copied
 *
 * Return: 0; -ENOMEM; SW_E_INVALID if the metadata has control characters or exceeds GRPC_META_MAX;
 * SW_E_UNAVAILABLE if the connection has ended.
 */
[[nodiscard]] int grpc_call_new(struct grpc_call **out, struct grpc *g, const char *path,
                                const struct grpc_meta *meta, size_t n_meta,
                                const struct grpc_events *events, void *arg, struct sw_err *err);
/** grpc_serve() - server: accept the call. @events is borrowed and must outlive it. */
void grpc_serve(struct grpc_call *c, const struct grpc_events *events, void *arg);
const char *grpc_path(const struct grpc_call *c);
/** grpc_meta() - the @nth value of @key in the peer's metadata, or NULL. It is NUL-terminated and
 * valid until the call's next event. @len may be NULL. */
const char *grpc_meta(const struct grpc_call *c, const char *key, size_t nth, size_t *len);

#define GRPC_HIGH ((size_t)1 << 20)
/** grpc_send() - queue a copy of one message. It is dropped if the call can no longer send.
 * Return: the number of queued bytes. Above GRPC_HIGH, wait for drained(), which comes when the
 * queue is empty. */
size_t grpc_send(struct grpc_call *c, const void *p, size_t len);
void grpc_send_end(struct grpc_call *c); /* client: no more messages follow */
/** grpc_pause() - hold back message() and half(). Flow control then stops the peer on this call
 * only. */
void grpc_pause(struct grpc_call *c, bool pause);
/**
 * grpc_end() - server: complete the response and free the call
 * @text:    human-readable message, may be NULL
 * @details: a serialized google.rpc.Status for "grpc-status-details-bin", may be NULL
 */
void grpc_end(struct grpc_call *c, int status, const char *text, const void *details,
              size_t n_details);
void grpc_cancel(struct grpc_call *c); /* either role; frees the call, no event follows */

#endif
