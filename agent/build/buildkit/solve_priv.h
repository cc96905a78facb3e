/* SPDX-License-Identifier: Apache-2.0
 * solve_priv.h - internals of a solve, shared by solve.c, solve_ask.c and solve_folder.c.
 *
 * How it works: solve.c reads the Dockerfile from the client's session and starts the build engine
 * (agent/build/build.h), which then requests whatever else it needs. solve_ask.c answers these
 * requests from the session, and solve_folder.c transfers directories. The engine numbers its steps
 * from 1; the steps added here are numbered from OWN_STEPS.
 *
 * Any callback may end the solve. Both solve_fail() and a successful completion free it, so nothing
 * may use it afterwards. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_SOLVE_PRIV_H
#define SWARM_AGENT_BUILD_BUILDKIT_SOLVE_PRIV_H

#include <jansson.h>

#include "agent/build/build.h"
#include "agent/build/buildkit/options.h"
#include "agent/build/buildkit/solve.h"
#include "agent/image/ref.h"
#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/io/turn.h"

#define OWN_STEPS 0x40000000u

struct ask;
struct output;
struct session;
struct session_wait;
struct upload;

struct solve {
    const struct solve_host *host;
    const struct solve_events *events;
    void *arg;
    Buildkit__SolveRequest *req;
    struct options o; /* its strings point into @req */
    struct status *status;
    struct sw_turn begin;
    unsigned steps; /* number of steps added here so far */

    struct session_wait *waiting;
    struct session *session; /* NULL if the client has none; see needs_session() */
    struct ask *policy;      /* pending check for a source policy */
    struct upload *upload;   /* transfer of a context tarball */
    const char *uploaded;    /* directory into which that tarball was extracted */
    struct sw_buf text;      /* the Dockerfile */
    bool has_ignore;         /* DOCKERFILE.dockerignore exists and replaces .dockerignore */
    struct sw_strs ignore;   /* exclude patterns for the context */
    unsigned definition;     /* the step that read the Dockerfile */

    struct build *build;
    struct sw_list folders;
    struct sw_list questions;
    struct sw_err why;       /* error of the failed step; code 0 if no step failed */
    unsigned line, end_line; /* that step's lines in the Dockerfile */

    json_t *report; /* see solve_events.done() */
    char image[IMAGE_DIGEST_LEN + 1];
    struct build_hold hold; /* protects @image from pruning during an export */
    struct output *output;
    unsigned exporting; /* the step that sends files to the client */
    uint64_t sent;      /* bytes exported so far */
};

/* solve.c */
/** solve_begin_step() - report the start of a step that the engine does not know about.
 * Return: its number. */
unsigned solve_begin_step(struct solve *s, const char *name);

/* solve_folder.c */
struct folder_request {
    const char *name;             /* the client's name for the directory */
    const struct sw_strs *follow; /* transfer only these paths; NULL: everything */
    const struct sw_strs *exclude;
    const char *title; /* name of the step */
    const char *bar;   /* label of its progress bar */
    /** done() - runs once. @dir is NULL if @err is set; otherwise it exists until the solve
     * ends. */
    void (*done)(void *arg, const char *dir, const struct sw_err *err);
    void *arg;
};
/** folder_start() - fetch a directory; @w is copied. done() may run before this function returns. */
void folder_start(struct solve *s, const struct folder_request *w);
void folders_end(struct solve *s);
/** folder_read() - read a small file from a fetched directory. Return: 0; -ENOENT; -errno. */
[[nodiscard]] int folder_read(const char *dir, const char *name, struct sw_buf *out,
                              struct sw_err *err);
/** folder_read_ignore() - append the patterns of a .dockerignore file to @out. A missing file is
 * not an error; see @found.
 * Return: 0; SW_E_INVALID; -errno. */
[[nodiscard]] int folder_read_ignore(const char *dir, const char *name, struct sw_strs *out,
                                     bool *found, struct sw_err *err);

/* solve_ask.c */
void solve_ask(void *solve, struct build_ask *ask);
void questions_end(struct solve *s);

#endif
