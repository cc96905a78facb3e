/* SPDX-License-Identifier: Apache-2.0
 * output.h - export the files of a built image to the client (--output type=local and type=tar). */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_OUTPUT_H
#define SWARM_AGENT_BUILD_BUILDKIT_OUTPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct output; /* opaque */
struct files_kept;
struct image_store;
struct session;

struct output_options {
    struct files_kept *kept; /* provides the temporary directory; borrowed, like @images */
    struct image_store *images;
    const char *image; /* image ID */
    bool tar;          /* false: export a directory */
};
struct output_events {
    void (*progress)(void *arg, uint64_t bytes); /* bytes sent so far; may be NULL */
    /** done() - the last event. It runs once, never from within output_start(), and the output is
     * already released. @err is NULL if the client has received all files. */
    void (*done)(void *arg, const struct sw_err *err);
};

/** output_start() - @s is borrowed for this call only; @events must be static.
 * Return: 0; SW_E_NOT_FOUND if the image does not exist; SW_E_UNAVAILABLE if the client has
 * disconnected; -errno. */
[[nodiscard]] int output_start(struct output **out, struct session *s,
                               const struct output_options *o, const struct output_events *events,
                               void *arg, struct sw_err *err);
void output_cancel(struct output *o); /* no further events; accepts NULL */

#endif
