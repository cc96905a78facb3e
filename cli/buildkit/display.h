/* SPDX-License-Identifier: Apache-2.0
 * display.h - the steps of a build for people: as buildx's plain lines ("#5 DONE 0.2s"), or on a terminal one
 * line a step. Where output is not shown as it comes, that of a step that failed is shown at the end. */
#ifndef SWARM_CLI_BUILDKIT_DISPLAY_H
#define SWARM_CLI_BUILDKIT_DISPLAY_H

#include <stdio.h>

#include "cli/buildkit/solve.h"

struct display; /* opaque */

/** display_new() - @out: borrowed. Returned, release with display_end(). */
struct display *display_new(FILE *out, enum solve_progress mode);
/** display_put() - one StatusResponse as it came; what is none is passed over. */
void display_put(struct display *d, const void *message, size_t len);
/** display_end() - says what is left to say. */
void display_end(struct display *d);

#endif
