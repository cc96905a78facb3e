/* SPDX-License-Identifier: Apache-2.0
 * commit.h - what a container, or a step of a build, has changed becomes an image.
 *
 *   LOOKING into its layer, on a thread -> PACKING: a tar of that, which the image store reads ->
 *   done() when the image is on the disk */
#ifndef SWARM_AGENT_CONTAINER_COMMIT_H
#define SWARM_AGENT_CONTAINER_COMMIT_H

#include "common/base/err.h"

struct image_import;
struct image_store;
struct commit; /* opaque */
struct uv_loop_s;

struct commit_events {
    void (*packed)(void *arg); /* the layer may change again; may be NULL */
    /** done() - once, the last; the keep is gone. @image: its id, NULL with @err. */
    void (*done)(void *arg, const char *image, const struct sw_err *err);
    void *arg;
};

/** commit_start() - @loop, @images: borrowed until done(); @events: copied. Return: 0; as
 * image_import(). */
int commit_start(struct commit **out, struct uv_loop_s *loop, struct image_store *images,
                 const struct image_import *what, const struct commit_events *events,
                 struct sw_err *err);
/** commit_layer() - @upper: a layer of overlayfs that rests until packed(); copied. To follow, unless
 * what->no_layer. Return: 0; < 0: commit_cancel() is to follow. */
int commit_layer(struct commit *k, const char *upper, struct sw_err *err);
void commit_cancel(struct commit *k); /* no event follows */

#endif
