/* SPDX-License-Identifier: Apache-2.0
 * tunnel.h - Control.Session: an HTTP/2 connection tunneled through the messages of a gRPC call
 * from the client. The daemon is the gRPC client on the inner connection, as with POST /session. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_TUNNEL_H
#define SWARM_AGENT_BUILD_BUILDKIT_TUNNEL_H

#include "common/base/err.h"

struct tunnel; /* opaque */
struct grpc;
struct grpc_call;
struct uv_loop_s;

/**
 * tunnel_new() - serve a Control.Session call
 * @loop:   borrowed
 * @call:   owned on success
 * @closed: runs once when the client has disconnected and the inner calls have ended; it does not
 *          run after tunnel_end()
 *
 * Return: 0; -ENOMEM.
 */
[[nodiscard]] int tunnel_new(struct tunnel **out, struct uv_loop_s *loop, struct grpc_call *call,
                             void (*closed)(void *arg), void *arg, struct sw_err *err);
struct grpc *tunnel_grpc(struct tunnel *t); /* the inner connection */
void tunnel_end(struct tunnel *t);          /* closes and frees it; no further events */

#endif
