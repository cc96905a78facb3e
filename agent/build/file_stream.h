/* SPDX-License-Identifier: Apache-2.0
 * file_stream.h - a file's bytes as they are, where copy.h gives a tar of it. */
#ifndef SWARM_AGENT_BUILD_FILE_STREAM_H
#define SWARM_AGENT_BUILD_FILE_STREAM_H

#include <uv.h>

#include "common/base/err.h"

struct copy_events;
struct file_stream; /* opaque */

/** file_stream_start() - @dir, @name: of the file. @events: copied; data() and done() are called. Return: 0;
 * -errno. */
int file_stream_start(struct file_stream **out, uv_loop_t *loop, int dir, const char *name,
                      const struct copy_events *events, struct sw_err *err);
void file_stream_resume(struct file_stream *p); /* after each data() */
void file_stream_cancel(struct file_stream *p);

#endif
