/* SPDX-License-Identifier: Apache-2.0
 * chunks.h - the archive of a project mount as compressed chunks, which the managers store once. Pure.
 *
 * The content decides where a chunk ends, so a change of one file leaves the other chunks as they were. A chunk is
 * named after its SHA-256, and is sent and stored as one zlib stream (RFC 1950).
 *
 *   index               SW_CHUNKS_MAGIC, then the SHA-256 of each chunk
 *   compressed archive  SW_CHUNKS_MAGIC, then the stream of each chunk
 *
 * A part of an uncompressed archive is never taken for an index, because its size is a multiple of 512. */
#ifndef SWARM_COMMON_PROJECT_CHUNKS_H
#define SWARM_COMMON_PROJECT_CHUNKS_H

#include "common/base/buf.h"
#include "common/base/err.h"

#define SW_CHUNKS_MAGIC       "swarm-chunks-v1\n"
#define SW_CHUNKS_MAGIC_BYTES (sizeof(SW_CHUNKS_MAGIC) - 1)
#define SW_CHUNK_DIGEST_BYTES ((size_t)32)
#define SW_CHUNK_NAME_BYTES   (2 * SW_CHUNK_DIGEST_BYTES + 1)
#define SW_CHUNK_BYTES_MIN    ((size_t)16 << 10) /* except for the last of an archive */
#define SW_CHUNK_BYTES_MAX    ((size_t)128 << 10)
/* A node gets a compressed archive in pieces of this size. A shorter one is the last. */
#define SW_CHUNKS_PAGE_BYTES       ((size_t)480 << 10)
#define SW_CHUNKS_UPLOAD_BYTES_MAX ((size_t)5 << 20) /* of the streams in one request */

/** sw_chunk_length() - the size of the first chunk of @data. The result must never change, or a deploy of the
 * same files would have another index and restart their services. */
size_t sw_chunk_length(const uint8_t *data, size_t len);
/** sw_chunk_compress() - append the stream of one chunk to @out, which fails if memory runs out. */
void sw_chunk_compress(const void *data, size_t len, struct sw_buf *out);
/** sw_chunk_compress_fast() - likewise, for a chunk that is only sent, and not stored. */
void sw_chunk_compress_fast(const void *data, size_t len, struct sw_buf *out);
/** sw_chunk_expand() - append the chunk whose stream begins at *@at to @out, and advance *@at towards @end.
 * Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int sw_chunk_expand(const uint8_t **at, const uint8_t *end, struct sw_buf *out,
                                  struct sw_err *err);

/** sw_chunks_have_magic() - whether @data begins as an index and a compressed archive do. */
bool sw_chunks_have_magic(const uint8_t *data, size_t len);
/** sw_chunk_index_count() - the number of chunks that @data lists; 0 if it is no index. */
size_t sw_chunk_index_count(const uint8_t *data, size_t len);
/** sw_chunk_index_name() - the SHA-256 of the chunk @i (from 0) of @index, in hex. */
void sw_chunk_index_name(const uint8_t *index, size_t i, char out[SW_CHUNK_NAME_BYTES]);

#endif
