/* SPDX-License-Identifier: Apache-2.0
 * serve.h - execute the requests of one lane in order (protocol.h). */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_SERVE_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_SERVE_H

#include "agent/image/registry/helper/endpoints.h"

/** serve_lane() - serve requests until swarmd closes @socket, which is owned. */
void serve_lane(const struct endpoints *s, int socket);

/* The Accept header. The final wildcard lets a registry return an unsupported type, so that the
 * error can name it. */
#define SERVE_MANIFESTS                                                                            \
    "application/vnd.docker.distribution.manifest.v2+json, "                                       \
    "application/vnd.docker.distribution.manifest.list.v2+json, "                                  \
    "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "        \
    "*/*;q=0.1"
#define SERVE_PUSH "pull,push" /* token scope for a push */

/* Request handlers. They return errors as lane_ask() does (retry.h). */
struct lane;
struct request {
    const json_t *all;
    const char *repo;
    const char *what;
    uint64_t size;
    int file; /* -1: none */
};
/* clone.c: @what is a URL, and @repo is the git ref. */
[[nodiscard]] int clone_repository(struct lane *l, const struct request *o, json_t *out,
                                   struct sw_err *err);
[[nodiscard]] int upload_has(struct lane *l, const struct request *o, json_t *out,
                             struct sw_err *err);
[[nodiscard]] int upload_blob(struct lane *l, const struct request *o, json_t *out,
                              struct sw_err *err);
[[nodiscard]] int upload_manifest(struct lane *l, const struct request *o, json_t *out,
                                  struct sw_err *err);
[[nodiscard]] int copy_manifest(struct lane *l, const struct request *o, json_t *out,
                                struct sw_err *err);
/** search() - @o->what is the search term, and @o->size the maximum number of results. */
[[nodiscard]] int search(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
/** upload_begin() - start the upload of a blob. If @mount is neither NULL nor "", a
 * cross-repository mount from it is tried. If the registry refuses that, an ordinary upload is
 * started. @where receives the upload URL, or "" if the blob was mounted. */
[[nodiscard]] int upload_begin(struct lane *l, const char *repo, const char *digest,
                               const char *mount, char where[], struct sw_err *err);

#endif
