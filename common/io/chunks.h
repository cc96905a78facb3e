/* SPDX-License-Identifier: Apache-2.0
 * chunks.h - the framing of a forwarded TCP connection, which is the same in both directions. Pure.
 *
 * A chunk is a 32-bit length in network byte order, followed by that many bytes. An empty chunk is a
 * half-close. When the client has sent and received one, it sends a second, and the daemon closes
 * the transport. Any other end of the transport is a reset.
 *
 * The transport's own EOF would not do: a hijacked connection has no half-close towards the client,
 * and a lost connection would look like the end of the data. */
#ifndef SWARM_COMMON_IO_CHUNKS_H
#define SWARM_COMMON_IO_CHUNKS_H

#include <stddef.h>
#include <stdint.h>

#define SW_CHUNK_HEADER 4 /* bytes */

struct sw_chunks { /* the state of a decoder; initially zero */
    uint32_t left;
    unsigned header_len;
    unsigned ends; /* empty chunks so far, at most 2 */
};

/** sw_chunk_header() - write the header of a chunk of @len bytes to @out. */
void sw_chunk_header(uint8_t out[SW_CHUNK_HEADER], uint32_t len);

/** sw_chunks_decode() - remove the headers from the next @len bytes of the transport, in place. Data
 * after a half-close is dropped. Return: the number of bytes that remain in @bytes. */
size_t sw_chunks_decode(struct sw_chunks *d, uint8_t *bytes, size_t len);

#endif
