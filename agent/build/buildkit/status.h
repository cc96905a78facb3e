/* SPDX-License-Identifier: Apache-2.0
 * status.h - encode build progress as BuildKit StatusResponse messages.
 *
 * The caller identifies each step (a "vertex") by a number. Clients ignore messages about a step
 * that was never announced, and each vertex message replaces the previous one. This module
 * therefore remembers every step and always sends it in full. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_STATUS_H
#define SWARM_AGENT_BUILD_BUILDKIT_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "swarm/v1/buildkit.pb-c.h"

struct status; /* opaque; one per build */

/** status_new() - @send receives each message, which is valid only during that callback. */
struct status *status_new(void (*send)(void *arg, const Buildkit__StatusResponse *status),
                          void *arg);
void status_free(struct status *p); /* accepts NULL */

/** status_begin() - announce a step. @name, such as "[2/5] RUN make", is copied. Does nothing if
 * the step is already known. */
void status_begin(struct status *p, unsigned step, const char *name);
/** status_end() - complete a step; @error is NULL on success. Does nothing if the step has already
 * ended or never began. */
void status_end(struct status *p, unsigned step, bool cached, const char *error);
/** status_end_all() - end all running steps with @error, after a cancellation or a failure. */
void status_end_all(struct status *p, const char *error);

/** status_bar() - update a progress bar of a step. @what is both its label and its ID within the
 * step. @total is 0 if unknown. Updates between the first and the final one (@done) are limited to
 * ten per second. */
void status_bar(struct status *p, unsigned step, const char *what, uint64_t current, uint64_t total,
                bool done);
/** status_output() - send output of a step's command. @stream is 1 for stdout, 2 for stderr. */
void status_output(struct status *p, unsigned step, int stream, const void *data, size_t len);

struct status_source { /* a Dockerfile */
    const char *name;
    const void *text;
    size_t len;
};
/** status_warning() - send a warning that refers to @line of @source, or to no line if it is 0. */
void status_warning(struct status *p, unsigned step, const char *text,
                    const struct status_source *source, unsigned line);

#endif
