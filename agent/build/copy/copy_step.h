/* SPDX-License-Identifier: Apache-2.0
 * copy_step.h - ADD, COPY and WORKDIR: write files into a new layer on top of an image.
 *
 *   find the sources -> compute their digest -> found() -> mount the image -> copy each -> done()
 *                                                  \--returns false (cache hit)--> freed
 *
 * On success the new layer is in dir/upper. */
#ifndef SWARM_AGENT_BUILD_COPY_COPY_STEP_H
#define SWARM_AGENT_BUILD_COPY_COPY_STEP_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

struct instruction;
struct copy_step; /* opaque */
struct sw_strs;
struct unpackers;
struct uv_loop_s;

struct copy_step_options {
    struct uv_loop_s *loop;      /* borrowed */
    struct unpackers *unpackers; /* image_unpackers() */
    const char *dir;             /* an empty work directory; copied */
    const char *const *lower;    /* the image's layers, lowest first; copied */
    size_t n_lower;
    const char *context;     /* source directory; NULL: copy from the layers in @from; copied */
    const char *const *from; /* copied */
    size_t n_from;
    /** remotes - three strings for each remote source, copied: its URL, the directory that it was
     * downloaded to (fetch_url.h), and the file name or the subdirectory of the repository. */
    const struct sw_strs *remotes;
    /* checked and expanded; copied. Unless it is ADD or COPY, the step only creates @workdir */
    const struct instruction *in;
    const char *workdir;       /* the image's working directory; copied */
    const char *workdir_owner; /* as in USER; NULL or "": root; copied */
    /* A wildcard may match nothing, and --chown=NAME selects that user's primary group. */
    bool buildkit_rules;
};

struct copy_step_events {
    /** found() - reports the hex digest of all sources. Return false if the result is already
     * cached; the step is then freed without further events. Not called for WORKDIR. */
    bool (*found)(void *arg, const char *sum);
    /** done() - the last event; runs once. @changed is false if the new layer is empty. */
    void (*done)(void *arg, bool changed, const struct sw_err *err);
};

/** copy_step_start() - the result is valid until the last event or copy_step_cancel(). */
struct copy_step *copy_step_start(const struct copy_step_options *o,
                                  const struct copy_step_events *events, void *arg);
/** copy_step_cancel() - no further event is delivered. A running worker stops shortly afterwards
 * and may use its directories until then. */
void copy_step_cancel(struct copy_step *p);

/** copy_step_open_layers() - mount @layers as an overlay with the upper directory @dir/@name. Runs
 * on a worker thread.
 * Return: a descriptor of the mount, which is unmounted when it is closed; < 0. */
[[nodiscard]] int copy_step_open_layers(const char *dir, const struct sw_strs *layers,
                                        const char *name, struct sw_err *err);

#endif
