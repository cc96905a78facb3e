/* SPDX-License-Identifier: Apache-2.0
 * control.h - POST /grpc: the BuildKit Control service used by buildx, `docker build` and compose.
 *
 * How it works: control.c manages the connections and answers the calls that involve no build;
 * bridge.c handles builds. The client chooses an ID for each build and makes several calls with it,
 * in any order: Control.Solve returns when the build ends, Control.Status streams its progress, and
 * the LLBBridge calls say what to build. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_CONTROL_H
#define SWARM_AGENT_BUILD_BUILDKIT_CONTROL_H

#include "common/base/err.h"

struct control; /* opaque; one per node */
struct http_request;
struct solve_host;

/** control_new() - @host is borrowed. */
struct control *control_new(const struct solve_host *host);
/** control_end_builds() - cancel all builds. Call it before freeing the sessions that they use.
 * Accepts NULL. */
void control_end_builds(struct control *c);
/* Closes all connections. Free the sessions first, since they may be tunneled through these. */
void control_free(struct control *c);
/** control_http() - handle POST /grpc, an HTTP_BODY_WHOLE route. Owns the request. */
void control_http(struct control *c, struct http_request *req);

#endif
