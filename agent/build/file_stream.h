/* SPDX-License-Identifier: Apache-2.0
 * file_stream.h - read a file asynchronously in chunks, with the event interface of copy.h. */
#ifndef SWARM_AGENT_BUILD_FILE_STREAM_H
#define SWARM_AGENT_BUILD_FILE_STREAM_H

#include <uv.h>

#include "common/base/err.h"

struct copy_events;
struct file_stream; /* opaque */

/** file_stream_start() - read the file @name in @dir. @events is copied; only data() and done() are
 * used, and the stream is freed before done().
 * Return: 0; -errno. */
[[nodiscard]] int file_stream_start(struct file_stream **out, uv_loop_t *loop, int dir,
                                    const char *name, const struct copy_events *events,
                                    struct sw_err *err);
void file_stream_resume(struct file_stream *p); /* required after each data() */
void file_stream_cancel(struct file_stream *p);

#endif
