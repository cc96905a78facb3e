/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/chunks.h"

#include <string.h>

void sw_chunk_header(uint8_t out[SW_CHUNK_HEADER], uint32_t len)
{
    for (unsigned i = 0; i < SW_CHUNK_HEADER; i++)
        out[i] = (uint8_t)(len >> (24 - 8 * i));
}

size_t sw_chunks_decode(struct sw_chunks *d, uint8_t *bytes, size_t len)
{
    size_t kept = 0;

    for (size_t at = 0; at < len && d->ends < 2;) {
        if (d->header_len < SW_CHUNK_HEADER) {
            d->left = d->left << 8 | bytes[at++];
            if (++d->header_len == SW_CHUNK_HEADER && d->left == 0)
                d->ends++;
        } else {
            const size_t n = len - at < d->left ? len - at : d->left;

            memmove(bytes + kept, bytes + at, n);
            kept += d->ends == 0 ? n : 0;
            at += n;
            d->left -= (uint32_t)n;
        }
        if (d->header_len == SW_CHUNK_HEADER && d->left == 0)
            d->header_len = 0;
    }
    return kept;
}
