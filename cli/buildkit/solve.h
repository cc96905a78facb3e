/* SPDX-License-Identifier: Apache-2.0
 * solve.h - one build by BuildKit's protocol. Blocks until it is over. */
#ifndef SWARM_CLI_BUILDKIT_SOLVE_H
#define SWARM_CLI_BUILDKIT_SOLVE_H

#include "cli/base/js.h"
#include "cli/client/client.h"

#define SOLVE_STDIN                                                                                \
    "http://buildkit-session/stdin" /* the attribute "context" for an archive there */

enum solve_progress { SOLVE_PLAIN, SOLVE_TERMINAL, SOLVE_QUIET };

struct solve_order {
    json_t *attrs;   /* of the frontend dockerfile.v0, texts: "target", "build-arg:NAME" ... */
    json_t *folders; /* name -> absolute path; "context" is the build's own */
    json_t *secrets; /* id -> its bytes in base64 */
    json_t *agents;  /* id -> socket of an SSH agent */
    struct sw_buf dockerfile; /* of the attribute "filename" */
    struct sw_buf ignore;     /* the .dockerignore that is called after it */
    bool has_ignore;
    struct sw_buf stdin_head; /* what was read already of an archive on standard input */
    const char *exporter;     /* "moby": an image; "tar": its files, to on_output(); "": nothing */
    struct strv tags;
    int (*on_output)(void *arg, const char *data, size_t n, struct sw_err *err);
    void *arg;
    enum solve_progress progress; /* on standard error */
};

/** solve_order_init() - of an image without a name; all members are its own until solve_order_fini(). */
void solve_order_init(struct solve_order *o);
void solve_order_fini(struct solve_order *o);

/** solve_run() - @result: returned, release with json_decref(): {"containerimage.digest": ...}
 * Return: 0; SW_E_CANCELED: the user broke off; SW_E_INTERNAL: the build failed; as client_call(). */
int solve_run(struct client *c, const struct solve_order *o, json_t **result, struct sw_err *err);

#endif
