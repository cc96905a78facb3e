/* SPDX-License-Identifier: Apache-2.0
 * packet.h - what travels in DiffCopy: a list of files, requests, their bytes. Pure.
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
    const char *name; /* neither has a zero behind it */
    const void *value;
    size_t name_len, len;
};
#define PACKET_XATTRS 32

struct packet_stat {
    const char *path; /* no text here has a zero behind it; all are borrowed */
    const char
        *link; /* of a symbolic link: where to; of a file: the same one earlier in the list */
    size_t path_len, link_len;
    mode_t mode; /* as stat(2) has it: type and permissions */
    uint32_t uid, gid;
    uint64_t size; /* bytes */
    int64_t mtime_ns;
    uint32_t major, minor;
    struct packet_xattr xattrs[PACKET_XATTRS]; /* those that images keep, by name */
    size_t n_xattrs;
};

struct packet {
    unsigned type;
    uint32_t id; /* position in the list */
    const void *data;
    size_t len;
    const void *stat; /* for packet_stat(); NULL: there is none */
    size_t stat_len;
};

/** packet_read() - Return: false: it is none. */
bool packet_read(const void *p, size_t len, struct packet *out);
/** packet_stat() - Return: NULL; else what is wrong with it, static. */
const char *packet_stat(const void *p, size_t len, struct packet_stat *out);

/** packet_put() - one with data or without, appended. */
void packet_put(struct sw_buf *out, enum packet_type type, uint32_t id, const void *p, size_t len);
/** packet_put_stat() - only the stat; the same always makes the same bytes. */
void packet_put_stat(struct sw_buf *out, const struct packet_stat *s);

/* Many in one buffer, for the way between loop and thread. */

/** packet_begin() - what is appended until packet_end() is one. Return: for that. */
size_t packet_begin(struct sw_buf *out);
void packet_end(struct sw_buf *out, size_t begun);
/** packet_next() - @at: 0 at first, moved behind it. Return: false: that was all. */
bool packet_next(const struct sw_buf *b, size_t *at, const void **p, size_t *len);

#endif
