/* SPDX-License-Identifier: Apache-2.0
 * display.h - show the progress of a build.
 *
 * The plain mode prints lines as buildx does ("#5 DONE 0.2s"); the terminal mode updates one line
 * per step. In the modes that do not print a step's output as it arrives, the last output of a
 * failed step is printed at the end. */
#ifndef SWARM_CLI_BUILDKIT_DISPLAY_H
#define SWARM_CLI_BUILDKIT_DISPLAY_H

#include <stdio.h>

#include "cli/buildkit/solve.h"

struct display; /* opaque */

/** display_new() - @out: borrowed. Returned, release with display_end(). */
struct display *display_new(FILE *out, enum solve_progress mode);
/** display_put() - process one serialized StatusResponse. Invalid messages are ignored.
 * @build: the name to show with its steps and warnings, or NULL. */
void display_put(struct display *d, const char *build, const void *message, size_t len);
/** display_end() - print the output of failed steps and the warnings, and free @d. */
void display_end(struct display *d);

#endif
