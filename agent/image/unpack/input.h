/* SPDX-License-Identifier: Apache-2.0
 * input.h - the archive on descriptor 0: decompressed, checked against the limits, and read as tar.
 *
 * gzip, bzip2, xz and zstd are recognized by their content. The checksum of gzip is verified only for
 * INPUT_WHOLE. A job reads one input. */
#ifndef SWARM_AGENT_IMAGE_UNPACK_INPUT_H
#define SWARM_AGENT_IMAGE_UNPACK_INPUT_H

#include <sys/types.h>

#include "agent/image/unpack/jobs.h"

struct archive;
struct input; /* opaque */

enum input_mode {
    INPUT_PLAIN,      /* known to be uncompressed */
    INPUT_DECOMPRESS, /* may be compressed */
    INPUT_HASH,       /* the same, and input_finish() computes the digest */
    INPUT_WHOLE,      /* may be compressed; read to its end, also after blocks of zeros */
};

/** input_open() - @limits is borrowed. Blocks until the first bytes arrive.
 * Return: the input, for input_close(); NULL after a failure has been reported by job_fail(). */
struct input *input_open(const struct job_limits *limits, enum input_mode mode);
void input_close(struct input *in);

/** input_read() - the next decompressed bytes; @block is valid until the next call.
 * Return: their number; 0 at the end; -1, see input_error(). */
[[nodiscard]] ssize_t input_read(struct input *in, const void **block);

/** input_tar() - read the input as a tar. An input of no bytes is a tar without entries.
 * Return: the reader, which belongs to @in; NULL after a failure has been reported. */
struct archive *input_tar(struct input *in);
/** input_next_header(), input_data() - like archive_read_next_header() and
 * archive_read_data_block(), for the reader of input_tar(). As with Go's archive/tar, the last file
 * need not be padded to a whole block; the Docker CLI and umoci write such archives.
 * Return: ARCHIVE_OK; ARCHIVE_EOF; ARCHIVE_FATAL, see input_error(). */
struct archive_entry;
[[nodiscard]] int input_next_header(struct input *in, struct archive_entry **entry);
[[nodiscard]] int input_data(struct input *in, const void **block, size_t *n, int64_t *offset);

/** input_check_size() - check @bytes of output against the size limit and the compression ratio.
 * Return: 0; -1, see input_error(). */
[[nodiscard]] int input_check_size(struct input *in, uint64_t bytes);
/** input_is_empty() - whether the input has ended without a single decompressed byte. */
bool input_is_empty(const struct input *in);
/** input_error() - why the last call failed. Borrowed. */
const char *input_error(const struct input *in);
/** input_finish() - for INPUT_HASH: read the rest, and get the SHA-256 of the decompressed input.
 * Return: 0; -1 if it exceeds a limit. */
[[nodiscard]] int input_finish(struct input *in, uint8_t sha256[32]);

#endif
