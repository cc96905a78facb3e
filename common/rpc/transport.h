/* SPDX-License-Identifier: Apache-2.0
 * transport.h - private to rpc: bytes between two processes, whatever lies between.
 *
 * The owner gets callbacks until it calls close; after that none, and the transport frees itself
 * when the loop lets it. on_closed only tells: the owner still has to close. */
#ifndef SWARM_COMMON_RPC_TRANSPORT_H
#define SWARM_COMMON_RPC_TRANSPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/io/unixsock.h"

struct sockaddr;
struct sw_rpc_tcp_info;
struct uv_loop_s;
struct uv_stream_s;
struct transport;

struct transport_cb {
    void (*on_open)(void *arg, int status); /* dialed TCP only: 0 or negative errno */
    void (*on_bytes)(void *arg, uint8_t *bytes, size_t n); /* may be changed in place */
    void (*on_drained)(void *arg);                         /* `queued` has become smaller */
    void (*on_closed)(void *arg, int status);              /* UV_EOF or an error, once */
};

struct transport_ops {
    /** write() - @bytes: owned. Return: 0 or negative errno. */
    int (*write)(struct transport *t, uint8_t *bytes, size_t n);
    /** close() - @linger: deliver what was written first, for at most two seconds. */
    void (*close)(struct transport *t, bool linger);
    /** tcp_info() - as sw_rpc_conn_tcp_info(). May be NULL. */
    bool (*tcp_info)(struct transport *t, struct sw_rpc_tcp_info *out);
};

struct transport { /* first member of each kind */
    const struct transport_ops *ops;
    const struct transport_cb *cb;
    void *arg;
    size_t queued; /* bytes written and not yet handed to the kernel */
};

#define TRANSPORT_LINGER_MS 2000
#define TRANSPORT_READ      (64u * 1024u) /* bytes of one read */

/** rpc_transport_read_buffer() - TRANSPORT_READ bytes, good until the next read. There is one: all
 * connections of a process belong to its loop's thread. (A buffer per thread would be in memory
 * once for each thread of the pool, too.) */
uint8_t *rpc_transport_read_buffer(void);

/** rpc_transport_tcp_dial() - on_open tells the outcome, in a later turn. */
[[nodiscard]] int rpc_transport_tcp_dial(struct transport **out, struct uv_loop_s *loop,
                                         const struct sockaddr *to, struct sw_err *err);
/** rpc_transport_tcp_accept() - @address: text of the peer's address and port, @room bytes. */
[[nodiscard]] int rpc_transport_tcp_accept(struct transport **out, struct uv_stream_s *listener,
                                           char *address, size_t room, struct sw_err *err);
/** rpc_transport_tcp_peer() - the same text for a dialed connection. */
void rpc_transport_tcp_peer(struct transport *t, char *address, size_t room);
/** rpc_transport_tcp_read() - begin to read; callbacks follow. */
[[nodiscard]] int rpc_transport_tcp_read(struct transport *t);
/** rpc_transport_tcp_pause() - stop reading until the next rpc_transport_tcp_read(). */
void rpc_transport_tcp_pause(struct transport *t);

/** rpc_transport_unix_new() - @fd: owned on success, connected. Reads at once. */
[[nodiscard]] int rpc_transport_unix_new(struct transport **out, struct uv_loop_s *loop, int fd,
                                         struct sw_err *err);

/** rpc_transport_unix_fd() - the socket, borrowed. Return: -1 if @t is not a Unix transport. */
int rpc_transport_unix_fd(struct transport *t);

#endif
