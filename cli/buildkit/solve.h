/* SPDX-License-Identifier: Apache-2.0
 * solve.h - run Dockerfile builds over BuildKit's protocol, one or several at a time. */
#ifndef SWARM_CLI_BUILDKIT_SOLVE_H
#define SWARM_CLI_BUILDKIT_SOLVE_H

#include "cli/base/js.h"
#include "cli/client/client.h"

/* The value of the "context" attribute when the build context is an archive on standard input. */
#define SOLVE_STDIN "http://buildkit-session/stdin"

enum solve_progress { SOLVE_PLAIN, SOLVE_TERMINAL, SOLVE_QUIET };

struct listing_omissions;

struct solve_request {
    json_t *attrs;   /* string attributes for dockerfile.v0: "target", "build-arg:NAME" ... */
    json_t *folders; /* name -> absolute path; "context" is the main build context */
    json_t *secrets; /* ID -> value in base64 */
    json_t *agents;  /* ID -> path of an SSH agent's socket */
    json_t *sums;    /* for listing_read(); requests may share it */
    json_t *
        sent; /* filled: the set of the listing_digest() of each transfer, and of the SHA-256 of @dockerfile */
    const char
        *shared_key; /* the daemon caches @folders under it; NULL: this host and their paths */
    const struct listing_omissions *omit; /* borrowed; NULL: only ignore files apply */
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
    const char *name;             /* shown in the progress, or NULL */
};

/** solve_request_init() - initialize a request for an untagged image. The JSON members, buffers and
 * tags belong to @o and are released by solve_request_fini(). */
void solve_request_init(struct solve_request *o);
void solve_request_fini(struct solve_request *o);

struct solver; /* opaque; the builds that run together, and their progress output */

/** solver_new() - @out: returned; release with solver_free(). Return: 0; -errno. */
[[nodiscard]] int solver_new(struct solver **out, struct sw_err *err);
/** solver_free() - cancel the builds that still run, and complete the output. @all may be NULL. */
void solver_free(struct solver *all);
SW_DEFINE_CLEANUP(solver_free, struct solver *);

/** solver_start() - start a build. @o is borrowed until solver_wait() has returned it, or until
 * solver_free(). The first request decides the kind of progress output. Return: as client_call(). */
[[nodiscard]] int solver_start(struct solver *all, struct client *c, const struct solve_request *o,
                               struct sw_err *err);
/**
 * solver_wait() - serve the started builds until one of them ends. There must be one.
 * @ended:  its request; also set on failure
 * @result: returned; the exporter's response, {"containerimage.digest": ...};
 *          release with json_decref()
 *
 * Return: 0; SW_E_CANCELED on SIGINT; SW_E_INTERNAL if the build failed; otherwise as
 * client_call().
 */
[[nodiscard]] int solver_wait(struct solver *all, const struct solve_request **ended,
                              json_t **result, struct sw_err *err);

#endif
