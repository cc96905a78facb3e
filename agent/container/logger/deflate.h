/* SPDX-License-Identifier: Apache-2.0
 * deflate.h - compress small messages independently of each other, for GELF. Pure. */
#ifndef SWARM_AGENT_CONTAINER_LOGGER_DEFLATE_H
#define SWARM_AGENT_CONTAINER_LOGGER_DEFLATE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/buf.h"

struct deflater; /* opaque; reuses zlib's state for all messages */

/** deflater_new() - create a compressor for gzip (RFC 1952) if @gzip is set, otherwise for zlib
 * (RFC 1950). @level is -1 to 9. Return: NULL if out of memory. */
struct deflater *deflater_new(bool gzip, int level);
void deflater_free(struct deflater *d);
/** deflater_run() - append the compressed message to @out. Check sw_buf_failed() for errors. */
void deflater_run(struct deflater *d, const void *p, size_t n, struct sw_buf *out);

#endif
