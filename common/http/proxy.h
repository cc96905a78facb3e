/* SPDX-License-Identifier: Apache-2.0
 * proxy.h - pass a request to another daemon's Unix socket and its answer back.
 *
 * Bodies stream both ways with back-pressure, upgrades are passed through, and whichever side goes
 * away first takes the other down. Serve it from a HTTP_BODY_STREAM route, or from a
 * HTTP_BODY_WHOLE one that looks at the body first. */
#ifndef SWARM_COMMON_HTTP_PROXY_H
#define SWARM_COMMON_HTTP_PROXY_H

#include "common/base/buf.h"
#include "common/http/client.h"

struct uv_loop_s;

struct http_proxy_options {
    struct http_daemon to;
    const struct http_header *add; /* more request headers, may be NULL */
    size_t n_add;
    const char *body;      /* replaces that of a HTTP_BODY_WHOLE route; may be NULL */
    unsigned json_stall_s; /* http_set_stall_timeout() for answers in JSON; 0 for no limit */
    /* Ask for an upgrade even if the client did not, because only a 101 shows that the daemon has
     * hijacked the connection. The client then gets a bare 200. */
    bool upgrade;
    /** on_hijack_end() - the daemon has closed a connection that it hijacked at @since_ns of the
     * monotonic clock. Called before the client learns of that. May be NULL. */
    void (*on_hijack_end)(void *arg, const struct http_request *req, int64_t since_ns);
    void *arg; /* borrowed until the request is finished */
};

/** http_proxy() - takes the request over and finishes it. @opt is copied. 503: nobody listens, and
 * nobody will soon. */
void http_proxy(struct http_request *req, struct uv_loop_s *loop,
                const struct http_proxy_options *opt);

/**
 * http_fetch() - a whole answer to a GET from another daemon, for endpoints that merge
 * @done: once, on the loop, never inside this call; @status is 0 and @err set when there is none.
 *        @body is borrowed, zero-terminated
 *
 * Answers above @max bytes fail. Return: 0, -ENOMEM, errno.
 */
[[nodiscard]] int http_fetch(struct uv_loop_s *loop, const struct http_daemon *to,
                             const char *target, size_t max,
                             void (*done)(int status, const char *body, size_t len,
                                          const struct sw_err *err, void *arg),
                             void *arg, struct sw_err *err);

#define HTTP_RELAY_WHOLE ((size_t)64 << 10) /* http_relay() streams what is longer than this */

struct http_relay_ops {
    /**
     * begin() - edit the beginning of a long answer with status 200
     * @body: what has arrived so far; borrowed, zero-terminated
     * @out:  receives the text that is sent in place of @body
     *
     * Return: true; false to be called again when more has arrived.
     */
    bool (*begin)(const char *body, size_t len, struct sw_buf *out, void *arg);
    /** done() - as for http_fetch(). It is called if begin() has not returned true, and must then
     * finish the request. */
    void (*done)(int status, const char *body, size_t len, const struct sw_err *err, void *arg);
    /** release() - the last call, in every case. */
    void (*release)(void *arg);
};

/**
 * http_relay() - answer @req with an edited copy of another daemon's JSON answer to the same GET
 * @ops: borrowed, static. No callback runs inside this call.
 *
 * A short answer is passed to done() whole. A long one is streamed with back pressure after its
 * beginning has been edited, and the client's connection is cut if it fails. A Warning header is
 * passed on.
 * Return: 0; -ENOMEM or another errno, in which case @req and @arg stay with the caller.
 */
[[nodiscard]] int http_relay(struct http_request *req, struct uv_loop_s *loop,
                             const struct http_daemon *to, const struct http_relay_ops *ops,
                             void *arg, struct sw_err *err);

#endif
