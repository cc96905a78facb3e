/* SPDX-License-Identifier: Apache-2.0
 * Source: W. Xia et al., "FastCDC", USENIX ATC 2016 (the Gear hash, and skipping the minimum size). */
#include "common/project/chunks.h"

#include <errno.h>
#include <string.h>

#include <zlib.h>

#include "common/base/id.h"
#include "common/base/macro.h"

#define CUT_BITS         15                          /* on average, 32 KiB follow the minimum */
#define STREAM_BYTES_MAX (SW_CHUNK_BYTES_MAX + 1024) /* more than compressBound() */

static uint64_t gear(uint8_t byte)
{
    const uint64_t x = (byte + 1u) * UINT64_C(0x9e3779b97f4a7c15);

    return (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
}

size_t sw_chunk_length(const uint8_t *data, size_t len)
{
    const size_t end = SW_MIN(len, SW_CHUNK_BYTES_MAX);
    uint64_t hash = 0; /* of the last 64 bytes */

    for (size_t i = SW_CHUNK_BYTES_MIN - 64; i < end; i++) {
        hash = (hash << 1) + gear(data[i]);
        if (hash >> (64 - CUT_BITS) == 0 && i >= SW_CHUNK_BYTES_MIN)
            return i + 1;
    }
    return end;
}

static void compress_at(int level, const void *data, size_t len, struct sw_buf *out)
{
    uLongf n = compressBound(len);
    uint8_t *room = sw_buf_reserve(out, n);

    if (room != NULL && compress2(room, &n, data, len, level) == Z_OK)
        sw_buf_commit(out, n);
    else
        out->failed = true;
}

void sw_chunk_compress(const void *data, size_t len, struct sw_buf *out)
{
    compress_at(Z_DEFAULT_COMPRESSION, data, len, out);
}

void sw_chunk_compress_fast(const void *data, size_t len, struct sw_buf *out)
{
    compress_at(Z_BEST_SPEED, data, len, out);
}

int sw_chunk_expand(const uint8_t **at, const uint8_t *end, struct sw_buf *out, struct sw_err *err)
{
    uLong used = SW_MIN((size_t)(end - *at), STREAM_BYTES_MAX);
    uLongf n = SW_CHUNK_BYTES_MAX;
    uint8_t *room = sw_buf_reserve(out, n);
    const int r = room != NULL ? uncompress2(room, &n, *at, &used) : Z_MEM_ERROR;

    if (r == Z_MEM_ERROR)
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (r != Z_OK || n == 0)
        return sw_err_set(err, SW_E_INVALID, "a chunk must be a zlib stream of 1 to %zu bytes",
                          SW_CHUNK_BYTES_MAX);
    sw_buf_commit(out, n);
    *at += used;
    return 0;
}

bool sw_chunks_have_magic(const uint8_t *data, size_t len)
{
    return len >= SW_CHUNKS_MAGIC_BYTES &&
           memcmp(data, SW_CHUNKS_MAGIC, SW_CHUNKS_MAGIC_BYTES) == 0;
}

size_t sw_chunk_index_count(const uint8_t *data, size_t len)
{
    return sw_chunks_have_magic(data, len) && len % SW_CHUNK_DIGEST_BYTES == SW_CHUNKS_MAGIC_BYTES
               ? len / SW_CHUNK_DIGEST_BYTES
               : 0;
}

void sw_chunk_index_name(const uint8_t *index, size_t i, char out[SW_CHUNK_NAME_BYTES])
{
    sw_hex(index + SW_CHUNKS_MAGIC_BYTES + i * SW_CHUNK_DIGEST_BYTES, SW_CHUNK_DIGEST_BYTES, out);
}
