/* SPDX-License-Identifier: Apache-2.0
 * copy_step.h - ADD, COPY and WORKDIR: files into a new layer on top of an image's.
 *
 *   LOOKING for the sources -> SUMMING them up -> [found() says no: the end] -> OPENING the image's
 *   files -> MOVING one source after the other -> done
 *
 * The new layer is dir/upper then. */
#ifndef SWARM_AGENT_BUILD_COPY_STEP_H
#define SWARM_AGENT_BUILD_COPY_STEP_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

struct instruction;
struct copy_step; /* opaque */
struct unpackers;
struct uv_loop_s;

struct copy_step_options {
    struct uv_loop_s *loop;      /* borrowed */
    struct unpackers *unpackers; /* image_unpackers() */
    const char *dir;             /* an empty folder to work in; copied */
    const char *const *lower;    /* layers that the files come on, lowest first; copied */
    size_t n_lower;
    const char *context;     /* where they come from, NULL: from these layers; copied */
    const char *const *from; /* copied */
    size_t n_from;
    /** remotes - of each source that has an address, copied: it, the folder where its files are
     * (fetch_url.h), and the name of the file or the folder wanted in it */
    const struct sw_strs *remotes;
    const struct instruction *in; /* checked, its variables filled in; copied */
    const char *workdir;          /* of the image; copied */
    const char *owed;             /* another folder that shall be there; NULL: none. Copied */
};

struct copy_step_events {
    /** found() - the sum of all that is to be copied, in hex. Return: false: it is known already;
     * @arg hears no more, and the place is gone. Not called for WORKDIR. */
    bool (*found)(void *arg, const char *sum);
    /** done() - once, the last. @changed: there is something in the new layer. */
    void (*done)(void *arg, bool changed, const struct sw_err *err);
};

/** copy_step_start() - Return: 0; -ENOMEM. */
int copy_step_start(struct copy_step **out, const struct copy_step_options *o,
                    const struct copy_step_events *events, void *arg, struct sw_err *err);
/** copy_step_cancel() - no event follows. What it works on must stay for a moment: it is freed later. */
void copy_step_cancel(struct copy_step *p);

#endif
