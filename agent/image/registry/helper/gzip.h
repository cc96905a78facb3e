/* SPDX-License-Identifier: Apache-2.0
 * gzip.h - compress a file while it is uploaded, without a temporary copy.
 *
 * The output is a series of gzip members (RFC 1952 section 2.2), one for each MiB of input, as in
 * eStargz layers. That allows libdeflate, which has no streaming interface but is almost three
 * times as fast as zlib at the same ratio. The same file always gives the same output. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_GZIP_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_GZIP_H

#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"

#define GZIP_DIGEST_SIZE 72 /* "sha256:", 64 digits and NUL */

struct gzip_stream; /* opaque; used by one thread */

/** gzip_stream_new() - compress the first @size_bytes of @file, which is borrowed. Release @out
 * with gzip_stream_free().
 * Return: 0; -ENOMEM. */
[[nodiscard]] int gzip_stream_new(struct gzip_stream **out, int file, uint64_t size_bytes,
                                  struct sw_err *err);
void gzip_stream_free(struct gzip_stream *g);
/** gzip_stream_rewind() - start again at the beginning of the file. */
void gzip_stream_rewind(struct gzip_stream *g);
/** gzip_stream_read() - get up to @n bytes of output.
 * Return: their number; 0 at the end; -errno, which is -EIO if the file is too short. */
[[nodiscard]] ssize_t gzip_stream_read(struct gzip_stream *g, void *to, size_t n);
/** gzip_stream_consumed() - how many bytes of the file have been compressed. */
uint64_t gzip_stream_consumed(const struct gzip_stream *g);
/** gzip_stream_digest() - the digest of the output so far. Return: its size in bytes. */
uint64_t gzip_stream_digest(const struct gzip_stream *g, char digest[GZIP_DIGEST_SIZE]);

#endif
