/* SPDX-License-Identifier: Apache-2.0
 * solve_priv.h - a build for a client from the inside.
 *
 * How it works: solve.c reads the Dockerfile from the client's session and starts the engine, which
 * then asks for whatever it needs (agent/build/build.h). solve_ask.c answers out of the session,
 * solve_folder.c brings folders. The engine's own steps are numbered from 1, ours from OWN_STEPS.
 *
 * Any callback may be the last: solve_fail() and solve_finish() free it all, nothing follows them. */
#ifndef SWARM_AGENT_BUILDKIT_SOLVE_PRIV_H
#define SWARM_AGENT_BUILDKIT_SOLVE_PRIV_H

#include "agent/build/build.h"
#include "agent/buildkit/options.h"
#include "agent/buildkit/solve.h"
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
    struct options o; /* its texts are @req's */
    struct status *status;
    struct sw_turn begin;
    unsigned steps; /* of ours so far */

    struct session_wait *waiting;
    struct session *session;
    struct ask *policy;    /* whether the client has one */
    struct upload *upload; /* the context, when it is a tar */
    const char *uploaded;  /* its folder */
    struct sw_buf text;    /* the Dockerfile */
    bool has_ignore;       /* beside the Dockerfile, for it alone */
    struct sw_strs ignore; /* of the context */
    unsigned definition;   /* the step that read the Dockerfile */

    struct build *build;
    struct sw_list folders;
    struct sw_list questions;
    struct sw_err why;       /* of the step that failed; a code of 0: none did */
    unsigned line, end_line; /* of it */

    char image[IMAGE_DIGEST_LEN + 1];
    struct build_hold hold; /* of it, while its files are sent */
    struct output *output;
    unsigned exporting; /* the step that sends files to the client */
    uint64_t sent;      /* bytes of them */
};

/* solve.c */
void solve_fail(struct solve *s, const struct sw_err *err);
/** solve_begin_step() - of ours. Return: its number. */
unsigned solve_begin_step(struct solve *s, const char *name);

/* solve_folder.c */
struct folder_wish {
    const char *name;             /* as the client calls it */
    const struct sw_strs *follow; /* only these; NULL: all */
    const struct sw_strs *exclude;
    const char *title; /* of the step */
    const char *bar;
    /** done() - once; @err: there is none. @dir stays until the solve ends. */
    void (*done)(void *arg, const char *dir, const struct sw_err *err);
    void *arg;
};
/** folder_start() - @w: copied. Return: 0; < 0: done() is not called. */
int folder_start(struct solve *s, const struct folder_wish *w, struct sw_err *err);
void folders_end(struct solve *s);
/** folder_read() - a small file in a folder of the client. Return: 0; -ENOENT; < 0. */
int folder_read(const char *dir, const char *name, struct sw_buf *out, struct sw_err *err);
/** folder_read_ignore() - the patterns of a .dockerignore, if it is there. Return: 0; < 0. */
int folder_read_ignore(const char *dir, const char *name, struct sw_strs *out, bool *found,
                       struct sw_err *err);

/* solve_ask.c */
void solve_ask(struct solve *s, struct build_ask *ask);
void questions_end(struct solve *s);

#endif
