/* SPDX-License-Identifier: Apache-2.0
 * console.h - a client's hijacked connection to the stdio of a process, for exec and attach.
 *
 * Output is sent raw for a terminal, otherwise in Docker's multiplexed frames, or in WebSocket
 * frames. Input is read until the client half-closes the connection. Back-pressure applies in both
 * directions. The creator of the console supplies the process through struct console_ops. */
#ifndef SWARM_AGENT_API_CONTAINER_CONSOLE_H
#define SWARM_AGENT_API_CONTAINER_CONSOLE_H

#include "agent/sandbox/container.h"
#include "common/http/http.h"
#include "common/rules/detach_keys.h"

struct console; /* opaque */

struct console_ops {
    /** write() - send input to the process. Input that it no longer accepts is dropped. */
    int (*write)(void *arg, const void *p, size_t len, struct sw_err *err);
    size_t (*queued)(void *arg); /* bytes of input that the process has not read yet */
    void (*shutdown)(void *arg); /* end of input */
    void (*pause)(void *arg, bool pause);
    /** left() - the client disconnected or typed the detach keys. The console has been freed. */
    void (*left)(void *arg);
};

struct console_options {
    bool raw;                   /* no multiplexing frames */
    bool websocket;             /* WebSocket handshake and frames (RFC 6455) */
    bool in, out, err;          /* the streams that the client attaches to */
    struct sw_detach_keys keys; /* len 0: none */
};

/** console_new() - reply to @req with 101 or 200 and take over its connection. @ops: borrowed.
 * Return: NULL if the WebSocket handshake fails; an error reply has then been sent. */
struct console *console_new(struct http_request *req, const struct console_options *o,
                            const struct console_ops *ops, void *arg);
void console_output(struct console *c, enum container_stdio which, const void *p, size_t len);
/** console_drained() - the process has read its queued input, so reading from the client
 * resumes. */
void console_drained(struct console *c);
/** console_end() - send the remaining output, close the connection and free @c, which may be NULL.
 * left() is not called. */
void console_end(struct console *c);

/** console_parse_keys() - sw_detach_keys_parse() with dockerd's error message. */
[[nodiscard]] int console_parse_keys(struct sw_detach_keys *k, const char *text,
                                     struct sw_err *err);

#endif
