/* SPDX-License-Identifier: Apache-2.0
 * solve.h - one BuildKit build, whose files, secrets and credentials come from the client's
 * session.
 *
 * Both front ends (bridge.c and version2.c) use this. They differ only in how the request is
 * encoded and how progress is returned. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_SOLVE_H
#define SWARM_AGENT_BUILD_BUILDKIT_SOLVE_H

#include <stdbool.h>

#include "agent/build/buildkit/status.h"
#include "common/base/err.h"
#include "swarm/v1/buildkit.pb-c.h"

struct solve; /* opaque */
struct builds;
struct files_kept;
struct image_store;
struct sessions;
struct uv_loop_s;

struct solve_host { /* the node's shared resources; all borrowed */
    struct uv_loop_s *loop;
    struct builds *builds;
    struct image_store *images;
    struct sessions *sessions;
    struct files_kept *kept;
};

struct solve_failure {
    struct sw_err err;
    struct status_source source; /* the Dockerfile, if @line is set; borrowed */
    unsigned line, end_line;     /* 1-based range of the failing instruction; 0 if unknown */
};

struct solve_events {
    /** progress() - one progress message; see status.h. */
    void (*progress)(void *arg, const Buildkit__StatusResponse *status);
    /** context() - the build is ready for (more of) a streamed context; see solve_context(). NULL
     * if the front end cannot stream a context. */
    void (*context)(void *arg);
    /** login() - credentials for the image @reference in a build without a session, as an
     * X-Registry-Auth value for sw_free(), or NULL. The callback may be NULL. */
    char *(*login)(void *arg, const char *reference);
    /** done() - the last event. It runs once, never from within solve_start(). @image is the image
     * ID, or "" if no image was requested. @names is the comma-separated list of its fully
     * qualified tags. @report is the JSON text that README.md describes, or NULL without an image.
     * All are NULL if @failure is set. */
    void (*done)(void *arg, const char *image, const char *names, const char *report,
                 const struct solve_failure *failure);
};

/**
 * solve_start() - start a build
 * @out:    valid until done() or solve_cancel()
 * @host:   borrowed
 * @req:    from pb_unpack() or pb_new(), with frontend and frontend_attrs; owned on success
 * @events: must be static
 *
 * Return: 0; SW_E_UNSUPPORTED or SW_E_INVALID if the options in @req are rejected.
 */
[[nodiscard]] int solve_start(struct solve **out, const struct solve_host *host,
                              Buildkit__SolveRequest *req, const struct solve_events *events,
                              void *arg, struct sw_err *err);
void solve_pause(struct solve *s, bool pause); /* pauses the output of RUN commands */
/** solve_context() - supply the next part of a streamed context tarball (copied). A @len of 0 marks
 * its end.
 * Return: false if the caller must wait for context() before sending more. */
bool solve_context(struct solve *s, const void *p, size_t len);
/** solve_cancel() - cancel and free the build. progress() still reports the running steps as
 * canceled; no other event follows. */
void solve_cancel(struct solve *s);

#endif
