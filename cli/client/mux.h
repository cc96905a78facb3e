/* SPDX-License-Identifier: Apache-2.0
 * mux.h - carries many socket connections over one byte stream, such as an SSH session.
 *
 * OpenSSH's own multiplexing is not enough, because sshd allows ten sessions for each login
 * (MaxSessions). README.md describes the protocol. The caller must block or ignore SIGPIPE, unless
 * it wants to end with the transport. */
#ifndef SWARM_CLI_CLIENT_MUX_H
#define SWARM_CLI_CLIENT_MUX_H

#include <poll.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/err.h"

/* A "dial-stdio" that does not know this request passes it to the daemon, which answers the ping. */
#define MUX_REQUEST  "HEAD /_ping HTTP/1.1\r\nX-Swarm-Mux: 1\r\nHost: localhost\r\n\r\n"
#define MUX_RESPONSE "HTTP/1.1 101 Switching Protocols\r\nUpgrade: swarm-mux/1\r\n\r\n"

#define MUX_ENDED   1
#define MUX_POLL_MS 500 /* the longest timeout of mux_poll() that heartbeats allow */

struct mux; /* opaque */

/** Connects a stream that the peer has opened. Return: a unix socket, owned by the caller; < 0 to
 * close the stream. */
typedef int mux_connect(void *arg);

/**
 * mux_new() - create one end
 * @in, @out:   the transport; borrowed. @out must be non-blocking
 * @on_connect: NULL at the client, which is the only end that opens streams
 *
 * Return: release with mux_free(), which closes all streams.
 */
struct mux *mux_new(int in, int out, mux_connect *on_connect, void *arg);
void mux_free(struct mux *m);
SW_DEFINE_CLEANUP(mux_free, struct mux *);

/** mux_open() - open a stream for the connected unix socket @fd, which is owned. */
void mux_open(struct mux *m, int fd);

/** mux_request() - append MUX_REQUEST to @out, and open the first stream with @len bytes of @data
 * without waiting for the response. @len is at most 64 KiB; with 0, no stream is opened. */
void mux_request(struct sw_buf *out, const void *data, size_t len);
/** mux_respond() - send @text, which is copied, and MUX_RESPONSE from the new server @m. */
void mux_respond(struct mux *m, const char *text);
/**
 * mux_open_first() - mux_open() for the first stream of a client that has used mux_request()
 * @len:      as it was given there; that data has been read from @fd
 * @received: copied; the bytes that were read after MUX_RESPONSE
 *
 * Return: 0; SW_E_PROTOCOL.
 */
[[nodiscard]] int mux_open_first(struct mux *m, int fd, size_t len, const struct sw_buf *received,
                                 struct sw_err *err);

/** mux_silence_ms() - for how long nothing has arrived; 0 if the server sends no heartbeats. */
int64_t mux_silence_ms(const struct mux *m);

/**
 * mux_poll() - wait once, and transfer what can be transferred without blocking
 * @others:     @n_others descriptors of the caller that also end the wait; their revents are set
 * @timeout_ms: as for poll(2)
 *
 * Return: 0; MUX_ENDED if the transport is closed; SW_E_PROTOCOL; -errno.
 */
[[nodiscard]] int mux_poll(struct mux *m, struct pollfd *others, size_t n_others, int timeout_ms,
                           struct sw_err *err);

#endif
