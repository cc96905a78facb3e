/* SPDX-License-Identifier: Apache-2.0
 * commit.h - turns the writable layer of a container or build step into an image (docker commit).
 *
 * A thread scans the layer for opaque directories. swarm-unpack then packs it as a tar stream,
 * which the image store imports. done() is called when the image is on the disk. */
#ifndef SWARM_AGENT_CONTAINER_COMMIT_H
#define SWARM_AGENT_CONTAINER_COMMIT_H

#include "common/base/err.h"

struct image_import;
struct image_store;
struct commit; /* opaque */
struct uv_loop_s;

struct commit_events {
    void (*packed)(void *arg); /* the layer has been read and may change again; may be NULL */
    /** done() - called once and last; the commit has been freed. @image: the new image's id, or
     * NULL with @err. */
    void (*done)(void *arg, const char *image, const struct sw_err *err);
    void *arg;
};

/** commit_start() - @out: valid until done() or commit_cancel(). @loop, @images: borrowed until
 * then. @events: copied. Return: as image_import(). */
[[nodiscard]] int commit_start(struct commit **out, struct uv_loop_s *loop,
                               struct image_store *images, const struct image_import *what,
                               const struct commit_events *events, struct sw_err *err);
/** commit_layer() - supply the layer; must follow commit_start() unless what->no_layer is set.
 * @upper: copied; an overlayfs upper directory that must not change until packed(). Return: 0; <
 * 0, after which the caller calls commit_cancel(). */
[[nodiscard]] int commit_layer(struct commit *k, const char *upper, struct sw_err *err);
void commit_cancel(struct commit *k); /* frees it; no callback follows */

#endif
