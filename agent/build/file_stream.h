/* SPDX-License-Identifier: Apache-2.0
 * file_stream.h - a file's bytes as they are, where copy.h gives a tar of it. */
#ifndef SWARM_AGENT_BUILD_FILE_STREAM_H
#define SWARM_AGENT_BUILD_FILE_STREAM_H

#include <uv.h>

#include "common/base/err.h"

struct copy_events;
struct pump; /* opaque */

/** pump_start() - @dir, @name: of the file. @events: copied; data() and done() are called. Return: 0;
 * -errno. */
int pump_start(struct pump **out, uv_loop_t *loop, int dir, const char *name,
               const struct copy_events *events, struct sw_err *err);
void pump_go_on(struct pump *p); /* after each data() */
void pump_cancel(struct pump *p);

#endif
