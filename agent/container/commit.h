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
struct keep; /* opaque */
struct uv_loop_s;

struct keep_events {
    void (*packed)(void *arg); /* the layer may change again; may be NULL */
    /** done() - once, the last; the keep is gone. @image: its id, NULL with @err. */
    void (*done)(void *arg, const char *image, const struct sw_err *err);
    void *arg;
};

/** keep_start() - @loop, @images: borrowed until done(); @events: copied. Return: 0; as
 * image_import(). */
int keep_start(struct keep **out, struct uv_loop_s *loop, struct image_store *images,
               const struct image_import *what, const struct keep_events *events,
               struct sw_err *err);
/** keep_layer() - @upper: a layer of overlayfs that rests until packed(); copied. To follow, unless
 * what->no_layer. Return: 0; < 0: keep_cancel() is to follow. */
int keep_layer(struct keep *k, const char *upper, struct sw_err *err);
void keep_cancel(struct keep *k); /* no event follows */

#endif
