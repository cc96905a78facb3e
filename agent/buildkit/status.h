/* SPDX-License-Identifier: Apache-2.0
 * status.h - what a build is doing, as BuildKit's clients read it.
 *
 * A step is known by a number that its caller chooses. Clients drop what is said of a step that they
 * have not heard of, and see it as it was last described: hence each is kept here and told whole. */
#ifndef SWARM_AGENT_BUILDKIT_STATUS_H
#define SWARM_AGENT_BUILDKIT_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "swarm/v1/buildkit.pb-c.h"

struct status; /* of one build; opaque */

/** status_new() - @send: hears each message; borrowed for the call. Return: 0; -ENOMEM. */
int status_new(struct status **out, void (*send)(void *arg, const Buildkit__StatusResponse *status),
               void *arg, struct sw_err *err);
void status_free(struct status *p); /* NULL is fine */

/** status_begin() - @name: "[2/5] RUN make"; copied. One that has begun goes on. */
void status_begin(struct status *p, unsigned step, const char *name);
/** status_end() - @error: NULL: it went well. Nothing when it has ended, or never begun. */
void status_end(struct status *p, unsigned step, bool cached, const char *error);
/** status_end_all() - those that still run: the client has given up, or one of them failed. */
void status_end_all(struct status *p, const char *error);

/** status_bar() - below a step: @what is its text and, below this step, its name. @total 0: not
 * known. Between its beginning and @done it is told ten times a second at most. */
void status_bar(struct status *p, unsigned step, const char *what, uint64_t current, uint64_t total,
                bool done);
/** status_output() - what a command prints; @stream: 1, 2. */
void status_output(struct status *p, unsigned step, int stream, const void *data, size_t len);

struct status_source { /* a Dockerfile */
    const char *name;
    const void *text;
    size_t len;
};
/** status_warning() - @line: in @source; 0: nowhere. */
void status_warning(struct status *p, unsigned step, const char *text,
                    const struct status_source *source, unsigned line);

#endif
