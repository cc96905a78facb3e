/* SPDX-License-Identifier: Apache-2.0
 * serve.h - the orders of one lane, done one after the other (protocol.h). */
#ifndef SWARM_AGENT_REGISTRY_HELPER_SERVE_H
#define SWARM_AGENT_REGISTRY_HELPER_SERVE_H

#include "agent/registry/helper/endpoints.h"

/** serve_lane() - until swarmd closes it. @socket: owned. */
void serve_lane(const struct endpoints *s, int socket);

/* Those we can read come first; the last lets a registry say what else it has, to be named. */
#define SERVE_MANIFESTS                                                                            \
    "application/vnd.docker.distribution.manifest.v2+json, "                                       \
    "application/vnd.docker.distribution.manifest.list.v2+json, "                                  \
    "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "        \
    "*/*;q=0.1"
#define SERVE_PUSH "pull,push" /* what a token is to allow */

/* upload.c, copy.c: orders that send; see retry.h for what is returned */
struct lane;
struct request {
    const json_t *all;
    const char *repo;
    const char *what;
    uint64_t size;
    int file; /* -1: none */
};
/* download.c, clone.c: @what is an address, of a repository @repo its ref */
int download_file(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
int clone_repository(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
int upload_has(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
int upload_blob(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
int upload_manifest(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
int copy_manifest(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
/** search() - order.what: a part of names; size: how many at most. */
int search(struct lane *l, const struct request *o, json_t *out, struct sw_err *err);
/** upload_begin() - where a blob goes. @mount: a repository that may have it, NULL, "": none. @where:
 * filled; "": the registry has taken it from there. */
int upload_begin(struct lane *l, const char *repo, const char *digest, const char *mount,
                 char where[], struct sw_err *err);

#endif
