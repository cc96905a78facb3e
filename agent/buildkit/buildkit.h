/* SPDX-License-Identifier: Apache-2.0
 * buildkit.h - BuildKit's protocol in front of agent/build: what the routes of a node's API call.
 *
 * Three ways lead in: sessions, on which a client answers questions about its files and secrets;
 * /grpc, by which buildx and all clients since 2023 build; and /build?version=2 of those before.
 * Everything runs on the loop thread. */
#ifndef SWARM_AGENT_BUILDKIT_BUILDKIT_H
#define SWARM_AGENT_BUILDKIT_BUILDKIT_H

#include "agent/build/build.h"

struct buildkit; /* of a node; opaque */
struct http_request;

struct buildkit_options { /* all borrowed, but @dir */
    struct uv_loop_s *loop;
    struct builds *builds;
    struct image_store *images;
    const char *dir;     /* for files of clients, kept for their next builds; copied */
    uint64_t keep_bytes; /* of these; 0: a tenth of the disk */
};

/** buildkit_new() - blocks: at start. Return: 0; -errno. */
int buildkit_new(struct buildkit **out, const struct buildkit_options *o, struct sw_err *err);
void buildkit_free(struct buildkit *b); /* hangs up, ends all builds; before builds_free() */

/** buildkit_session() - POST /session, and likewise: they own the request, of HTTP_BODY_WHOLE routes
 * but for buildkit_build(). */
void buildkit_session(struct buildkit *b, struct http_request *req);
void buildkit_grpc(struct buildkit *b, struct http_request *req);
void buildkit_build(struct buildkit *b, struct http_request *req); /* POST /build?version=2 */
void buildkit_cancel(struct buildkit *b, struct http_request *req);

/** buildkit_usage(), buildkit_prune() - as builds_usage() and builds_prune(), with the files that
 * clients have sent. */
int buildkit_usage(struct buildkit *b, build_records *done, void *arg, struct sw_err *err);
int buildkit_prune(struct buildkit *b, const struct build_prune *what, struct sw_err *err);

#endif
