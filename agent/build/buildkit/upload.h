/* SPDX-License-Identifier: Apache-2.0
 * upload.h - receive a build context tarball that the client reads from its standard input, as in
 * "tar c . | docker build -". */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_UPLOAD_H
#define SWARM_AGENT_BUILD_BUILDKIT_UPLOAD_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct upload; /* opaque */
struct files_kept;
struct session;

struct upload_options {
    struct files_kept *kept;     /* provides the temporary directory; borrowed */
    struct unpackers *unpackers; /* image_unpackers() */
    const char *url;             /* "http://buildkit-session/ID" */
};
struct upload_events {
    void (*progress)(void *arg, uint64_t bytes); /* bytes received so far; may be NULL */
    /** done() - runs once, never from within upload_start(). @dir exists until upload_end(), which
     * is required even after an error and may be called from the callback. */
    void (*done)(void *arg, const char *dir, const struct sw_err *err);
};

/** upload_start() - @s is borrowed for this call only; @events must be static.
 * Return: 0; SW_E_UNAVAILABLE if the client has disconnected; -errno. */
[[nodiscard]] int upload_start(struct upload **out, struct session *s,
                               const struct upload_options *o, const struct upload_events *events,
                               void *arg, struct sw_err *err);
void upload_end(struct upload *u); /* removes the directory; accepts NULL */

#endif
