/* SPDX-License-Identifier: Apache-2.0
 * version2.h - POST /build?version=2, which Docker 18.09 to 20.10 use with DOCKER_BUILDKIT=1.
 *
 * The build options are query parameters. The response is a stream of JSON lines, most of which
 * wrap the progress messages that newer clients receive over gRPC. Files, secrets and credentials
 * come through the session, as with gRPC. Without the parameter "remote", the body of the request is
 * the context, and no session is needed.
 *
 * Source: moby/moby builder/builder-next/builder.go, docker/cli image/build_buildkit.go. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_VERSION2_H
#define SWARM_AGENT_BUILD_BUILDKIT_VERSION2_H

#include "common/base/err.h"

struct version2; /* opaque; all such builds of a node */
struct http_request;
struct solve_host;

/** version2_new() - @host is borrowed. */
struct version2 *version2_new(const struct solve_host *host);
void version2_free(struct version2 *all); /* cancels all builds */
/** version2_build(), version2_cancel() - handle POST /build?version=2 and POST /build/cancel?id=.
 * They own the request. */
void version2_build(struct version2 *all, struct http_request *req);
void version2_cancel(struct version2 *all, struct http_request *req);

#endif
