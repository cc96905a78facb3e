/* SPDX-License-Identifier: Apache-2.0
 * files.h - receive a client's directory, such as the build context, with FileSync/DiffCopy.
 *
 * The directory is cached for the client's next build (files_kept.h), so that only changed files
 * are transferred again. The file list and the file data are validated as untrusted input. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_H
#define SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_H

#include <stdint.h>

#include "common/base/err.h"
#include "common/base/strs.h"

struct files; /* opaque; a transfer, and afterwards the reference to its directory */
struct files_kept;
struct session;

struct files_options {      /* all copied */
    const char *name;       /* the client's name for the directory: "context", "dockerfile" */
    const char *key;        /* cache key, together with @name; NULL: the session's shared key */
    struct sw_strs follow;  /* transfer only these COPY sources; empty: everything */
    struct sw_strs exclude; /* lines of .dockerignore */
    uint64_t max_bytes;     /* 0: 64 GiB */
};
struct files_events {
    void (*progress)(void *arg, uint64_t bytes); /* bytes received so far; may be NULL */
    /** done() - runs once, never from within files_start(). @dir stays unchanged until files_end();
     * it is NULL if @err is set. files_end() is required in both cases and may be called from the
     * callback. */
    void (*done)(void *arg, const char *dir, const struct sw_err *err);
};

/** files_start() - start a transfer. @s is borrowed for this call only; @events must be static.
 * Return: 0; -ENOMEM; SW_E_UNAVAILABLE if the client has disconnected. */
[[nodiscard]] int files_start(struct files **out, struct files_kept *kept, struct session *s,
                              const struct files_options *o, const struct files_events *events,
                              void *arg, struct sw_err *err);
/** files_end() - return the directory to the cache. If done() has not run yet, the transfer is
 * canceled and no further event is delivered. Accepts NULL. */
void files_end(struct files *f);

#endif
