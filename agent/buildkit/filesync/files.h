/* SPDX-License-Identifier: Apache-2.0
 * files.h - files of a client that builds (FileSync/DiffCopy), into a folder of ours.
 *
 * The folder is kept for the client's next build (files_kept.h), so that only what has changed since
 * travels again. What a client lists and sends is checked as a stranger's. */
#ifndef SWARM_AGENT_BUILDKIT_FILESYNC_FILES_H
#define SWARM_AGENT_BUILDKIT_FILESYNC_FILES_H

#include <stdint.h>

#include "common/base/err.h"
#include "common/base/strs.h"

struct files; /* one transfer, then its folder; opaque */
struct files_kept;
struct session;

struct files_options {      /* all copied */
    const char *name;       /* as the client calls the folder: "context", "dockerfile" */
    const char *key;        /* what else the folder is known by; NULL: the session's shared key */
    struct sw_strs follow;  /* only these, as COPY names them; empty: all */
    struct sw_strs exclude; /* lines of .dockerignore */
    uint64_t max_bytes;     /* 0: 64 GiB */
};
struct files_events {
    void (*progress)(void *arg, uint64_t bytes); /* that have come so far; may be NULL */
    /** done() - once, never inside files_start(). @dir: stays as it is until files_end(); NULL with
     * @err. files_end() is to follow in both cases, and may be called inside. */
    void (*done)(void *arg, const char *dir, const struct sw_err *err);
};

/** files_start() - @s: borrowed for the call. @events: borrowed, static. Return: 0; -ENOMEM;
 * SW_E_UNAVAILABLE: the client is gone. */
int files_start(struct files **out, struct files_kept *kept, struct session *s,
                const struct files_options *o, const struct files_events *events, void *arg,
                struct sw_err *err);
/** files_end() - gives the folder back for the next build; before done() it gives up, and no event
 * follows. NULL is fine. */
void files_end(struct files *f);

#endif
