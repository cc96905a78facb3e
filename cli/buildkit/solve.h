/* SPDX-License-Identifier: Apache-2.0
 * solve.h - run one Dockerfile build over BuildKit's protocol. Blocks until the build ends. */
#ifndef SWARM_CLI_BUILDKIT_SOLVE_H
#define SWARM_CLI_BUILDKIT_SOLVE_H

#include "cli/base/js.h"
#include "cli/client/client.h"

/* The value of the "context" attribute when the build context is an archive on standard input. */
#define SOLVE_STDIN "http://buildkit-session/stdin"

enum solve_progress { SOLVE_PLAIN, SOLVE_TERMINAL, SOLVE_QUIET };

struct solve_request {
    json_t *attrs;   /* string attributes for dockerfile.v0: "target", "build-arg:NAME" ... */
    json_t *folders; /* name -> absolute path; "context" is the main build context */
    json_t *secrets; /* ID -> value in base64 */
    json_t *agents;  /* ID -> path of an SSH agent's socket */
    json_t *sums;    /* for listing_read(); requests may share it */
    struct sw_buf dockerfile; /* contents of the file that the "filename" attribute names */
    struct sw_buf ignore;     /* contents of FILENAME.dockerignore, if @has_ignore */
    bool has_ignore;
    struct sw_buf stdin_head; /* bytes of the archive that were already read from standard input */
    const char *exporter; /* "moby": an image; "tar": the files, passed to on_output(); "": none */
    struct strv tags;
    bool rewrite_timestamps; /* no file of the image is newer than SOURCE_DATE_EPOCH */
    int (*on_output)(void *arg, const char *data, size_t n, struct sw_err *err);
    void *arg;
    enum solve_progress progress; /* written to standard error */
};

/** solve_request_init() - initialize a request for an untagged image. The JSON members, buffers and
 * tags belong to @o and are released by solve_request_fini(). */
void solve_request_init(struct solve_request *o);
void solve_request_fini(struct solve_request *o);

/**
 * solve_run() - run the build
 * @result: returned; the exporter's response, {"containerimage.digest": ...};
 *          release with json_decref()
 *
 * Return: 0; SW_E_CANCELED on SIGINT; SW_E_INTERNAL if the build failed; otherwise as
 * client_call().
 */
int solve_run(struct client *c, const struct solve_request *o, json_t **result, struct sw_err *err);

#endif
