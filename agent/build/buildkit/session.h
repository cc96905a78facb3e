/* SPDX-License-Identifier: Apache-2.0
 * session.h - BuildKit sessions, through which a client provides files, registry credentials,
 * secrets and its SSH agent.
 *
 * The client opens a connection (POST /session, or a Control.Session tunnel inside /grpc) and then
 * acts as the gRPC server on it, so the HTTP/2 roles are reversed. A build refers to its session by
 * ID, and may do so before the session has connected. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_SESSION_H
#define SWARM_AGENT_BUILD_BUILDKIT_SESSION_H

#include <stdbool.h>

#include "common/base/err.h"

struct sessions; /* opaque; one per node */
struct session;  /* opaque; reference counted */
struct session_wait;
struct grpc;
struct grpc_call;
struct http_request;
struct uv_loop_s;

struct sessions *sessions_new(struct uv_loop_s *loop);
void sessions_free(struct sessions *all); /* closes all sessions */

/** sessions_http() - POST /session. Owns the request. */
void sessions_http(struct sessions *all, struct http_request *req);
/** sessions_tunnel() - handle Control.Session, which tunnels a session through the messages of a
 * call. Owns the call. */
void sessions_tunnel(struct sessions *all, struct grpc_call *call);

/** sessions_wait() - wait up to 5 s for the session @id. @done runs once, possibly before this
 * function returns. It receives a reference to be released with session_unref(), or NULL and @err
 * on timeout.
 *
 * The wait lasts until the client has begun to serve HTTP/2 on the session: Docker 20.10 hangs
 * forever if its build ends before that (moby/buildkit session/session.go, Close()). A session that
 * is connected but still silent at the timeout is returned, since a build may need no call on it.
 *
 * Return: a handle for sessions_unwait(); NULL if @done has already run. */
struct session_wait *
sessions_wait(struct sessions *all, const char *id,
              void (*done)(void *arg, struct session *s, const struct sw_err *err), void *arg);
void sessions_unwait(struct session_wait *w);
void session_unref(struct session *s);
/** session_shared_key() - the client's stable identifier for its context directory, or "". */
const char *session_shared_key(const struct session *s);
/** session_grpc() - the connection for calls to the client.
 * Return: NULL if the client has disconnected; all its calls have then ended. */
struct grpc *session_grpc(struct session *s);

#endif
