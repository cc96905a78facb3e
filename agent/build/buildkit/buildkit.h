/* SPDX-License-Identifier: Apache-2.0
 * buildkit.h - the BuildKit protocol as a front end to agent/build; called by the node's API
 * routes.
 *
 * There are three entry points. On POST /session a client serves its files and secrets to the
 * daemon. POST /grpc is how buildx, and all clients since 2023, start builds. Older clients use
 * POST /build?version=2. Everything runs on the loop thread. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_BUILDKIT_H
#define SWARM_AGENT_BUILD_BUILDKIT_BUILDKIT_H

#include "agent/build/build.h"

struct buildkit; /* opaque; one per node */
struct http_request;

struct buildkit_options { /* pointers are borrowed, except @dir */
    struct uv_loop_s *loop;
    struct builds *builds;
    struct image_store *images;
    const char *dir;     /* caches build contexts for later builds; copied */
    uint64_t keep_bytes; /* size limit of that cache; 0: a tenth of the file system */
};

/** buildkit_new() - blocks, so call it at startup only. Return: 0; -errno. */
[[nodiscard]] int buildkit_new(struct buildkit **out, const struct buildkit_options *o,
                               struct sw_err *err);
/* Closes all connections and cancels all builds. Call it before builds_free(). */
void buildkit_free(struct buildkit *b);

/** buildkit_session() - handle POST /session. This handler and the next three own the request.
 * Their routes must be HTTP_BODY_WHOLE, except that of buildkit_build(). */
void buildkit_session(struct buildkit *b, struct http_request *req);
void buildkit_grpc(struct buildkit *b, struct http_request *req);
void buildkit_build(struct buildkit *b, struct http_request *req); /* POST /build?version=2 */
void buildkit_cancel(struct buildkit *b, struct http_request *req);

/** buildkit_usage(), buildkit_prune() - like builds_usage() and builds_prune(), but including the
 * cached build contexts. */
[[nodiscard]] int buildkit_usage(struct buildkit *b, build_records *done, void *arg,
                                 struct sw_err *err);
[[nodiscard]] int buildkit_prune(struct buildkit *b, const struct build_prune *what,
                                 struct sw_err *err);

#endif
