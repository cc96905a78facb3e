/* SPDX-License-Identifier: Apache-2.0
 * packet.h - the packets of BuildKit's DiffCopy stream: file metadata, requests and file data.
 * Pure.
 *
 * Source: tonistiigi/fsutil types/{wire,stat}.proto. */
#ifndef SWARM_COMMON_GRPC_PACKET_H
#define SWARM_COMMON_GRPC_PACKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/buf.h"

enum packet_type { PACKET_STAT, PACKET_REQ, PACKET_DATA, PACKET_FIN, PACKET_ERR };

struct packet_xattr {
    const char *name; /* name and value are not NUL-terminated */
    const void *value;
    size_t name_len, len;
};
#define PACKET_XATTRS    32
#define PACKET_SUM_BYTES 16

struct packet_stat {
    /* All strings are borrowed and not NUL-terminated. */
    const char *path;
    const char *link; /* a symlink's target, or for a hard link an earlier file in the list */
    size_t path_len, link_len;
    mode_t mode; /* type and permissions, as in stat(2) */
    uint32_t uid, gid;
    uint64_t size; /* bytes */
    int64_t mtime_ns;
    uint32_t major, minor;
    /* Our extension: the first PACKET_SUM_BYTES of the SHA-256 of a file's content, or NULL. */
    const void *sum;
    struct packet_xattr xattrs[PACKET_XATTRS]; /* those that images preserve, sorted by name */
    size_t n_xattrs;
};

struct packet {
    unsigned type;
    uint32_t id; /* index of the file in the list */
    const void *data;
    size_t len;
    const void *stat; /* input for packet_stat(); NULL if absent */
    size_t stat_len;
    const uint8_t *chunk; /* the field PACKET_FIELD_CHUNK, which replaces the others; or NULL */
    size_t chunk_len;
};

/* Our extension: a receiver whose call has this metadata also takes packets in a chunk of common/project/chunks.h.
 * Its content is a message in which each field is one packet. */
#define PACKET_META_CHUNKS "swarm-chunks"
#define PACKET_FIELD_CHUNK 100

/** packet_read() - decode a packet; @out points into @p. Return: false if it is malformed. */
bool packet_read(const void *p, size_t len, struct packet *out);
/** packet_stat() - decode a file's metadata; @out points into @p.
 * Return: NULL on success, otherwise a static description of the error. */
const char *packet_stat(const void *p, size_t len, struct packet_stat *out);

/** packet_put() - append a packet, with or without data. */
void packet_put(struct sw_buf *out, enum packet_type type, uint32_t id, const void *p, size_t len);
/** packet_put_stat() - append only the stat message. The encoding is deterministic. */
void packet_put_stat(struct sw_buf *out, const struct packet_stat *s);

/* Batches: many length-prefixed packets in one buffer, passed between the loop and a worker
 * thread. */

/** packet_begin() - start a packet in a batch. Return: the offset to pass to packet_end(). */
size_t packet_begin(struct sw_buf *out);
void packet_end(struct sw_buf *out, size_t begun);
/** packet_next() - get the packet at *@at (initially 0) and advance. Return: false at the end. */
bool packet_next(const struct sw_buf *b, size_t *at, const void **p, size_t *len);

#endif
