/* SPDX-License-Identifier: Apache-2.0
 * console.h - a client's connection to the stdio of a process: exec and attach.
 *
 * It takes the request's connection over. Output goes out raw from a terminal, else in docker's
 * frames, or in those of a WebSocket; input comes in until the client half-closes. Neither side is read faster than the other
 * takes. The process is whoever's made the console: struct console_ops. */
#ifndef SWARM_AGENT_API_CONTAINER_CONSOLE_H
#define SWARM_AGENT_API_CONTAINER_CONSOLE_H

#include "agent/sandbox/container.h"
#include "common/http/http.h"
#include "common/rules/detach_keys.h"

struct console; /* opaque */

struct console_ops {
    /** write() - to the process. What it does not take any more is lost. */
    int (*write)(void *arg, const void *p, size_t len, struct sw_err *err);
    size_t (*queued)(void *arg); /* bytes it has yet to take */
    void (*shutdown)(void *arg); /* end of input */
    void (*pause)(void *arg, bool pause);
    /** left() - the client went away or typed the detach keys: the console is gone. */
    void (*left)(void *arg);
};

struct console_options {
    bool raw;                   /* the client expects no frames */
    bool websocket;             /* ... but a handshake, and the frames of RFC 6455 */
    bool in, out, err;          /* which streams it is connected to */
    struct sw_detach_keys keys; /* len 0: none */
};

/** console_new() - answer @req by 101 or 200 and stay connected. @ops: borrowed. Return: NULL when
 * memory is gone, or the client speaks another protocol; @req is answered then. */
struct console *console_new(struct http_request *req, const struct console_options *o,
                            const struct console_ops *ops, void *arg);
void console_output(struct console *c, enum container_stdio which, const void *p, size_t len);
/** console_drained() - the process has taken its input. */
void console_drained(struct console *c);
/** console_end() - there is no more output; what was given is still sent. Frees it; left() does not
 * come. NULL is fine. */
void console_end(struct console *c);

/** console_parse_keys() - sw_detach_keys_parse() with dockerd's error message. */
int console_parse_keys(struct sw_detach_keys *k, const char *text, struct sw_err *err);

#endif
